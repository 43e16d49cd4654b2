"""A store that has sold a lot gets a replica back whose volume was deleted.

The sales are generated, not bought: `emporium pods place` writes them into the volumes, as after a
restore.
"""

import shlex
from pathlib import Path

import pytest

from emporium.admin.backup import pods
from emporium.client.http_client import Recorded
from emporium.editions.files import parse_items
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.lab.cluster import fault_injection
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.local.folder import StoreFolder
from emporium_e2e.customers import buying
from emporium_e2e.fault_agent import FaultAgent
from emporium_e2e.steps import report
from emporium_e2e.workload import STORE, Shop

SALES = 300_000


def kubectl_of(shop: Shop, path: Path) -> str:
    """A program that is kubectl for this cluster, without options or an environment."""
    kubeconfig = shop.kubectl.kubeconfig
    environment = [f"KUBECONFIG={kubeconfig}"] if kubeconfig else []
    command = shlex.join(["env", *environment, *shop.kubectl.command()])
    path.write_text(f'#!/bin/sh\nexec {command} "$@"\n', encoding="utf-8")
    path.chmod(0o700)
    return str(path)


@pytest.mark.release
def test_a_deleted_volume_is_filled_again(shop: Shop, tmp_path: Path) -> None:
    """A backup of each group loses its claim and its pod while customers buy. It fetches all sales
    and is a voter again, and every customer has the right orders."""
    folder = StoreFolder(tmp_path / "sold")
    write_sold_store(folder, SALES, report, parse_items(scenario_items()))
    own = pods.Pods(shop.namespace, STORE, kubectl_of(shop, tmp_path / "kubectl"))
    agent = FaultAgent(shop.cluster, shop.kubectl, shop.helm, STORE)
    with shop.evidence_of_failure(), agent:
        for line in pods.place(own, folder):
            report(line)
        shop.wait_ready()
        with buying(shop):
            for name in ("catalog-2", "order-2"):
                answer = agent.execute(fault_injection.LOSE_DISK, {"pod": name})
                assert answer["ok"], answer
                shop.wait_ready()  # a learner isn't ready
        with shop.open_store() as store:
            bought = store.buy(LOAD_ITEMS[0])
    assert isinstance(bought, Recorded)
    assert bought.number > SALES
