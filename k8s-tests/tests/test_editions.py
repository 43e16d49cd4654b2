"""The chart's examples for stocks and toys: each sells through the deletion of a pod.

Each runs in a mode of its own. CI installs only toys. The full set installs both, and repeats the
deletion scenarios in each mode.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest
import yaml  # type: ignore[import-untyped]

from emporium.editions import find_edition
from emporium.editions.files import parse_items
from emporium.lab.scenarios.items import load_items
from emporium_e2e import checker
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import Cluster
from emporium_e2e.customers import buying
from emporium_e2e.fault_agent import NODE_S
from emporium_e2e.session import SCENARIOS
from emporium_e2e.settings import Settings, modes_of
from emporium_e2e.steps import Steps
from emporium_e2e.workload import CHART, READY_S, STORE, JobSettings, Shop

DELETIONS = ("graceful-deletion", "forced-deletion", "role-deleted")
PURCHASES = 200
JOB_S = 600.0
WITHOUT_CACHE = {"cache": 0}


def mode_of(edition: str) -> str:
    """The mode of an edition's example."""
    return str(yaml.safe_load((CHART / "ci" / f"{edition}-values.yaml").read_bytes())["mode"])


@pytest.fixture(params=["stocks", "toys"])
def edition(request: pytest.FixtureRequest, settings: Settings) -> str:
    """An edition besides the chart's default."""
    if settings.names:
        pytest.skip("NAMES selects scenarios only")
    return str(request.param)


@pytest.fixture
def store(edition: str, cluster: Cluster, settings: Settings, steps: Steps) -> Iterator[Shop]:
    """The edition as its example installs it, with its own items and those of the scenarios."""
    made = Shop(cluster, f"{settings.namespace}-{edition}", edition)
    made.make_namespace()
    try:
        with steps.step(f"install the {edition} edition"):
            values = CHART / "ci" / f"{edition}-values.yaml"
            items = "SKU;Product;Category;Qty;Retail EUR\n" + "".join(
                f"{each.item};{each.title};{each.topic};{each.stock};{each.price / 100:.2f} €\n"
                for each in (*find_edition(edition).items, *parse_items(load_items()))
            )
            # Helm would wait for the volume of the backups, which is bound with the first one.
            off = ("--set=client.job.enabled=false", "--set=backup.enabled=false")
            made.install(
                f"--values={values}", "--set=itemsColumns.price=Retail EUR", *off, items=items
            )
        yield made
    finally:
        if not settings.keep:
            made.remove_namespace(wait=not cluster.temporary)


def leading_order_pod(store: Shop) -> str:
    """The name of the pod that leads the order group; waits for one."""
    found: list[int] = []

    def leads() -> bool:
        found[:] = [one["id"] for one in [client.get("/v1/cluster")["leaders"]["order"]] if one]
        return bool(found)

    with store.open_store() as client:
        wait_until("the order group has a leader", READY_S, leads)
    return f"{STORE}-order-{found[0]}"


def test_an_edition_sells_through_deletions(
    store: Shop, edition: str, settings: Settings, steps: Steps
) -> None:
    """An item is shown by the edition's own route, and customers who trade by its routes find all
    their orders, though the leading order pod is deleted meanwhile."""
    with steps.step(f"delete the {edition} order leader under load"), store.evidence_of_failure():
        assert "Phase:          Succeeded" in store.smoke()
        with buying(store, "--clients=3", "--pause-ms=20"):
            store.kubectl.text("delete", "pod", leading_order_pod(store), deadline_s=NODE_S)
            store.wait_ready(more=WITHOUT_CACHE)
    mode = mode_of(edition)
    if mode not in modes_of(settings):
        return
    with steps.step(f"run the deletion scenarios in mode {mode}"):
        outcome = store.run_job(
            JobSettings(DELETIONS, 1, 1, PURCHASES, checker.LONGEST_GAP_S, JOB_S)
        )
    known = [(SCENARIOS[name].number, name) for name in DELETIONS]
    verdicts = checker.judge(known, checker.read_reports(outcome.folders), {}, outcome.trouble)
    assert {one.name: one.why for one in verdicts if one.word != checker.PASSED} == {}
