# Creates only the image registry, for an existing cluster. After `terraform apply`, run these
# commands from the repository root (without Docker, use `buildah login`):
#   registry=$(terraform -chdir=terraform/examples/existing-cluster output -raw registry)
#   aws ecr get-login-password --region us-east-1 |
#     docker login --username AWS --password-stdin $registry
#   make images-push REGISTRY=$registry/emporium-images
#   helm install emporium charts/emporium --namespace emporium --create-namespace \
#     --set image.registry=$registry --set image.repository=emporium-images
provider "aws" {
  region = "us-east-1"
}

module "registry" {
  source = "../../modules/registry"

  prefix      = "emporium-images"
  kms_key_arn = "arn:aws:kms:us-east-1:123456789012:key/00000000-0000-0000-0000-000000000000"
}

output "registry" {
  value = module.registry.host
}
