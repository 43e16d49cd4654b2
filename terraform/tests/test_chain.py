"""The make targets against the AWS mock, whose clusters are unreachable."""

import re
import shutil

import pytest

import provider
from checkouts import RANGE, TEST_S

pytestmark = pytest.mark.timeout(TEST_S)
PLAN = "../output/aws/emporium/plan"


@pytest.mark.full
def test_the_targets_in_order(checkout, stand_in, tmp_path):
    """They share plain Terraform's state and variables, and later targets need no VARS."""
    make = checkout.make
    checkout.write("my.tfvars", RANGE + "backup_bucket = true\nkeep_data = false\n")
    cost = make("aws-up", "VARS=my.tfvars", "YES=1").partition("USD per month")[2]
    total = float(re.search(r"total +(\S+)", cost)[1])
    assert round(total) == 236 - 29  # the manual's default, without its load balancer

    make("aws-push")
    *_, registry, tag, platform = (tmp_path / "docker.log").read_text().split()
    assert (registry.partition("/")[2], platform) == ("emporium", "linux/amd64")

    checkout.write("my.yaml", "edition: toys\n")
    make("aws-install", "VALUES=my.yaml", code=2)  # it stops after the plan
    changes = checkout.changes(PLAN)
    assert "module.store[0].helm_release.this" in changes
    assert tag in changes["module.images[0].terraform_data.push"]["after"]["triggers_replace"]
    assert [address for address in changes if "aws_" in address] == []

    checkout.terraform("plan", "-out=plan")
    assert set(checkout.changes("plan")) == set(changes)

    tags = "ResourceType=volume,Tags=[{Key=emporium:environment,Value=emporium}]"
    volume = stand_in.ask(
        "ec2",
        "create-volume",
        "--size=1",
        "--availability-zone=us-east-1a",
        "--tag-specifications",
        tags,
    )
    assert volume["VolumeId"] in make("aws-down", "YES=1", code=2)  # the cluster is not emptied
    assert checkout.terraform("state", "list") == ""
    assert len(stand_in.ask("s3api", "list-buckets")["Buckets"]) == 1


@pytest.mark.release
def test_a_named_environment_with_s3_state(checkout, stand_in):
    """Its state is separate, and mistakes leave it unchanged."""

    def make(*words, code=0):
        return checkout.make(*words, "NAME=second", code=code)

    del checkout.environment[provider.REATTACH]  # Terraform starts it, as it does for users
    assert "aws-up" in make("aws-push", code=2)
    assert "YES=1" in make("aws-up", "S3_STATE=1", code=2)
    assert stand_in.ask("s3api", "list-buckets")["Buckets"] == []
    checkout.write("my.tfvars", "backup_bucket = true")
    make("aws-up", "S3_STATE=1", "YES=1", "VARS=my.tfvars")
    assert list(checkout.root.glob("*/terraform.tfstate")) == []
    assert not (checkout.root / "terraform/backend_override.tf").exists()

    shutil.rmtree(checkout.root / ".aws-second")  # as in another checkout
    checkout.write("my.tfvars", 'vpc_cidr = "10.99.0.0/16"')
    assert "essential" in make("aws-up", "VARS=my.tfvars", "YES=1", code=2)
    assert "second in us-east-1" in make("aws-down", "REGION=eu-west-1", "YES=1", code=2)
    assert "aws-push" in make("aws-install", "TAG=absent", code=2)
    assert stand_in.ask("eks", "list-clusters")["clusters"] == ["second"]

    checkout.write("my.tfvars", "keep_data = false")
    make("aws-down", "YES=1", "KEEP_STATE=1", "VARS=my.tfvars", code=2)  # it is not emptied
    (checkout.root / "output/aws/second/not-emptied").unlink()
    (bucket,) = stand_in.ask("s3api", "list-buckets")["Buckets"]
    assert bucket["Name"].startswith("second-state-")
    make("aws-down", "YES=1")
    assert stand_in.ask("s3api", "list-buckets")["Buckets"] == []
    make("aws-down", "YES=1")


@pytest.mark.release
def test_aws_all_destroys_its_environment_after_a_failure(checkout, stand_in):
    """The run fails because the mock's cluster is unreachable."""
    checkout.write("my.tfvars", RANGE)
    assert "Images: " in checkout.make("aws-all", "VARS=my.tfvars", "YES=1", code=2)
    assert checkout.terraform("state", "list") == ""
    assert stand_in.ask("s3api", "list-buckets")["Buckets"] == []


@pytest.mark.release
def test_aws_down_fails_for_a_cluster_outside_its_state(checkout, stand_in):
    """An empty state does not count as success while the cluster is still billed."""
    role = "--role-arn=arn:aws:iam::123456789012:role/foreign"
    network = "--resources-vpc-config=subnetIds=a"
    stand_in.ask("eks", "create-cluster", "--name=emporium", role, network)
    assert "exists" in checkout.make("aws-down", "YES=1", code=2)
    assert stand_in.ask("eks", "list-clusters")["clusters"] == ["emporium"]
