"""A roll-out that can't continue stops at one pod of the role, and `helm rollback` repairs it.

docs/operating/upgrading.md describes it.
"""

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.cluster.fault_injection import FREEZE
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e.client import wait_until
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.session import RunResult
from emporium_e2e.workload import STORE, Shop
from tests.support.waiting import never

FIRST_REPLACED = f"{STORE}-catalog-2"
STALLED = f"{STORE}-catalog-1"
STALL_S = 10.0
NO_TAG = "none"
STUCK_S = 120.0


def waits_for_its_image(shop: Shop) -> bool:
    """Whether the replaced pod has the new image, and its container can't start."""
    pod = shop.kubectl.get("pod", FIRST_REPLACED)
    has_new_image = str(pod["spec"]["containers"][0]["image"]).endswith(f":{NO_TAG}")
    states = pod["status"].get("containerStatuses") or [{}]
    reason = states[0].get("state", {}).get("waiting", {}).get("reason", "")
    return has_new_image and "Image" in reason


def stall_a_healthy_replica(shop: Shop) -> None:
    """Take the group's majority for a moment. No pod may turn unready, because Kubernetes 1.37
    would replace it with the broken revision."""
    pods, ready = shop.pod_uids(), shop.ready_pods()
    shop.cluster.freeze(shop.kubectl, STALLED, frozen=True)
    try:
        never(lambda: shop.ready_pods() != ready, "a pod turns unready", STALL_S, 1)
    finally:
        shop.cluster.freeze(shop.kubectl, STALLED, frozen=False)
    assert shop.pod_uids() == pods


def sells(shop: Shop) -> bool:
    """Whether a purchase succeeds."""
    with shop.open_store() as store:
        return isinstance(store.buy(LOAD_ITEMS[0]), Recorded)


@pytest.mark.release
def test_a_stuck_roll_out_is_rolled_back(shop: Shop, found: RunResult) -> None:
    """With a missing image the other two replicas go on selling, also after a stall. After the
    rollback all pods are ready."""
    assert found.verdicts
    with shop.evidence_of_failure():
        # Helm recreates missing objects: the scenario job must not start again.
        shop.helm.upgrade("--set=client.job.enabled=false", wait_s=ROLL_S)
        shop.wait_ready()
        shop.helm.begin_upgrade(f"--set=image.tags.catalog={NO_TAG}")
        try:
            wait_until(
                f"{FIRST_REPLACED} waits for an image", STUCK_S, lambda: waits_for_its_image(shop)
            )
            shop.wait_ready(FIRST_REPLACED)
            assert sells(shop)
            if FREEZE in shop.cluster.verbs:
                stall_a_healthy_replica(shop)
                wait_until("sales resume", STUCK_S, lambda: sells(shop))
        finally:
            shop.helm.rollback(wait_s=ROLL_S)
        shop.wait_ready()
        assert not waits_for_its_image(shop)
