variable "name" {
  description = "Environment name, used as the resource name prefix and the `emporium:environment` tag. Must be unique across the account's regions because IAM is global."
  type        = string
  default     = "emporium"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,18}[a-z0-9]$", var.name)) && !strcontains(var.name, "--")
    error_message = "name must be 3 to 20 lowercase letters, digits and single hyphens, start with a letter and not end with a hyphen."
  }
}

variable "region" {
  description = "AWS region with at least three availability zones."
  type        = string
  default     = "us-east-1"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z]{2}(-[a-z]+){1,2}-[1-9]$", var.region))
    error_message = "region must be an AWS region code, such as us-east-1 or eu-central-1.${var.region == "" ? " It is empty, as happens when your AWS CLI profile has no region. Set it in terraform.tfvars." : ""}"
  }
}

variable "kubernetes_version" {
  description = "Minimum Kubernetes minor version; a newer cluster is never downgraded. Empty selects EKS's default for a new cluster and keeps the version of an existing one."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = can(regex("^(1\\.(3[4-9]|[4-9][0-9]))?$", var.kubernetes_version))
    error_message = "kubernetes_version must be empty, or \"1.34\" or later without a patch level."
  }
}

variable "vpc_cidr" {
  description = "VPC CIDR block. Each zone gets a quarter as its private subnet, and a public /24 from the last quarter."
  type        = string
  default     = "10.20.0.0/16"
  nullable    = false

  validation {
    condition = (
      can(regex("^(10\\.|172\\.(1[6-9]|2[0-9]|3[01])\\.|192\\.168\\.)[0-9.]+/(1[6-9]|20)$", var.vpc_cidr)) &&
      try(cidrsubnet(var.vpc_cidr, 0, 0) == var.vpc_cidr, false)
    )
    error_message = "vpc_cidr must be a private IPv4 network from /16 to /20 without host bits, such as 10.20.0.0/16."
  }
}

variable "nat_gateways" {
  description = "Number of NAT gateways: 3 (one per zone) or 1 (cheaper, but all nodes lose internet access if its zone fails)."
  type        = number
  default     = 1
  nullable    = false

  validation {
    condition     = contains([1, 3], var.nat_gateways)
    error_message = "nat_gateways must be 1 (shared) or 3 (one per zone)."
  }
}

variable "architecture" {
  description = "CPU architecture of nodes and images: `amd64` or `arm64` (Graviton)."
  type        = string
  default     = "amd64"
  nullable    = false

  validation {
    condition     = contains(["amd64", "arm64"], var.architecture)
    error_message = "architecture must be amd64 or arm64."
  }
}

variable "instance_types" {
  description = "Node instance types in order of preference, all matching `architecture`. Empty selects `t3.medium` or `t4g.medium`."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for type in var.instance_types : can(regex("^[a-z][a-z0-9-]*\\.[a-z0-9-]+$", type))])
    error_message = "instance_types must contain names such as t3.medium; got ${jsonencode(var.instance_types)}."
  }

  validation {
    # Graviton: the family's letters after its generation have a g (t4g, c7gn, im4gn), or it is a1.
    condition = alltrue([
      for type in var.instance_types :
      can(regex("^(a1|[a-z]+[0-9]+[a-z]*g[a-z]*)\\.", type)) == (var.architecture == "arm64")
    ])
    error_message = "instance_types must all be ${var.architecture}; got ${jsonencode(var.instance_types)}. Set architecture to \"arm64\" for Graviton types and \"amd64\" otherwise."
  }

  validation {
    condition     = length(var.instance_types) == length(distinct(var.instance_types)) && length(var.instance_types) <= 20
    error_message = "instance_types must have at most 20 entries and no duplicates."
  }
}

