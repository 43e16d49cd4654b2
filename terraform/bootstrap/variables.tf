variable "name" {
  description = "Environment name; must match `name` in `terraform/`."
  type        = string
  default     = "emporium"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,18}[a-z0-9]$", var.name)) && !strcontains(var.name, "--")
    error_message = "name must be 3 to 20 lowercase letters, digits and single hyphens, start with a letter and not end with a hyphen."
  }
}

variable "region" {
  description = "AWS region of the bucket."
  type        = string
  default     = "us-east-1"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z]{2}(-[a-z]+){1,2}-[1-9]$", var.region))
    error_message = "region must be an AWS region code, such as us-east-1 or eu-central-1."
  }
}

variable "force_destroy" {
  description = "Let `terraform destroy` delete a bucket that still holds state. Destroy the environment first."
  type        = bool
  default     = false
  nullable    = false
}

variable "tags" {
  description = "Additional tags for every resource."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for key in keys(var.tags) : !can(regex("^(?i)(aws:|emporium:)", key))])
    error_message = "tags must not use the reserved key prefixes aws: and emporium:."
  }
}

variable "stand_in" {
  description = "Skip credential validation, for tests against a mock AWS endpoint."
  type        = bool
  default     = false
  nullable    = false
}
