output "region" {
  description = "AWS region."
  value       = var.region
}

output "zones" {
  description = "The three availability zones that have nodes, sorted."
  value       = module.network.zones
}

output "cluster_name" {
  description = "EKS cluster name, for `aws eks update-kubeconfig --name`."
  value       = module.cluster.name
}

output "configure_kubectl" {
  description = "Command that configures kubectl and Helm for the cluster."
  value       = "aws eks update-kubeconfig --region ${var.region} --name ${module.cluster.name}"
}

output "shop_url" {
  description = "Store URL: `shop_host` if set, otherwise the port-forward address that `make aws-install` prints."
  value       = var.shop_host == "" ? "http://127.0.0.1:8000/" : "https://${var.shop_host}/"
}

output "cluster_endpoint" {
  description = "Kubernetes API endpoint."
  value       = module.cluster.endpoint
}

output "vpc_id" {
  description = "VPC ID, required by the load balancer controller."
  value       = module.network.vpc_id
}

output "architecture" {
  description = "CPU architecture to build images for: `amd64` or `arm64`."
  value       = var.architecture
}

output "registry" {
  description = "Registry host, for the chart's `image.registry`."
  value       = module.registry.host
}

output "repository" {
  description = "Repository prefix, for the chart's `image.repository`. Images are named REGISTRY/REPOSITORY/ROLE."
  value       = module.registry.prefix
}

output "repository_urls" {
  description = "Image repository URLs by role."
  value       = module.registry.urls
}

output "storage_class" {
  description = "StorageClass for replica volumes, defined in `terraform/kubernetes/storageclass.yaml`."
  value       = "gp3"
}

output "load_balancer_controller_role_arn" {
  description = "IAM role of the AWS Load Balancer Controller, or null."
  value       = one(module.load_balancer_controller[*].role_arn)
}

output "tag" {
  description = "Tag that identifies the environment's resources."
  value       = { key = "emporium:environment", value = var.name }
}