variable "nodes_per_zone" {
  description = "Node count per zone. `min` and `max` only bound a node autoscaler that you install. Each zone keeps at least one node because volumes cannot move between zones."
  type = object({
    min     = optional(number, 1)
    desired = optional(number, 1)
    max     = optional(number, 2)
  })
  default  = {}
  nullable = false

  validation {
    condition = (
      1 <= var.nodes_per_zone.min && var.nodes_per_zone.min <= var.nodes_per_zone.desired &&
      var.nodes_per_zone.desired <= var.nodes_per_zone.max && var.nodes_per_zone.max <= 30
    )
    error_message = "nodes_per_zone must satisfy 1 <= min <= desired <= max <= 30."
  }

  validation {
    condition     = alltrue([for count in values(var.nodes_per_zone) : floor(count) == count])
    error_message = "nodes_per_zone must contain only integers."
  }
}

variable "node_disk_gib" {
  description = "Node root volume size in GiB, for images, logs and scratch space. Store data uses separate volumes."
  type        = number
  default     = 20
  nullable    = false

  validation {
    condition     = var.node_disk_gib >= 20 && var.node_disk_gib <= 1000 && floor(var.node_disk_gib) == var.node_disk_gib
    error_message = "node_disk_gib must be an integer from 20 to 1000."
  }
}

variable "api_allowed_cidrs" {
  description = "Public IPv4 networks allowed to reach the Kubernetes API, including the machine that runs Terraform. `[]` keeps it inside the VPC. Also the default of `shop_allowed_cidrs`."
  type        = list(string)
  default     = null

  validation {
    condition = alltrue([
      for cidr in coalesce(var.api_allowed_cidrs, []) :
      can(regex("^[0-9.]+/(1[6-9]|2[0-9]|3[0-2])$", cidr)) && try(cidrsubnet(cidr, 0, 0) == cidr, false)
    ])
    error_message = "api_allowed_cidrs must contain IPv4 networks from /16 to /32 without host bits, such as A.B.C.D/32 for one address; got ${jsonencode(var.api_allowed_cidrs)}."
  }

  validation {
    condition     = var.api_allowed_cidrs == null ? true : length(var.api_allowed_cidrs) == length(distinct(var.api_allowed_cidrs)) && length(var.api_allowed_cidrs) <= 40
    error_message = "api_allowed_cidrs must have at most 40 entries and no duplicates."
  }
}

variable "admin_principal_arns" {
  description = "IAM roles and users that administer the cluster. Empty selects the caller, so set this if several people run Terraform."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition = alltrue([
      for arn in var.admin_principal_arns : can(regex("^arn:aws[a-z-]*:iam::[0-9]{12}:(role|user)/[A-Za-z0-9+=,.@_/-]+$", arn))
    ])
    error_message = "admin_principal_arns must contain IAM role or user ARNs (not session ARNs), such as arn:aws:iam::123456789012:role/operators; got ${jsonencode(var.admin_principal_arns)}."
  }

  validation {
    condition     = length(var.admin_principal_arns) == length(distinct(var.admin_principal_arns))
    error_message = "admin_principal_arns must not contain duplicates."
  }
}

variable "log_retention_days" {
  description = "CloudWatch retention for control plane logs and VPC flow logs, in days."
  type        = number
  default     = 30
  nullable    = false

  validation {
    condition = contains(
      [1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653],
      var.log_retention_days
    )
    error_message = "log_retention_days must be 1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288 or 3653."
  }
}

variable "budget_usd_per_month" {
  description = "Monthly budget for the whole account; 0 disables it. Sends email when costs exceed 80% or are forecast to exceed 100%."
  type        = number
  default     = 0
  nullable    = false

  validation {
    condition     = var.budget_usd_per_month >= 0 && var.budget_usd_per_month <= 1000000
    error_message = "budget_usd_per_month must be from 0 (no budget) to 1000000."
  }
}

variable "budget_emails" {
  description = "Recipients of budget notifications."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for mail in var.budget_emails : can(regex("^[^@\\s]+@[^@\\s]+\\.[^@\\s]+$", mail))])
    error_message = "budget_emails must contain email addresses; got ${jsonencode(var.budget_emails)}."
  }

  validation {
    condition     = length(var.budget_emails) <= 10
    error_message = "budget_emails must have at most 10 entries."
  }

  validation {
    condition     = (var.budget_usd_per_month > 0) == (length(var.budget_emails) > 0)
    error_message = "budget_emails and budget_usd_per_month must be set together."
  }
}

