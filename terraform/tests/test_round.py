"""Plain Terraform against the AWS mock, which has no Kubernetes API to install the store on."""

import json
import re
import sys

import pytest

import provider
from checkouts import RANGE, TEST_S, Checkout, copy
from emporium_tools import releases

pytestmark = [pytest.mark.release, pytest.mark.timeout(TEST_S)]
OPTIONS = """\
nat_gateways             = 3
architecture             = "arm64"
nodes_per_zone           = { min = 1, desired = 2, max = 4 }
admin_principal_arns     = ["arn:aws:iam::123456789012:role/operators"]
load_balancer_controller = true
backup_bucket            = true
restore_from             = "s3://lost/archive"
tags                     = { cost-centre = "lessons" }
"""


def buckets(stand_in):
    """The names of the account's buckets."""
    return [bucket["Name"] for bucket in stand_in.ask("s3api", "list-buckets")["Buckets"]]


def versioning(stand_in, bucket):
    """The bucket's versioning status, or None."""
    return stand_in.ask("s3api", "get-bucket-versioning", "--bucket", bucket, "--query=Status")


def upgrade_changes(checkout):
    """The saved plan's changes, without replacements of the repositories' lifecycle policies.
    Earlier releases had other rules, and replacing a policy deletes no image."""
    return {
        address: each
        for address, each in checkout.changes("plan").items()
        if not ("aws_ecr_lifecycle_policy" in address and each["actions"] == ["delete", "create"])
    }


def leave_security_group(stand_in, vpc):
    """Create the group that Kubernetes leaves after a rejected load balancer. Returns its ID."""
    tags = "ResourceType=security-group,Tags=[{Key=kubernetes.io/cluster/emporium,Value=owned}]"
    create = ("ec2", "create-security-group", "--group-name=k8s-elb-a1", "--description=ELB")
    return stand_in.ask(*create, "--vpc-id", vpc, "--tag-specifications", tags)["GroupId"]


def load_balancer_groups(stand_in):
    """The IDs of those groups. Unlike EC2, moto deletes a VPC that still has some."""
    query = "--query=SecurityGroups[?GroupName=='k8s-elb-a1'].GroupId"
    return stand_in.ask("ec2", "describe-security-groups", query)


@pytest.mark.parametrize(
    ("options", "keep_data"),
    [
        pytest.param("", "false", id="default"),
        pytest.param(OPTIONS + "keep_data = false", "true", id="options"),
    ],
)
def test_apply_and_destroy(checkout, stand_in, options, keep_data):
    """The whole configuration plans; its AWS part applies, plans clean and is destroyed."""
    terraform = checkout.terraform
    checkout.write("terraform/terraform.tfvars", RANGE)
    terraform("init")
    terraform("plan", "-out=plan")
    assert {
        "module.cluster.aws_eks_cluster.this",
        "module.images[0].terraform_data.push",
        "module.store[0].helm_release.this",
    } <= set(checkout.changes("plan"))

    checkout.write("terraform/a.auto.tfvars", f"install_store=false\n{options}")
    terraform("apply", "-auto-approve", "-var=keep_data=false")
    terraform("plan", "-detailed-exitcode", "-var=keep_data=false")
    (bucket,) = buckets(stand_in)
    stand_in.ask("s3api", "put-object", "--bucket", bucket, "--key=backup")
    stand_in.ask("s3api", "delete-object", "--bucket", bucket, "--key=deleted é+")
    assert versioning(stand_in, bucket) == "Enabled"
    rules = stand_in.ask("s3api", "get-bucket-lifecycle-configuration", "--bucket", bucket)["Rules"]
    (expiry,) = (rule for rule in rules if "Expiration" in rule)
    assert expiry["Expiration"] == {"ExpiredObjectDeleteMarker": True}
    assert expiry["NoncurrentVersionExpiration"]
    outputs = json.loads(terraform("output", "-json"))
    assert outputs["archive_url"]["value"] == f"s3://{bucket}/archive"
    roles = stand_in.ask("iam", "list-roles", "--query=Roles[].RoleName")
    assert ("emporium-backup" in roles) == ("backup_bucket" in options)
    leave_security_group(stand_in, outputs["vpc_id"]["value"])
    other_vpc = stand_in.ask("ec2", "create-vpc", "--cidr-block=10.0.0.0/16")["Vpc"]["VpcId"]
    unrelated = leave_security_group(stand_in, other_vpc)

    output = terraform("destroy", "-auto-approve", f"-var=keep_data={keep_data}")
    assert terraform("state", "list") == ""
    assert load_balancer_groups(stand_in) == [unrelated]
    if keep_data == "true":
        assert stand_in.ask("s3api", "head-object", "--bucket", bucket, "--key=backup")
        markers = json.dumps({"Objects": [{"Key": f"{number % 400}"} for number in range(800)]})
        for _ in range(3):  # more than two pages of versions
            stand_in.ask("s3api", "delete-objects", "--bucket", bucket, "--delete", markers)
        checkout.run("sh", "-c", re.search(r"BUCKET=.*", output)[0])
    assert buckets(stand_in) == []
    listed_after_deletion = (":kms:", ":natgateway/", bucket)
    for arn in stand_in.tagged("emporium"):
        assert any(part in arn for part in listed_after_deletion)


