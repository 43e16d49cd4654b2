# Adds HTTPS to the frontends of compose.yaml, at https://localhost:8443/ and :8453.
#   HTTPS_DIR=$PWD/tls docker compose -f images/compose.yaml -f images/compose.https.yaml up --build
# HTTPS_DIR has https.crt and https.key. PLAIN_HTTP=false closes the frontends' plain ports.
x-https: &https
  depends_on:
    certificate:
      condition: service_completed_successfully
  environment:
    EMPORIUM_HTTPS_CERT_FILE: /store/frontend.pem
    EMPORIUM_HTTPS_KEY_FILE: /store/frontend.pem
    EMPORIUM_PLAIN_HTTP: ${PLAIN_HTTP:-true}

services:
  # Checks the files and copies them, because the frontends' user cannot read the host's key.
  certificate:
    image: ${REGISTRY:-localhost/emporium}/catalog:${VERSION:-0.9.0}
    pull_policy: never
    user: "0:0"
    volumes:
      - store:/store
      - type: bind
        source: ${HTTPS_DIR:?set it to the absolute path of a directory with https.crt and https.key}
        target: /https
        read_only: true
    entrypoint: [python3, -c]
    command:
      - |
        import os, pathlib, ssl, sys
        os.umask(0o077)
        new = pathlib.Path("/store/frontend.new")
        try:
            parts = [pathlib.Path("/https", name).read_bytes() for name in ("https.crt", "https.key")]
            new.write_bytes(b"\n".join(parts))
            ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(new, password="")
        except OSError as error:
            sys.exit(f"HTTPS_DIR must contain https.crt and its unencrypted key, https.key: {error}")
        os.chown(new, 10001, 10001)
        new.replace("/store/frontend.pem")

  frontend-0:
    <<: *https
    ports: ["127.0.0.1:8443:8443"]
  frontend-1:
    <<: *https
    ports: ["127.0.0.1:8453:8443"]
