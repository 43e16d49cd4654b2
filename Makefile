# Emporium's commands. `make help-all` lists them. They need GNU make 3.81 or later, and are tested
# on Linux. Most need nothing else but Python 3.15 or newer; the others say what is missing.

ifeq ($(OS),Windows_NT)
$(error Emporium does not run on Windows; use WSL 2 or the dev container)
endif

VENV := .venv
BIN := $(VENV)/bin
RUN := $(BIN)/python
# Python warns if the path to its virtual environment contains "..".
RUN_IN_SERVICES := cd services && "$(abspath $(RUN))"
READY := $(VENV)/installed
LOCAL_READY := $(VENV)/installed-local
# The tests of a file stay on one worker, so that they can share a running store.
PARALLEL = -n $(WORKERS) --dist loadfile --no-loadscope-reorder
REPOSITORY_TESTS := services/tests/repository

# SUITE=ci, full or release makes `make test` and `make e2e` run their slice of that suite.
# A test with several of these markers belongs to the largest suite.
SUITE :=
MARKERS_ := not ci and not full and not release
MARKERS_ci := ci and not full and not release
MARKERS_full := not release
MARKERS_release := release or not release
ifeq ($(SUITE),release)
export HYPOTHESIS_EXAMPLES := 100
endif
PYTEST = $(RUN) -m pytest $(if $(and $(SUITE),$(filter true,$(CI))),--no-skips)

# Tests start hundreds of processes, each of which would compile the package again.
unexport PYTHONDONTWRITEBYTECODE

N ?= 50
SEEDS ?= 200
WORKERS ?= 4
CLIENTS ?= 1,3,5,9
REQUESTS ?= 1000
PACKAGE ?= replication
SAMPLE ?= 100
MINUTES ?= 60
EDITIONS ?= stocks toys
KILLS ?= 20

# A set PYTHON is taken as it is; otherwise the first of these that is new enough.
PYTHON ?=
CANDIDATES := $(if $(PYTHON),$(PYTHON),python3 python3.15)
NEW_ENOUGH := import sys; sys.exit(sys.version_info < (3, 15))
GOOD_ENOUGH := import venv, ensurepip; $(NEW_ENOUGH)
# For programs that need no .venv. If no Python is new enough, they say so themselves.
HOST_PYTHON = $(firstword $(shell for each in $(CANDIDATES); do \
  "$$each" -c '$(NEW_ENOUGH)' 2>/dev/null && echo "$$each" && break; done) $(CANDIDATES))

.DEFAULT_GOAL := help

##@ Start here

COMMON_TARGETS := demo up designs test install test-job e2e help-all

.PHONY: help
help: ## List the common targets
	@awk 'BEGIN { FS = ":.*## "; print "Usage: make TARGET [NAME=value ...]\n" } { text[$$1] = $$2 } \
	  END { count = split("$(COMMON_TARGETS)", names, " "); \
	    for (i = 1; i <= count; i++) printf "  %-12s %s\n", names[i], text[names[i]] }' $(MAKEFILE_LIST)
	@printf '\nDeploy on AWS, which is billed (read docs/operating/aws.md first):\n  %s\n' \
	  'cd terraform && terraform init && terraform apply'

.PHONY: help-all
help-all: ## List all targets, including those for AWS, images and releases
	@awk 'BEGIN { FS = ":.*## "; print "Usage: make TARGET [NAME=value ...]" } \
	  /^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z][a-z0-9-]*:.*## / { printf "  %-20s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: demo
demo: $(LOCAL_READY) ## Kill the leader of a store under load, and verify the orders
	@$(RUN) -m emporium demo $(ARGS)

.PHONY: up
up: $(LOCAL_READY) ## Run a local store in the foreground (LIKE=toy-store ARGS="--port 7100")
	@$(RUN) -m emporium up $(if $(LIKE),--like "$(LIKE)" --data "data/$(LIKE)" --faults) $(ARGS)

DESIGNS_ON_CLUSTER = images/designs.py --context="$(CONTEXT)" --registry="$(REGISTRY)" \
  --platforms="$(PLATFORMS)"

