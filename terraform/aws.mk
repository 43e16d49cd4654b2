# Emporium on AWS with Terraform: docs/operating/aws.md. Included by the Makefile at the top, and run from
# there. For all of them:
#   NAME=emporium REGION=us-east-1     which environment (default: these)
#   VARS=my.tfvars                     further variables of terraform/variables.tf
#   DRY_RUN=1                          only print the commands; needs no tools and no account
#   YES=1                              answer the question about money and data
#   UNLOCK=ID                          break the state's lock of a run that was killed

AWS = $(or $(PYTHON),$(HOST_PYTHON)) terraform/aws.py
# DRY_RUN and KEEP_STATE, which only hold back, count from the environment too; the others only when
# they are said to make itself: a NAME or a TAG that a shell happens to have is none of ours.
said = $(if $(findstring command line,$(origin $(1))),$($(1)))
option = $(if $(call said,$(1)),$(2) "$(call said,$(1))")
files = $(foreach file,$(call said,$(1)),$(2) "$(file)")
switch = $(if $(filter-out 0,$(call said,$(1))),$(2))
brake = $(if $(filter-out 0,$($(1))),$(2))
unsaid = $(strip $(foreach name,NAME REGION VARS UNLOCK YES VALUES TAG SPREAD S3_STATE,\
  $(if $(findstring environment,$(origin $(name))),$(name))))
notice = $(if $(unsaid),$(info Ignoring environment variables: $(unsaid). Pass them as arguments: \
  make $@ $(firstword $(unsaid))=...))
AWS_OPTIONS = $(notice)$(call option,NAME,--name) $(call option,REGION,--region) \
  $(call files,VARS,--var-file) $(call option,UNLOCK,--unlock) \
  $(call brake,DRY_RUN,--dry-run) $(call switch,YES,--yes) $(call switch,S3_STATE,--s3-state)
CHART_OPTIONS = $(call files,VALUES,--values) $(call option,TAG,--tag) $(call option,SPREAD,--spread)

##@ AWS (common options: NAME= REGION= VARS=file DRY_RUN=1 YES=1)

.PHONY: aws-plan
aws-plan: ## Show the changes that aws-up would apply and their monthly cost
	@$(AWS) plan $(AWS_OPTIONS)

.PHONY: aws-up
aws-up: ## Create the VPC, EKS cluster and registry; billed until aws-down (S3_STATE=1)
	@$(AWS) up $(AWS_OPTIONS)

.PHONY: aws-push
aws-push: ## Build the images and push them to the registry (TAG=)
	@$(AWS) push $(AWS_OPTIONS) $(call option,TAG,--tag)

.PHONY: aws-install
aws-install: ## Install the store on EKS and run its smoke test (VALUES=file SPREAD=nodes TAG=)
	@$(AWS) install $(AWS_OPTIONS) $(CHART_OPTIONS)

.PHONY: aws-e2e
aws-e2e: ## Run the scenarios on EKS; save logs and report in output/ (ARGS="1-11 13")
	@$(AWS) e2e $(AWS_OPTIONS) $(CHART_OPTIONS) $(call option,ARGS,--args)

.PHONY: aws-down
aws-down: ## Destroy the environment, keep its data, and list leftovers (KEEP_STATE=1)
	@$(AWS) down $(AWS_OPTIONS) $(call brake,KEEP_STATE,--keep-state)

.PHONY: aws-all
aws-all: $(if $(call brake,DRY_RUN,1),,$(READY)) ## Create an environment, run the scenarios, and always destroy it with its data (SPREAD=nodes ARGS=)
	@$(AWS) all $(AWS_OPTIONS) $(CHART_OPTIONS) $(call option,ARGS,--args)

.PHONY: terraform-check
terraform-check: $(READY) ## Validate and test the Terraform configuration against mock AWS
	@$(RUN) terraform/check.py $(if $(QUICK_TESTS),format validity units types program) $(ARGS)

.PHONY: terraform-check-full
terraform-check-full: $(READY) ## Also run checkov, terraform-docs and the long tests
	@$(RUN) terraform/check.py --full $(ARGS)
