"""Applies that fail halfway, and their documented remedies, on the AWS mock."""

import os
import signal
import subprocess

import pytest

from checkouts import MAKE, RANGE, RUN_S, TEST_S

pytestmark = [pytest.mark.release, pytest.mark.timeout(TEST_S)]
LOG_GROUP = "--log-group-name=/aws/eks/emporium/cluster"


def test_a_failed_creation_is_resumed(checkout, stand_in):
    """It fails on a leftover log group, is interrupted, and still ends with its first cluster."""
    variables = RANGE + "install_store = false\npublic_shop = false\n"
    checkout.write("terraform/terraform.tfvars", variables + "cert_manager = false")
    stand_in.ask("logs", "create-log-group", LOG_GROUP)
    assert "ResourceAlreadyExistsException" in checkout.make("aws-up", "YES=1", code=2)
    stand_in.ask("logs", "delete-log-group", LOG_GROUP)

    stand_in.control("cluster-status/CREATING")
    with subprocess.Popen(
        [MAKE, "aws-up", "YES=1"], cwd=checkout.root, env=checkout.environment, process_group=0
    ) as process:
        try:
            stand_in.control("wait-for-describe-cluster")
        finally:
            os.killpg(process.pid, signal.SIGINT)
        assert process.wait(RUN_S) != 0

    stand_in.control("cluster-status/FAILED")
    assert "essential" in checkout.make("aws-up", "YES=1", code=2)
    stand_in.control("cluster-status/ACTIVE")
    created = ("eks", "describe-cluster", "--name=emporium", "--query=cluster.createdAt")
    first = stand_in.ask(*created)
    checkout.make("aws-up", "YES=1")
    assert stand_in.ask(*created) == first

    checkout.terraform("taint", 'module.cluster.aws_eks_addon.before_nodes["vpc-cni"]')
    checkout.make("aws-up", "YES=1")
    checkout.terraform("plan", "-detailed-exitcode")
    assert checkout.terraform("output", "-raw", "archive_url").startswith("s3://")
    addons = stand_in.ask("eks", "list-addons", "--cluster-name=emporium")["addons"]
    assert "cert-manager" not in addons

    # Whether there is an archive depends on the key, which an unfinished destroy may have deleted.
    checkout.terraform("destroy", "-auto-approve", "-target=aws_kms_key.this")
    checkout.make("aws-down", "YES=1")
    checkout.terraform("destroy", "-auto-approve")
    assert checkout.terraform("state", "list") == ""