.PHONY: designs
designs: $(READY) ## Repeat the five designs' tests and experiments in one report (LIKE=toy-store CONTEXT=NAME REGISTRY=HOST/PATH)
	@exec $(RUN) $(if $(CONTEXT),$(DESIGNS_ON_CLUSTER),-m emporium.cli.designs) $(if $(LIKE),--like $(LIKE)) $(ARGS)

.PHONY: shop
shop: $(LOCAL_READY) ## Run the example ticket shop with fake payments (ARGS="--port 5050")
	@$(RUN) docs/ticket_sale/demo.py $(ARGS)

SITE := services/emporium_tools/manual_site

.PHONY: site
site: build/site/installed $(if $(shell command -v npm),build/mermaid/installed) ## Build the manual as a searchable site in output/site
	@PYTHONPATH="$(CURDIR)/services" build/site/bin/python -m emporium_tools.manual_site \
	  build/mermaid/node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js

build/site/installed: requirements/site.txt $(LOCAL_READY)
	@$(RUN) -m venv --clear build/site
	@build/site/bin/python -m pip --disable-pip-version-check install --quiet --require-hashes \
	  --no-compile -r requirements/site.txt
	@touch $@

##@ Inject faults

.PHONY: scenarios
scenarios: $(LOCAL_READY) ## Run the scenarios against real processes (NAMES="05 09"; default all)
	@$(RUN) -m emporium scenarios $(NAMES) $(ARGS)

.PHONY: kill-loop
kill-loop: $(LOCAL_READY) ## Kill random replicas N times under load (N=50 SEED=1 SAFETY_ONLY=1)
	@$(RUN) -m emporium kill-loop --n $(N) $(if $(SEED),--seed $(SEED)) \
	  $(if $(SAFETY_ONLY),--without-waiting) $(ARGS)

.PHONY: order-kills
order-kills: $(LOCAL_READY) ## Kill order replicas under clients that do not retry (KILLS=20)
	@$(RUN) -m emporium sweep --edition stocks --mode order=leader --cache frontend --p 0.5 \
	  --iterations 10 --kills $(KILLS) --no-plots --output output/order-kills $(ARGS)

.PHONY: simulate
simulate: $(READY) ## Simulate the whole store under faults (SEEDS=200 SEED=1: the first seed)
	@$(RUN_IN_SERVICES) -m tests.simulation --seeds $(SEEDS) $(if $(SEED),--seed $(SEED)) \
	  $(ARGS)

##@ Measure

.PHONY: bench
bench: $(READY) ## Measure failover and throughput; plots go to output/
	@$(RUN) -m emporium bench --plots output $(ARGS)

.PHONY: bench-shop
bench-shop: $(READY) ## Send 1,000,000 visitors through the example shop's page (needs nginx)
	@$(RUN_IN_SERVICES) -m tests.benchmarks.page_rush ../docs/ticket_sale $(ARGS)

.PHONY: bench-routes
bench-routes: $(READY) ## Compare the designs' purchase routes with /v1/orders (needs wrk)
	@$(RUN_IN_SERVICES) -m tests.benchmarks.edition_routes $(ARGS)

.PHONY: bench-features
bench-features: $(READY) ## Time searches, exports and staff commands at two sizes
	@$(RUN_IN_SERVICES) -m tests.benchmarks.features $(ARGS)

.PHONY: bench-rivals
bench-rivals: $(READY) build/rivals/installed ## Compare throughput with PostgreSQL (needs postgresql, wrk)
	@PYTHONPATH=build/rivals $(RUN) -m emporium bench rivals sale $(ARGS)

.PHONY: bench-sale
bench-sale: $(READY) build/rivals/installed ## Compare only a ticket sale on simulated cloud disks (needs postgresql, cc, root)
	@PYTHONPATH=build/rivals $(RUN) -m emporium bench sale $(ARGS)

build/rivals/installed: requirements/rivals.txt $(READY)
	@rm -rf build/rivals
	@$(RUN) -m pip --disable-pip-version-check install --quiet --require-hashes \
	  --target build/rivals -r requirements/rivals.txt
	@touch $@

