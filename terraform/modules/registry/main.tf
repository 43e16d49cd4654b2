resource "aws_ecr_repository" "role" {
  for_each = var.roles

  name                 = "${var.prefix}/${each.key}"
  image_tag_mutability = "IMMUTABLE"
  force_delete         = var.force_delete

  image_scanning_configuration {
    scan_on_push = true
  }

  encryption_configuration {
    encryption_type = "KMS"
    kms_key         = var.kms_key_arn
  }
}

resource "aws_ecr_lifecycle_policy" "role" {
  for_each = aws_ecr_repository.role

  repository = each.value.name
  policy = jsonencode({
    rules = concat(
      [{
        rulePriority = 1
        description  = "What lost its tag or never had one"
        selection    = { tagStatus = "untagged", countType = "sinceImagePushed", countUnit = "days", countNumber = 7 }
        action       = { type = "expire" }
      }],
      # An unchanged role keeps running an old image. A later rule cannot expire what these match.
      [for index, pattern in ["*-archive-*", "*-role-*"] : {
        rulePriority = 2 + index
        description  = "More than ${var.kept_images} with a tag ${pattern}"
        selection    = { tagStatus = "tagged", tagPatternList = [pattern], countType = "imageCountMoreThan", countNumber = var.kept_images }
        action       = { type = "expire" }
      }],
      [{
        rulePriority = 4
        description  = "More than ${var.kept_images}"
        selection    = { tagStatus = "any", countType = "imageCountMoreThan", countNumber = var.kept_images }
        action       = { type = "expire" }
      }],
    )
  })
}
