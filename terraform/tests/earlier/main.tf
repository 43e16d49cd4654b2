# The part of an earlier version's state by which the root module recognizes it.
resource "aws_kms_key" "this" {
  description = "Emporium emporium: secrets, images, logs${var.suffix}"
}

variable "suffix" {
  type    = string
  default = ""
}
