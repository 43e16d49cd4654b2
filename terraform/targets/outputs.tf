output "arguments" {
  description = "The variables that outrank VARS. Its preconditions stop a target."
  value       = jsonencode(local.arguments)

  precondition {
    condition     = alltrue([for place in local.places : place == "${var.name} in ${var.region}, account ${var.account}"])
    error_message = "This state has the environment ${join("", local.places)}. Pass that REGION and use that account's credentials, or choose another NAME."
  }

  precondition {
    condition     = alltrue([for name in ["name", "region"] : local.effective[name] == local.arguments[name]])
    error_message = "The variable files select another environment. Pass NAME=${local.effective.name} REGION=${local.effective.region}."
  }

  precondition {
    condition     = var.plan == "" || length(local.resources) == 0 || length(local.applied) > 0 || var.vars != "" || length(setsubtract(keys(local.decoded.own), ["name"])) > 0
    error_message = "This state does not record its variables yet. Pass the VARS that created it."
  }

  precondition {
    condition     = var.target == "aws-down" || alltrue([for path in local.paths.values : can(file(path))])
    error_message = "Cannot read VALUES=${var.values} as UTF-8 text."
  }

  precondition {
    condition     = length(local.lost) == 0
    error_message = "This plan would delete essential resources: ${join(", ", local.lost)}. Pass the same VARS as last time, run `make aws-down` first, or choose another NAME. After an interrupted creation, see terraform/README.md#troubleshooting."
  }

  precondition {
    condition     = local.installs || !local.has_store || try(local.plan.variables.architecture.value == local.applied.architecture, true)
    error_message = "The store's images cannot run on the new architecture. Run `make aws-install` with these VARS, which changes both."
  }

  precondition {
    condition     = var.target != "aws-all" || length(local.resources) == 0
    error_message = "The environment ${var.name} already exists, and aws-all would destroy it. Choose another NAME, or run `make aws-down` first."
  }

  precondition {
    condition     = var.target != "aws-all" || var.plan == "" || can(local.plan.variables.api_allowed_cidrs.value[0])
    error_message = "The tests could not reach the cluster. Set api_allowed_cidrs in VARS."
  }
}

output "saved" {
  description = "make_override.tf.json without this run's arguments."
  value       = local.overrides.saved
}

output "next" {
  description = "make_override.tf.json with this run's arguments."
  value       = local.overrides.next
}

output "except_store" {
  description = "Options that leave an installed store out of a plan. Terraform cannot exclude a module, so they target every other block."
  value = join(" ", [
    for address in setsubtract(
      [for block in regexall("(?m)^(?:module|resource \"(\\w+)\") \"([\\w-]+)\"", join("\n", [for name in fileset("..", "*.tf") : file("../${name}")])) : "${coalesce(block[0], "module")}.${block[1]}"],
      ["module.store", "module.images", "aws_route53_record.shop"],
    ) : "-target=${address}" if local.has_store && !local.installs
  ])
}

# A tainted cluster or add-on inherits create_before_destroy from the node groups, so its
# replacement would fail because the name is taken.
output "interrupted" {
  description = "One line for each resource whose creation was interrupted: its address, and the arguments of `aws eks wait`."
  value = join("", [
    for each in local.instances : each.type == "aws_eks_cluster"
    ? "module.cluster.aws_eks_cluster.this cluster-active --name=${var.name}\n"
    : "module.cluster.aws_eks_addon.before_nodes[\"${each.index_key}\"] addon-active --cluster-name=${var.name} --addon-name=${each.index_key}\n"
    if try(each.status, "") == "tainted" && (each.type == "aws_eks_cluster" || each.name == "before_nodes")
  ])
}

output "changes_infrastructure" {
  description = "Whether the plan changes an AWS resource."
  value       = anytrue([for each in local.changes : startswith(each.type, "aws_") && !contains(["no-op", "read"], each.change.actions[0])])
}

output "uses_own_registry" {
  description = "Whether the store's images come from the environment's repositories."
  value       = try(local.effective.image_registry, "") == ""
}

output "has_store" {
  description = "Whether Terraform manages a store."
  value       = local.has_store
}

output "has_cluster" {
  description = "Whether the state has a cluster."
  value       = contains(local.instances[*].type, "aws_eks_cluster")
}

output "keeps_data" {
  description = "Whether aws-down keeps the volumes and the bucket."
  value       = try(tobool(local.decoded.vars.keep_data), true)
}

output "protected_repositories" {
  description = "The repositories that `terraform destroy` cannot delete while they hold images."
  value       = join(" ", [for each in local.instances : each.attributes.id if each.type == "aws_ecr_repository" && !try(each.attributes.force_delete, false)])
}

output "e2e_values" {
  description = "Chart values for the store of aws-e2e. Its nine pods get a node each if there are enough."
  value = jsonencode({
    image   = { repository = var.name }
    tls     = { certManager = { enabled = try(tobool(local.applied.cert_manager), true) } }
    spread  = coalesce(var.spread, try(local.applied.nodes_per_zone.desired, 1) >= 3 ? "nodes" : "soft")
    catalog = { persistence = { storageClass = "gp3" } }
    order   = { persistence = { storageClass = "gp3" } }
  })
}
