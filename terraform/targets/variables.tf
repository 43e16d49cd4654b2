variable "target" {
  description = "The make target that runs."
  type        = string
}

variable "directory" {
  description = "The environment's working directory. Relative paths start at the top of the checkout."
  type        = string
}

variable "account" {
  description = "The caller's AWS account."
  type        = string
}

variable "plan" {
  description = "File with the output of `terraform show -json`, or empty before the plan."
  type        = string
  default     = ""
}

# The options of aws.mk.
variable "name" { type = string }
variable "region" { type = string }
variable "vars" { type = string }
variable "values" { type = string }
variable "spread" { type = string }
variable "tag" { type = string }
