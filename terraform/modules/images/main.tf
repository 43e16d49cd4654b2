locals {
  root  = "${path.module}/../../.."
  roles = ["frontend", "cache", "catalog", "order", "client"]

  # Everything the Dockerfile copies, without the files that .dockerignore excludes.
  inputs = sort(concat(
    ["images/Dockerfile", "images/docker-bake.hcl"],
    ["images/compile-stdlib.py", "images/install-packages.sh"],
    ["requirements/runtime.txt", "requirements/client.txt"],
    [
      for name in fileset("${local.root}/services/emporium", "**") : "services/emporium/${name}"
      if !can(regex("(^|/)(\\.|__pycache__/)|\\.pyc$|~$", name))
    ],
  ))
  hashes  = { for name in local.inputs : name => filesha256("${local.root}/${name}") }
  digest  = sha256(jsonencode(local.hashes))
  version = regex("(?m)^version = \"([^\"]+)\"", file("${local.root}/pyproject.toml"))[0]
  tag     = "${local.version}-${substr(local.digest, 0, 12)}-${var.architecture}"

  # The packages that each image lacks. `archive` is the client's image in the archivers and in the
  # catalog's init container, which a change to the order service must not restart.
  tools    = "admin|cli|client|lab|local|testing"
  replicas = "core/(migrations|node|storage)"
  ignored = {
    frontend = "${local.tools}|${local.replicas}|roles/(cache|catalog|order)"
    cache    = "${local.tools}|${local.replicas}|roles/(catalog|frontend|order)"
    catalog  = "${local.tools}|roles/(cache|frontend|order)"
    order    = "${local.tools}|roles/(cache|catalog|frontend)"
    client   = "cli|testing|roles/(cache|frontend)"
    archive  = "cli|lab|testing|roles/(cache|frontend|order)"
  }
  # The part of the order role that a restore runs.
  order_state = formatlist("services/emporium/roles/order/%s.py", ["__init__", "state_machine", "totals"])
  content_hashes = {
    for use, packages in local.ignored : use => {
      for name, hash in local.hashes : name => hash
      if !can(regex("^services/emporium/(${packages})/", name)) || (use == "archive" && contains(local.order_state, name))
    }
  }
  content_digests = { for use, hashes in local.content_hashes : use => sha256(jsonencode(hashes)) }
  # The registry's lifecycle policy recognizes these tags by the word after the version.
  content_tags = {
    for use, digest in local.content_digests :
    use => "${local.version}-${use == "archive" ? use : "role"}-${substr(digest, 0, 12)}-${var.architecture}"
  }

  script = "${path.module}/images.sh"
}

# The arguments are all known at plan time, so the check runs before anything is created. It reports
# a problem as data, because a failing program would also stop `terraform destroy`.
data "external" "tools" {
  program = concat(["sh", local.script, "check", var.region, var.repository, local.tag], local.roles)
}

resource "terraform_data" "push" {
  triggers_replace = [var.registry, var.repository, local.tag, local.content_tags]

  lifecycle {
    precondition {
      condition     = data.external.tools.result.problem == ""
      error_message = "Cannot build the images: ${data.external.tools.result.problem} To use published images instead, set image_registry."
    }
  }

  provisioner "local-exec" {
    quiet   = true
    command = "exec sh \"$SCRIPT\" push \"$REGION\" \"$REPOSITORY\" \"$TAG\" ${join(" ", local.roles)}"
    environment = {
      SCRIPT        = local.script
      REGION        = var.region
      REPOSITORY    = var.repository
      TAG           = local.tag
      REGISTRY_HOST = var.registry
      ARCHITECTURE  = var.architecture
      CONTENT_TAGS  = join(" ", [for use, tag in local.content_tags : "${use == "archive" ? "client" : use}:${tag}"])
    }
  }
}