variable "shop_host" {
  description = "Hostname at which the shop is served over HTTPS. Requires `shop_zone`, `load_balancer_controller` (an ALB Ingress), or `public_shop = false` with your own Ingress."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = can(regex("^([a-z0-9]([a-z0-9-]*[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)+)?$", var.shop_host))
    error_message = "shop_host must be a hostname such as shop.example.org, without https://."
  }
}

variable "shop_zone" {
  description = "Name of your public Route 53 zone that contains `shop_host`. Terraform then creates the DNS record and the certificate."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = var.shop_zone == "" || endswith(var.shop_host, ".${var.shop_zone}")
    error_message = "shop_zone must be a parent domain of shop_host, such as example.org for shop.example.org; got \"${var.shop_zone}\" for \"${var.shop_host}\"."
  }
}

variable "public_shop" {
  description = "Publish the shop to `shop_allowed_cidrs` through a load balancer. Null means true, except for adopted Helm releases and environments of 0.1.x, which keep their exposure."
  type        = bool
  default     = null
}

variable "shop_allowed_cidrs" {
  description = "IPv4 networks allowed to reach the shop; `0.0.0.0/0` allows everyone. Setting it publishes the shop, unless `public_shop` is false. Null means `api_allowed_cidrs`."
  type        = list(string)
  default     = null

  validation {
    condition     = alltrue([for cidr in coalesce(var.shop_allowed_cidrs, []) : can(cidrnetmask(cidr)) && try(cidrsubnet(cidr, 0, 0) == cidr, false)])
    error_message = "shop_allowed_cidrs must contain IPv4 networks without host bits, such as A.B.C.D/32 or 0.0.0.0/0; got ${jsonencode(var.shop_allowed_cidrs)}."
  }

  validation {
    condition     = var.shop_allowed_cidrs == null ? true : length(var.shop_allowed_cidrs) >= 1 && length(var.shop_allowed_cidrs) <= 40
    error_message = "shop_allowed_cidrs must have 1 to 40 entries. For a private shop, set public_shop = false instead."
  }
}

variable "tune_load_balancer" {
  description = "Set the load balancer's idle timeout, health checks and draining. Null means true, except in environments created before 0.3.0."
  type        = bool
  default     = null
}

variable "install_store" {
  description = "Build the images and install the chart. Null means true if `api_allowed_cidrs` is not empty. Changing it to false uninstalls the store."
  type        = bool
  default     = null
}

variable "image_registry" {
  description = "HOST/PREFIX of published images, such as `ghcr.io/acme/emporium`, which skips the build. The prefix defaults to `emporium`."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = can(regex("^([a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]+)?(/[a-z0-9]+([._-]+[a-z0-9]+)*)*)?$", var.image_registry))
    error_message = "image_registry must be a lowercase HOST or HOST/PREFIX without a scheme or tag, such as ghcr.io/acme/emporium; got \"${var.image_registry}\"."
  }
}

variable "image_tag" {
  description = "Tag of images that are already in `image_registry` or this environment's repositories, which skips the build. With `image_registry`, empty selects the chart's appVersion."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = can(regex("^([A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?$", var.image_tag))
    error_message = "image_tag must be at most 128 letters, digits and _.- and must not start with . or -; got \"${var.image_tag}\"."
  }
}

variable "chart_values" {
  description = "YAML documents of chart values. They override the values that Terraform sets, and later documents override earlier ones."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition = alltrue([
      for document in var.chart_values :
      can(keys(yamldecode(document))) || can(regex("^(\\s|---|(?m:#.*$))*$", document))
    ])
    error_message = "chart_values must contain YAML mappings, such as \"edition: toys\", not file names."
  }
}

variable "extra_chart_values" {
  description = "YAML documents that override `chart_values`. `make aws-install VALUES=file` sets it."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition = alltrue([
      for document in var.extra_chart_values :
      can(keys(yamldecode(document))) || can(regex("^(\\s|---|(?m:#.*$))*$", document))
    ])
    error_message = "extra_chart_values (VALUES) must contain YAML mappings, such as \"edition: toys\"."
  }
}

