# Builds and pushes the images for amd64 and arm64, with SBOM and provenance attestations:
#   REGISTRY=registry.example/emporium docker buildx bake -f images/docker-bake.hcl --push

variable "REGISTRY" {
  default = "localhost/emporium"
}

variable "VERSION" {
  default = "0.9.0"
}

# The commit hash and repository URL for the image labels. An empty value omits the label.
variable "REVISION" {
  default = ""
}

variable "SOURCE" {
  default = ""
}

# The base image, as NAME@sha256:DIGEST. An empty value selects the Dockerfile's default.
variable "BASE_IMAGE" {
  default = ""
}

# Comma-separated platforms. An empty value selects the builder's own platform.
variable "PLATFORMS" {
  default = "linux/amd64,linux/arm64"
}

# Attestations and multi-platform images require a docker-container builder or Docker's containerd
# image store.
variable "ATTEST" {
  default = true
}

group "default" {
  targets = ["image"]
}

target "image" {
  name = role
  matrix = {
    role = ["frontend", "cache", "catalog", "order", "client"]
  }
  context    = "."
  dockerfile = "images/Dockerfile"
  target     = role
  tags       = ["${REGISTRY}/${role}:${VERSION}"]
  platforms  = compact(split(",", PLATFORMS))
  attest     = ATTEST ? ["type=sbom", "type=provenance,mode=max"] : []
  args       = { BASE_IMAGE = BASE_IMAGE != "" ? BASE_IMAGE : null }
  labels = {
    "org.opencontainers.image.version"  = VERSION
    "org.opencontainers.image.revision" = REVISION != "" ? REVISION : null
    "org.opencontainers.image.source"   = SOURCE != "" ? SOURCE : null
  }
}
