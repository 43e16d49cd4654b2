variable "cluster_name" {
  description = "Name of the EKS cluster."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]*[a-z0-9]$", var.cluster_name)) && length(var.cluster_name) <= 36
    error_message = "cluster_name must be at most 36 lowercase letters, digits and hyphens."
  }
}

variable "vpc_id" {
  description = "The cluster's VPC. The controller cannot modify security groups in other VPCs."
  type        = string
  nullable    = false

  validation {
    condition     = startswith(var.vpc_id, "vpc-")
    error_message = "vpc_id must be a VPC ID that starts with vpc-."
  }
}
