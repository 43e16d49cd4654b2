"""The make targets against the AWS mock, whose clusters are unreachable."""

import json

import pytest

from conftest import RANGE

PLAN = "../output/aws/emporium/plan"
RELEASE = {
    "module": "module.store[0]",
    "mode": "managed",
    "type": "helm_release",
    "name": "this",
    "provider": 'provider["registry.terraform.io/hashicorp/helm"]',
    "instances": [{"schema_version": 2, "attributes": {"id": "emporium", "name": "emporium"}}],
}


def planned_variables(checkout):
    """The variables of the last target's plan."""
    variables = json.loads(checkout.terraform("show", "-json", PLAN))["variables"]
    return {name: each["value"] for name, each in variables.items()}


@pytest.mark.long
def test_the_targets_in_order(checkout, stand_in, tmp_path):
    """They share plain Terraform's state, and later targets need no VARS."""
    make = checkout.make
    checkout.write("my.tfvars", RANGE + "backup_bucket = true\n")
    assert "t3.medium" in make("aws-up", "VARS=my.tfvars", "YES=1").partition("USD per month")[2]
    assert checkout.terraform("output", "-raw", "cluster_name") == "emporium"

    make("aws-push")
    *_, registry, tag, platform = (tmp_path / "docker.log").read_text().split()
    assert (registry.partition("/")[2], platform) == ("emporium", "linux/amd64")

    values = 'podAnnotations: {note: "${é} $${x} %{y}"}\n'
    checkout.write("my.yaml", values)
    assert "cannot reach" in make("aws-install", "VALUES=my.yaml", "SPREAD=none", code=2)
    changes = checkout.changes(PLAN)
    assert "module.store[0].helm_release.this" in changes
    assert tag in changes["module.images[0].terraform_data.push"]["after"]["triggers_replace"]
    assert [address for address in changes if ".aws_" in address] == []
    installed = planned_variables(checkout)
    assert installed["chart_values"][-1].endswith(values)
    assert installed["spread"] == "none"

    # Write the state that this plan would have left on a reachable cluster.
    state = json.loads(checkout.terraform("state", "pull"))
    (record,) = (each for each in state["resources"] if each["name"] == "inputs")
    inputs = changes["terraform_data.inputs"]["after"]["triggers_replace"]
    record["instances"][0]["attributes"]["triggers_replace"]["value"] = inputs
    state["resources"].append(RELEASE)
    checkout.write("terraform/terraform.tfstate", json.dumps(state))
    checkout.write("my.tfvars", RANGE + "log_retention_days = 7\ninstall_store = false\n")
    make("aws-up", "VARS=my.tfvars", "YES=1")
    changes = checkout.changes(PLAN)
    assert "module.cluster.aws_cloudwatch_log_group.control_plane" in changes
    assert [each for each in changes if each.startswith(("module.store", "module.backup"))] == []
    later = planned_variables(checkout)
    assert (later["chart_values"], later["spread"]) == (installed["chart_values"], "none")
    checkout.terraform("state", "rm", "module.store")

    tags = "ResourceType=volume,Tags=[{Key=emporium:environment,Value=emporium}]"
    volume = stand_in.ask(
        "ec2",
        "create-volume",
        "--size=1",
        "--availability-zone=us-east-1a",
        "--tag-specifications",
        tags,
    )
    assert volume["VolumeId"] in make("aws-down", "YES=1")
    assert checkout.terraform("state", "list") == ""
    assert len(stand_in.ask("s3api", "list-buckets")["Buckets"]) == 1


@pytest.mark.long
def test_a_named_environment_with_s3_state(checkout, stand_in):
    """Its state is separate, and mistakes leave it unchanged."""

    def make(*words, code=0):
        return checkout.make(*words, "NAME=second", code=code)

    assert "aws-up" in make("aws-push", code=2)
    assert "YES=1" in make("aws-up", "S3_STATE=1", code=2)
    assert stand_in.ask("s3api", "list-buckets")["Buckets"] == []
    checkout.write("my.tfvars", "backup_bucket = true")
    make("aws-up", "S3_STATE=1", "YES=1", "VARS=my.tfvars")
    assert list(checkout.root.glob("*/terraform.tfstate")) == []
    assert not (checkout.root / "terraform/backend_override.tf").exists()

    checkout.write("my.tfvars", 'vpc_cidr = "10.99.0.0/16"')
    assert "essential" in make("aws-up", "VARS=my.tfvars", "YES=1", code=2)
    assert "already exists" in make("aws-all", "YES=1", code=2)
    assert "REGION=us-east-1" in make("aws-down", "REGION=eu-west-1", "YES=1", code=2)
    assert "aws-push" in make("aws-install", "TAG=absent", code=2)
    assert "YES=1" in make("aws-down", code=2)
    assert stand_in.ask("eks", "list-clusters")["clusters"] == ["second"]

    checkout.write("my.tfvars", "keep_data = false")
    make("aws-down", "YES=1", "KEEP_STATE=1", "VARS=my.tfvars")
    (bucket,) = stand_in.ask("s3api", "list-buckets")["Buckets"]
    assert bucket["Name"].startswith("second-state-")
    make("aws-down", "YES=1")
    assert stand_in.ask("s3api", "list-buckets")["Buckets"] == []
    make("aws-down")


@pytest.mark.long
def test_aws_all_destroys_its_environment_after_a_failure(checkout, stand_in):
    """The run fails because the tests' `docker` pushes nothing."""
    assert "could not reach" in checkout.make("aws-all", "YES=1", code=2)
    assert stand_in.tagged("emporium") == []
    checkout.write("my.tfvars", RANGE)
    assert "no image" in checkout.make("aws-all", "VARS=my.tfvars", "YES=1", code=2)
    assert checkout.terraform("state", "list") == ""
    assert stand_in.ask("s3api", "list-buckets")["Buckets"] == []


@pytest.mark.long
def test_aws_down_fails_for_a_cluster_outside_its_state(checkout, stand_in):
    """An empty state does not count as success while the cluster is still billed."""
    role = "--role-arn=arn:aws:iam::123456789012:role/foreign"
    network = "--resources-vpc-config=subnetIds=a"
    stand_in.ask("eks", "create-cluster", "--name=emporium", role, network)
    assert "exists" in checkout.make("aws-down", "YES=1", code=2)
    assert stand_in.ask("eks", "list-clusters")["clusters"] == ["emporium"]
