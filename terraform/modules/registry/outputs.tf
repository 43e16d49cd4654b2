output "host" {
  description = "Registry host: ACCOUNT.dkr.ecr.REGION.amazonaws.com."
  value       = split("/", values(aws_ecr_repository.role)[0].repository_url)[0]
}

output "prefix" {
  description = "Repository name prefix."
  value       = var.prefix
}

output "urls" {
  description = "Repository URLs (HOST/PREFIX/ROLE) by role."
  value       = { for role, repository in aws_ecr_repository.role : role => repository.repository_url }
}
