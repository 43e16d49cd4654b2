output "role_arn" {
  description = "IAM role of the controller's pods."
  value       = aws_iam_role.this.arn
}
