# Emporium on AWS with Terraform: docs/operating/aws.md. Included by the Makefile at the top, and run from
# there. For all of them:
#   NAME=emporium REGION=us-east-1     which environment (default: these, or the region in AWS_REGION)
#   VARS=my.tfvars                     further variables of terraform/variables.tf
#   DRY_RUN=1                          only print the commands; needs no tools and no account
#   YES=1                              answer the question about money and data
#   UNLOCK=ID                          break the state's lock of a run that was killed

# DRY_RUN and KEEP_STATE, which only hold back, count from the environment too; the others only when
# they are said to make itself: a NAME or a TAG that a shell happens to have is none of ours.
said = $(if $(findstring command line,$(origin $(1))),$($(1)))
truths := 1 yes true
switch = $(filter $(truths),$(call said,$(1)))
brake = $(filter-out 0,$($(1)))
quote = '$(subst ','\'',$(1))'
aws_options := NAME REGION VARS UNLOCK YES VALUES TAG SPREAD S3_STATE
from = $(strip $(foreach name,$(2),$(if $(findstring $(1),$(origin $(name))),$(name))))
unsaid = $(call from,environment,$(aws_options))
unknown = $(filter-out $(aws_options) DRY_RUN KEEP_STATE ARGS PYTHON VENV aws_% AWS_% TF_% E2E_%,\
  $(call from,command line,$(.VARIABLES)))
unclear = $(filter-out 0 no false $(truths),$(call said,YES) $(call said,S3_STATE))

AWS_TARGETS := aws-plan aws-up aws-push aws-install aws-e2e aws-down aws-all
ifneq ($(filter $(AWS_TARGETS),$(MAKECMDGOALS)),)
.NOTPARALLEL:
$(if $(findstring i,$(filter-out --%,$(firstword -$(MAKEFLAGS)))),$(error -i would skip the checks that protect your data))
$(if $(unknown),$(error Unknown option $(unknown); terraform/aws.mk lists the options))
$(if $(unclear),$(error YES and S3_STATE must be 1 or 0, not $(unclear)))
MAKEFLAGS += $(if $(call brake,DRY_RUN),-n)
$(if $(unsaid),$(info Ignoring environment variables: $(unsaid). Pass them as arguments of make.))
endif

aws_name := $(or $(call said,NAME),emporium)
aws_region := $(or $(call said,REGION),$(AWS_REGION),$(AWS_DEFAULT_REGION),us-east-1)
# Backends are per directory, so each name has its own, at the depth of terraform/.
aws_dir := $(if $(filter emporium,$(aws_name)),terraform,.aws-$(aws_name))
aws_out := output/aws/$(aws_name)
aws_account = $$(cat $(aws_out)/account)
aws_bucket = $(aws_name)-state-$(aws_account)-$(aws_region)
aws_roles := frontend cache catalog order client
aws_reports := output/e2e/report.md output/e2e/evidence

$(AWS_TARGETS): export AWS_REGION := $(aws_region)
$(AWS_TARGETS): export AWS_DEFAULT_REGION := $(aws_region)
$(AWS_TARGETS): export AWS_PAGER :=
$(AWS_TARGETS): export TF_INPUT := 0
$(AWS_TARGETS): export TF_IN_AUTOMATION := 1
$(AWS_TARGETS): export KUBECONFIG := $(CURDIR)/$(aws_out)/kubeconfig

aws_fail = { echo "$@: $(1)" >&2; exit 1; }
aws_require = for each in $(1); do command -v $$each >/dev/null || $(call aws_fail,$$each is not installed); done
aws_confirm = printf '\n%s\n' "$(1)"; $(if $(call switch,YES),,printf 'Type yes to continue: '; \
  [ -t 0 ] && read -r answer && [ "$$answer" = yes ] || $(call aws_fail,not confirmed; without a terminal pass YES=1);) \
  [ "$$(cat $(aws_out)/pid)" = $$PPID ] || $(call aws_fail,another target has run meanwhile; start again)
