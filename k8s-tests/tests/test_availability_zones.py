"""`zoneSpread: hard` with the real scheduler, on Node objects that have no kubelet."""

import json
from collections.abc import Iterator

import pytest

from emporium_e2e.client import wait_until
from emporium_e2e.cluster import CONTEXT, ZONE, Cluster
from emporium_e2e.rights import GROUPS
from emporium_e2e.settings import Settings
from emporium_e2e.workload import CHART, HOSTNAME, INSTALL_S, READY_S, RELEASE, Shop

MOCK = "emporium.e2e/mock"
UNSCHEDULABLE = "unschedulable"
VALUES = {
    "zoneSpread": "hard",
    "nodeSelector": {MOCK: "node"},
    "tolerations": [{"operator": "Exists"}],
    "secrets.existing": "unused",
    "acknowledge.dataLossWithoutPersistence": True,
    **{f"{role}.persistence.enabled": False for role in GROUPS},
}


@pytest.fixture
def store(spread: str, cluster: Cluster, settings: Settings) -> Iterator[Shop]:
    """An empty namespace. The mock nodes and their pods are removed afterwards."""
    if cluster.kind == CONTEXT:
        pytest.skip("the tests must not add nodes to an existing cluster")
    with Shop(
        cluster, f"{settings.namespace}-zones-{spread}", "zones"
    ).temporary_namespace() as shop:
        try:
            yield shop
        finally:
            shop.kubectl.text("delete", "nodes", f"--selector={MOCK}", "--wait=false")
            shop.kubectl.text("delete", "statefulsets,pods", "--all", "--force", "--wait=false")


def add_nodes(shop: Shop, zone: str, numbers: range, pods: int = 20) -> None:
    """Register nodes with capacity for `pods` pods each. A taint keeps other workloads away."""
    labels = {MOCK: "node", ZONE: zone}
    shop.kubectl.apply(
        *(
            {
                "apiVersion": "v1",
                "kind": "Node",
                "metadata": {"name": name, "labels": {**labels, HOSTNAME: name}},
                "spec": {"taints": [{"key": MOCK, "effect": "NoSchedule"}]},
                "status": {
                    "capacity": {
                        "pods": pods,
                        "cpu": 8,
                        "memory": "32Gi",
                        "ephemeral-storage": "1Ti",
                    }
                },
            }
            for name in (f"mock-{number}-{zone}" for number in numbers)
        )
    )


def zones(shop: Shop, role: str) -> list[str]:
    """The zone of each replica that the scheduler has considered."""
    return sorted(
        pod["spec"].get("nodeName", UNSCHEDULABLE).rpartition("-")[2]
        for pod in shop.kubectl.items("pods", f"--selector=app.kubernetes.io/component={role}")
        if pod["status"].get("conditions")
    )


def expect_zones(shop: Shop, *expected: str) -> None:
    """Wait until every group has this placement."""
    wait_until(
        f"each group is placed in {expected}",
        READY_S,
        lambda: all(zones(shop, role) == list(expected) for role in GROUPS),
        lambda: str({role: zones(shop, role) for role in GROUPS}),
    )


@pytest.mark.parametrize(("spread", "full_nodes"), [("soft", 0), ("nodes", 1)])
def test_two_voters_never_share_a_zone(store: Shop, spread: str, full_nodes: int) -> None:
    """The third replica waits while its zone is absent or full, although the others have room."""
    add_nodes(store, "a", range(5))
    add_nodes(store, "b", range(5))
    if full_nodes:
        add_nodes(store, "c", range(full_nodes), pods=0)
    options = [f"--set-json={name}={json.dumps(value)}" for name, value in VALUES.items()]
    options.append(f"--set=spread={spread}")
    store.helm.raw("install", RELEASE, str(CHART), *options, deadline_s=INSTALL_S)
    expect_zones(store, "a", "b", UNSCHEDULABLE)
    add_nodes(store, "c", range(1, 3))
    expect_zones(store, "a", "b", "c")
