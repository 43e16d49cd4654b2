variable "name" {
  description = "Cluster name, also the prefix of its IAM role names."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]*[a-z0-9]$", var.name)) && length(var.name) <= 40
    error_message = "name must be at most 40 lowercase letters, digits and hyphens."
  }
}

variable "kubernetes_version" {
  description = "Minimum Kubernetes minor version for the control plane, nodes and add-ons. Empty selects EKS's default for a new cluster and keeps the version of an existing one."
  type        = string
  default     = ""
  nullable    = false

  validation {
    condition     = can(regex("^(1\\.[0-9]{2})?$", var.kubernetes_version))
    error_message = "kubernetes_version must be empty or a minor version such as \"1.36\"."
  }
}

variable "private_subnet_ids" {
  description = "Private subnets by availability zone. Each gets a node group and a control plane interface."
  type        = map(string)
  nullable    = false

  validation {
    condition     = length(var.private_subnet_ids) >= 2
    error_message = "private_subnet_ids must cover at least two zones, as EKS requires."
  }
}

variable "architecture" {
  description = "Node CPU architecture: `amd64` or `arm64`."
  type        = string
  nullable    = false

  validation {
    condition     = contains(["amd64", "arm64"], var.architecture)
    error_message = "architecture must be amd64 or arm64."
  }
}

variable "instance_types" {
  description = "Node instance types in order of preference."
  type        = list(string)
  nullable    = false

  validation {
    condition     = length(var.instance_types) > 0
    error_message = "instance_types must not be empty."
  }
}

variable "spot" {
  description = "Use Spot Instances, which AWS can reclaim."
  type        = bool
  default     = false
  nullable    = false
}

variable "nodes_per_zone" {
  description = "Node count per zone."
  type = object({
    min     = number
    desired = number
    max     = number
  })
  nullable = false

  validation {
    condition = (
      1 <= var.nodes_per_zone.min && var.nodes_per_zone.min <= var.nodes_per_zone.desired &&
      var.nodes_per_zone.desired <= var.nodes_per_zone.max
    )
    error_message = "nodes_per_zone must satisfy 1 <= min <= desired <= max."
  }
}

variable "node_disk_gib" {
  description = "Node root volume size in GiB."
  type        = number
  nullable    = false

  validation {
    condition     = var.node_disk_gib >= 20
    error_message = "node_disk_gib must be at least 20, the size of the node image."
  }
}

variable "api_allowed_cidrs" {
  description = "Networks allowed to reach the public Kubernetes API. Empty disables the public endpoint."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for cidr in var.api_allowed_cidrs : can(cidrnetmask(cidr)) && !endswith(cidr, "/0")])
    error_message = "api_allowed_cidrs must contain IPv4 networks and must not allow the whole internet."
  }
}

variable "admin_principal_arns" {
  description = "IAM roles and users that administer the cluster. Empty selects the caller."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for arn in var.admin_principal_arns : can(regex("^arn:aws[a-z-]*:iam::", arn))])
    error_message = "admin_principal_arns must contain IAM role or user ARNs."
  }
}

variable "kms_key_arn" {
  description = "KMS key for Kubernetes Secrets and control plane logs."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^arn:aws[a-z-]*:kms:", var.kms_key_arn))
    error_message = "kms_key_arn must be the ARN of a KMS key."
  }
}

variable "log_retention_days" {
  description = "Control plane log retention in days."
  type        = number
  nullable    = false

  validation {
    condition     = var.log_retention_days >= 1
    error_message = "log_retention_days must be at least 1."
  }
}

variable "metrics_server" {
  description = "Install the metrics-server add-on, for `kubectl top` and the frontend autoscaler. Disable it if you installed your own."
  type        = bool
  default     = true
  nullable    = false
}

variable "cert_manager" {
  description = "Install the cert-manager add-on, for TLS between the store's pods."
  type        = bool
  default     = true
  nullable    = false
}
