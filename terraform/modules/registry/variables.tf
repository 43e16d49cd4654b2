variable "prefix" {
  description = "Repository name prefix. Repositories are named PREFIX/ROLE."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]*[a-z0-9]$", var.prefix))
    error_message = "prefix must contain only lowercase letters, digits and hyphens."
  }
}

variable "roles" {
  description = "Roles to create a repository for."
  type        = set(string)
  default     = ["frontend", "cache", "catalog", "order", "client"]
  nullable    = false

  validation {
    condition     = alltrue([for role in var.roles : can(regex("^[a-z]+$", role))]) && length(var.roles) > 0
    error_message = "roles must contain at least one name, in lowercase letters only."
  }
}

variable "kms_key_arn" {
  description = "KMS key that encrypts the images."
  type        = string
  nullable    = false

  validation {
    condition     = can(regex("^arn:aws[a-z-]*:kms:", var.kms_key_arn))
    error_message = "kms_key_arn must be the ARN of a KMS key."
  }
}

variable "kept_images" {
  description = "Number of most recent images to keep per role."
  type        = number
  default     = 20
  nullable    = false

  validation {
    condition     = var.kept_images >= 2 && floor(var.kept_images) == var.kept_images
    error_message = "kept_images must be an integer of at least 2, to allow a rollback."
  }
}

variable "force_delete" {
  description = "Delete repositories that still hold images."
  type        = bool
  default     = false
  nullable    = false
}
