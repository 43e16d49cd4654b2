"""Helm's commands with wrong keys, a wrong bucket and a bucket outage."""

import json

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e._s3 import SECRET, Bucket
from emporium_e2e.client import wait_until
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import INSTALL_S, READY_S, SMOKE_S, STORE, Shop
from emporium_tools.errors import ProgramError

ARCHIVERS = "--selector=app.kubernetes.io/component=archive"
SMALL = (
    "--set=frontend.replicas=1,cache.mode=frontend,order.replicas=1",
    "--set=acknowledge.fewerThanThreeReplicas=true,client.smoke.deadlineSeconds=5",
)
WRONG_BUCKET = "--set=archive.url=s3://absent"
STALLED_S = 60.0
"""Well over the time after which a failing archiver is ready if no other archiver works."""


def ready_archivers(shop: Shop) -> set[str]:
    """The names of their pods."""
    return {name for name in shop.ready_pods() if name.startswith(f"{STORE}-archive-")}


def expect_test(shop: Shop, text: str, *, passes: bool = False) -> None:
    """`helm test --logs` soon has this result, and the store sells."""

    def matches() -> bool:
        try:
            output, passed = shop.helm.test(SMOKE_S), True
        except ProgramError as error:
            output, passed = error.output, False
        report(log := output.partition("POD LOGS: ")[2])
        return text in log and passed == passes

    wait_until(f"helm test reports {text}", SMOKE_S, matches)
    with shop.open_store() as store:
        assert isinstance(store.buy(LOAD_ITEMS[0]), Recorded)


def set_key(shop: Shop, key: str) -> None:
    """Change the access key in the Secret."""
    patch = json.dumps({"stringData": {"AWS_ACCESS_KEY_ID": key}})
    shop.kubectl.text("patch", "secret", SECRET, "--patch", patch)


@pytest.mark.release
@pytest.mark.parametrize("bucket", ["minio"], indirect=True)
def test_rollouts(empty: Shop, bucket: Bucket, steps: Steps) -> None:
    """Each fault fails the test, and a rollout stalls only to keep working archivers."""
    access = bucket.grant(empty.kubectl)
    right_bucket = f"--set=archive.url=s3://{bucket.server.bucket}"
    with empty.evidence_of_failure():
        with steps.step("add an archive with a wrong key and a wrong bucket"):
            set_key(empty, "revoked")
            empty.install(*SMALL, *access)  # a new store would wait until it can read the archive
            empty.helm.upgrade(WRONG_BUCKET, wait_s=INSTALL_S)
            expect_test(empty, "InvalidAccessKeyId")
        with steps.step("renew the key without a restart"):
            set_key(empty, bucket.server.environment["AWS_ACCESS_KEY_ID"])
            # Any change to a pod makes the kubelet update its volumes at once.
            empty.kubectl.text("annotate", "pods", ARCHIVERS, "renewed=true")
            expect_test(empty, "NoSuchBucket")
        with steps.step("correct the bucket"):
            empty.helm.upgrade(right_bucket, wait_s=INSTALL_S)
            expect_test(empty, "verified at", passes=True)
        working = ready_archivers(empty)
        with steps.step("upgrade to a wrong bucket"):
            with pytest.raises(ProgramError):
                empty.helm.upgrade(WRONG_BUCKET, wait_s=STALLED_S)
            expect_test(empty, "NoSuchBucket")
            assert ready_archivers(empty) == working
        with steps.step("upgrade during an outage"), bucket.partitioned():
            empty.helm.upgrade(right_bucket, "--set=archive.retentionDays=8", wait_s=INSTALL_S)
            wait_until("they are replaced", READY_S, lambda: not ready_archivers(empty) & working)
            expect_test(empty, "Timeout")
        with steps.step("end the outage"):
            expect_test(empty, "verified at", passes=True)
