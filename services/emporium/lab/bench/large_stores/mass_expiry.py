"""Measures how soon the stock returns when very many holds expire together, while sales go on."""

import time
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from emporium.contracts.activity import InitialItem
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.bench.faults.failover import Progress
from emporium.lab.bench.faults.lasting_faults import (
    background_buyers,
    epoch_sum,
    wait_for_failback,
)
from emporium.lab.bench.large_stores.held_store import write_held_store
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import wait_until
from emporium.lab.downtime import longest_gap
from emporium.local.errors import LocalError

ITEMS: Final = tuple(InitialItem(str(n), 9_000_000, 100, "tickets", "A ticket") for n in range(100))
FULL, QUICK = (100_000, 45), (10_000, 20)
"""The number of holds, and their lifetime in seconds. The store must start before they expire."""
HOLDS_PER_CUSTOMER: Final = (1, 2, 3, 10)
CLIENTS: Final = 4
BEFORE_S: Final = 3.0
TIMEOUT_S: Final = 300.0


def measure(progress: Progress, *, quick: bool) -> Iterator[ScaleFigure]:
    """Measure a mass expiry for each value of `HOLDS_PER_CUSTOMER`. Raises LocalError and
    DeadlinePassedError."""
    for per_customer in HOLDS_PER_CUSTOMER:
        for figure in _expire(progress, *(QUICK if quick else FULL), per_customer):
            yield replace(figure, name=f"{per_customer} per customer: {figure.name}")


def _expire(
    progress: Progress, holds: int, seconds: int, per_customer: int
) -> Iterator[ScaleFigure]:
    progress(f"Mass expiry: {holds:,} holds, {per_customer} per customer, end in {seconds} s")
    prepare = partial(
        write_held_store,
        items=ITEMS,
        progress=progress,
        holds_per_item=holds // len(ITEMS),
        hold_seconds=seconds,
        holds_per_customer=per_customer,
    )
    due = time.monotonic() + seconds
    counts = {"frontend": 1, "catalog": 3, "order": 3}
    with LocalCluster.fresh(counts, faults=False, prepare=prepare) as cluster:
        wait_for_failback(cluster)
        epochs = epoch_sum(cluster)
        if time.monotonic() > due - 2 * BEFORE_S:
            raise LocalError("the store started too late; run this benchmark on an idle machine")
        with background_buyers(cluster, CLIENTS) as buyers:
            time.sleep(max(due - time.monotonic(), 0))
            progress("  waiting for the stock")
            wait_until(lambda: not _open_holds(cluster), TIMEOUT_S, "all holds expire", poll_s=0.5)
            ended = time.monotonic()
            sales = buyers.end()["successes"]
        elections = epoch_sum(cluster) - epochs
    yield ScaleFigure("time until all stock is back", ended - due, "s")
    for name, first, last in (("before", due - BEFORE_S, due), ("meanwhile", due, ended)):
        rate = sum(first <= at < last for at in sales) / (last - first)
        yield ScaleFigure(f"throughput {name}", rate, "orders/s")
    yield ScaleFigure("write downtime", longest_gap(sales, due, ended), "s")
    yield ScaleFigure("elections", elections, "")


def _open_holds(cluster: LocalCluster) -> float:
    catalog = next(each for each in cluster.members() if each.role == "catalog")
    return read_metrics(catalog.health)["emporium_open_holds"]
