"""aws-up to aws-down on the stand-in: real Terraform and AWS's real command line; kubectl, helm and
skopeo are doubles that check their calls."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
from typing import Any

import pytest

from conftest import Checkout, StandIn
from emporium_aws.settings import ROLES

STATE_OF = "emporium:state-of"
VPC_IS_MADE = "module.network.aws_vpc.this: Creation complete"


@pytest.fixture(autouse=True)
def attach(checkout: Checkout, attachment: dict[str, str]) -> None:
    """Use one provider process for all of a test's Terraform commands."""
    checkout.environment |= attachment


def second_plan(checkout: Checkout) -> int:
    """Terraform's exit code for a plan on the state: 0 without changes, 2 with some."""
    done = subprocess.run(
        [
            *("terraform", "-chdir=terraform", "plan", "-detailed-exitcode", "-input=false"),
            *(f"-var=name={checkout.name}", "-no-color"),
        ],
        cwd=checkout.root,
        env=checkout.environment
        | {
            "TF_DATA_DIR": str(checkout.folder / ".terraform"),
            "TF_CLI_CONFIG_FILE": str(checkout.folder / "terraform.rc"),
        },
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    if done.returncode:
        print(done.stdout[-5000:], done.stderr)
    return done.returncode


def check_nothing_left(checkout: Checkout, stand_in: StandIn) -> None:
    """No tagged resource, volume or bucket is left. Keys that wait for their deletion and deleted
    gateways are still listed, as by AWS."""
    for arn in stand_in.tagged(checkout.name) + stand_in.tagged(checkout.name, STATE_OF):
        if ":kms:" in arn:
            key = stand_in.ask("kms", "describe-key", "--key-id", arn)
            assert key["KeyMetadata"]["KeyState"] == "PendingDeletion"
        else:
            assert ":natgateway/" in arn, arn
            which = ("--nat-gateway-ids", arn.rpartition("/")[2])
            found = stand_in.ask("ec2", "describe-nat-gateways", *which)
            assert found["NatGateways"][0]["State"] == "deleted"
    tags = f"Name=tag:kubernetes.io/cluster/{checkout.name},Values=owned"
    ours = f"Name=tag:emporium:environment,Values={checkout.name}"
    assert stand_in.ask("ec2", "describe-volumes", "--filters", tags)["Volumes"] == []
    buckets = stand_in.ask("s3api", "list-buckets")["Buckets"]
    assert not [bucket for bucket in buckets if bucket["Name"].startswith(f"{checkout.name}-")]
    addresses = stand_in.ask("ec2", "describe-addresses", "--filters", ours)["Addresses"]
    endpoints = stand_in.ask("ec2", "describe-vpc-endpoints", "--filters", ours)["VpcEndpoints"]
    assert addresses == [each for each in endpoints if each["State"] != "deleted"] == []
    templates = stand_in.ask("ec2", "describe-launch-templates")["LaunchTemplates"]
    prefix = f"{checkout.name}-"
    assert not [each for each in templates if each["LaunchTemplateName"].startswith(prefix)]
    roles = stand_in.ask("iam", "list-roles")["Roles"]
    assert not [role for role in roles if role["RoleName"].startswith(prefix)]
    groups = stand_in.ask("logs", "describe-log-groups")["logGroups"]
    assert not [group for group in groups if f"/{checkout.name}/" in group["logGroupName"]]


def test_all_targets_in_their_order(checkout: Checkout, stand_in: StandIn) -> None:
    """From no environment to a store and back: each target works, and nothing is left after the
    last."""
    assert "t3.medium" in (output := checkout.run("plan")), output
    assert stand_in.tagged(checkout.name) == [], "a plan changes nothing"

    checkout.run("up", "--yes")
    assert second_plan(checkout) == 0, "a second plan is empty"
    assert len(stand_in.tagged(checkout.name)) > 20

    checkout.run("push")
    checkout.run("push")
    copies = [call for call in checkout.calls() if call[:2] == ["skopeo", "copy"]]
    assert len(copies) == len(ROLES), "a pushed image isn't pushed again"

    output = checkout.run("install")
    assert "port-forward" in output
    rendered = (checkout.root / "doubles" / "rendered-0-emporium.yaml").read_text("utf-8")
    for role in ("frontend", "cache", "catalog", "order"):
        image = f"123456789012.dkr.ecr.us-east-1.amazonaws.com/emporium/{role}@sha256:"
        assert image in rendered, f"{role} runs an image of the registry, by its digest"
    assert re.search(r'storageClassName: "?gp3"?\n', rendered)

    checkout.run("e2e")
    gathered = {path.name for path in (checkout.folder / "e2e").iterdir()}
    assert {"report.md", "emporium-catalog-0.log", "emporium-order-2.log"} <= gathered
    report = (checkout.folder / "e2e" / "report.md").read_text("utf-8")
    assert report.startswith("# ")
    assert "---" not in report, "without the marker lines"
    job = max((checkout.root / "doubles").glob("rendered-*-emporium-e2e.yaml"))
    assert "emporium.client.job" in job.read_text("utf-8")

    plant_kubernetes_orphans(checkout, stand_in)
    output = checkout.run("down", "--yes")
    for deletion in ("eks delete-", "delete-subnet", "delete-vpc ", "release-address"):
        assert deletion not in output, "Terraform deletes what is in its state"
    check_nothing_left(checkout, stand_in)
    check_kubernetes_orphans_deleted(stand_in)
    assert not (checkout.folder / "bootstrap").exists()
    checkout.run("down", "--yes")  # idempotent


def test_the_whole_run_rejects_an_existing_environment(
    checkout: Checkout, stand_in: StandIn
) -> None:
    """aws-all would destroy its data."""
    checkout.name = "existing"
    bucket = f"{checkout.name}-state-123456789012-us-east-1"
    stand_in.ask("s3api", "create-bucket", "--bucket", bucket)
    output = checkout.run("all", "--yes", code=1)
    assert "make aws-down" in output
    assert "terraform -chdir" not in output
    stand_in.ask("s3api", "delete-bucket", "--bucket", bucket)


@pytest.mark.long
def test_the_whole_run_removes_its_environment_after_a_failure(
    checkout: Checkout, stand_in: StandIn
) -> None:
    """aws-all creates, pushes and deploys; a scenario fails; the logs are here, and nothing else is
    left."""
    checkout.name = "whole-run"
    checkout.extra["DOUBLE_FAILS"] = "1"
    output = checkout.run("all", "--yes", code=1)
    steps = ("terraform apply", "skopeo copy", "helm upgrade", "get events", "terraform destroy")
    places = [output.index(step) for step in steps]
    assert places == sorted(places)
    assert (checkout.folder / "e2e" / "emporium-catalog-0.log").is_file()
    check_nothing_left(checkout, stand_in)


def plant_kubernetes_orphans(checkout: Checkout, stand_in: StandIn) -> None:
    """A load balancer with its group, and a node's interface, in the environment's VPC; each of
    them blocks the deletion of the VPC."""
    ours = f"Name=tag:emporium:environment,Values={checkout.name}"
    vpc = stand_in.ask("ec2", "describe-vpcs", "--filters", ours)["Vpcs"][0]["VpcId"]
    where = ("--filters", f"Name=vpc-id,Values={vpc}")
    subnets = [
        subnet["SubnetId"] for subnet in stand_in.ask("ec2", "describe-subnets", *where)["Subnets"]
    ]
    group = stand_in.ask(
        *("ec2", "create-security-group", "--group-name", "k8s-elb-a1", "--vpc-id", vpc),
        *("--description", "of a balancer"),
    )["GroupId"]
    stand_in.ask(
        *("elbv2", "create-load-balancer", "--name", "k8s-shop", "--type", "network"),
        *("--subnets", *subnets[:2]),
    )
    stand_in.ask(
        *("ec2", "create-network-interface", "--subnet-id", subnets[0], "--groups", group),
        *("--description", "aws-K8S-i-0123456789"),
    )


def check_kubernetes_orphans_deleted(stand_in: StandIn) -> None:
    """They have no tag of the environment; aws-down finds them by their VPC."""
    assert stand_in.ask("elbv2", "describe-load-balancers")["LoadBalancers"] == []
    interfaces = stand_in.ask("ec2", "describe-network-interfaces")["NetworkInterfaces"]
    assert [each for each in interfaces if each["Description"].startswith("aws-K8S-")] == []
    groups = stand_in.ask("ec2", "describe-security-groups")["SecurityGroups"]
    assert [group for group in groups if group["GroupName"].startswith("k8s-")] == []


def test_aws_down_names_what_it_can_not_delete(checkout: Checkout, stand_in: StandIn) -> None:
    """It fails and lists an orphan of a kind that it doesn't delete, and succeeds after its
    deletion."""
    checkout.name = "orphan"
    tags = "ResourceType=elastic-ip,Tags=[{Key=emporium:environment,Value=orphan}]"
    address = stand_in.ask("ec2", "allocate-address", "--tag-specifications", tags)
    made = ("s3api", "create-bucket", "--bucket", "someones-with-our-tag")
    stand_in.ask(*made)
    tagging = json.dumps({"TagSet": [{"Key": "emporium:environment", "Value": "orphan"}]})
    bucket = ("--bucket", "someones-with-our-tag")
    stand_in.ask("s3api", "put-bucket-tagging", *bucket, "--tagging", tagging)
    output = checkout.run("down", "--yes", "--patience", "0", code=1)
    assert "arn:aws:s3:::someones-with-our-tag" in output
    assert "make aws-down" in output
    stand_in.ask("s3api", "delete-bucket", *bucket)
    stand_in.ask("ec2", "release-address", "--allocation-id", address["AllocationId"])
    checkout.run("down", "--yes")


def test_an_interrupted_environment_can_be_removed(checkout: Checkout, stand_in: StandIn) -> None:
    """After an interrupted apply and a killed aws-down, the next aws-down removes every resource,
    also those in no state. The test breaks the state's lock if the killed run left it."""
    checkout.name = "cut-short"
    assert "aws-down" in interrupt(checkout, "up", VPC_IS_MADE, signal.SIGTERM)
    assert any(":vpc/" in arn for arn in stand_in.tagged(checkout.name)), "something was made"
    plant_orphans(checkout, stand_in)
    interrupt(checkout, "down", "Destruction complete", signal.SIGKILL)
    take_down(checkout)
    check_nothing_left(checkout, stand_in)


def take_down(checkout: Checkout) -> str:
    """The output of an aws-down that succeeds, after the dead run's lock is broken if there is
    one."""
    words = ("down", "--yes", "--patience", "60")
    code, output = checkout.end(*words)
    if code:
        assert "UNLOCK=" in output, output[-6000:]
        output = checkout.run(*words, "--unlock", output.split("UNLOCK=")[1].split()[0])
    return output


def plant_orphans(checkout: Checkout, stand_in: StandIn) -> None:
    """Resources that AWS may have created for an interrupted Terraform. The first ones block the
    deletion of the VPC; a taken name would make the next aws-up fail."""

    def tags(kind: str) -> tuple[str, str]:
        tag = f"{{Key=emporium:environment,Value={checkout.name}}}"
        return "--tag-specifications", f"ResourceType={kind},Tags=[{tag}]"

    def make(what: str, kind: str, *words: str) -> Any:
        return stand_in.ask("ec2", what, *words, *tags(kind))

    ours = f"Name=tag:emporium:environment,Values={checkout.name}"
    vpc = stand_in.ask("ec2", "describe-vpcs", "--filters", ours)["Vpcs"][0]["VpcId"]
    make("create-vpc", "vpc", "--cidr-block", "10.99.0.0/16")
    where = ("--vpc-id", vpc)
    made = make("create-subnet", "subnet", *where, "--cidr-block", "10.20.200.0/24")
    subnet = made["Subnet"]["SubnetId"]
    made = make("create-route-table", "route-table", *where)
    table = ("--route-table-id", made["RouteTable"]["RouteTableId"])
    stand_in.ask("ec2", "associate-route-table", *table, "--subnet-id", subnet)
    gateway = make("create-internet-gateway", "internet-gateway")["InternetGateway"]
    which = ("--internet-gateway-id", gateway["InternetGatewayId"])
    stand_in.ask("ec2", "attach-internet-gateway", *which, *where)
    address = make("allocate-address", "elastic-ip")["AllocationId"]
    which = ("--allocation-id", address, "--subnet-id", subnet)
    make("create-nat-gateway", "natgateway", *which)
    service = ("--service-name", "com.amazonaws.us-east-1.s3", "--vpc-endpoint-type", "Gateway")
    make("create-vpc-endpoint", "vpc-endpoint", *where, *service)
    template = ("--launch-template-name", f"{checkout.name}-node-1", "--launch-template-data", "{}")
    make("create-launch-template", "launch-template", *template)
    key = f"Key=emporium:environment,Value={checkout.name}"
    role = ("--role-name", f"{checkout.name}-planted")
    region = "Key=emporium:region,Value=us-east-1"
    trust = ("--assume-role-policy-document", "{}")
    stand_in.ask("iam", "create-role", *role, *trust, "--tags", key, region)
    managed = ("--policy-arn", "arn:aws:iam::aws:policy/AmazonEKSClusterPolicy")
    stand_in.ask("iam", "attach-role-policy", *role, *managed)
    deny = {"Effect": "Deny", "Action": "*", "Resource": "*"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": deny})
    inline = ("--policy-name", "inline", "--policy-document", policy)
    stand_in.ask("iam", "put-role-policy", *role, *inline)
    group = ("--log-group-name", f"/emporium/{checkout.name}/planted")
    named = ("--tags", f"emporium:environment={checkout.name}")
    stand_in.ask("logs", "create-log-group", *group, *named)
    repository = ("--repository-name", f"{checkout.name}/planted")
    stand_in.ask("ecr", "create-repository", *repository, "--tags", key)
    of_the_state = f"TagKey={STATE_OF},TagValue={checkout.name}"
    stand_in.ask("kms", "create-key", "--tags", of_the_state)


@pytest.mark.long
def test_a_killed_apply_can_be_removed(checkout: Checkout, stand_in: StandIn) -> None:
    """Resources created since Terraform last wrote its state are in none; their tag finds them."""
    checkout.name = "killed"
    checkout.extra["TF_STATE_PERSIST_INTERVAL"] = "3600"  # it writes every 20 s otherwise
    interrupt(checkout, "up", VPC_IS_MADE, signal.SIGKILL)
    vpcs = [arn for arn in stand_in.tagged(checkout.name) if ":vpc/" in arn]
    assert vpcs
    take_down(checkout)
    check_nothing_left(checkout, stand_in)


def interrupt(checkout: Checkout, verb: str, line: str, fault: signal.Signals) -> str:
    """Start a target, and send the signal when it prints `line`. Returns its further output.
    SIGKILL goes to Terraform, too, because a killed program can't pass it on."""
    process = checkout.start(verb, "--yes")
    assert process.stdout is not None
    found = False
    try:
        for printed in process.stdout:
            if line in printed:
                found = True
                if fault == signal.SIGKILL:
                    os.killpg(process.pid, fault)
                else:
                    process.send_signal(fault)
                break
        rest = process.stdout.read()
        process.wait(300)
    finally:
        process.kill()
        process.wait()
        process.stdout.close()
    assert found, f"it never printed {line}"
    assert process.returncode == (-fault if fault == signal.SIGKILL else 130)
    return rest
