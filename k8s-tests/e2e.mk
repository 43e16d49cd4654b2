# The store on a real Kubernetes: k8s-tests/README.md. Included by the Makefile at the top.

E2E_PYTEST = $(RUN) -m pytest -s -q

##@ End-to-end tests on Kubernetes

.PHONY: e2e
e2e: $(READY) ## Test install, pod faults and upgrade on Kubernetes (NAMES="21 node-cut" E2E_KEEP=1)
	@$(E2E_ENV) $(E2E_PYTEST) k8s-tests/tests $(if $(QUICK_TESTS),$(QUICK_TESTS) --quick) $(ARGS)

.PHONY: e2e-full
e2e-full: $(READY) ## Run every Kubernetes test, repeating each timed fault twice (TESTS=PATH E2E_HELM=3)
	@E2E_FULL=1 $(E2E_ENV) $(E2E_PYTEST) $(or $(TESTS),k8s-tests/tests) $(ARGS)

.PHONY: e2e-kind
e2e-kind: $(READY) ## Test the README and kind-up on real kind, with a Docker engine of its own; requires root
	@PATH="$$PATH:$(COMPOSE)/bin" $(RUN) k8s-tests/kind/sandbox.py \
	  $(E2E_PYTEST) k8s-tests/kind $(ARGS)

.PHONY: e2e-check
e2e-check: $(READY) ## Test the e2e harness and the cluster tool without a cluster
	@MYPYPATH=k8s-tests:k8s-tests/cluster:k8s-tests/kind $(BIN)/mypy -p emporium_e2e \
	  -p emporium_tools -m sandbox
	@$(RUN) -m pytest -q -m "not long" k8s-tests/unit k8s-tests/cluster/tests

E2E_ENV = $(if $(NAMES),E2E_NAMES="$(NAMES)") $(if $(REPEATS),E2E_REPEATS=$(REPEATS)) \
  $(if $(ROUNDS),E2E_ROUNDS=$(ROUNDS)) $(if $(PURCHASES),E2E_PURCHASES=$(PURCHASES)) \
  $(if $(MODE),E2E_MODE=$(MODE))
