"""Two releases name the same archive."""

import pytest

from emporium_e2e._s3 import Bucket
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import Cluster
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import CHART, INSTALL_S, READY_S, STORE, Shop
from emporium_tools.errors import ProgramError

SMALL = (
    "--set=edition=shop,frontend.replicas=1,cache.mode=frontend,catalog.replicas=1,"
    "order.replicas=1,archive.replicas=1,acknowledge.fewerThanThreeReplicas=true"
)


def output_of(shop: Shop, *words: str) -> str:
    """The output of a command, also after a failure."""
    try:
        return shop.operate(*words)
    except ProgramError as error:
        return error.output


def sells(shop: Shop) -> bool:
    """Try to order a ticket."""
    try:
        shop.operate("buy", "ticket:1")
    except ProgramError:
        return False
    return True


def scale(shop: Shop, replicas: int) -> None:
    """Stop or start the catalog, and thereby the sales and the writes to the archive."""
    shop.kubectl.text("scale", "statefulset", f"{STORE}-catalog", f"--replicas={replicas}")


def was_refused(shop: Shop) -> bool:
    """Whether the catalog's init container has failed."""
    pod = shop.kubectl.find("pod", f"{STORE}-catalog-0") or {}
    statuses = pod.get("status", {}).get("initContainerStatuses", ())
    return any(each["restartCount"] for each in statuses)


@pytest.mark.release
def test_a_second_release_never_sells_beside_the_first(
    empty: Shop, bucket: Bucket, cluster: Cluster, steps: Steps
) -> None:
    """It replaces the first once that has stopped, and the first then sells only after an operator
    has given up the orders of the second."""
    values = (SMALL, "--set-literal=items=", f"--set=archive.url=s3://{bucket.server.bucket}/shop")
    empty.install(*values, *bucket.grant(empty.kubectl))
    other = Shop(cluster, f"{empty.namespace}-2", "second-release-2")
    with other.temporary_namespace(), other.evidence_of_failure(), empty.evidence_of_failure():
        with steps.step("install a second release"):
            empty.operate("add-item", "ticket", "--price=25", "--stock=100")
            options = (*other.chart_options(), *values, *bucket.grant(other.kubectl))
            other.helm.raw(
                "install", other.helm.release, str(CHART), *options, deadline_s=INSTALL_S
            )
            wait_until("it is refused", READY_S, lambda: was_refused(other))
            assert sells(empty)
            assert not sells(other)
        with steps.step("stop the first release"):
            empty.smoke()  # the archive is up to date
            orders = empty.orders()
            scale(empty, 0)
            wait_until("the second sells", INSTALL_S, lambda: sells(other))
            assert other.orders()[: len(orders)] == orders
            other.smoke()
        with steps.step("start the first release again"):
            scale(empty, 1)
            wait_until("it starts", READY_S, lambda: "not own" in output_of(empty, "status"))
            report(output_of(empty, "status"))
            empty.operate("resume-sales", "--yes")
            assert not sells(empty)
            assert sells(other)
        with steps.step("stop the second release, and give up its orders"):
            scale(other, 0)
            wait_until("it counts", READY_S, lambda: " from 20" in output_of(empty, "resume-sales"))
            assert not sells(empty)
            report(empty.operate("resume-sales", "--yes"))
            wait_until("the first sells", READY_S, lambda: sells(empty))
            empty.smoke()
