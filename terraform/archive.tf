# The continuous archive, and the restore from an archive: chart values and access to S3.

locals {
  archive       = coalesce(var.archive, !local.predates_archive)
  daily_backups = var.backup_bucket == true
  has_bucket    = local.archive || local.daily_backups
  archive_url   = one([for backup in module.backup : "s3://${backup.bucket}/archive" if local.archive])

  # The chart restores empty volumes from restore_from, or else from the store's own archive.
  restores_own = local.archive && var.restore_from == ""
  # chart_values may be unknown during the plan, so they must not decide which resources exist.
  own_url = try(coalesce([for values in local.overrides : try(values.archive.url, "")]...), local.archive_url)
  # An account can have only one role, and that of the archivers can already read their archive.
  restore_account = local.restores_own && local.accounts.catalog == local.accounts.archive ? "${local.fullname}-catalog" : local.accounts.catalog

  restore_values = var.restore_from == "" ? [] : [yamlencode({
    archive = { region = var.region }
    restore = { from = var.restore_from, until = var.restore_until, history = var.restore_history }
  })]
  archive_values = !local.archive ? [] : [yamlencode({
    archive = { url = local.archive_url, region = var.region, endpoint = "", existingSecret = "" }
  })]

  # Without s3:DeleteObjectVersion, whatever an archiver deletes or overwrites can be recovered.
  archive_users = toset(compact([local.archive ? "archive" : "", local.archive || var.restore_from != "" ? "restore" : ""]))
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
