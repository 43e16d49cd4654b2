# The environment of `make aws-up`, used as a module in your own configuration.
module "emporium" {
  source = "../.." # from elsewhere: git::URL//terraform

  # Networks allowed to reach the Kubernetes API. If omitted, the API is private to the VPC.
  api_allowed_cidrs = ["203.0.113.7/32"]
}

output "configure_kubectl" {
  value = module.emporium.configure_kubectl
}
