"""A roll-out that can't continue stops at one pod of the role, and `helm rollback` repairs it.

docs/operating/upgrading.md describes it.
"""

import pytest

from emporium.client.http_client import Recorded
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e.client import wait_until
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.session import RunResult
from emporium_e2e.workload import STORE, Shop

FIRST_REPLACED = f"{STORE}-catalog-2"
NO_TAG = "none"
STUCK_S = 120.0


def waits_for_its_image(shop: Shop) -> bool:
    """Whether the replaced pod has the new image, and its container can't start."""
    pod = shop.kubectl.get("pod", FIRST_REPLACED)
    has_new_image = str(pod["spec"]["containers"][0]["image"]).endswith(f":{NO_TAG}")
    states = pod["status"].get("containerStatuses") or [{}]
    reason = states[0].get("state", {}).get("waiting", {}).get("reason", "")
    return has_new_image and "Image" in reason


@pytest.mark.usefixtures("full")
def test_a_stuck_roll_out_is_rolled_back(shop: Shop, found: RunResult) -> None:
    """With a missing image the other two replicas go on selling, and after the rollback all pods
    are ready."""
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
            with shop.open_store() as store:
                assert isinstance(store.buy(LOAD_ITEMS[0]), Recorded)
        finally:
            shop.helm.rollback(wait_s=ROLL_S)
        shop.wait_ready()
        assert not waits_for_its_image(shop)