aws_title = environment $(aws_name) in $(aws_region) (account $(aws_account))
aws_connect = aws eks update-kubeconfig --name=$(aws_name) --alias=$(aws_name) && \
  kubectl get --raw=/readyz --request-timeout=30s >/dev/null

# With a trap, the shell waits until an interrupted Terraform has written its state.
aws_wait := trap 'exit 130' HUP INT TERM
aws_terraform := terraform -chdir=$(aws_dir)
aws_variables = -lock-timeout=60s $(foreach file,$(call said,VARS),$(call quote,-var-file=$(abspath $(file)))) \
  -var-file=../$(aws_out)/arguments.json

# aws_inspect evaluates terraform/targets, whose outputs aws_fact then prints. Each target has
# its own copy, because another terminal may run aws-plan with other VARS.
aws_inspect = terraform -chdir=terraform/targets apply -auto-approve -state=../../$(aws_out)/$@.tfstate \
  -var=target=$@ -var=name=$(aws_name) -var=region=$(aws_region) -var=directory=$(aws_dir) -var=account=$(aws_account) \
  -var=vars=$(call quote,$(call said,VARS)) -var=values=$(call quote,$(call said,VALUES)) \
  -var=spread=$(call quote,$(call said,SPREAD)) -var=tag=$(call quote,$(call said,TAG)) $(1) >/dev/null
aws_fact = terraform -chdir=terraform/targets output -state=../../$(aws_out)/$@.tfstate -raw $(1)
aws_is = [ "$$($(call aws_fact,$(1)))" = true ]
aws_save = (umask 077 && $(call aws_fact,$(1)) >$(aws_out)/defaults && mv $(aws_out)/defaults $(aws_dir)/make_override.tf.json)

define aws_link
@mkdir -p $(aws_dir) && cp terraform/.terraform.lock.hcl $(aws_dir)
@cd $(aws_dir) && echo '{"name": "$(aws_name)"}' >name.auto.tfvars.json && \
  for link in *; do [ -e "$$link" ] || rm "$$link"; done && \
  for file in ../terraform/*.tf ../terraform/*.tfvars ../terraform/*.tfvars.json ../terraform/*.yaml \
    ../terraform/*.sh ../terraform/modules; do \
    case $$file in *override.tf) ;; *) [ ! -e "$$file" ] || [ -e "$${file##*/}" ] || ln -s "$$file" . ;; esac; done
endef

aws_reject_local_state = ! grep -qs '"managed"' $(aws_dir)/terraform.tfstate || \
  $(call aws_fail,the local state has resources; move it to S3 as described in docs/operating/aws.md)

# The state is in the bucket of terraform/bootstrap if that exists, and otherwise local. The first
# line stops a dry run that lacks -n, because the target is another target's prerequisite.
define aws_open
$(if $(call brake,DRY_RUN),@! echo "Dry run: nothing is run")
@case $(call quote,$(aws_name)$(aws_region)) in *[!a-z0-9-]*) \
  $(call aws_fail,NAME and REGION allow only lowercase letters and digits and hyphens) ;; esac
@mkdir -p $(aws_out) && chmod 700 $(aws_out) && echo $$PPID >$(aws_out)/pid
@aws sts get-caller-identity --query=Account --output=text >$(aws_out)/account
@echo "Using $(aws_title)"
$(if $(filter-out terraform,$(aws_dir)),$(aws_link))
@if [ -f $(aws_dir)/backend_override.tf ]; then :; \
elif error=$$(aws s3api get-bucket-location --bucket=$(aws_bucket) --expected-bucket-owner=$(aws_account) 2>&1); then \
  $(aws_reject_local_state); \
  key=$$(aws kms describe-key --key-id=alias/$(aws_name)-state --query=KeyMetadata.Arn --output=text) && \
  printf 'terraform {\n  backend "s3" {\n    bucket       = "%s"\n    key          = "%s"\n    region       = "%s"\n    kms_key_id   = "%s"\n    encrypt      = true\n    use_lockfile = true\n  }\n}\n' \
    $(aws_bucket) $(aws_name)/terraform.tfstate $(aws_region) "$$key" >$(aws_dir)/backend_override.tf; \
