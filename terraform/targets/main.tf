# Reads an environment's state and plan for the recipes of aws.mk. It has no resources.
#
# The targets save the last apply's variables as defaults in make_override.tf.json. Plain Terraform
# loads that file too, and unlike an *.auto.tfvars it cannot hide a value in terraform.tfvars.

terraform {
  required_providers {
    terraform = { source = "terraform.io/builtin/terraform" }
  }
}

locals {
  state     = jsondecode(coalesce(trimspace(file("../../output/aws/${var.name}/state.json")), "{}"))
  resources = [for each in try(local.state.resources, []) : each if each.mode == "managed"]
  instances = flatten([for each in local.resources : [for instance in each.instances : merge(each, instance)]])
  has_store = anytrue([for each in local.resources : startswith(try(each.module, ""), "module.store")])
  # See state.tf. Releases before 0.2.0 have no record.
  applied = merge([for each in local.instances : jsondecode(each.attributes.triggers_replace.value) if each.name == "inputs" && !can(each.deposed)]...)

  paths = { for kind, names in { vars = var.vars, values = var.values } : kind => [
    for name in compact(split(" ", names)) : startswith(name, "/") ? name : "../../${name}"
  ] }
  automatic = [
    for pattern in ["terraform.{tfvars,tfvars.json}", "*.auto.{tfvars,tfvars.json}"] :
    formatlist("../../${var.directory}/%s", sort(fileset("../../${var.directory}", pattern)))
  ]
  decoded = { for kind, paths in { own = flatten(local.automatic), vars = local.paths.vars } : kind => merge([
    for path in paths : jsondecode(endswith(path, ".json") ? file(path) : jsonencode(provider::terraform::decode_tfvars(file(path))))
  ]...) }

  # 0.8.0 recorded VALUES as part of chart_values.
  from_values = [for text in try(local.applied.chart_values, []) : text if startswith(text, "# From make aws-install VALUES=")]
  restored = merge(local.applied, {
    chart_values       = [for text in try(local.applied.chart_values, []) : text if !contains(local.from_values, text)]
    extra_chart_values = concat(local.from_values, try(local.applied.extra_chart_values, []))
    install_store      = local.has_store ? true : null
    restore_if_exists  = null # a recorded `false` would fail every plan
  })
  # A variable of the user's own files is not saved, so that deleting its line resets it. The saved
  # file lists their names as a comment.
  previous  = try(jsondecode(file("../../${var.directory}/make_override.tf.json")), {})
  own_names = { saved = setunion(keys(local.decoded.own), try(local.previous["//"], [])), next = keys(local.decoded.own) }
  saved = merge(
    # An unfinished destroy has deleted the record.
    { for name, each in try(local.previous.variable, {}) : name => each.default if length(local.applied) == 0 && length(local.resources) > 0 },
    # Only an explicit `true` publishes a private shop.
    try(local.applied.public_shop, null) == false ? { public_shop = false } : {},
    { for name, value in local.restored : name => value if !contains(local.own_names.saved, name) && !contains(["null", "\"\"", "[]"], jsonencode(value)) },
  )

  # The VARS of aws-up replace the saved variables, except for these.
  store_variables = [
    "archive", "backup_bucket", "chart_values", "extra_chart_values", "image_registry", "image_tag",
    "public_shop", "restore_from", "restore_history", "restore_until", "shop_allowed_cidrs",
    "shop_host", "shop_zone", "spread", "tune_load_balancer",
  ]
  installs = var.target == "aws-install"
  arguments = merge(
    { name = var.name, region = var.region, install_store = local.installs || local.has_store },
    { for name, value in { spread = var.spread, image_tag = var.tag } : name => value if local.installs && value != "" },
    { for name, paths in { extra_chart_values = local.paths.values } : name => [for path in paths : trimprefix(file(path), "\ufeff")] if local.installs && length(paths) > 0 },
  )
  next = merge(
    length(local.resources) == 0 ? { public_shop = false } : {},
    { for name, value in local.saved : name => value if local.installs || var.vars == "" || contains(local.store_variables, name) },
    local.installs && try(local.saved.image_registry, "") == "" ? { image_tag = null } : {}, # TAG lasts for one installation
    local.decoded.vars,
    local.arguments,
    { install_store = local.arguments.install_store ? true : null },
  )
  effective = merge(local.next, local.decoded.own, local.decoded.vars)

  # Only the run that destroys may consent to a deletion, so keep_data is never saved.
  savable = setsubtract(flatten(regexall("(?m)^variable \"(\\w+)\"", file("../variables.tf"))), ["keep_data"])
  defaults = { for kind, variables in { saved = local.saved, next = local.next } : kind => [
    for name, value in variables : { (name) = { default = value } } if value != null && contains(local.savable, name)
  ] }
  overrides = { for kind, each in local.defaults : kind => jsonencode(merge(
    { "//" = local.own_names[kind] }, { for key in ["variable"] : key => merge(each...) if length(each) > 0 },
  )) }

  plan    = jsondecode(var.plan == "" ? "{}" : file("../../${var.plan}"))
  changes = try(local.plan.resource_changes, [])
  lost = [
    for each in local.changes : each.address
    if contains(each.change.actions, "delete") && contains(["aws_vpc", "aws_eks_cluster", "aws_kms_key", "aws_ecr_repository", "helm_release"], each.type)
  ]
  places = [
    for each in local.instances : "${each.attributes.tags_all["emporium:environment"]} in ${join(", account ", slice(split(":", each.attributes.arn), 3, 5))}"
    if each.type == "aws_kms_key"
  ]
}
