"""Both groups change their size with `helm template` and `kubectl apply`."""

import pytest

from emporium_e2e._manifests import GROUP_PORTS, RenderedShop, SyncJobError
from emporium_e2e.client import wait_until
from emporium_e2e.customers import checked_load
from emporium_e2e.steps import Steps
from emporium_e2e.workload import READY_S, STORE, Shop

FIVE = "--set=catalog.replicas=5,order.replicas=5"


@pytest.mark.release
def test_groups_resize_without_lookup(empty: Shop, steps: Steps) -> None:
    """No request fails from three to five to three, or when the leaders' pods are then deleted."""
    shop = RenderedShop(empty.cluster, empty.namespace, empty.output.name)
    with shop.evidence_of_failure():
        with steps.step("sync into an empty namespace"):
            shop.apply()
        with steps.step("sync from 3 to 5 to 3 replicas, and delete pods"), checked_load(shop):
            shop.apply(FIVE)
            shop.expect_voters(5)
            shop.apply()
            shop.expect_voters(3)
            leaders = [f"{STORE}-{role}-0" for role in GROUP_PORTS]
            shop.kubectl.text("delete", "pod", "--force", "--wait=false", *leaders)
            shop.expect_voters(3)
        orders = shop.orders()
        with steps.step("grow over the leftover volumes"):
            shop.apply(FIVE)
            shop.expect_voters(5)
        with steps.step("refuse to shrink a store that is down, and repair it"):
            # Without pods 0 and 1, the three replicas that would remain have no majority.
            catalog = ("statefulset", f"{STORE}-catalog")
            patch = '--patch={"spec": {"replicas": %d, "ordinals": {"start": %d}}}'
            shop.kubectl.text("patch", *catalog, patch % (3, 2))
            gone = [f"{STORE}-catalog-{each}" for each in (0, 1)]
            wait_until(
                "two pods are gone",
                READY_S,
                lambda: not any(shop.kubectl.find("pod", each) for each in gone),
            )
            with pytest.raises(SyncJobError, match="voters"):
                shop.apply()
            shop.kubectl.text("patch", *catalog, patch % (0, 0))
            shop.apply(FIVE)
            shop.expect_voters(5)
        assert shop.orders() == orders
