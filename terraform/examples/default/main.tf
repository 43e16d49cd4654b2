# The default environment, used as a module in your own configuration. It archives the store, and
# restores it from that archive if it loses all volumes.
module "emporium" {
  source = "../.." # from elsewhere: git::URL//terraform

  api_allowed_cidrs = var.api_allowed_cidrs
  keep_data         = var.keep_data
}

variable "api_allowed_cidrs" {
  description = "Networks allowed to reach the shop and the Kubernetes API. Without any, the cluster is private and has no store."
  type        = list(string)
  default     = []
}

variable "keep_data" {
  description = "Keep the data volumes on destroy."
  type        = bool
  default     = true
}

output "configure_kubectl" {
  value = module.emporium.configure_kubectl
}

output "shop_url" {
  value = module.emporium.shop_url
}
