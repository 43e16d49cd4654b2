##@ Images and releases

ROLES ?=
COMPOSE = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/emporium/compose

.PHONY: images
images: $(READY) ## Build the container images with Docker or buildah (ROLES="catalog order" TAG=1)
	@$(RUN) images/build.py build $(ROLES) $(if $(TAG),--tag $(TAG))

.PHONY: registry-given
registry-given:
	@case "$(REGISTRY)" in ?*/?*) ;; *) echo "REGISTRY must be HOST/PATH, such as" \
	  "registry.example/emporium, not '$(REGISTRY)'" >&2; exit 1;; esac

.PHONY: images-push
images-push: registry-given images ## Build and push amd64 and arm64 images; log in first (REGISTRY=HOST/PATH PLATFORMS=linux/amd64)
	@$(RUN) images/build.py push $(ROLES) $(if $(TAG),--tag $(TAG)) --registry "$(REGISTRY)" \
	  --platforms "$(PLATFORMS)"

.PHONY: compose-test
compose-test: compose-packages images ## Test the Docker Compose deployment and the Bake builds
	@PATH="$$PATH:$(COMPOSE)/bin" $(PYTEST) -q images/tests $(ARGS)

.PHONY: compose-packages
compose-packages: cluster-packages ## Install Podman, Compose and Buildx; requires root and micromamba
	@{ command -v podman && command -v /usr/lib/podman/aardvark-dns; } >/dev/null || { \
	  echo "Installing podman, netavark and aardvark-dns ..."; \
	  apt-get -qq update && DEBIAN_FRONTEND=noninteractive \
	  apt-get -qq install -y podman netavark aardvark-dns >/dev/null; }
	@PATH="$$PATH:$(COMPOSE)/bin"; \
	{ command -v docker-compose && command -v docker-buildx; } >/dev/null || micromamba create \
	  -y -q -p $(COMPOSE) --override-channels -c conda-forge \
	  docker-compose=5.1.1 docker-buildx=0.34.1

.PHONY: sbom
sbom: $(READY) ## Write an SPDX bill of materials for each image to output/images
	@$(RUN) images/build.py sbom $(ROLES) $(if $(TAG),--tag $(TAG))

.PHONY: images-compare
images-compare: $(READY) ## Check that two clones of HEAD produce identical images
	@$(RUN) images/build.py compare $(ROLES)

.PHONY: release
release: $(READY) ## Set the version, commit and tag (VERSION=X.Y.Z URL=https://...)
	@$(RUN) images/release.py version "$(VERSION)" --url "$(URL)"

.PHONY: release-files
release-files: $(READY) ## Build the wheels, source archive and chart in output/release (REGISTRY=...)
	@$(RUN) images/release.py files --registry "$(REGISTRY)"

.PHONY: chart-push
chart-push: registry-given release-files ## Push the chart to oci://REGISTRY/emporium
	@$(RUN) images/release.py push "$(REGISTRY)"
