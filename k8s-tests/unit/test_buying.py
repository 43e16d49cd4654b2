"""Customers of the tests: they buy during a block, and their report is the verdict."""

from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

from emporium_e2e import customers, workload
from emporium_e2e.fake_cluster import FakeCluster, World
from emporium_e2e.workload import Shop
from emporium_tools.errors import ToolError

RENDERED = "apiVersion: batch/v1\nkind: Job\nmetadata:\n  name: shop-emporium-client-1234\n"
POD = {"metadata": {"name": "customers-1"}}


def phase(name: str) -> dict[str, Any]:
    """The pod of the customers in a phase."""
    return POD | {"status": {"phase": name}}


@pytest.fixture
def shop(world: World, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Shop:
    """A release whose customers buy at once and are content."""
    monkeypatch.setattr(workload, "OUTPUT", tmp_path)
    monkeypatch.setattr(customers, "saving_logs", lambda *_: nullcontext())
    world.answers |= {
        "helm history": [[{"revision": 1}]],
        "helm get values": {"edition": "toys"},
        "helm template": RENDERED,
        "kubectl logs": "customers: 1, p = 50%\nnoticed: no",
        "kubectl get pods --selector=job-name=customers": {"items": [POD]},
        "kubectl get pod customers-1": [phase("Running"), phase("Succeeded")],
    }
    return Shop(FakeCluster(world), "e2e")


def test_customers_buy_during_the_block(shop: Shop, world: World) -> None:
    """Their job is the chart's under another name, so that no upgrade replaces it; it is told to
    end after the block."""
    with customers.buying(shop, "--clients=3"):
        made = next(done for done in world.done if done.startswith("kubectl apply"))
        assert '"name": "customers"' in made
        assert not any("SIGTERM" in done for done in world.done)
    rendered = next(done for done in world.done if done.startswith("helm template"))
    assert 'client.job.args=["--endless", "--clients=3"]' in rendered
    assert any("kubectl exec customers-1" in done and "SIGTERM" in done for done in world.done)
    assert "kubectl delete job customers" in world.done[-1]


def test_a_lost_order_fails_the_block(shop: Shop, world: World) -> None:
    """The error has their report."""
    world.answers["kubectl get pod customers-1"] = phase("Failed")
    world.answers["kubectl logs"] = "customers: 1, p = 50%\nnoticed: 1 x mismatch"
    with pytest.raises(ToolError, match="1 x mismatch"), customers.buying(shop):
        pass
    assert "kubectl delete job customers" in world.done[-1]