.PHONY: profile
profile: $(READY) ## Record flame graphs of a store under wrk load (ARGS="--clients 32")
	@$(RUN) -m emporium.lab.bench.flame_graphs $(ARGS)

.PHONY: evaluate
evaluate: $(READY) ## Latency per tier, with and without cache (CLIENTS=1,3,5,9 REQUESTS=1000)
	@$(RUN) -m emporium evaluate --clients $(CLIENTS) --requests $(REQUESTS) $(ARGS)

# A running store keeps its own mode.
SWEEP_MODE = $(if $(filter --fr% --u%,$(ARGS)),,--mode order=leader)

.PHONY: sweep
sweep: $(READY) ## Measure latency by purchase probability (EDITIONS="stocks toys")
	@for edition in $(EDITIONS); do \
	  $(RUN) -m emporium sweep --edition $$edition $(SWEEP_MODE) $(ARGS) || exit 1; \
	done

##@ Develop

.PHONY: venv
venv: $(READY) ## Install all development tools in .venv (other targets do this on demand)

.PHONY: check
check: $(READY) ## Check lint, formatting, types, dead code, imports, links and references
	@failed=""; \
	echo "== ruff check"; $(BIN)/ruff check . || failed="$$failed lint"; \
	echo "== ruff format --check"; $(BIN)/ruff format --check . || failed="$$failed format"; \
	echo "== mypy"; $(BIN)/mypy || failed="$$failed types"; \
	echo "== vulture"; $(BIN)/vulture || failed="$$failed dead-code"; \
	echo "== import-linter"; $(BIN)/lint-imports --no-cache --no-logo || failed="$$failed imports"; \
	if [ -n "$(REPOSITORY_TESTS)" ]; then echo "== repository"; \
	  $(PYTEST) $(PARALLEL) -q -m "$(MARKERS_)" $(REPOSITORY_TESTS) || failed="$$failed repository"; fi; \
	if [ -n "$$failed" ]; then echo "make check: failed:$$failed"; exit 1; fi; \
	echo "make check: passed"

.PHONY: format
format: $(READY) ## Format the code, and fix what can be fixed safely
	@$(BIN)/ruff format .
	@$(BIN)/ruff check --fix --exit-zero --quiet .

.PHONY: docs
docs: $(READY) ## Regenerate the command, settings, metrics and Python references in docs/reference/
	@$(RUN) -m emporium_tools.references

# The release tests of the cluster tool start real clusters, so cluster-test runs them.
ALL_LOCAL_TESTS = services/tests terraform/tests k8s-tests/unit \
  $(if $(filter release,$(SUITE)),,k8s-tests/cluster/tests)

.PHONY: test
test: $(READY) ## Run the unit, simulation and integration tests (TESTS=PATH WORKERS=4)
	@$(PYTEST) $(PARALLEL) --durations=10 \
	  -m "$(or $(MARKERS_$(SUITE)),$(error SUITE must be ci, full or release, not '$(SUITE)'))" \
	  $(or $(strip $(TESTS)),$(if $(SUITE),$(ALL_LOCAL_TESTS))) $(ARGS) || { status=$$?; \
	  [ $$status != 5 ] || echo "This suite has no such tests. A larger suite may have them: see CONTRIBUTING.md."; exit $$status; }

.PHONY: test-full
test-full: ## Test the store, the pages and the chart, also on Kubernetes (TESTS=PATH)

.PHONY: test-release
test-release: ## Run every test with all seeds and platforms, for hours (TESTS=PATH)

PATHS = $(patsubst $(CURDIR)/%,%,$(abspath $(TESTS)))
# Runs target $(1) with the paths $(2), unless TESTS selects only other paths.
slice = $(if $(if $(PATHS),$(2),all),$(MAKE) --no-print-directory --keep-going -j1 $(1) \
  SUITE=$(@:test-%=%) TESTS="$(2)" NAMES= E2E_NAMES= || status=1;)

test-full test-release: test-packages
	$(if $(filter $(CURDIR) k8s-tests,$(PATHS)),$(error TESTS must name k8s-tests/tests on its own))
	@status=0; $(call slice,test,$(filter-out k8s-tests/tests%,$(PATHS))) \
	$(call slice,e2e,$(filter k8s-tests/tests%,$(PATHS))) \
	$(if $(filter test-release,$@),$(call slice,test-platforms,)) exit $$status

