# One build target per role: frontend, cache, catalog, order and client.
#   With Docker:     docker build -f images/Dockerfile --target frontend -t emporium/frontend .
#   Without Docker:  make images (uses buildah with a locally built base image and cached wheels)
# The client's stages come last because some builders run every stage that precedes the target.
# The digest identifies the multi-platform base image; update it for each release. With Docker,
# `make images BASE_IMAGE=NAME` selects another base image, with Python 3.15 or newer.
ARG BASE_IMAGE=python:3.15.1-slim-bookworm@sha256:9fa5b7003807c47fd10837c5b8b6713e9057de5f9be0d4179f6dae0c55acdf2d
ARG BUILD_IMAGE=${BASE_IMAGE}
# Docker's legacy builder does not define BUILDPLATFORM, and buildah misreads a default in FROM.
ARG NATIVE_PLATFORM=${BUILDPLATFORM:-linux}

# All RUN steps use the builder's own platform, so no target needs emulation.
FROM --platform=${NATIVE_PLATFORM} ${BUILD_IMAGE} AS build
COPY images/compile-stdlib.py /tmp/
RUN PYTHONHASHSEED=0 python3 -B /tmp/compile-stdlib.py
COPY images/install-packages.sh /tmp/

# --- the locked packages of a service ---
FROM build AS packages
# images/wheels/ is empty in git; where wheels are put there, PIP_ARGS=--no-index keeps pip off the
# network, and PIP may name the pip among them.
ARG PIP="python3 -m pip"
ARG PIP_ARGS=""
ARG BUILDARCH
ARG TARGETARCH
COPY images/wheels/ /tmp/wheels/
COPY requirements/runtime.txt /tmp/requirements.txt
# Byte code is made here, for the root file system of a pod is read-only. It trusts its source
# without a look (unchecked-hash) and comes out the same each time (a fixed hash seed). YAML is read
# once, at the start of a frontend: PyYAML's parser in C, the larger part of it, isn't needed.
RUN sh /tmp/install-packages.sh \
    && rm -rf /opt/emporium/packages/bin /opt/emporium/packages/yaml/_yaml*.so \
    && PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/packages

# --- what every role runs in ---
FROM ${BASE_IMAGE} AS runtime
COPY --from=build /bytecode/ /
ENV PYTHONPATH=/opt/emporium/services:/opt/emporium/packages \
    PYTHONSAFEPATH=1 \
    PYTHONDONTWRITEBYTECODE=1 \
    PYTHONUNBUFFERED=1 \
    LANG=C.UTF-8 \
    HOME=/tmp
# No ARG here: buildah takes a cached step by its text, whatever an argument in it was. What differs
# from build to build (version, revision, source, created) comes as a label from outside.
LABEL org.opencontainers.image.licenses="Apache-2.0"
USER 10001:10001

FROM runtime AS service
COPY --from=packages /opt/emporium/packages /opt/emporium/packages

# --- the source code: the packages that all roles share, then those of each role ---
FROM build AS shared-code
COPY services/emporium/__init__.py /opt/emporium/services/emporium/
COPY services/emporium/contracts/ /opt/emporium/services/emporium/contracts/
COPY services/emporium/roles/__init__.py /opt/emporium/services/emporium/roles/
COPY services/emporium/core/__init__.py /opt/emporium/services/emporium/core/
COPY services/emporium/core/replication/ /opt/emporium/services/emporium/core/replication/
COPY services/emporium/core/contracts/ /opt/emporium/services/emporium/core/contracts/
COPY services/emporium/core/ledger/ /opt/emporium/services/emporium/core/ledger/
COPY services/emporium/core/ops/ /opt/emporium/services/emporium/core/ops/

FROM shared-code AS service-code
COPY services/emporium/core/net/ /opt/emporium/services/emporium/core/net/
COPY services/emporium/core/http/ /opt/emporium/services/emporium/core/http/
COPY services/emporium/http/ /opt/emporium/services/emporium/http/
COPY services/emporium/editions/ /opt/emporium/services/emporium/editions/
COPY services/emporium/core/leases/ /opt/emporium/services/emporium/core/leases/

FROM service-code AS replica-code
COPY services/emporium/core/storage/ /opt/emporium/services/emporium/core/storage/
COPY services/emporium/core/migrations/ /opt/emporium/services/emporium/core/migrations/
COPY services/emporium/core/node/ /opt/emporium/services/emporium/core/node/

