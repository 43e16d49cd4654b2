"""A formed group that gets more pods: they become voters, and leave the voters before they go.

docs/operating/scaling.md describes it.
"""

import pytest

from emporium.client.addresses import direct_request
from emporium_e2e.customers import buying
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.session import RunResult
from emporium_e2e.workload import PODS, STORE, Shop

MORE = 5
CATALOG_PORT = 8001
ROLLED = "emporium-e2e-rolled"


def voters(shop: Shop) -> list[int]:
    """The voters of the catalog, as its replica 0 reports them."""
    with shop.kubectl.forward(f"pod/{STORE}-catalog-0", CATALOG_PORT) as url:
        status = direct_request("GET", f"{url}/v1/status", timeout=10).json()
    return [replica for replica, _ in status["voters"]]


def grow(shop: Shop) -> None:
    """Two more pods are voters when the upgrade returns: a later roll-out reaches all five, `helm
    test` passes, and a drain is allowed."""
    shop.helm.upgrade(f"--set=catalog.replicas={MORE}", wait_s=ROLL_S)
    shop.wait_ready(more={"catalog": MORE})
    assert voters(shop) == [0, 1, 2, 3, 4]
    assert "Phase:          Succeeded" in shop.smoke()
    shop.helm.upgrade("--set-string", f"catalog.podAnnotations.{ROLLED}=yes", wait_s=ROLL_S)
    shop.wait_ready(more={"catalog": MORE})
    pods = [shop.kubectl.get("pod", f"{STORE}-catalog-{number}") for number in range(MORE)]
    assert [pod["metadata"]["annotations"].get(ROLLED) for pod in pods] == ["yes"] * MORE
    budget = shop.kubectl.get("poddisruptionbudget", f"{STORE}-catalog")
    assert budget["status"]["disruptionsAllowed"] == 1


@pytest.mark.release
def test_a_set_of_five_rolls_out(shop: Shop, found: RunResult) -> None:
    """The catalog goes from three voters to five and back, and every request of the customers is
    answered."""
    assert found.verdicts
    with shop.evidence_of_failure():
        # Helm recreates missing objects: the scenario job must not start again.
        shop.helm.upgrade("--set=client.job.enabled=false", wait_s=ROLL_S)
        with buying(shop):
            try:
                grow(shop)
            finally:
                shop.helm.upgrade(f"--set=catalog.replicas={PODS['catalog']}", wait_s=ROLL_S)
            shop.wait_ready()
            assert voters(shop) == [0, 1, 2]
        assert "Phase:          Succeeded" in shop.smoke()