.PHONY: test-platforms
test-platforms: MINUTES = 1
test-platforms: cluster-packages test-lowest fuzz chart-memory images-compare compose-test cluster-test e2e-helm3 e2e-kind ## Run the release tests that need the machine to themselves

apt_install = { echo "Installing $(1) ..."; apt-get -qq update && DEBIAN_FRONTEND=noninteractive \
  apt-get -qq install -y --no-install-recommends $(1) >/dev/null; }

# Elsewhere, the tests say which program they miss.
.PHONY: test-packages
test-packages: ## As root on Debian or Ubuntu, install Chromium, nginx and wrk if they are missing
	@[ "$$(id -u)" -eq 0 ] && command -v apt-get >/dev/null || exit 0; \
	{ command -v chromium || command -v chromium-browser; } >/dev/null || \
	  $(call apt_install,chromium fonts-dejavu-core) || exit 1; \
	{ command -v nginx && command -v wrk; } >/dev/null || $(call apt_install,nginx-light wrk)

LOWEST_TESTS := unit/roles/frontend unit/client unit/core/http integration/roles/test_traces.py \
  integration/roles/test_serve.py unit/local unit/core/net/test_frames.py \
  unit/core/replication/test_wire*.py unit/core/ops/test_metrics.py \
  unit/lab/bench/test_parameter_sweep.py

# Old releases use deprecated names of their own dependencies, so those warnings are no errors here.
.PHONY: test-lowest
test-lowest: build/lowest/installed ## Run the demo and library-facing tests on the lowest declared versions
	@PYTHONPATH=services build/lowest/bin/python -m emporium demo --output output/lowest
	@build/lowest/bin/python -m pytest -q $(PARALLEL) -m "not release" \
	  -W ignore::DeprecationWarning $(addprefix services/tests/,$(LOWEST_TESTS)) $(ARGS)

build/lowest/installed: requirements/lowest.txt $(READY)
	@$(RUN) -m venv --clear build/lowest
	@build/lowest/bin/python -m pip --disable-pip-version-check install --quiet --require-hashes \
	  --no-compile -r requirements/lowest.txt
	@touch $@

.PHONY: fuzz
fuzz: $(READY) build/fuzz/installed ## Send generated requests to a running store (MINUTES=60 SEED=1)
	@$(RUN_IN_SERVICES) -m tests.fuzz --minutes $(MINUTES) --seed $(or $(SEED),1) \
	  --schemathesis ../build/fuzz/bin/schemathesis $(ARGS)
	@if [ $(MINUTES) -gt 1 ]; then FUZZ_MINUTES=$(MINUTES) FUZZ_SEED=$(or $(SEED),1) \
	  $(RUN) -m pytest -q --timeout 0 services/tests/fuzz; fi

build/fuzz/installed: requirements/fuzz.txt $(READY)
	@$(RUN) -m venv --clear build/fuzz
	@build/fuzz/bin/python -m pip --disable-pip-version-check install --quiet --require-hashes \
	  -r requirements/fuzz.txt
	@touch $@

# Its API version must be the version that docs/ticket_sale/billing.py pins.
STRIPE_MOCK_VERSION := v0.208.0

build/stripe/installed: Makefile
	@GOBIN="$(CURDIR)/$(@D)" go install github.com/stripe/stripe-mock@$(STRIPE_MOCK_VERSION)
	@touch $@

# Files that are older than the linter are exempt.
JAVASCRIPT = $(filter-out $(shell cat services/tests/typescript/unlinted.txt), \
  $(shell find docs services -name '*.js' -not -path '*/node_modules/*'))

.PHONY: javascript-check
javascript-check: build/typescript/installed ## Lint and check the format of new JavaScript files (needs npm; ARGS=--write fixes them)
	@build/typescript/node_modules/.bin/biome check --error-on-warnings --indent-style=space \
	  --line-width=120 $(ARGS) services/tests/typescript/package.json $(JAVASCRIPT)

