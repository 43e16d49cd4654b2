# A real Kubernetes on this machine (Linux and root), without Docker: k8s-tests/cluster/README.md.
# Included by the Makefile at the top, and run from there.

NODES ?= 3
CLUSTER = $(HOST_PYTHON) k8s-tests/cluster/cluster.py

##@ Local Kubernetes cluster

.PHONY: cluster-up
cluster-up: ## Start a local Kubernetes cluster; requires root (NODES=3)
	@$(CLUSTER) up $(NODES)

.PHONY: cluster-down
cluster-down: ## Remove the local cluster and its data
	@$(CLUSTER) down

.PHONY: cluster-status
cluster-status: ## Show the status of the cluster's components and nodes
	@$(CLUSTER) status

.PHONY: cluster-load
cluster-load: ## Import image archives into every node (IMAGES="a.tar b.tar")
	@$(CLUSTER) load $(IMAGES)

.PHONY: cluster-kubeconfig
cluster-kubeconfig: ## Print the path of the cluster's kubeconfig
	@$(CLUSTER) kubeconfig

.PHONY: cluster-fault
cluster-fault: ## Inject a fault (DO="cut node-2" or DO="freeze catalog-0 -n shop")
	@$(CLUSTER) $(or $(DO),--help)

.PHONY: cluster-build
cluster-build: ## Install or build the Kubernetes binaries ahead of first use
	@$(CLUSTER) build

.PHONY: cluster-packages
cluster-packages: ## Install Debian packages for the cluster and image builds; requires root
	@$(CLUSTER) packages

.PHONY: cluster-test
cluster-test: export LOCAL_CLUSTER_FROM_SOURCE = 1
cluster-test: $(READY) cluster-packages ## Test the cluster tool on real clusters, built from source; requires root
	@$(CLUSTER) build
	@$(PYTEST) -q k8s-tests/cluster/tests $(ARGS)