else case $$error in *NoSuchBucket*) ;; *) $(call aws_fail,$$error) ;; esac; fi
@$(aws_terraform) init >/dev/null
$(if $(1),,$(if $(call said,UNLOCK),$(aws_terraform) force-unlock -force $(call quote,$(UNLOCK))))
@$(aws_terraform) state pull >$(aws_out)/state.json
@$(call aws_inspect,)
@$(call aws_fact,arguments) >$(aws_out)/arguments.json && $(call aws_save,saved)
endef

# The arguments are saved only when their plan is applied.
define aws_plan
@$(aws_wait); trap '$(call aws_save,saved)' EXIT; $(call aws_save,next) && \
  $(aws_terraform) plan $(aws_variables) $$($(call aws_fact,except_store)) -out=../$(aws_out)/plan
@$(aws_terraform) show -json ../$(aws_out)/plan >$(aws_out)/plan.json
@$(call aws_inspect,-var=plan=$(aws_out)/plan.json) && $(call aws_fact,cost)
endef
aws_apply = $(aws_wait); $(call aws_save,next) && $(aws_terraform) apply -lock-timeout=60s ../$(aws_out)/plan

# A saved plan is bound to its backend, so the plan is made again.
define aws_create_state_bucket
@$(aws_reject_local_state)
@$(aws_wait); [ -f $(aws_dir)/backend_override.tf ] && [ ! -f $(aws_dir)/bootstrap.tfstate ] || { \
  terraform -chdir=terraform/bootstrap init && terraform -chdir=terraform/bootstrap apply -auto-approve \
    -state=../../$(aws_dir)/bootstrap.tfstate -var=name=$(aws_name) -var=region=$(aws_region); }
$(call aws_open,again)
$(aws_plan)
endef

# The bootstrap's own state may be on another machine.
aws_delete_state_bucket = if grep -qs "\"$(aws_bucket)\"" $(aws_dir)/backend_override.tf; then \
  key=$$(aws kms describe-key --key-id=alias/$(aws_name)-state --query=KeyMetadata.KeyId --output=text) && \
  BUCKET=$(aws_bucket) REGION=$(aws_region) ACCOUNT=$(aws_account) sh terraform/modules/backup/bucket.sh delete && \
  rm -f $(addprefix $(aws_dir)/,backend_override.tf bootstrap.tfstate .terraform/terraform.tfstate) && \
  aws kms delete-alias --alias-name=alias/$(aws_name)-state && \
  aws kms schedule-key-deletion --key-id="$$key" --pending-window-in-days=7 >/dev/null; fi

# Sets $registry, $architecture and $tag: TAG, or the tag that Terraform gives to this checkout's images.
aws_images = set -- $$(echo 'join(" ", [module.registry.host, var.architecture, local.image_tag])' | \
  $(aws_terraform) console -var=install_store=true -var=image_registry= -var=image_tag=$(call quote,$(call said,TAG)) | \
  sed -n 's/^"\(.*\)"$$/\1/p'); registry=$$1 architecture=$$2 tag=$$3; [ -n "$$tag" ] || $(call aws_fail,found no registry)
aws_require_cluster = $(call aws_is,has_cluster) || $(call aws_fail,$(aws_title) has no cluster; run make aws-up)
aws_require_images = for role in $(aws_roles); do \
  aws ecr describe-images --repository-name=$(aws_name)/$$role --image-ids=imageTag=$(1) >/dev/null || \
  $(call aws_fail,no image of $$role has this tag; run make aws-push); done