@pytest.mark.parametrize("release", ["b93e8d8", "c35b047"])
def test_a_released_environment_is_adopted(checkout, stand_in, tmp_path, release):
    """A fresh checkout finds the S3 state, and neither duplicates, replaces nor downgrades."""
    variables = RANGE + 'kubernetes_version = "1.36"\n'
    with provider.running(stand_in.environment, "5.100.0") as attachment:
        environment = (
            checkout.environment | attachment | {"TF_PLUGIN_MIRROR": str(tmp_path / "bin")}
        )
        old = Checkout(copy(tmp_path / "old", releases.checkout(release)), environment)
        old.write("my.tfvars", variables)
        old.run(sys.executable, "terraform/aws.py", "up", "--yes", "--var-file=my.tfvars")
    stand_in.ask("eks", "update-cluster-version", "--name=emporium", "--kubernetes-version=1.37")
    manifest = '{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json"}'
    stand_in.ask(
        "ecr", "put-image", "--repository-name=emporium/order", "--image-manifest", manifest
    )

    checkout.write("terraform/terraform.tfvars", variables)
    checkout.terraform("init")
    assert "already exists" in checkout.terraform("apply", "-auto-approve", code=1)

    checkout.make("aws-plan")
    for version in ("1.36", ""):
        checkout.terraform("plan", "-out=plan", f"-var=kubernetes_version={version}")
        changes = upgrade_changes(checkout)
        assert [address for address, each in changes.items() if "delete" in each["actions"]] == []
        assert "module.cluster.aws_eks_cluster.this" not in changes
        assert [address for address in changes if re.search("backup|archive", address)] == [
            "module.store[0].terraform_data.archive_check"  # does nothing without an archive
        ]
    if release == "b93e8d8":  # the other state is destroyed exactly as its release wrote it
        checkout.make("aws-up", "YES=1")
        checkout.terraform("plan", "-detailed-exitcode", "-var=install_store=false")

    (vpc,) = (arn.rpartition("/")[2] for arn in stand_in.tagged("emporium") if ":vpc/" in arn)
    leave_security_group(stand_in, vpc)
    assert len(buckets(stand_in)) == 1  # the state
    checkout.make("aws-down", "YES=1")
    assert load_balancer_groups(stand_in) == []
    assert stand_in.ask("eks", "list-clusters")["clusters"] == []
    assert buckets(stand_in) == []