# chmod keeps the code readable for the image's user when the checkout has a strict umask.
FROM service-code AS frontend-code
COPY services/emporium/roles/frontend/ /opt/emporium/services/emporium/roles/frontend/
RUN PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/services && chmod -R a+rX /opt/emporium/services

FROM service-code AS cache-code
COPY services/emporium/roles/cache/ /opt/emporium/services/emporium/roles/cache/
RUN PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/services && chmod -R a+rX /opt/emporium/services

FROM replica-code AS catalog-code
COPY services/emporium/roles/catalog/ /opt/emporium/services/emporium/roles/catalog/
RUN PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/services && chmod -R a+rX /opt/emporium/services

FROM replica-code AS order-code
COPY services/emporium/roles/order/ /opt/emporium/services/emporium/roles/order/
RUN PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/services && chmod -R a+rX /opt/emporium/services

# --- the images ---
FROM service AS frontend
COPY --from=frontend-code /opt/emporium/services /opt/emporium/services
LABEL org.opencontainers.image.title="emporium-frontend" \
      org.opencontainers.image.description="Emporium frontend: HTTP API and web UI"
EXPOSE 8000 9000 10000
ENTRYPOINT ["python3", "-m", "emporium.http.serve", "frontend"]

FROM service AS cache
COPY --from=cache-code /opt/emporium/services /opt/emporium/services
LABEL org.opencontainers.image.title="emporium-cache" \
      org.opencontainers.image.description="Emporium cache: lease-based item cache shared by the frontends"
EXPOSE 8031 9031 10031
ENTRYPOINT ["python3", "-m", "emporium.http.serve", "cache"]

FROM service AS catalog
COPY --from=catalog-code /opt/emporium/services /opt/emporium/services
LABEL org.opencontainers.image.title="emporium-catalog" \
      org.opencontainers.image.description="Emporium catalog replica: items, stock and the sales ledger"
EXPOSE 8001 9001 10001
ENTRYPOINT ["python3", "-m", "emporium.http.serve", "catalog"]

FROM service AS order
COPY --from=order-code /opt/emporium/services /opt/emporium/services
LABEL org.opencontainers.image.title="emporium-order" \
      org.opencontainers.image.description="Emporium order replica: purchases and order history"
EXPOSE 8011 9011 10011
ENTRYPOINT ["python3", "-m", "emporium.http.serve", "order"]

# --- the client: more packages (Kubernetes' own client among them), other source code ---
FROM build AS client-packages
ARG PIP="python3 -m pip"
ARG PIP_ARGS=""
ARG BUILDARCH
ARG TARGETARCH
COPY images/wheels/ /tmp/wheels/
COPY requirements/client.txt /tmp/requirements.txt
# The asynchronous Kubernetes client is unused, and is over a quarter of these packages.
RUN sh /tmp/install-packages.sh \
    && rm -rf /opt/emporium/packages/bin /opt/emporium/packages/kubernetes/aio \
    && PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/packages

FROM runtime AS client-runtime
COPY --from=client-packages /opt/emporium/packages /opt/emporium/packages

FROM shared-code AS client-code
COPY services/emporium/client/ /opt/emporium/services/emporium/client/
COPY services/emporium/lab/ /opt/emporium/services/emporium/lab/
# What a backup reads journals with.
COPY services/emporium/core/storage/ /opt/emporium/services/emporium/core/storage/
COPY services/emporium/roles/catalog/ /opt/emporium/services/emporium/roles/catalog/
COPY services/emporium/roles/order/ /opt/emporium/services/emporium/roles/order/
COPY services/emporium/editions/ /opt/emporium/services/emporium/editions/
COPY services/emporium/core/migrations/ /opt/emporium/services/emporium/core/migrations/
COPY services/emporium/core/node/ /opt/emporium/services/emporium/core/node/
COPY services/emporium/local/ /opt/emporium/services/emporium/local/
COPY services/emporium/admin/ /opt/emporium/services/emporium/admin/
RUN PYTHONHASHSEED=0 python3 -m compileall -q -j 1 --invalidation-mode unchecked-hash \
      /opt/emporium/services && chmod -R a+rX /opt/emporium/services

FROM client-runtime AS client
COPY --from=client-code /opt/emporium/services /opt/emporium/services
LABEL org.opencontainers.image.title="emporium-client" \
      org.opencontainers.image.description="Emporium jobs: Helm hooks, backups, load generation and fault scenarios"
ENTRYPOINT ["python3", "-m", "emporium.lab.scenarios.job"]
