# The chart values and outputs that the root module derives from its variables.

mock_provider "aws" {
  source = "./tests/mocks"
}

mock_provider "external" {
  source = "./tests/mocks/external"
}

mock_provider "helm" {}

provider "helm" {
  alias = "offline"
}

override_module {
  target  = module.images
  outputs = { tag = "built", content_tags = { base = "built", order = "own" } }
}

override_module {
  target  = module.store
  outputs = { url = "http://lb.example.org:8000", load_balancer_address = "lb.example.org" }
}

override_module {
  target  = module.backup
  outputs = { bucket = "backups" }
}

variables {
  api_allowed_cidrs = ["11.22.33.0/24"]
}

run "the_chart_accepts_valid_values" {
  command = plan

  variables {
    backup_bucket = true
    chart_values  = ["edition: toys"]
    restore_from  = "s3://lost/archive/"
    restore_until = "2026-01-02T03:04:05Z"
  }

  assert {
    condition     = strcontains(data.helm_template.chart_values[0].manifest, "serviceAccountName: \"${local.accounts.backup}\"")
    error_message = "the backup Job must use the ServiceAccount that has the Pod Identity"
  }

  assert {
    condition     = alltrue([for name in ["archive", "restore"] : strcontains(data.helm_template.chart_values[0].manifest, "serviceAccountName: \"${aws_eks_pod_identity_association.archive[name].service_account}\"")])
    error_message = "the archivers and the restore must use the ServiceAccounts that have Pod Identities"
  }

  assert {
    condition     = strcontains(data.helm_template.chart_values[0].manifest, var.restore_until)
    error_message = "the restore must get its point in time"
  }

  assert {
    condition     = jsondecode(aws_iam_role_policy.archive["restore"].policy).Statement[1] == { Effect = "Allow", Action = ["s3:GetObject"], Resource = "arn:aws:s3:::lost/archive/*" }
    error_message = "a restore may only read its source"
  }

  assert {
    condition     = length(aws_iam_role_policy.restore_check) == 1
    error_message = "a restore must be able to check the environment's own archive"
  }
}

run "another_archive_is_restored_too" {
  command = plan

  variables {
    chart_values = ["archive: {url: 's3://other/shop/'}"]
  }

  assert {
    condition     = strcontains(data.helm_template.chart_values[0].manifest, "RESTORE_IF_EXISTS")
    error_message = "an empty store would sell the archived stock again"
  }

  assert {
    condition     = jsondecode(aws_iam_role_policy.archive["restore"].policy).Statement[1].Resource == "arn:aws:s3:::other/shop/*"
    error_message = "the catalog must be able to read the archive that is in use"
  }
}

run "an_own_account_can_read_the_archive" {
  command = plan

  variables {
    chart_values = ["serviceAccount: {existing: {catalog: mine}}"]
  }

  assert {
    condition     = aws_eks_pod_identity_association.archive["restore"].service_account == "mine"
    error_message = "the catalog could not start"
  }
}

run "the_archivers_account_gets_no_second_role" {
  command = plan

  variables {
    chart_values = ["serviceAccount: {existing: {catalog: shared, archive: shared}}"]
  }

  assert {
    condition     = aws_eks_pod_identity_association.archive["restore"].service_account != "shared"
    error_message = "EKS would reject the second association"
  }
}

run "a_custom_image_can_read_the_archive" {
  command = plan

  variables {
    image_registry = "ghcr.io/acme/shop"
    image_tag      = "stable"
  }

  assert {
    condition     = keys(aws_iam_role.archive) == ["archive", "restore"]
    error_message = "the catalog could not start"
  }
}

run "the_restore_cannot_be_turned_off" {
  command = plan

  variables {
    restore_if_exists = false
  }

  expect_failures = [terraform_data.check_environment]
}

run "the_archive_does_not_depend_on_daily_backups" {
  command = plan

  variables {
    backup_bucket = false
  }

  assert {
    condition     = output.archive_url == "s3://backups/archive"
    error_message = "only archive = false may end the archive"
  }
}

run "a_shop_over_plain_http_is_rejected" {
  command = plan

  variables {
    chart_values = ["edition: toys", "edition: shop"]
  }

  expect_failures = [terraform_data.check_shop]
}

run "a_private_course_edition_over_plain_http_is_rejected" {
  command = plan

  variables {
    chart_values = ["private: false", "private: true"]
  }

  expect_failures = [terraform_data.check_shop]
}

