"""`emporium up` with the real roles: kills, restarts, verify, backup and restore."""

import json
import re
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import requests
from prometheus_client.parser import text_string_to_metric_families

from emporium.cli.commands.maintenance.group import ACCEPT
from emporium.client.http_client import Recorded
from emporium.client.orders import Order
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.telemetry.meanings import NAMES, meaning
from emporium.lab.checkers.orders import in_full
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.processes import ProcessKey
from tests.support.in_process import run_here
from tests.support.processes.up_process import Up, config_text, run_apart
from tests.support.waiting import eventually

COUNTS = {"frontend": 2, "cache": 1, "catalog": 3, "order": 3}
SMALL = {"frontend": 1, "catalog": 3, "order": 3}
BOOK = "4"
SERVES_S = 30.0


StartUp = Callable[..., Up]


@pytest.fixture
def folder(tmp_path: Path) -> StoreFolder:
    """A data folder."""
    return StoreFolder(tmp_path / "data")


@pytest.fixture
def start_up(tmp_path: Path) -> Iterator[StartUp]:
    """A function that starts `up` on a folder with free ports; at the end every process is
    stopped."""
    started: list[tuple[Up, StoreFolder]] = []
    keys: set[ProcessKey] = set()

    def start(folder: StoreFolder, counts: dict[str, int] = SMALL) -> Up:
        config = tmp_path / f"config-{len(started)}"
        config.write_text(config_text(counts))
        words = () if "cache" in counts else ("--cache", "off")
        up = Up("--data", str(folder.root), "--config", str(config), *words)
        started.append((up, folder))
        up.ready()
        keys.update(Launcher.running(folder).keys().values())
        return up

    yield start
    for up, folder in started:
        left = Launcher.recorded(folder)
        up.close([*keys, *(left.keys().values() if left else [])])


def client_of(folder: StoreFolder) -> Store:
    """A client of the running store."""
    return Store(LocalCluster.running(folder).frontends())


def stock_of(folder: StoreFolder) -> int:
    """The stock of the book, as a client reads it."""
    store = client_of(folder)
    try:
        return store.lookup(BOOK).stock
    finally:
        store.close()


def buy(folder: StoreFolder) -> int:
    """Buy one book. Returns the order's number."""
    store = client_of(folder)
    try:
        bought = store.buy(BOOK)
        assert isinstance(bought, Recorded), bought
        return bought.number
    finally:
        store.close()


def orders_of(folder: StoreFolder) -> list[Order]:
    """All orders, as an operator reads them."""
    store = Store(LocalCluster.running(folder).frontends(), token=folder.token())
    try:
        return store.orders()
    finally:
        store.close()


def leading(folder: StoreFolder, role: str) -> str:
    """The name of a group's leader; empty between two leaderships."""
    found = [r for r in LocalCluster.running(folder).replicas(role) if r.leading]
    return max(found, key=lambda replica: replica.epoch).name if found else ""


def applied_sales(folder: StoreFolder, role: str) -> list[int]:
    """One entry for each replica of a role that has applied a sale."""
    endpoints = [p for p in Launcher.running(folder).plan.endpoints if p.role == role]
    statuses = [
        requests.get(f"http://{p.host}:{p.health_port}/status", timeout=10) for p in endpoints
    ]
    return [1 for answer in statuses if answer.json().get("sales") == 1]


def check_metrics(folder: StoreFolder) -> None:
    """Every number in a process's status is a metric, and has one meaning."""
    for endpoint in Launcher.running(folder).plan.endpoints:
        health = f"http://{endpoint.host}:{endpoint.health_port}"
        status = requests.get(f"{health}/status", timeout=10).json()
        numbers = {name for name, value in status.items() if isinstance(value, int | float)}
        assert {name for name in numbers - NAMES if meaning(name) is None} == set()
        text = requests.get(f"{health}/metrics", timeout=10).text
        families = {each.name: each for each in text_string_to_metric_families(text)}
        declared = re.findall(r"^# TYPE (\w+)", text, re.MULTILINE)
        assert len(declared) == len(set(declared))
        assert all(each.documentation for each in families.values())
        if endpoint.role in GROUPS:
            (sales,) = families["emporium_sales"].samples
            assert (sales.name, sales.value) == ("emporium_sales_total", 1.0)


