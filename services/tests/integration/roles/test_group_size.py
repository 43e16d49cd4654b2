"""A store of real processes gets two more voters and loses them again, while it sells."""

import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Self

import pytest

from emporium.admin.inspect.verify import compare_running
from emporium.client.http_client import Recorded
from emporium.client.orders import Order
from emporium.client.outcomes import PurchaseOutcome
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios.items import LOAD_ITEMS, scenario_items
from emporium.lab.workload.store import Store
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from tests.support.processes.up_process import Up, config_text, run_apart
from tests.support.waiting import eventually

COUNTS = {"frontend": 2, "catalog": 3, "order": 3}
CLIENTS = 2

pytestmark = [pytest.mark.full, pytest.mark.timeout(420)]


class Load:
    """Clients that buy one copy after the other until the end of a `with` block."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.results: list[PurchaseOutcome] = []
        self._frontends = cluster.frontends()
        self._ended = threading.Event()
        self._threads = [threading.Thread(target=self._buy) for _ in range(CLIENTS)]

    def _buy(self) -> None:
        store = Store(self._frontends)
        try:
            while not self._ended.wait(0.1):
                self.results.append(store.buy(LOAD_ITEMS[0]))
        finally:
            store.close()

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        for thread in self._threads:
            thread.join()


def voters(folder: StoreFolder) -> list[int]:
    """The replicas of the order group that say that they are voters."""
    cluster = LocalCluster.running(folder)
    return [replica.replica for replica in cluster.replicas("order") if replica.voter]


def orders_of(folder: StoreFolder) -> list[Order]:
    """All orders, as an operator reads them."""
    store = Store(LocalCluster.running(folder).frontends(), token=folder.token())
    try:
        return store.orders()
    finally:
        store.close()


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[StoreFolder]:
    """The data folder of a store that runs under `emporium up`."""
    config, items = tmp_path / "config", tmp_path / "items"
    config.write_text(config_text(COUNTS))
    items.write_text(scenario_items())
    folder = StoreFolder(tmp_path / "data")
    words = ("--cache", "frontend", "--config", str(config), "--items", str(items))
    up = Up("--data", str(folder.root), *words)
    try:
        up.ready()
        yield folder
        assert up.process.poll() is None, up.text
    finally:
        left = Launcher.recorded(folder)
        up.close(list(left.keys().values()) if left else [])


def test_three_voters_become_five_and_three_again_under_load(folder: StoreFolder) -> None:
    """No purchase fails. Of five voters two may die; and the replicas are equal in the end."""

    def group(*words: str) -> str:
        return run_apart("group", *words, "--data", str(folder.root), timeout_s=180.0)

    def sells(load: Load) -> None:
        sold = len(load.results)
        eventually(lambda: len(load.results) > sold + CLIENTS, "the store sells")

    with Load(LocalCluster.running(folder)) as load:
        sells(load)
        run_apart("kill", "catalog-1", "--data", str(folder.root))
        refused = run_apart("group", "add", "order", "3", "--data", str(folder.root), code=1)
        assert "catalog-1" in refused
        run_apart("start", "catalog-1", "--data", str(folder.root))
        step = group("add", "order", "3")
        assert "(0, 1, 2, 3)" in step
        assert "(0, 1, 2, 3, 4)" in group("add", "order", "4")
        run_apart("kill", "order-0", "order-2", "--data", str(folder.root))
        sells(load)
        run_apart("start", "order-0", "order-2", "--data", str(folder.root))
        eventually(lambda: voters(folder) == [0, 1, 2, 3, 4], "all are back")
        group("remove", "order", "0")  # the leader, or the replica that is preferred
        assert voters(folder) == [1, 2, 3, 4]
        group("add", "order", "0")
        group("remove", "order", "4")
        assert "order-4" in group("remove", "order", "3")
        sells(load)
    assert voters(folder) == [0, 1, 2]
    assert len(Launcher.running(folder).plan.of("order")) == len(voters(folder))
    assert [result for result in load.results if not isinstance(result, Recorded)] == []
    recorded = {order.request_id for order in orders_of(folder)}
    assert recorded == {result.request_id for result in load.results}
    assert all(found.passed for found in compare_running(Launcher.running(folder)))
