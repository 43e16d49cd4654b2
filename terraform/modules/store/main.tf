# The namespace and the StorageClass are not resources of the kubernetes provider, because those
# cannot adopt existing objects, and destroying a namespace would always delete its volumes.

locals {
  chart = coalesce(var.chart, "${path.module}/../../../charts/emporium")

  chart_checksum = sha256(jsonencode({
    for name in fileset(local.chart, "**") : name => filesha256("${local.chart}/${name}")
    if !can(regex("^(ci|tests)/|(\\.md|\\.gotmpl|\\.swp|\\.DS_Store|~)$", name))
  }))

  # The input of every script: provisioners get it as their environment, data sources as a query.
  target = {
    KUBECONFIG_BASE64 = base64encode(var.kubeconfig)
    NAMESPACE         = var.namespace
    RELEASE           = var.release
  }

  preparation = merge(local.target, {
    STORAGE_CLASS = var.storage_class.name
    MAKE_DEFAULT  = tostring(var.storage_class.default)
    STORAGE_CLASS_MANIFEST = jsonencode({
      apiVersion           = "storage.k8s.io/v1"
      kind                 = "StorageClass"
      metadata             = { name = var.storage_class.name, labels = { "emporium/created-for" = var.namespace } }
      provisioner          = var.storage_class.provisioner
      parameters           = var.storage_class.parameters
      reclaimPolicy        = "Delete"
      allowVolumeExpansion = true
      volumeBindingMode    = "WaitForFirstConsumer"
    })
  })

  storage_values = yamlencode({
    catalog = { persistence = { storageClass = var.storage_class.name } }
    order   = { persistence = { storageClass = var.storage_class.name } }
    backup  = { volume = { storageClass = var.storage_class.name } }
  })

  # Digests and tags of single roles outrank image.tag, so they would pin an adopted release to its
  # old images forever. An adopted `finalize: true` would reject the new images.
  unpinned = { for role in ["frontend", "cache", "catalog", "order", "client"] : role => "" }
  not_adopted = yamlencode({
    image   = { digests = local.unpinned, tags = local.unpinned }
    upgrade = { finalize = false }
  })

  adopted     = base64decode(data.external.adopted.result.values)
  base_values = local.adopted == "" ? concat([local.storage_values], var.default_values) : [local.adopted, local.not_adopted]

  # The provider does not notice changes in a local chart, and it reports an inconsistent result
  # when it repairs a failed upgrade with unchanged values. Comments in the values solve both.
  upgrade_triggers = <<-YAML
    # Chart checksum: ${local.chart_checksum}
    # Last failed upgrade: ${lookup(data.external.adopted.result, "failed_upgrade", "")}
    {}
  YAML

  pending_revision = lookup(data.external.adopted.result, "pending", "")

  address = data.external.load_balancer.result.address
  port    = data.external.load_balancer.result.port
  host    = strcontains(local.address, ":") ? "[${local.address}]" : local.address
  url     = lookup({ "80" = "http://${local.host}", "443" = "https://${local.host}" }, local.port, "http://${local.host}:${local.port}")
}

data "external" "tools" {
  program = ["sh", "${path.module}/scripts/check-tools.sh"]
}

module "delete_consent" {
  source = "../delete-consent"

  keep_data = var.keep_data
  scope     = "volumes.${var.namespace}.${var.release}"
}

resource "terraform_data" "preparation" {
  triggers_replace = sha256(jsonencode([local.preparation, var.cluster_dependencies]))

  provisioner "local-exec" {
    interpreter = ["sh"]
    command     = "${path.module}/scripts/prepare.sh"
    environment = merge(local.preparation, { ADOPT = "true" })
    quiet       = true
  }

  depends_on = [data.external.tools]
}

# Destroyed after the release and before the cluster.
resource "terraform_data" "cleanup" {
  input = merge(local.target, {
    CONSENT_SCOPE   = module.delete_consent.scope
    TIMEOUT_SECONDS = tostring(var.timeout_seconds)
  })

  provisioner "local-exec" {
    when        = destroy
    interpreter = ["sh"]
    command     = "${path.module}/scripts/clean-up.sh"
    environment = self.input
    quiet       = true
  }

  depends_on = [terraform_data.preparation]
}

# The provider ignores reuse_values when it adopts a release, so prepare.sh saves the values.
data "external" "adopted" {
  program = ["sh", "${path.module}/scripts/query.sh", "release"]
  query   = local.target

  depends_on = [terraform_data.preparation]
}

resource "helm_release" "this" {
  name      = var.release
  namespace = var.namespace
  chart     = local.chart
  # Without a version, upgrade_install contacts the cluster during the plan.
  version          = yamldecode(file("${local.chart}/Chart.yaml")).version
  upgrade_install  = true
  create_namespace = true
  max_history      = 10
  timeout          = var.timeout_seconds

  values = concat([local.upgrade_triggers], local.base_values, var.values)

  # Restores the Pod Security label if the namespace was deleted and Helm has created it again. A
  # failure must not taint the release.
  provisioner "local-exec" {
    interpreter = ["sh"]
    command     = "${path.module}/scripts/prepare.sh"
    environment = merge(local.preparation, { ADOPT = "false" })
    quiet       = true
    on_failure  = continue
  }

  lifecycle {
    precondition {
      condition     = local.pending_revision == ""
      error_message = <<-TEXT
        A Helm operation on this release is running or was interrupted. If none is running, delete its record and apply again:
          kubectl -n ${var.namespace} delete secret sh.helm.release.v1.${var.release}.v${local.pending_revision}
      TEXT
    }
  }

  depends_on = [terraform_data.cleanup]
}

# A failure taints only this resource, so the next apply repeats the check and keeps the release.
# Other upgrades skip the check, so that they succeed during a bucket outage.
resource "terraform_data" "archive_check" {
  triggers_replace = sha256(jsonencode([
    var.namespace,
    var.release,
    [for key in ["archive", "serviceAccount"] : compact([
      for document in concat(var.default_values, var.values) : try(jsonencode(yamldecode(document)[key]), "")
    ])],
  ]))

  provisioner "local-exec" {
    interpreter = ["sh"]
    command     = "${path.module}/scripts/check-archive.sh"
    environment = merge(local.target, { TIMEOUT_SECONDS = tostring(var.timeout_seconds) })
    quiet       = true
  }

  depends_on = [helm_release.this]
}

# Helm has already waited until the Service has an address.
data "external" "load_balancer" {
  program = ["sh", "${path.module}/scripts/query.sh", "load-balancer"]
  query   = local.target

  depends_on = [terraform_data.preparation, helm_release.this]
}