@pytest.mark.full
def test_the_primary_is_killed_and_started_again(start_up: StartUp, folder: StoreFolder) -> None:
    """The store sells without its primary, which comes back as a voter with all sales."""
    up = start_up(folder, COUNTS)
    data = ["--data", str(folder.root)]
    assert buy(folder) == 1
    eventually(lambda: leading(folder, "catalog") == "catalog-0", "catalog-0 is the primary")
    eventually(
        lambda: all(len(applied_sales(folder, role)) == 3 for role in GROUPS),
        "every replica has the sale",
    )
    check_metrics(folder)
    key = Launcher.running(folder).keys()["catalog-0"]
    run_here("kill", "catalog-0", *data)
    assert not processes.alive(key)
    up.prints("SIGKILL")
    assert buy(folder) == 2
    eventually(
        lambda: leading(folder, "catalog") not in ("", "catalog-0"),
        "another replica is the primary",
    )
    run_apart("start", "catalog-0", *data)
    eventually(
        lambda: LocalCluster.running(folder).replicas("catalog")[0].healthy,
        "catalog-0 is a voter and caught up",
        timeout_s=SERVES_S,
    )
    assert buy(folder) == 3
    assert stock_of(folder) == 3
    text = run_here("verify", *data)
    assert "replicas equal" in text
    status = json.loads(run_here("status", "--json", *data))
    assert {each["state"] for each in status} == {"up"}
    run_apart("down", *data)
    assert up.ends() == 0
    run_here("verify", *data)


@pytest.mark.full
def test_restart_restore_and_force_new(
    start_up: StartUp, folder: StoreFolder, tmp_path: Path
) -> None:
    """Stock and order numbers survive a restart on other ports, the loss of two of three order
    disks, and a restore from an online backup."""
    up = start_up(folder)
    assert [buy(folder), buy(folder)] == [1, 2]
    backup = str(tmp_path / "backup")
    run_here("backup", backup, "--data", str(folder.root))
    assert up.stop() == 0

    up = start_up(folder)
    assert stock_of(folder) == 4
    assert buy(folder) == 3
    before = orders_of(folder)
    assert up.stop() == 0

    for name in ("order-0", "order-2"):
        shutil.rmtree(folder.replica(name))
    data = ["--data", str(folder.root)]
    output = run_here("group", "force-new", "order", ACCEPT, *data)
    assert "order-1" in output
    up = start_up(folder)
    eventually(
        lambda: [*map(in_full, orders_of(folder))] == [*map(in_full, before)],
        "all orders are back",
        timeout_s=SERVES_S,
    )
    assert buy(folder) == 4
    run_here("verify", *data)
    assert up.stop() == 0

    restored = StoreFolder(tmp_path / "restored")
    run_here("restore", backup, "--data", str(restored.root))
    start_up(restored)
    assert stock_of(restored) == 4
    assert buy(restored) == 3
    run_here("verify", "--data", str(restored.root))


@pytest.mark.full
def test_local_cluster_leaves_nothing() -> None:
    """The adapter for scenarios injects every fault, and stops all processes at the end."""
    with LocalCluster.fresh({"frontend": 1, "catalog": 3, "order": 1}, cache_mode="off") as cluster:
        keys = set(cluster.launcher.keys().values())
        root = cluster.folder.root
        cluster.pause("catalog-1")
        eventually(lambda: cluster.launcher.state("catalog-1") == "paused", "the pause")
        assert not cluster.replicas("catalog")[1].answers
        cluster.resume("catalog-1")
        before = cluster.replicas("catalog")[2]
        cluster.kill("catalog-2")
        assert not cluster.member("catalog-2").running
        cluster.start("catalog-2")
        cluster.lose_disk("catalog-2")
        assert not cluster.member("catalog-2").running
        cluster.start("catalog-2")
        cluster.wait_until(
            lambda: all(replica.healthy for replica in cluster.replicas("catalog")),
            SERVES_S,
            "the group is healthy again",
        )
        after = cluster.replicas("catalog")[2]
        assert after.pid != before.pid
        assert after.incarnation != before.incarnation
        assert cluster.digest("catalog-0")["length"] == 0
        keys |= set(cluster.launcher.keys().values())
    assert not root.exists()
    assert len(keys) == 6
    assert not any(processes.alive(key) for key in keys)
