# The images and the store in an existing EKS cluster that has the EBS CSI driver. Replace the KMS
# key below with your own, then run:
#   aws eks update-kubeconfig --region us-east-1 --name CLUSTER --kubeconfig kubeconfig
#   terraform apply -var kubeconfig=kubeconfig
variable "kubeconfig" {
  description = "Path of the cluster's kubeconfig. Without it, only the repositories are created."
  type        = string
  default     = null
}

variable "archive_url" {
  description = "s3://BUCKET/PREFIX for the archive, which restores the store if it loses all volumes. The ServiceAccount emporium-archive needs a role that can write to it, and emporium-catalog a role that can read it."
  type        = string
  default     = ""
}

variable "keep_data" {
  description = "Keep the data volumes on destroy."
  type        = bool
  default     = true
}

provider "helm" {
  kubernetes = { config_path = var.kubeconfig }
}

provider "aws" {
  region = "us-east-1"
}

module "registry" {
  source = "../../modules/registry"

  prefix       = "emporium-images"
  kms_key_arn  = "arn:aws:kms:us-east-1:123456789012:key/00000000-0000-0000-0000-000000000000"
  force_delete = true
}

module "images" {
  source = "../../modules/images"
  count  = var.kubeconfig == null ? 0 : 1

  registry   = module.registry.host
  repository = module.registry.prefix
  region     = "us-east-1"
}

module "store" {
  source = "../../modules/store"
  count  = var.kubeconfig == null ? 0 : 1

  kubeconfig = file(var.kubeconfig)
  keep_data  = var.keep_data
  values = concat(
    [yamlencode({
      image = {
        registry    = module.registry.host
        repository  = module.registry.prefix
        tag         = module.images[0].tag
        contentTags = module.images[0].content_tags
      }
    })],
    var.archive_url == "" ? [] : [yamlencode({
      archive = { url = var.archive_url, region = "us-east-1" }
    })],
  )
}

output "registry" {
  value = module.registry.host
}
