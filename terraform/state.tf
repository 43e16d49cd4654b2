# Records the variables of the last apply, which the make targets turn into defaults (see targets/).
# Unlike `input`, `triggers_replace` is not copied to an attribute that plans show.
resource "terraform_data" "inputs" {
  triggers_replace = sensitive(jsonencode({
    admin_principal_arns     = var.admin_principal_arns
    api_allowed_cidrs        = var.api_allowed_cidrs
    architecture             = var.architecture
    archive                  = var.archive
    backup_bucket            = var.backup_bucket
    budget_emails            = var.budget_emails
    budget_usd_per_month     = var.budget_usd_per_month
    cert_manager             = var.cert_manager
    chart_values             = var.chart_values
    check_account            = var.check_account
    extra_chart_values       = var.extra_chart_values
    force_delete_images      = var.force_delete_images
    image_registry           = var.image_registry
    image_tag                = var.image_tag
    install_store            = var.install_store
    instance_types           = var.instance_types
    keep_data                = var.keep_data
    kubernetes_version       = var.kubernetes_version
    load_balancer_controller = var.load_balancer_controller
    log_retention_days       = var.log_retention_days
    metrics_server           = var.metrics_server
    name                     = var.name
    nat_gateways             = var.nat_gateways
    node_disk_gib            = var.node_disk_gib
    nodes_per_zone           = var.nodes_per_zone
    public_shop              = var.public_shop
    region                   = var.region
    restore_from             = var.restore_from
    restore_history          = var.restore_history
    restore_if_exists        = var.restore_if_exists
    restore_until            = var.restore_until
    shop_allowed_cidrs       = var.shop_allowed_cidrs
    shop_host                = var.shop_host
    shop_zone                = var.shop_zone
    spot                     = var.spot
    spread                   = var.spread
    stand_in                 = var.stand_in
    tags                     = var.tags
    tune_load_balancer       = var.tune_load_balancer
    vpc_cidr                 = var.vpc_cidr
  }))

  lifecycle {
    create_before_destroy = true
  }
}
