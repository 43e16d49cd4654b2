output "tag" {
  description = "Tag of the images. It is known at plan time, and resources that use it wait for the push."
  value       = local.tag

  depends_on = [terraform_data.push]
}

output "content_tags" {
  description = "The chart's `image.contentTags`, with which only the changed roles restart."
  value       = merge(local.content_tags, { base = local.tag })

  depends_on = [terraform_data.push]
}