run "variables_acknowledge_what_the_chart_cannot_see" {
  command = plan

  variables {
    archive      = false
    shop_host    = "shop.example.org"
    chart_values = ["edition: shop"]

    load_balancer_controller = true
  }

  assert {
    condition     = merge([for values in local.acknowledged_values : yamldecode(values).acknowledge]...) == { noArchive = true, plainHttp = true }
    error_message = "the chart must accept the end of the archive, and a load balancer's certificate"
  }
}

run "an_unpublished_shop_needs_no_certificate" {
  command = plan

  variables {
    public_shop  = false
    chart_values = ["edition: shop"]
  }

  assert {
    condition     = can(regex("EMPORIUM_PRIVATE\"\\s+value: \"true\"", data.helm_template.chart_values[0].manifest))
    error_message = "a shop must be private by default"
  }
}

run "one_variable_gives_a_reachable_store" {
  command = apply

  override_data {
    target = data.external.preflight
    values = { result = { cli = "found", address = "11.22.33.44", plan = "PAID", vcpus = "6" } }
  }

  assert {
    condition     = output.shop_url == "http://lb.example.org:8000/" && output.image_tag == "built" && yamldecode(local.image_values).image.contentTags.order == "own"
    error_message = "the built images must run behind the load balancer"
  }

  assert {
    condition     = yamldecode(local.exposure_values[0]).frontend.service.type == "LoadBalancer" && yamldecode(local.exposure_values[0]).frontend.service.loadBalancerSourceRanges == ["11.22.33.0/24"]
    error_message = "the load balancer must admit only the range"
  }

  assert {
    condition     = contains(local.default_values, local.exposure_values[0]) && !contains(local.values, local.exposure_values[0])
    error_message = "an adopted release must not get the load balancer"
  }

  assert {
    condition     = contains([for values in local.values : try(yamldecode(values).archive.url, "")], "s3://backups/archive") && keys(aws_iam_role.archive) == ["archive", "restore"]
    error_message = "a new environment must archive"
  }

  assert {
    condition     = aws_eks_pod_identity_association.archive["restore"].service_account == "emporium-catalog"
    error_message = "a new environment must restore its own archive"
  }

  assert {
    condition = jsondecode(aws_iam_role_policy.archive["restore"].policy).Statement == [
      { Effect = "Allow", Action = ["s3:ListBucket"], Resource = "arn:aws:s3:::backups" },
      { Effect = "Allow", Action = ["s3:GetObject"], Resource = "arn:aws:s3:::backups/archive/*" },
    ]
    error_message = "the catalog may only list and read the archive"
  }

  assert {
    condition     = yamldecode(local.exposure_values[0]).frontend.service.annotations["service.beta.kubernetes.io/aws-load-balancer-connection-idle-timeout"] > 60
    error_message = "the idle timeout must outlast a long poll"
  }
}

run "customers_get_their_own_range" {
  command = plan

  variables {
    shop_allowed_cidrs = ["0.0.0.0/0"]
    cert_manager       = false
    chart_values       = ["edition: toys"]
  }

  assert {
    condition     = yamldecode(local.exposure_values[0]).frontend.service.loadBalancerSourceRanges == ["0.0.0.0/0"] && one(local.allowed_cidrs) == "11.22.33.0/24"
    error_message = "customers must reach the shop, but not the Kubernetes API"
  }

  assert {
    condition     = !strcontains(data.helm_template.chart_values[0].manifest, "cert-manager.io")
    error_message = "the chart must not need the missing add-on"
  }
}

run "the_load_balancer_follows_to_the_https_port" {
  command = plan

  variables {
    shop_allowed_cidrs = ["0.0.0.0/0"]
    chart_values       = ["tls: {plainHttp: true}", "tls: {plainHttp: false}", "edition: shop"]
  }

  assert {
    condition     = yamldecode(local.exposure_values[0]).frontend.service.httpsPort == 443 && endswith(output.port_forward, ":https")
    error_message = "nothing may lead to the closed port"
  }
}

