locals {
  has_range     = length(local.allowed_cidrs) > 0
  install_store = coalesce(var.install_store, local.has_range)
  build_images  = local.install_store && var.image_registry == "" && var.image_tag == ""
  chart_values  = concat(var.chart_values, var.extra_chart_values)

  # The chart's object names, which chart_values can change. The last document wins.
  namespace  = "emporium"
  overrides  = reverse([for document in local.chart_values : try(yamldecode(document), {})])
  chart_name = coalesce(concat([for values in local.overrides : try(values.nameOverride, "")], ["emporium"])...)
  fullname = coalesce(concat(
    [for values in local.overrides : try(values.fullnameOverride, "")],
    [strcontains("emporium", local.chart_name) ? "emporium" : trimsuffix(substr("emporium-${local.chart_name}", 0, 40), "-")],
  )...)
  secret_name = coalesce(concat([for values in local.overrides : try(values.secrets.existing, "")], ["${local.fullname}-secrets"])...)
  accounts = {
    for role in ["archive", "backup", "catalog"] :
    role => coalesce(concat([for values in local.overrides : try(values.serviceAccount.existing[role], "")], ["${local.fullname}-${role}"])...)
  }

  published = regex("^(?P<host>[^/]*)/?(?P<prefix>.*)$", var.image_registry)
  image_tag = local.build_images ? one(module.images[*].tag) : var.image_tag
  image_values = yamlencode({
    image = merge({
      registry   = var.image_registry == "" ? module.registry.host : local.published.host
      repository = var.image_registry == "" ? module.registry.prefix : coalesce(local.published.prefix, "emporium")
      tag        = local.image_tag
    }, [for images in module.images : { contentTags = images.content_tags }]...)
    # When the architecture changes, this moves the pods one at a time to the new node groups,
    # before Terraform deletes the old groups.
    nodeSelector = { "kubernetes.io/arch" = var.architecture }
  })

  tls_values = var.cert_manager ? [] : [yamlencode({ tls = { certManager = { enabled = false } } })]

  # The chart cannot see that a variable asks for these. Absent keys keep an adopted release's values.
  acknowledged_values = concat(
    var.archive == false ? [yamlencode({ acknowledge = { noArchive = true } })] : [],
    local.balancer_has_certificate ? [yamlencode({ acknowledge = { plainHttp = true } })] : [],
  )

  # An adopted release ignores these.
  default_values = concat(
    [file("${path.module}/eks-values.yaml")],
    local.exposure_is_explicit ? [] : local.exposure_values,
  )

  values = concat(
    [local.image_values],
    # Also for an adopted release: the chart relaxes the constraint if volumes already share a zone.
    [yamlencode({ zoneSpread = "hard" })],
    local.exposure_is_explicit ? local.exposure_values : [],
    var.spread == "" ? [] : [yamlencode({ spread = var.spread })],
    [
      for backup in module.backup :
      yamlencode({ backup = { enabled = true, s3 = { bucket = backup.bucket, region = var.region, endpoint = "", existingSecret = "" } } })
      if local.daily_backups
    ],
    local.archive_values,
    local.restore_values,
    local.tls_values,
    local.acknowledged_values,
    local.chart_values,
  )
}

module "images" {
  source = "./modules/images"
  count  = local.build_images ? 1 : 0

  registry     = module.registry.host
  repository   = var.name
  region       = var.region
  architecture = var.architecture
}

module "backup" {
  source = "./modules/backup"
  count  = local.has_bucket ? 1 : 0

  cluster_name    = module.cluster.name
  namespace       = local.namespace
  service_account = local.accounts.backup
  job_role        = local.daily_backups
  versioned       = local.archive || !local.predates_archive
  keep_data       = var.keep_data
}

# Controllers in the cluster delete the load balancer and the volumes. Until they have finished they
# need nodes, add-ons, IAM policies and NAT routes, and Terraform needs its access entry. A
# certificate cannot be deleted while a load balancer uses it. The archivers need their
# identity before they start, and their bucket until they have stopped.
resource "terraform_data" "platform" {
  depends_on = [
    aws_acm_certificate_validation.shop,
    aws_eks_pod_identity_association.archive,
    aws_iam_role_policy.archive,
    aws_iam_role_policy.restore_check,
    module.backup,
    module.cluster,
    module.load_balancer_controller,
    module.network,
    module.registry,
  ]
}

module "store" {
  source = "./modules/store"
  count  = local.install_store ? 1 : 0

  kubeconfig     = local.kubeconfig
  namespace      = local.namespace
  default_values = local.default_values
  values         = local.values
  keep_data      = var.keep_data

  timeout_seconds = var.restore_from == "" ? null : 3600

  cluster_dependencies = concat([
    terraform_data.platform.id,
    local.allowed_cidrs,
    coalescelist(var.admin_principal_arns, [module.cluster.caller_arn]),
  ], local.tls_values)
}

# `terraform destroy -var keep_data=false` may omit the variables that enable the store and the
# bucket. Their modules then have no instance to record the consent.
module "delete_consent" {
  source   = "./modules/delete-consent"
  for_each = toset(compact([local.install_store ? "" : "volumes.${local.namespace}.emporium", local.daily_backups ? "" : "backups-${var.name}"]))

  keep_data = var.keep_data
  scope     = each.key
}
