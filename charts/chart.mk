##@ Chart

.PHONY: chart-memory
chart-memory: $(READY) ## Run the documented maxima under the chart's memory limits (requires root and wrk)
	@PYTHONPATH=services:k8s-tests/cluster $(RUN) charts/memory.py $(ARGS)

.PHONY: chart-examples
chart-examples: $(READY) ## Render the example values to output/chart-examples
	@$(RUN) charts/render.py examples

.PHONY: chart-render
chart-render: $(READY) ## Regenerate the chart's values schema, defaults and README
	@$(RUN) charts/render.py

##@ Install on Kubernetes

INSTALLER = $(HOST_PYTHON) images/install.py --namespace="$(NAMESPACE)" \
  --release="$(or $(RELEASE),shop)"
INSTALL_OPTIONS = --context="$(CONTEXT)" --registry="$(REGISTRY)" --platforms="$(PLATFORMS)" -- $(ARGS)

.PHONY: images-load
images-load: ## Build the images and load them into a local cluster, for `helm install`
	@$(INSTALLER) --load-only $(INSTALL_OPTIONS)

.PHONY: install
install: ## Install or upgrade a store on Kubernetes (REGISTRY=HOST/PATH ARGS="-f values.yaml")
	@$(INSTALLER) $(INSTALL_OPTIONS)

.PHONY: test-job
test-job: ## Test the installed store by deleting pods under load (NAMESPACE=shop NAMES="1-8")
	@$(INSTALLER) --context="$(CONTEXT)" --test-job="$(NAMES)"

.PHONY: kind-tools
kind-tools:
	@for each in docker kind kubectl helm; do command -v $$each >/dev/null || \
	  { echo "make kind-up: $$each is not installed" >&2; exit 1; }; done

.PHONY: kind-up
kind-up: kind-tools ## Create a kind cluster and install a store in it (requires docker, kind, kubectl and helm)
	@kind get clusters | grep -qx emporium || \
	  kind create cluster --name emporium --config charts/kind.yaml --wait 180s
	@$(INSTALLER) --context=kind-emporium -- \
	  --set acknowledge.plainHttp=true \
	  --set frontend.service.type=NodePort,frontend.service.nodePort=30800 $(ARGS)
	@echo "kind already serves http://127.0.0.1:8000/, so skip the port-forward."
	@echo "To remove the cluster and its data, run: kind delete cluster --name emporium"