run "published_images_and_backups_and_a_host" {
  command = apply

  override_data {
    target = module.cluster.data.aws_eks_clusters.all
    values = { names = ["emporium"] }
  }

  override_data {
    target = module.cluster.data.aws_eks_cluster.existing
    values = { version = "1.36", vpc_config = [{ endpoint_public_access = true }] }
  }

  variables {
    image_registry = "ghcr.io/acme/shop"
    backup_bucket  = true
    shop_host      = "shop.example.org"
    shop_zone      = "example.org"
    chart_values   = ["edition: shop", "fullnameOverride: a", "# empty", "fullnameOverride: b", "tls: {plainHttp: false}"]

    load_balancer_controller = true
  }

  assert {
    condition     = local.service_annotations.backend-protocol == "ssl"
    error_message = "the load balancer must encrypt again"
  }

  assert {
    condition     = yamldecode(local.image_values).image == { registry = "ghcr.io", repository = "acme/shop", tag = "" }
    error_message = "the images must come from the given registry"
  }

  assert {
    condition     = contains([for values in local.values : try(yamldecode(values).backup.s3.bucket, "")], "backups") && local.accounts.backup == "b-backup"
    error_message = "the backup Job must get the bucket and its identity"
  }

  assert {
    condition     = yamldecode(local.exposure_values[0]).frontend.service.port == 443 && contains(values(yamldecode(local.exposure_values[0]).frontend.service.annotations), aws_acm_certificate.shop[0].arn)
    error_message = "the load balancer must terminate TLS"
  }

  assert {
    condition     = output.shop_url == "https://shop.example.org/" && one(aws_route53_record.shop[0].records) == "lb.example.org"
    error_message = "the host must resolve to the load balancer"
  }
}

run "a_host_with_the_controller_gets_an_ingress" {
  command = plan

  override_data {
    target = module.cluster.data.aws_eks_clusters.all
    values = { names = ["emporium"] }
  }

  override_data {
    target = module.cluster.data.aws_eks_cluster.existing
    values = { version = "1.36", vpc_config = [{ endpoint_public_access = true }] }
  }

  variables {
    shop_host                = "shop.example.org"
    load_balancer_controller = true
  }

  assert {
    condition     = yamldecode(local.exposure_values[0]).ingress.annotations["alb.ingress.kubernetes.io/inbound-cidrs"] == "11.22.33.0/24"
    error_message = "the ALB must admit only the range"
  }
}

run "a_forgotten_range_does_not_uninstall_the_store" {
  command = plan

  override_data {
    target = module.cluster.data.aws_eks_clusters.all
    values = { names = ["emporium"] }
  }

  override_data {
    target = module.cluster.data.aws_eks_cluster.existing
    values = { version = "1.36", vpc_config = [{ endpoint_public_access = true }] }
  }

  variables {
    api_allowed_cidrs = null
  }

  expect_failures = [terraform_data.check_access]
}

run "an_earlier_version_created_the_environment" {
  command   = apply
  state_key = "earlier"

  module {
    source = "./tests/earlier"
  }
}

run "an_earlier_environment_stays_private" {
  command   = plan
  state_key = "earlier"

  override_data {
    target = module.cluster.data.aws_eks_clusters.all
    values = { names = ["emporium"] }
  }

  override_data {
    target = module.cluster.data.aws_eks_cluster.existing
    values = { version = "1.34", vpc_config = [{ endpoint_public_access = true }] }
  }

  variables {
    shop_host = "shop.example.org"
    spread    = "nodes" # the size of its store is unknown, so the capacity checks do not apply
  }

  assert {
    condition     = local.install_store && yamldecode(local.exposure_values[0]).frontend.service.type == "ClusterIP"
    error_message = "the store must not be published"
  }
}

run "an_earlier_private_cluster_needs_no_range" {
  command   = plan
  state_key = "earlier"

  override_data {
    target = module.cluster.data.aws_eks_clusters.all
    values = { names = ["emporium"] }
  }

  override_data {
    target = module.cluster.data.aws_eks_cluster.existing
    values = { version = "1.34", vpc_config = [{ endpoint_public_access = false }] }
  }

  variables {
    api_allowed_cidrs = null
  }

  assert {
    condition     = !local.install_store
    error_message = "Terraform cannot reach this cluster"
  }
}

run "release_0_4_0_created_the_environment" {
  command   = apply
  state_key = "0.4.0"

  module {
    source = "./tests/earlier"
  }

  variables {
    suffix = " (0.3.0 defaults) (store managed by Terraform)"
  }
}

run "an_environment_of_0_4_0_can_read_its_archive" {
  command   = plan
  state_key = "0.4.0"

  assert {
    condition     = keys(aws_iam_role.archive) == ["archive", "restore"]
    error_message = "its catalog could not start"
  }
}

run "release_0_2_0_created_the_environment" {
  command   = apply
  state_key = "0.2.0"

  module {
    source = "./tests/earlier"
  }

  variables {
    suffix = " (store managed by Terraform)"
  }
}

run "an_environment_of_0_2_0_keeps_its_values" {
  command   = plan
  state_key = "0.2.0"

  assert {
    condition     = output.backup_bucket == null && length(local.archive_values) == 0
    error_message = "it must get no bucket and no archive"
  }

  assert {
    condition     = length(yamldecode(local.exposure_values[0]).frontend.service.annotations) == 3
    error_message = "its load balancer must stay as it is"
  }
}
