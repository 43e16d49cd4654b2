# Checks that fail the plan, before anything is billed. They are preconditions rather than variable
# validations so that they never block `terraform destroy`.

data "external" "preflight" {
  program = compact([
    "sh", "${path.module}/preflight.sh", var.region, "cli",
    local.check_account && local.install_store && local.has_range ? "address" : "",
    local.check_account && local.is_new ? "account" : "",
  ])
}

data "aws_ec2_instance_type" "node" {
  for_each = toset(local.instance_types)

  instance_type = each.key
}

data "aws_ec2_instance_type_offerings" "node" {
  location_type = "availability-zone"

  filter {
    name   = "instance-type"
    values = local.instance_types
  }
}

# Helm would otherwise reject a mistake in chart_values only after the cluster has been created.
data "helm_template" "chart_values" {
  provider = helm.offline
  count    = local.install_store && local.is_new && length(concat(local.chart_values, local.restore_values)) > 0 ? 1 : 0

  name         = "emporium"
  namespace    = local.namespace
  chart        = "${path.module}/../charts/emporium"
  kube_version = "1.34.0" # the oldest that kubernetes_version allows
  values = concat(
    [file("${path.module}/eks-values.yaml")],
    # Placeholders for the values that are not known until the apply.
    [yamlencode({
      frontend = { service = merge(local.https_port, { type = local.public_shop && (var.shop_host == "" || var.shop_zone != "") ? "LoadBalancer" : "ClusterIP" }) }
      backup   = { enabled = local.daily_backups, s3 = { bucket = local.daily_backups ? "backups" : "" } }
      archive  = { url = local.archive ? "s3://backups/archive" : "" }
    })],
    local.restore_values,
    local.tls_values,
    # check_shop rejects a plain shop, and names the variables to set.
    [yamlencode({ acknowledge = { plainHttp = local.balancer_has_certificate || local.plain_shop } })],
    local.chart_values,
  )
}

locals {
  check_account = var.check_account && !var.stand_in
  facts         = data.external.preflight.result
  is_new        = !module.cluster.before_apply.exists

  # EKS rejects these in publicAccessCidrs, but only after the NAT gateway exists.
  reserved_blocks = [
    "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12",
    "192.0.2.0/24", "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",
  ]
  reserved_cidrs = [
    for cidr in local.allowed_cidrs : cidr
    if anytrue([for block in local.reserved_blocks : cidrsubnet("${cidrhost(cidr, 0)}/${split("/", block)[1]}", 0, 0) == block])
  ]
  # True if the address could not be determined.
  address_is_allowed = anytrue([
    for cidr in local.allowed_cidrs : try(cidrsubnet("${local.facts.address}/${split("/", cidr)[1]}", 0, 0) == cidr, true)
  ])

  # chart_values, or the values of an adopted release, can shrink the store.
  has_default_size = local.install_store && length(local.chart_values) == 0 && !local.predates_store

  node_types       = data.aws_ec2_instance_type.node
  node_count       = 3 * var.nodes_per_zone.desired
  node_memory_mib  = min([for type in local.node_types : type.memory_size]...)
  vcpus            = local.node_count * local.node_types[local.instance_types[0]].default_vcpus
  ec2_architecture = { amd64 = "x86_64", arm64 = "arm64" }[var.architecture]
  mismatched_types = [for name, type in local.node_types : name if !contains(type.supported_architectures, local.ec2_architecture)]
  paid_types       = [for name, type in local.node_types : name if !type.free_tier_eligible]
  unserved_zones   = setsubtract(module.network.zones, data.aws_ec2_instance_type_offerings.node.locations)
}

resource "terraform_data" "check_environment" {
  lifecycle {
    precondition {
      condition     = !local.is_duplicate
      error_message = "The EKS cluster \"${var.name}\" already exists in ${var.region}, but this Terraform state did not create it. If its state is in S3, connect to it as described in docs/operating/aws.md. For a second environment, choose another name."
    }

    precondition {
      condition     = local.facts.cli != "" || !(local.install_store || local.has_bucket)
      error_message = "The AWS CLI is not installed. Terraform needs it to authenticate to the cluster and to create the bucket (archive, backup_bucket)."
    }

    precondition {
      condition     = !(local.install_store && local.is_new && var.image_tag != "" && var.image_registry == "")
      error_message = "image_tag \"${var.image_tag}\" cannot be in the repositories of a new environment. Set image_registry too, or unset image_tag to build the images."
    }

    precondition {
      condition     = var.restore_if_exists != false || !local.archive
      error_message = "restore_if_exists cannot be false: an empty store would sell the archived stock again. Remove the variable."
    }

    precondition {
      condition     = path.module == path.root || !can(jsondecode(file("${path.module}/make_override.tf.json")).variable)
      error_message = "${path.module}/make_override.tf.json holds the variables of another environment, which this module would inherit. Use a separate checkout as the module's source."
    }
  }
}

