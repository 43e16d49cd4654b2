# Runs a complete store in containers, with the web UI at http://localhost:8000/.
#   docker compose -f images/compose.yaml up --build        # start the store
#   docker compose -f images/compose.yaml kill catalog-0    # trigger a failover
#   docker compose -f images/compose.yaml start catalog-0   # let the replica rejoin
#   docker compose -f images/compose.yaml down --volumes    # remove the store and its data
# To use published images, set REGISTRY and VERSION and omit --build.
# To run an empty shop, put EDITION=shop in images/.env before the first start.
name: emporium

x-replica: &replica
  restart: unless-stopped
  volumes: [store:/store]
  depends_on:
    secrets:
      condition: service_completed_successfully

x-settings: &settings
  EMPORIUM_EDITION: ${EDITION:-bookstore}
  EMPORIUM_PRIVATE: # passed on only if it is set
  EMPORIUM_HOST: 0.0.0.0
  EMPORIUM_SECRET_FILE: /store/secret
  EMPORIUM_OPERATOR_TOKEN_FILE: /store/operator-token # the other tokens are beside it
  EMPORIUM_CATALOG: catalog-0:8001,catalog-1:8001,catalog-2:8001
  EMPORIUM_ORDER: order-0:8011,order-1:8011,order-2:8011
  EMPORIUM_CACHE: cache-0:8031
  EMPORIUM_FRONTEND: frontend-0:8000,frontend-1:8000
  OTEL_EXPORTER_OTLP_ENDPOINT: ${OTEL_EXPORTER_OTLP_ENDPOINT:-} # optional trace collector

# One service builds or pulls each image (secrets, order-0, cache-0, frontend-0), and the others use
# the result. Concurrent builds of one tag can fail with Docker's containerd image store.
# To rebuild selected services, name the building service too: up --build order-0 order-1.
x-catalog: &catalog
  <<: *replica
  image: ${REGISTRY:-localhost/emporium}/catalog:${VERSION:-0.9.0}
  pull_policy: never

x-order: &order
  <<: *replica
  image: ${REGISTRY:-localhost/emporium}/order:${VERSION:-0.9.0}
  pull_policy: never

x-frontend: &frontend
  <<: *replica
  image: ${REGISTRY:-localhost/emporium}/frontend:${VERSION:-0.9.0}
  pull_policy: never

services:
  # Generates the internal secret and the tokens if they are missing, and makes the volume writable.
  secrets:
    image: ${REGISTRY:-localhost/emporium}/catalog:${VERSION:-0.9.0}
    build: {context: .., dockerfile: images/Dockerfile, target: catalog}
    user: "0:0"
    volumes: [store:/store]
    entrypoint: [python3, -c]
    command:
      - |
        import os, pathlib, secrets
        store = pathlib.Path("/store")
        for name in ("secret", "operator-token", "manage-token", "sell-token", "read-token"):
            if not (store / name).exists():
                (store / name).write_text(secrets.token_hex(32))
            (store / name).chmod(0o400)
            os.chown(store / name, 10001, 10001)
        os.chown(store, 10001, 10001)

  catalog-0:
    <<: *catalog
    environment: {<<: *settings, EMPORIUM_ID: 0, EMPORIUM_DATA_DIR: /store/catalog-0}
  catalog-1:
    <<: *catalog
    environment: {<<: *settings, EMPORIUM_ID: 1, EMPORIUM_DATA_DIR: /store/catalog-1}
  catalog-2:
    <<: *catalog
    environment: {<<: *settings, EMPORIUM_ID: 2, EMPORIUM_DATA_DIR: /store/catalog-2}

  order-0:
    <<: *order
    build: {context: .., dockerfile: images/Dockerfile, target: order}
    pull_policy: missing
    environment: {<<: *settings, EMPORIUM_ID: 0, EMPORIUM_DATA_DIR: /store/order-0}
  order-1:
    <<: *order
    environment: {<<: *settings, EMPORIUM_ID: 1, EMPORIUM_DATA_DIR: /store/order-1}
  order-2:
    <<: *order
    environment: {<<: *settings, EMPORIUM_ID: 2, EMPORIUM_DATA_DIR: /store/order-2}

  cache-0:
    <<: *replica
    image: ${REGISTRY:-localhost/emporium}/cache:${VERSION:-0.9.0}
    build: {context: .., dockerfile: images/Dockerfile, target: cache}
    environment: {<<: *settings, EMPORIUM_ID: 0}

  frontend-0:
    <<: *frontend
    build: {context: .., dockerfile: images/Dockerfile, target: frontend}
    pull_policy: missing
    environment: {<<: *settings, EMPORIUM_ID: 0}
    ports: ["127.0.0.1:8000:8000"]
  frontend-1:
    <<: *frontend
    environment: {<<: *settings, EMPORIUM_ID: 1}
    ports: ["127.0.0.1:8010:8000"]

volumes:
  store:
