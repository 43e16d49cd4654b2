variable "name" {
  description = "Name of the environment and its VPC."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]*[a-z0-9]$", var.name))
    error_message = "name must contain only lowercase letters, digits and hyphens."
  }
}

variable "vpc_cidr" {
  description = "VPC IPv4 CIDR block, from /16 to /20."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("/(1[6-9]|20)$", var.vpc_cidr)) && can(cidrsubnet(var.vpc_cidr, 4, 0))
    error_message = "vpc_cidr must be an IPv4 network from /16 to /20."
  }
}

variable "nat_gateways" {
  description = "Number of NAT gateways: 1 (shared) or 3 (one per zone)."
  type        = number
  nullable    = false

  validation {
    condition     = contains([1, 3], var.nat_gateways)
    error_message = "nat_gateways must be 1 or 3."
  }
}

variable "kms_key_arn" {
  description = "KMS key for flow logs. Its policy must allow CloudWatch Logs to use it."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^arn:aws[a-z-]*:kms:", var.kms_key_arn))
    error_message = "kms_key_arn must be the ARN of a KMS key."
  }
}

variable "log_retention_days" {
  description = "Flow log retention in days."
  type        = number
  nullable    = false

  validation {
    condition     = var.log_retention_days >= 1
    error_message = "log_retention_days must be at least 1."
  }
}