build/typescript/installed: services/tests/typescript/package.json services/tests/typescript/package-lock.json
build/mermaid/installed: $(SITE)/package.json $(SITE)/package-lock.json
build/typescript/installed build/mermaid/installed:
	@command -v npm >/dev/null || { echo "make: this target needs Node.js and npm" >&2; exit 1; }
	@rm -rf $(@D) && mkdir -p $(@D) && cp $^ $(@D)
	@cd $(@D) && npm ci --ignore-scripts --no-audit --no-fund --loglevel error
	@touch $@

.PHONY: mutants
mutants: $(READY) ## Run mutation tests on a package (PACKAGE=cache SAMPLE=100, or all)
	@$(RUN_IN_SERVICES) -m tests.mutants $(PACKAGE) --sample $(SAMPLE) $(ARGS)

.PHONY: page-pictures
page-pictures: $(READY) build/page/installed ## Regenerate the screenshots in the README and docs
	@export PYTHONPATH=.:../build/page && $(RUN_IN_SERVICES) -m tests.browser.pictures

build/page/installed: requirements/page.txt $(READY)
	@rm -rf build/page
	@$(RUN) -m pip --disable-pip-version-check install --quiet --require-hashes \
	  --target build/page -r requirements/page.txt
	@touch $@

.PHONY: coverage
coverage: $(READY) ## Report the coverage of the in-process tests
	@mkdir -p output
	@$(BIN)/coverage run -m pytest -q -m "not local and $(MARKERS_full)" $(TESTS) $(ARGS)
	@$(BIN)/coverage combine -q
	@$(BIN)/coverage report

.PHONY: lock
lock: lock-lowest ## Update the lock files in requirements/ (needs uv)
	@for name in runtime client dev local aws-stand-in checkov fuzz page rivals site uwsgi; do \
	  echo "locking requirements/$$name.txt"; \
	  uv pip compile --quiet --universal --generate-hashes --python-version 3.15 --upgrade \
	    --no-emit-index-url --no-emit-find-links --custom-compile-command "make lock" \
	    $$([ $$name != local ] || echo pyproject.toml) \
	    requirements/$$name.in -o requirements/$$name.txt || exit 1; \
	done

.PHONY: lock-lowest
lock-lowest: ## Lock the lowest versions that pyproject.toml declares (needs uv)
	@command -v uv >/dev/null || { echo "make: locking needs uv (pip install uv)" >&2; exit 1; }
	@uv pip compile --quiet --universal --generate-hashes --python-version 3.15 --upgrade \
	  --no-emit-index-url --no-emit-find-links --custom-compile-command "make lock-lowest" \
	  --resolution lowest-direct --all-extras pyproject.toml requirements/lowest.in \
	  -o requirements/lowest.txt

.PHONY: clean
clean: ## Remove .venv, output and caches (never a store's data)
	rm -rf $(VENV) 2>/dev/null || test -z "$$(ls -A $(VENV))" # a mount point in the dev container
	rm -rf output build dist services/*.egg-info .hypothesis .mypy_cache .pytest_cache \
	  .ruff_cache services/client/build services/client/*.egg-info
	find services -name __pycache__ -type d -prune -exec rm -rf {} +

include images/images.mk charts/chart.mk k8s-tests/cluster/cluster.mk k8s-tests/e2e.mk terraform/aws.mk

$(LOCAL_READY): requirements/local.txt
$(READY): requirements/dev.txt
$(LOCAL_READY) $(READY): pyproject.toml
	@python=""; \
	for candidate in $(CANDIDATES); do \
	  if "$$candidate" -c "$(GOOD_ENOUGH)" >/dev/null 2>&1; then python="$$candidate"; break; fi; \
	done; \
	if [ -z "$$python" ]; then \
	  echo "make: needs Python 3.15 or newer with its venv module; tried: $(CANDIDATES)." >&2; \
	  echo "make: install one (on Debian and Ubuntu also python3-venv), or say which:" >&2; \
	  echo "make:   make PYTHON=/path/to/python3 ..." >&2; \
	  exit 1; \
	fi; \
	"$$python" -I services/emporium_tools/environment.py $@
