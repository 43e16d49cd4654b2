# The continuous archive, and the restore from an archive: chart values and access to S3.

locals {
  archive       = var.archive != null ? var.archive : var.backup_bucket != false && !local.predates_archive
  daily_backups = var.backup_bucket == true
  has_bucket    = local.archive || local.daily_backups
  archive_url   = one([for backup in module.backup : "s3://${backup.bucket}/archive" if local.archive])

  # Images before 0.5.0 reject an empty archive, and a tag without a version may name such an image.
  image_restores    = can(regex("^$|^v?(0\\.([5-9]|[1-9][0-9]+)|[1-9][0-9]?\\.[0-9]+)\\.[0-9]+$", var.image_tag))
  restore_if_exists = var.restore_from == "" && coalesce(var.restore_if_exists, local.archive && !local.predates_restore && local.image_restores)
  restores_own      = local.archive && local.restore_if_exists
  # chart_values may be unknown during the plan, so they must not decide which resources exist.
  own_url       = try(coalesce([for values in local.overrides : try(values.archive.url, "")]...), local.archive_url)
  is_overridden = anytrue([for values in local.overrides : can(values.archive.url) || can(values.image.tag) || can(values.image.tags.client) || can(values.image.digests.client) || can(values.serviceAccount.existing.catalog)])
  if_exists_values = !local.restore_if_exists ? [] : [yamlencode({
    restore = { ifExists = coalesce(var.restore_if_exists, !local.is_overridden) }
  })]
  # An account can have only one role, so a user's own account gets this one only on request.
  restore_account = local.restores_own && var.restore_if_exists == null ? "${local.fullname}-catalog" : local.accounts.catalog

  restore_values = var.restore_from == "" ? [] : [yamlencode({
    archive = { region = var.region }
    restore = { from = var.restore_from, until = var.restore_until, history = var.restore_history }
  })]
  archive_values = !local.archive ? [] : [yamlencode({
    archive = { url = local.archive_url, region = var.region, endpoint = "", existingSecret = "" }
  })]

  # Without s3:DeleteObjectVersion, whatever an archiver deletes or overwrites can be recovered.
  archive_users = toset(compact([local.archive ? "archive" : "", local.restores_own || var.restore_from != "" ? "restore" : ""]))
  archive_access = {
    archive = { account = local.accounts.archive, url = local.archive_url, actions = ["s3:AbortMultipartUpload", "s3:DeleteObject", "s3:GetObject", "s3:PutObject"] }
    restore = { account = local.restore_account, url = trimsuffix(local.restores_own ? local.own_url : var.restore_from, "/"), actions = ["s3:GetObject"] }
  }
}

resource "aws_iam_role" "archive" {
  for_each = local.archive_users

  name        = "${var.name}-${each.key}"
  description = "S3 access for the ${each.key} of the store in the EKS cluster ${var.name}"

  assume_role_policy = templatefile("${path.module}/modules/backup/pod-trust.json.tftpl", {
    cluster         = var.name
    namespace       = local.namespace
    service_account = local.archive_access[each.key].account
  })
}

resource "aws_iam_role_policy" "archive" {
  for_each = local.archive_users

  name = each.key
  role = aws_iam_role.archive[each.key].id

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        # Also makes S3 report a missing object as 404 instead of 403.
        Effect   = "Allow"
        Action   = ["s3:ListBucket"]
        Resource = "arn:${local.partition}:s3:::${split("/", local.archive_access[each.key].url)[2]}"
      },
      {
        Effect   = "Allow"
        Action   = local.archive_access[each.key].actions
        Resource = "arn:${local.partition}:s3:::${trimprefix(local.archive_access[each.key].url, "s3://")}/*"
      },
    ]
  })
}

# A restore checks the environment's own archive, so that a leftover restore_from cannot roll the store back.
resource "aws_iam_role_policy" "restore_check" {
  count = local.archive && var.restore_from != "" ? 1 : 0

  name = "own-archive"
  role = aws_iam_role.archive["restore"].id

  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["s3:GetObject", "s3:ListBucket"]
      Resource = [for path in ["", "/archive/*"] : "arn:${local.partition}:s3:::${module.backup[0].bucket}${path}"]
    }]
  })
}

resource "aws_eks_pod_identity_association" "archive" {
  for_each = local.archive_users

  cluster_name    = module.cluster.name
  namespace       = local.namespace
  service_account = local.archive_access[each.key].account
  role_arn        = aws_iam_role.archive[each.key].arn
}