variable "spread" {
  description = "Pod placement on nodes: `none`, `soft` or `nodes` (one node per pod; use `sizes/separate.tfvars`). Empty keeps the chart's setting."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = contains(["", "none", "soft", "nodes"], var.spread)
    error_message = "spread must be none, soft or nodes; got \"${var.spread}\"."
  }
}

variable "archive" {
  description = "Archive the store continuously to a versioned S3 bucket. A store that loses its volumes is restored from it. Null means true, unless the environment was created before 0.3.0."
  type        = bool
  default     = null
}

variable "backup_bucket" {
  description = "Also write daily backup files to the S3 bucket. A bucket that is no longer used stays in the account."
  type        = bool
  default     = null
}

variable "restore_if_exists" {
  description = "Has no effect, because an archive implies the restore. False is rejected if there is an archive."
  type        = bool
  default     = null
}

variable "restore_from" {
  description = "Archive in this account from which a store with empty volumes is restored, such as the `archive_url` of a lost environment."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = var.restore_from == "" || can(regex("^s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/[^/*?$\\s]+)*/?$", var.restore_from))
    error_message = "restore_from must be s3://BUCKET/PREFIX without wildcards or spaces; got \"${var.restore_from}\"."
  }
}

variable "restore_until" {
  description = "Point in time to restore, in RFC 3339. Empty restores everything."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = var.restore_until == "" || (var.restore_from != "" && can(timeadd(var.restore_until, "0s")))
    error_message = "restore_until requires restore_from, and must be a time such as 2026-01-31T12:00:00Z; got \"${var.restore_until}\"."
  }
}

variable "restore_history" {
  description = "History to restore, if the archive holds several."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = var.restore_history == "" || var.restore_from != ""
    error_message = "restore_history requires restore_from; got \"${var.restore_history}\"."
  }
}

variable "keep_data" {
  description = "Keep the data volumes and the bucket with its archive and backups on destroy. `terraform destroy -var keep_data=false` deletes them."
  type        = bool
  default     = true
  nullable    = false
}

variable "check_account" {
  description = "Check this machine's public address (through checkip.amazonaws.com), the account's plan and its vCPU quota at plan time."
  type        = bool
  default     = true
  nullable    = false
}

variable "cert_manager" {
  description = "Install the cert-manager add-on, and use it for TLS between the store's pods. Disable it if EKS does not offer it for your Kubernetes version."
  type        = bool
  default     = true
  nullable    = false
}

variable "metrics_server" {
  description = "Install the metrics-server add-on, for `kubectl top` and the frontend autoscaler. Disable it if you installed your own."
  type        = bool
  default     = true
  nullable    = false
}

variable "spot" {
  description = "Use Spot Instances, at about a third of the price. AWS can reclaim them with two minutes' notice, so list several `instance_types`."
  type        = bool
  default     = false
  nullable    = false
}

variable "load_balancer_controller" {
  description = "Create the IAM role for the AWS Load Balancer Controller. Install the controller separately; see modules/load-balancer-controller/README.md."
  type        = bool
  default     = false
  nullable    = false
}

variable "force_delete_images" {
  description = "Let `terraform destroy` delete repositories that still hold images."
  type        = bool
  default     = true
  nullable    = false
}

variable "tags" {
  description = "Additional tags for every resource."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition = alltrue([
      for key, value in var.tags :
      can(regex("^[A-Za-z0-9 _.:/+@-]{1,128}$", key)) && can(regex("^[A-Za-z0-9 _.:/+@-]{0,256}$", value))
    ])
    # The driver that makes volumes takes them as KEY=VALUE.
    error_message = "tags must have keys of 1 to 128 and values of up to 256 characters: letters, digits, spaces and _.:/+@- (no equals sign)."
  }

  validation {
    condition     = alltrue([for key in keys(var.tags) : !can(regex("^(?i)(aws:|emporium:)", key))])
    error_message = "tags must not use the reserved key prefixes aws: and emporium:."
  }

  validation {
    condition     = length(var.tags) <= 40
    error_message = "tags must have at most 40 entries."
  }
}

variable "stand_in" {
  description = "Skip credential, address and account checks, for tests against a mock AWS endpoint."
  type        = bool
  default     = false
  nullable    = false
}
