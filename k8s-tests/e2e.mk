# The store on a real Kubernetes: k8s-tests/README.md. Included by the Makefile at the top.

E2E_ENV = $(foreach name,SUITE NAMES REPEATS ROUNDS PURCHASES MODE,$(if $($(name)),E2E_$(name)="$($(name))"))

##@ End-to-end tests on Kubernetes

.PHONY: e2e
e2e: $(READY) ## Test install, pod faults and upgrade on Kubernetes (NAMES="21 node-cut" E2E_KEEP=1)
	@$(E2E_ENV) $(PYTEST) -s -q $(or $(strip $(TESTS)),k8s-tests/tests) $(ARGS)

.PHONY: e2e-helm3
e2e-helm3: $(READY) ## Test the documented ways to install with Helm 3
	@E2E_HELM=3 E2E_SUITE=release $(PYTEST) -s -q \
	  $(patsubst %,k8s-tests/tests/test_%.py,availability_zones cleanup clone_to_store commands guide) $(ARGS)

.PHONY: e2e-kind
e2e-kind: $(READY) compose-packages ## Test the README and kind-up on real kind, with a Docker engine of its own; requires root
	@PATH="$$PATH:$(COMPOSE)/bin" $(RUN) k8s-tests/kind/sandbox.py $(PYTEST) -s -q k8s-tests/kind $(ARGS)