aws_keeps_data = $$($(call aws_fact,keeps_data))
aws_delete := kubectl delete --ignore-not-found --timeout=10m
# Load balancers and volumes that Terraform does not manage must go while their controllers run.
aws_empty_cluster = $(aws_connect) && $(aws_delete) ingresses --all --all-namespaces && \
  $(aws_delete) services --field-selector=spec.type=LoadBalancer --all-namespaces && \
  $(aws_delete) namespace emporium-e2e && \
  if [ "$(aws_keeps_data)" = false ]; then $(aws_delete) namespace emporium && \
    $(aws_delete) persistentvolumeclaims --all --all-namespaces && $(aws_delete) persistentvolumes --all; fi
aws_destroy = $(aws_wait); $(aws_terraform) destroy -auto-approve $(aws_variables) -var=check_account=false \
  -var=keep_data=$(aws_keeps_data)
# Unlike $(MAKE) itself, this does not run in a dry run.
aws_make = $(MAKE) --no-print-directory YES=1 UNLOCK=

##@ AWS (common options: NAME= REGION= VARS=file DRY_RUN=1 YES=1)

.PHONY: $(AWS_TARGETS)
aws-plan: ## Show the changes that aws-up would apply and their monthly cost
	$(aws_open)
	$(aws_plan)

aws-up: ## Create the VPC, EKS cluster and registry; billed until aws-down (S3_STATE=1)
	$(aws_open)
	@$(call aws_fact,interrupted) | while read -r address state; do \
	  ! aws eks wait $$state </dev/null || $(aws_terraform) untaint -lock-timeout=60s "$$address" || exit; done
	$(aws_plan)
	@$(call aws_confirm,AWS bills for $(aws_title) until you run make aws-down.)
	$(if $(call switch,S3_STATE),$(aws_create_state_bucket))
	@$(aws_apply) || $(call aws_fail,what was created is billed; repeat this target or run make aws-down NAME=$(aws_name))

aws-push: ## Build the images and push them to the registry (TAG=)
	$(aws_open)
	@$(aws_require_cluster)
	@$(aws_images); REGISTRY_HOST=$$registry ARCHITECTURE=$$architecture \
	  sh terraform/modules/images/images.sh push $(aws_region) $(aws_name) "$$tag" $(aws_roles) && \
	  echo "Images: $$registry/$(aws_name)/ROLE:$$tag"

aws-install: ## Install the store on EKS and run its smoke test (VALUES=file SPREAD=nodes TAG=)
	$(aws_open)
	@$(aws_require_cluster); $(call aws_require,kubectl helm)
	$(if $(call said,TAG),@! $(call aws_is,uses_own_registry) || $(call aws_require_images,$(call quote,$(TAG))))
	$(aws_plan)
	@if [ "$$($(call aws_fact,changes_infrastructure))" = false ]; then $(aws_connect); \
	else $(call aws_confirm,This also changes the infrastructure of $(aws_title).); fi
	@$(aws_apply)
	@$(aws_connect) && helm test emporium --namespace=emporium --logs --timeout=5m
	@echo "export KUBECONFIG=$$KUBECONFIG"

aws-e2e: $(READY) ## Run the scenarios on EKS; save the report in output/ (ARGS="1-11 13")
	$(aws_open)
	@$(aws_require_cluster)
	@$(aws_connect) && kubectl apply -f terraform/kubernetes/storageclass.yaml
	@$(call aws_fact,e2e_values) >$(aws_out)/e2e-values.json
	@rm -rf $(aws_out)/e2e $(aws_reports) && mkdir $(aws_out)/e2e
	@$(aws_images); $(call aws_require_images,"$$tag"); \
	$(aws_wait); trap 'cp -R $(aws_reports) $(aws_out)/e2e 2>/dev/null' EXIT; \
	E2E_CONTEXT=$(aws_name) E2E_NAMESPACE=emporium-e2e E2E_REGISTRY=$$registry E2E_TAG=$$tag E2E_REPEATS=3 \
	  E2E_NAMES=$(call quote,$(or $(call said,ARGS),1-11 13 16 21 22 24 31 37)) \
	  E2E_VALUES=$$(printf %s: terraform/eks-values.yaml $(aws_out)/e2e-values.json $(foreach file,$(call said,VALUES),$(call quote,$(file)))) \
	  $(RUN) -m pytest -sq k8s-tests/tests/test_scenarios.py
	@echo "Report: $(aws_out)/e2e/report.md"

