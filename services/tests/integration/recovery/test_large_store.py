"""A restored store with many sales loses disks and recovers by itself, with real processes."""

import os
import shutil
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
import requests

from emporium.admin.backup.store_backup import write_store_backup
from emporium.client.http_client import Recorded
from emporium.core.net.frames import MAXIMUM_BODY_BYTES
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import MemberStatus
from emporium.lab.workload.store import Store
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.large_store import ITEM, STOCK, large_backup
from tests.support.processes.up_process import READY, Up, config_text, run_apart
from tests.support.waiting import eventually

SALES = int(os.environ.get("LARGE_STORE_SALES", "75000"))
"""The state of more than 62,000 sales doesn't fit into one message."""
COUNTS = {"frontend": 1, "catalog": 3, "order": 3}
PATIENCE_S = 120.0 + SALES / 1_000

pytestmark = [pytest.mark.full, pytest.mark.timeout(int(8 * PATIENCE_S))]


@pytest.fixture
def folder(tmp_path: Path) -> StoreFolder:
    """A data folder with the restored store."""
    file = tmp_path / "backup"
    write_store_backup(file, large_backup(SALES), print)
    folder = StoreFolder(tmp_path / "data")
    run_apart("restore", str(file), "--data", str(folder.root), timeout_s=PATIENCE_S)
    return folder


@pytest.fixture
def cluster(folder: StoreFolder, tmp_path: Path) -> Iterator[LocalCluster]:
    """The store, running."""
    config = tmp_path / "config"
    config.write_text(config_text(COUNTS))
    up = Up("--data", str(folder.root), "--config", str(config))
    try:
        up.prints(READY, PATIENCE_S)
        yield LocalCluster.running(folder)
    finally:
        left = Launcher.recorded(folder)
        up.close(list(left.keys().values()) if left else [])


def replica(cluster: LocalCluster, role: str, number: int) -> MemberStatus:
    """The current status of one replica."""
    return cluster.replicas(role)[number]


def buy(cluster: LocalCluster) -> int:
    """Buy one piece. Returns the order's number."""
    store = Store(cluster.frontends())
    try:
        bought = store.buy(ITEM)
        assert isinstance(bought, Recorded), bought
        return bought.number
    finally:
        store.close()


def print_duration(what: str, began: float) -> None:
    """Print how long a step took, for a run with many sales."""
    sys.stderr.write(f"{SALES} sales: {what} after {time.monotonic() - began:.1f} s\n")


@pytest.mark.parametrize("count", [20_000, pytest.param(100_000, marks=pytest.mark.release)])
def test_a_shop_of_very_many_items_lists_them_in_pages(count) -> None:
    """A topic with more items than fit into one message can be listed, searched and bought from."""
    title = "x" * (MAXIMUM_BODY_BYTES // count)
    items = "".join(f"init,{number},5,10,novels,{title}{number}\n" for number in range(count))
    counts = {"frontend": 1, "catalog": 3, "order": 1}
    with LocalCluster.fresh(counts, items=items) as cluster:
        (address,) = cluster.frontends()
        store = Store(cluster.frontends())
        found: list[str] = []
        path = "/v1/items"
        while path:
            page = store.get(path)
            found += [item["item"] for item in page["items"]]
            path = f"/v1/items?after={page['next']}" if page["next"] else ""
        assert found == [str(number) for number in range(count)]
        last = found[-1]
        assert isinstance(store.buy(last), Recorded)
        assert store.get(f"/v1/items?after={count - 2}")["items"][0]["stock"] == 4
        answer = requests.get(f"{address}/search/novels", timeout=10)
        books, link = answer.json()["result"], answer.headers["Link"]
        assert link == f'</v1/items?after={books[-1]["item_number"]}&topic=novels>; rel="next"'
        store.close()


def test_a_large_store_that_was_restored_heals(folder: StoreFolder, cluster: LocalCluster) -> None:
    """A catalog and an order replica that lost their disks become voters again."""
    data = ["--data", str(folder.root)]
    assert buy(cluster) == SALES + 1
    for role in ("catalog", "order"):
        began = time.monotonic()
        before = replica(cluster, role, 2)
        run_apart("kill", before.name, *data)
        shutil.rmtree(folder.replica(before.name))
        run_apart("start", before.name, *data)
        eventually(
            lambda role=role: replica(cluster, role, 2).healthy,  # type: ignore[misc]
            f"{role}-2 is a voter and caught up",
            timeout_s=PATIENCE_S,
            every_s=0.2,
        )
        epochs = [each.epoch for each in cluster.replicas(role)]
        print_duration(f"{role}-2 was a voter again (epochs {epochs})", began)
        assert replica(cluster, role, 2).incarnation != before.incarnation
    began = time.monotonic()
    assert buy(cluster) == SALES + 2
    print_duration("a purchase was answered", began)
    store = Store(cluster.frontends())
    assert store.lookup(ITEM).stock == STOCK - 2
    store.close()
    run_apart("verify", *data, timeout_s=PATIENCE_S)
    assert not list(folder.root.rglob("restore"))
