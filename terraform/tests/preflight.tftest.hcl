# Plans that must fail. Each run makes one mistake per expected failure.

mock_provider "aws" {
  source = "./tests/mocks"
}

mock_provider "external" {
  source = "./tests/mocks/external"
}

mock_provider "helm" {}

override_module {
  target  = module.images
  outputs = { tag = "built", content_tags = { base = "built", order = "own" } }
}

override_module {
  target  = module.store
  outputs = { url = "http://lb.example.org:8000", load_balancer_address = "lb.example.org" }
}

variables {
  api_allowed_cidrs = ["11.22.33.0/24"]
}

run "no_range_and_the_free_plan" {
  command = plan

  override_data {
    target = data.external.preflight
    values = { result = { cli = "found", address = "", plan = "FREE", vcpus = "" } }
  }

  variables {
    api_allowed_cidrs = null
  }

  expect_failures = [terraform_data.check_access, terraform_data.check_nodes]
}

run "another_address_and_no_cli_and_a_low_quota" {
  command = plan

  override_data {
    target = data.external.preflight
    values = { result = { cli = "", address = "11.22.34.1", plan = "", vcpus = "5" } }
  }

  expect_failures = [terraform_data.check_access, terraform_data.check_environment, terraform_data.check_nodes]
}

run "a_private_range_and_a_missing_tag_and_too_few_nodes" {
  command = plan

  variables {
    api_allowed_cidrs = ["192.168.1.7/32"]
    image_tag         = "v1"
    spread            = "nodes"
  }

  expect_failures = [terraform_data.check_access, terraform_data.check_environment, terraform_data.check_nodes]
}

run "another_admin_and_small_nodes_and_an_unserved_host" {
  command = plan

  override_data {
    target = data.aws_ec2_instance_type.node
    values = { supported_architectures = ["x86_64"], memory_size = 2048 }
  }

  variables {
    admin_principal_arns = ["arn:aws:iam::123456789012:role/others"]
    shop_host            = "shop.example.org"
  }

  expect_failures = [terraform_data.check_access, terraform_data.check_nodes, terraform_data.check_shop]
}

run "an_unreachable_api_and_a_wrong_architecture_and_an_unrestricted_shop" {
  command = plan

  override_data {
    target = data.aws_ec2_instance_type.node
    values = { supported_architectures = ["arm64"], memory_size = 4096 }
  }

  variables {
    api_allowed_cidrs = []
    install_store     = true
    public_shop       = true
  }

  expect_failures = [terraform_data.check_access, terraform_data.check_nodes, terraform_data.check_shop]
}

run "a_lost_state_and_a_zone_without_the_type" {
  command = plan

  override_data {
    target = module.cluster.data.aws_eks_clusters.all
    values = { names = ["emporium"] }
  }

  override_data {
    target = module.cluster.data.aws_eks_cluster.existing
    values = { version = "1.36", vpc_config = [{ endpoint_public_access = true }] }
  }

  override_data {
    target = data.aws_ec2_instance_type_offerings.node
    values = { locations = ["us-east-1a", "us-east-1b"] }
  }

  expect_failures = [terraform_data.check_environment, terraform_data.check_nodes]
}