resource "terraform_data" "check_access" {
  lifecycle {
    precondition {
      # Existing private clusters, and configurations that call this one as a module, may omit it.
      condition     = var.api_allowed_cidrs != null || var.install_store != null || !local.is_new || path.module != path.root
      error_message = "Set api_allowed_cidrs to the networks that may reach the cluster and, without shop_allowed_cidrs, the shop:\n\n  terraform apply -var \"api_allowed_cidrs=[\\\"$(curl -s https://checkip.amazonaws.com)/32\\\"]\"\n\nFor a private cluster without a store, set it to []."
    }

    precondition {
      condition     = local.has_range || var.install_store != null || !module.cluster.before_apply.public_api || local.is_duplicate
      error_message = "api_allowed_cidrs is missing or empty, which would close the cluster's public API and uninstall the store. Set it as in the last apply. To close the API deliberately, set install_store explicitly."
    }

    precondition {
      condition     = local.has_range || !(local.install_store && local.is_new)
      error_message = "install_store requires api_allowed_cidrs in a new environment, because Terraform cannot reach a private API from outside the new VPC."
    }

    precondition {
      condition     = length(local.reserved_cidrs) == 0 || var.stand_in
      error_message = "api_allowed_cidrs contains private or reserved networks, which EKS rejects: ${join(", ", local.reserved_cidrs)}. Use your public address, which https://checkip.amazonaws.com shows."
    }

    precondition {
      condition     = local.address_is_allowed || !local.has_range
      error_message = "This machine's public address is not in api_allowed_cidrs, so Terraform could not install the store. Add ${local.facts.address}/32, or set check_account = false if you reach the cluster by another route."
    }

    precondition {
      # Role paths are not significant to EKS.
      condition = !local.install_store || length(var.admin_principal_arns) == 0 || contains(
        [for arn in var.admin_principal_arns : replace(arn, "//.*//", "/")], replace(module.cluster.caller_arn, "//.*//", "/")
      )
      error_message = "admin_principal_arns must include ${module.cluster.caller_arn}, which installs the store. Add it, or set install_store = false."
    }
  }
}

resource "terraform_data" "check_nodes" {
  lifecycle {
    precondition {
      condition     = length(local.mismatched_types) == 0
      error_message = "These instance_types cannot run ${var.architecture} images: ${join(", ", local.mismatched_types)}."
    }

    precondition {
      condition     = length(local.unserved_zones) == 0
      error_message = "EC2 does not offer ${join(" or ", local.instance_types)} in ${join(", ", local.unserved_zones)}. Choose other instance_types."
    }

    precondition {
      condition     = local.facts.plan != "FREE" || length(local.paid_types) == 0
      error_message = "This account is on the AWS free plan, which cannot launch ${join(", ", local.paid_types)}. Add -var-file=sizes/free-plan.tfvars, or upgrade the account."
    }

    precondition {
      condition     = var.spot || try(tonumber(local.facts.vcpus) >= local.vcpus, true)
      error_message = "The nodes need ${local.vcpus} vCPUs, but the account's on-demand quota in ${var.region} is ${local.facts.vcpus}. Request an increase of EC2 quota L-1216C47A, or set check_account = false if another quota applies."
    }

    precondition {
      condition = !local.has_default_size || (
        local.node_memory_mib >= 2048 && local.node_memory_mib * var.nodes_per_zone.desired >= 3840
      )
      error_message = "The store and add-ons need about 4 GiB per zone on nodes of at least 2 GiB; got ${var.nodes_per_zone.desired} x ${local.node_memory_mib} MiB. Choose larger instance_types or raise nodes_per_zone."
    }

    precondition {
      condition     = !local.has_default_size || var.spread != "nodes" || local.node_count >= 9
      error_message = "spread = \"nodes\" needs 9 nodes; got ${local.node_count}. Add -var-file=sizes/separate.tfvars."
    }
  }
}

resource "terraform_data" "check_shop" {
  lifecycle {
    precondition {
      condition     = local.public_shop || !local.install_store || (var.public_shop != true && var.shop_zone == "")
      error_message = "Publishing the shop (public_shop or shop_zone) requires shop_allowed_cidrs or api_allowed_cidrs, and shop_zone cannot be combined with public_shop = false."
    }

    precondition {
      condition     = !local.public_shop || var.shop_host == "" || var.shop_zone != "" || var.load_balancer_controller
      error_message = "Nothing would serve https://${var.shop_host}/. Set shop_zone to its Route 53 zone, load_balancer_controller = true for an ALB Ingress, or public_shop = false for your own Ingress."
    }

    precondition {
      condition     = !local.install_store || !local.plain_shop
      error_message = "A store that needs tokens would be published over plain HTTP, so tokens and orders would cross the internet unencrypted. Set shop_host and shop_zone for HTTPS, or public_shop = false."
    }
  }
}

locals {
  edition = coalesce(concat([for values in local.overrides : try(values.edition, "")], ["bookstore"])...)

  # chart_values can publish or withdraw the Service, or give it a certificate.
  service_type = coalesce(concat(
    [for values in local.overrides : try(values.frontend.service.type, "")],
    [local.public_shop && var.shop_host == "" ? "LoadBalancer" : "ClusterIP"],
  )...)
  service_has_certificate = var.shop_zone != "" || anytrue([
    for values in local.overrides : can(values.frontend.service.annotations["service.beta.kubernetes.io/aws-load-balancer-ssl-cert"])
  ])
  balancer_has_certificate = local.service_has_certificate || (local.public_shop && var.shop_host != "")

  # As in the chart's emporium.checkExposure.
  private     = coalesce(concat([for values in local.overrides : try(tobool(values.private), null)], [false])...)
  needs_token = coalesce(concat([for values in local.overrides : try(tobool(values.order.needsToken), null)], [false])...)
  faults      = coalesce(concat([for values in local.overrides : try(tobool(values.faults), null)], [false])...)
  has_tokens  = local.edition == "shop" || ((local.private || local.needs_token) && !local.faults)

  plain_shop = local.has_tokens && local.service_type == "LoadBalancer" && local.plain_http && !local.service_has_certificate
}

# Unlike a precondition, a check only warns.
check "shop_allowed_cidrs_apply" {
  assert {
    condition     = var.shop_allowed_cidrs == null || var.public_shop != false
    error_message = "shop_allowed_cidrs has no effect while public_shop is false, which is the default of the make targets."
  }
}