def test_an_environment_of_0_2_0_archives_only_when_asked(checkout, stand_in, tmp_path):
    """Until then, applies change only the record of the variables. It then keeps its bucket."""
    old = Checkout(copy(tmp_path / "old", releases.checkout("92a41824")), checkout.environment)
    for each in (old, checkout):
        each.write("terraform/terraform.tfvars", RANGE + "install_store=false\nbackup_bucket=true")
        each.terraform("init")
    old.terraform("apply", "-auto-approve")
    checkout.write("terraform/terraform.tfstate", old.terraform("state", "pull"))
    checkout.terraform("plan", "-out=plan")
    assert set(upgrade_changes(checkout)) == {"terraform_data.inputs"}
    checkout.terraform("apply", "plan")
    checkout.terraform("plan", "-detailed-exitcode")
    (bucket,) = buckets(stand_in)
    assert versioning(stand_in, bucket) is None
    stand_in.ask("s3api", "put-object", "--bucket", bucket, "--key=unversioned")

    checkout.terraform("apply", "-auto-approve", "-var=archive=true")
    checkout.make("aws-up", "YES=1")  # remembers the variable
    assert checkout.terraform("output", "-raw", "archive_url") == f"s3://{bucket}/archive"
    assert versioning(stand_in, bucket) == "Enabled"
    lifecycle = ("s3api", "get-bucket-lifecycle-configuration", "--bucket", bucket)
    rules = stand_in.ask(*lifecycle)
    checkout.terraform("apply", "-auto-approve", "-var=archive=false")
    assert stand_in.ask(*lifecycle) == rules
    checkout.terraform("destroy", "-auto-approve", "-var=keep_data=false")
    assert buckets(stand_in) == []


def test_an_environment_of_0_3_0_changes_only_its_roles(checkout, stand_in, tmp_path):
    """The catalog gets one to read the archive. Only daily backups keep the backup Job's role."""
    old = Checkout(copy(tmp_path / "old", releases.checkout("5968580d")), checkout.environment)
    for each in (old, checkout):
        each.write("terraform/terraform.tfvars", RANGE + "install_store=false")
        each.terraform("init")
    old.terraform("apply", "-auto-approve")
    checkout.write("terraform/terraform.tfstate", old.terraform("state", "pull"))
    checkout.terraform("plan", "-out=plan")
    kinds = ("iam_role", "iam_role_policy", "eks_pod_identity_association")
    role = {f"module.backup[0].aws_{kind}.this[0]" for kind in kinds}
    restore = {f'aws_{kind}.archive["restore"]' for kind in kinds}
    assert set(upgrade_changes(checkout)) - {"terraform_data.inputs"} == role | restore
    checkout.terraform("plan", "-out=plan", "-var=backup_bucket=true")
    changes = checkout.changes("plan")
    assert [changes[address]["actions"] for address in role & set(changes)] == [["update"]]
    checkout.terraform("destroy", "-auto-approve", "-var=keep_data=false")
    assert buckets(stand_in) == []


def test_an_environment_of_the_targets_of_0_8_0_keeps_its_variables(checkout, tmp_path):
    """They are only in its state. The targets restore them, also for plain Terraform."""
    old = Checkout(copy(tmp_path / "old", releases.checkout("dc1c415c")), checkout.environment)
    old.write("my.tfvars", RANGE + 'spot = true\nvpc_cidr = "10.99.0.0/16"\nkeep_data = false')
    old.run(sys.executable, "terraform/aws.py", "up", "--yes", "--var-file=my.tfvars")
    checkout.write("terraform/terraform.tfstate", old.terraform("state", "pull"))

    checkout.make("aws-plan")
    assert set(checkout.changes("../output/aws/emporium/plan")) == {"terraform_data.inputs"}
    checkout.terraform("plan", "-out=plan")
    assert [address for address in checkout.changes("plan") if "aws_" in address] == []
    variables = json.loads(checkout.terraform("show", "-json", "plan"))["variables"]
    assert (variables["public_shop"], variables["keep_data"]) == ({"value": False}, {"value": True})


def test_a_request_that_is_sent_again_gets_its_first_response(stand_in) -> None:
    """AWS's SDKs resend a request whose response was lost, with the same token."""
    create = ("eks", "create-addon", "--cluster-name", "a", "--addon-name", "coredns")
    first, again = (stand_in.ask(*create, "--client-request-token", "one") for _ in range(2))
    assert first == again
    with pytest.raises(AssertionError, match="ResourceInUseException"):
        stand_in.ask(*create, "--client-request-token", "two")
