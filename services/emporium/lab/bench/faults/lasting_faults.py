"""Measures throughput and elections under persistent faults, and on an overloaded machine."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from typing import Final

from emporium.core.contracts.roles import GROUPS
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.faults.failover import DEADLINES, Progress, wait_healthy
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.bench.measuring import Aim
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.downtime import longest_gap
from emporium.lab.faults.runner import FaultRunner
from emporium.local.errors import LocalError

CLIENTS, BUSY_CLIENTS = 16, 256
HOGS_PER_CORE: Final = 2
SPIN: Final = "while True: pass"
WRITE: Final = """
import os, sys
file = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
while True:
    os.pwrite(file, bytes(8 << 20), 0)
    os.fsync(file)
"""
NO_ELECTIONS: Final = Aim(0, "none", most=True)
MOST_THROUGHPUT: Final = Aim(0.8, ">= 0.8")


@dataclass(frozen=True, slots=True)
class Durations:
    """Phase durations in seconds. Each throughput window of `window_s` follows a warm-up of
    `settle_s`."""

    settle_s: float
    window_s: float
    busy_s: float


FULL, QUICK = Durations(15.0, 60.0, 600.0), Durations(12.0, 12.0, 120.0)


def _cut_leaders(cluster: LocalCluster) -> None:
    cluster.cut("order-0", "catalog-0")
    cluster.cut("catalog-0", "order-0")


def _delay_leader(cluster: LocalCluster) -> None:
    cluster.delay("catalog-0", "*", 600.0)
    for each in cluster.replicas():
        if each.role in GROUPS and each.name != "catalog-0":
            cluster.delay(each.name, "catalog-0", 600.0)


def _slow_disks(cluster: LocalCluster) -> None:
    """Slow down every disk, and kill the catalog leader to force an election on slow disks."""
    for number in range(3):
        for role in GROUPS:
            cluster.slow_disk(f"{role}-{number}", 550.0)
    cluster.kill("catalog-0")


FAULTS: dict[str, tuple[Callable[[LocalCluster], None], Aim | None]] = {
    "cut between the leaders": (_cut_leaders, MOST_THROUGHPUT),
    "catalog-0 delayed by 600 ms": (_delay_leader, MOST_THROUGHPUT),
    "catalog-0 syncs in 400 ms": (lambda each: each.slow_disk("catalog-0", 400.0), MOST_THROUGHPUT),
    "all disks sync in 550 ms": (_slow_disks, None),
}


def measure(durations: Durations, progress: Progress) -> Iterator[ScaleFigure]:
    """Inject each fault into a fresh store under load. Raises LocalError."""
    for name, (inject, aim) in FAULTS.items():
        progress(f"Lasting faults: {name}")
        with _store() as cluster, background_buyers(cluster, CLIENTS) as buyers:
            time.sleep(durations.settle_s + durations.window_s)
            injected = time.monotonic()
            inject(cluster)
            time.sleep(durations.settle_s)
            epochs, settled = epoch_sum(cluster), time.monotonic()
            time.sleep(durations.window_s)
            sales, elections = buyers.end()["successes"], epoch_sum(cluster) - epochs
        before = sum(injected - durations.window_s <= at < injected for at in sales)
        if not before:
            raise LocalError("the store sold nothing before the fault")
        after = sum(settled <= at < settled + durations.window_s for at in sales)
        yield ScaleFigure(f"{name}: write downtime", longest_gap(sales, injected, settled), "s")
        yield ScaleFigure(f"{name}: throughput", after / before, "of healthy", aim)
        yield ScaleFigure(f"{name}: later elections", elections, "", NO_ELECTIONS)


def measure_busy(durations: Durations, progress: Progress) -> list[ScaleFigure]:
    """Overload a healthy store while other processes compete for its cores and its disk. Raises
    LocalError."""
    progress(f"Busy machine: {BUSY_CLIENTS} clients for {durations.busy_s:g} s")
    with _store() as cluster:
        epochs = epoch_sum(cluster)
        with _hogs(), background_buyers(cluster, BUSY_CLIENTS) as buyers:
            time.sleep(durations.busy_s)
            sales = len(buyers.end()["successes"])
        wait_healthy(cluster)
        names = [each.name for each in cluster.replicas() if each.role in GROUPS]
        impaired = sum(cluster.event_counts(name).get("replica_impaired", 0) for name in names)
        return [
            ScaleFigure("throughput", sales / durations.busy_s, "orders/s"),
            ScaleFigure("elections", epoch_sum(cluster) - epochs, "", NO_ELECTIONS),
            ScaleFigure("reports of an impaired replica", impaired, ""),
        ]


@contextmanager
def _store() -> Iterator[LocalCluster]:
    counts = {"frontend": 1, "catalog": 3, "order": 3}
    with LocalCluster.fresh(counts, items=systems_under_test.ITEMS, faults=True) as cluster:
        wait_for_failback(cluster)
        yield cluster


def wait_for_failback(cluster: LocalCluster) -> None:
    """Wait until the preferred replicas lead. Another replica may have won the first election."""
    for role in GROUPS:
        FaultRunner(cluster, DEADLINES).settled_primary(role)
    wait_healthy(cluster)


@contextmanager
def background_buyers(
    cluster: LocalCluster, clients: int
) -> Iterator[systems_under_test.BackgroundBuyers]:
    """Buy through all frontends while the block runs."""
    addresses = systems_under_test.frontends_of(cluster)
    buyers = systems_under_test.BackgroundBuyers(addresses, clients, 0.0)
    try:
        yield buyers
    finally:
        buyers.kill()


@contextmanager
def _hogs() -> Iterator[None]:
    """Run processes that saturate the CPU cores and the disk during the block."""
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        programs = [SPIN] * HOGS_PER_CORE * (os.cpu_count() or 1)
        for program in (*programs, WRITE):
            command = [sys.executable, "-c", program, f"{directory}/data"]
            stack.callback(stack.enter_context(subprocess.Popen(command)).kill)
        yield


def epoch_sum(cluster: LocalCluster) -> int:
    """The sum of both groups' newest epochs. Callers count elections by its increase."""
    return sum(max(each.epoch for each in cluster.replicas(role)) for role in GROUPS)
