"""The chart's examples for stocks and toys, each with its own replication mode and Helm version.

The release suite repeats the deletion scenarios in each mode.
"""

import shutil
from dataclasses import replace

import pytest
import yaml  # type: ignore[import-untyped]

from emporium.editions import find_edition
from emporium.editions.files import parse_items
from emporium.lab.scenarios.items import load_items
from emporium_e2e import checker
from emporium_e2e.client import wait_until
from emporium_e2e.cluster import CONTEXT, Cluster, pinned_helm
from emporium_e2e.customers import buying
from emporium_e2e.fault_agent import NODE_S, ROLL_S
from emporium_e2e.session import SCENARIOS
from emporium_e2e.settings import Settings, modes_of
from emporium_e2e.steps import Steps, report
from emporium_e2e.workload import CHART, PODS, READY_S, STORE, JobSettings, Shop

DELETIONS = ("graceful-deletion", "forced-deletion", "role-deleted")
PURCHASES = 200
JOB_S = 600.0
WITHOUT_CACHE = {"cache": 0}
HELM = {"stocks": "4", "toys": "3"}


def mode_of(edition: str) -> str:
    """The mode of an edition's example."""
    return str(yaml.safe_load((CHART / "ci" / f"{edition}-values.yaml").read_bytes())["mode"])


def install(edition: str, store: Shop) -> None:
    """Install the edition's example, with its own items and those of the scenarios."""
    if store.cluster.kind != CONTEXT and any(map(shutil.which, ("micromamba", "go"))):
        store.helm = replace(store.helm, program=pinned_helm(HELM[edition]))
    report(f"{edition} uses Helm {store.helm.raw('version', '--short').decode().strip()}")
    values = CHART / "ci" / f"{edition}-values.yaml"
    items = "SKU;Product;Category;Qty;Retail EUR\n" + "".join(
        f"{each.item};{each.title};{each.topic};{each.stock};{each.price / 100:.2f} €\n"
        for each in (*find_edition(edition).items, *parse_items(load_items()))
    )
    # Helm would wait for the volume of the backups, which is bound with the first one.
    off = ("--set=client.job.enabled=false", "--set=backup.enabled=false")
    store.install(f"--values={values}", "--set=itemsColumns.price=Retail EUR", *off, items=items)


def upgrade_after_scaling(store: Shop, edition: str, steps: Steps) -> None:
    """Helm 4 applies on the server, where `kubectl scale` has taken ownership of the field."""
    scaled = {"frontend": 3, "order": 2}
    with steps.step(f"scale and upgrade {edition}"), store.evidence_of_failure():
        for role, count in scaled.items():
            store.kubectl.text("scale", f"statefulset/{STORE}-{role}", f"--replicas={count}")
        store.helm.upgrade(wait_s=ROLL_S)
        for role in scaled:
            spec = store.kubectl.get("statefulset", f"{STORE}-{role}")["spec"]
            assert spec["replicas"] == PODS[role]
        store.wait_ready(more=WITHOUT_CACHE)


def leading_order_pod(store: Shop) -> str:
    """The name of the pod that leads the order group; waits for one."""
    found: list[int] = []

    def leads() -> bool:
        found[:] = [one["id"] for one in [client.get("/v1/cluster")["leaders"]["order"]] if one]
        return bool(found)

    with store.open_store() as client:
        wait_until("the order group has a leader", READY_S, leads)
    return f"{STORE}-order-{found[0]}"


def sell_through_deletions(store: Shop, edition: str, settings: Settings, steps: Steps) -> None:
    """An item is shown by the edition's own route, and customers who trade by its routes find all
    their orders, though the leading order pod is deleted meanwhile."""
    with (
        steps.step(f"delete the {edition} order leader under load"),
        store.evidence_of_failure(),
        buying(store, "--clients=3", "--pause-ms=20"),
    ):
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


@pytest.mark.parametrize("edition", HELM)
def test_lifecycle(edition: str, cluster: Cluster, steps: Steps) -> None:
    """Install, `helm test --logs`, an upgrade after `kubectl scale`, and a leader's deletion."""
    store = Shop(cluster, f"{cluster.settings.namespace}-{edition}", edition)
    with store.temporary_namespace():
        with steps.step(f"install the {edition} edition"):
            install(edition, store)
        assert f"{STORE}-frontend-0" in store.smoke().partition("POD LOGS")[2]
        upgrade_after_scaling(store, edition, steps)
        sell_through_deletions(store, edition, cluster.settings, steps)