aws-down: ## Destroy the environment, keep its data, and list leftovers (KEEP_STATE=1)
	$(aws_open)
	@$(call aws_is,has_cluster) || \
	  [ "$$(aws eks list-clusters --query="contains(clusters, '$(aws_name)')" --output=json)" = false ] || \
	  $(call aws_fail,the cluster $(aws_name) exists outside this state; run this target in the checkout that has its state)
	@[ -s $(aws_out)/state.json ] || [ -f $(aws_dir)/backend_override.tf ] || [ -f $(aws_out)/destroyed ] || \
	  $(call aws_fail,$(aws_title) has no state in this checkout; nothing was destroyed)
	@$(call aws_confirm,This destroys $(aws_title)$(if $(call brake,KEEP_STATE),, and any state bucket). Its volumes and \
	  archives are $$([ $(aws_keeps_data) = true ] && echo kept and billed || echo DELETED with all orders).)
	@if $(call aws_is,has_store); then $(aws_destroy) -target=module.store; fi
	@if $(call aws_is,has_cluster); then $(call aws_require,kubectl); \
	  $(aws_empty_cluster) && rm -f $(aws_out)/not-emptied || touch $(aws_out)/not-emptied; fi
	@for name in $$($(call aws_fact,protected_repositories)); do aws ecr delete-repository --force --repository-name=$$name >/dev/null || true; done
	@$(aws_destroy) -var=install_store=false && rm $(aws_dir)/make_override.tf.json && touch $(aws_out)/destroyed
	$(if $(call brake,KEEP_STATE),,@$(aws_delete_state_bucket))
	@echo "Resources that still have the environment's tag, including recently deleted ones:"; \
	aws resourcegroupstaggingapi get-resources --tag-filters=Key=emporium:environment,Values=$(aws_name) \
	  --query='ResourceTagMappingList[].[ResourceARN]' --output=text || echo "The list is not available."
	@[ ! -f $(aws_out)/not-emptied ] || \
	  $(call aws_fail,the cluster was destroyed but could not be emptied; delete its volumes and load balancers \
	  that are still billed and then remove $(aws_out)/not-emptied)

# The second aws_open rejects an environment that was created while the question was open. Ctrl-C
# skips to the destroy, and tee shields the run from a closed terminal or pipe.
aws-all: $(READY) ## Create an environment, run the scenarios, and always destroy it with its data (SPREAD=nodes ARGS=)
	$(aws_open)
	@$(call aws_require,kubectl helm); docker buildx version >/dev/null && docker version >/dev/null
	$(aws_plan)
	@$(call aws_confirm,AWS bills for $(aws_title) for about an hour. It is destroyed afterwards.)
	$(call aws_open,again)
	@trap '' HUP; trap : INT TERM; rm -f $(aws_out)/passed; { trap : INT TERM; \
	  $(aws_make) aws-up aws-push aws-e2e; status=$$?; \
	  if $(aws_make) aws-down aws_keeps_data=false; then [ $$status = 0 ] && touch $(aws_out)/passed; \
	  else echo "$@: $(aws_title) may still be billed; run make aws-down NAME=$(aws_name) with keep_data = false in its VARS"; fi; \
	} 2>&1 | (trap '' INT TERM PIPE; tee $(aws_out)/all.log); [ -f $(aws_out)/passed ]
