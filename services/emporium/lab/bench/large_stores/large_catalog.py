"""Benchmarks stores with 100,000 items against a store with 100.

The items come from a file at the first start, from `emporium import`, or from a generated store in
which every item has an open hold. Orders choose their item at random.
"""

import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from functools import partial
from statistics import median
from typing import Any, Final

from emporium.client.addresses import direct_request
from emporium.client.http_client import Client, Order
from emporium.contracts.activity import InitialItem
from emporium.core.contracts.roles import GROUPS
from emporium.core.contracts.rules.shop_limits import MAX_LINES
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.editions.item_files.formats.init_lines import init_line
from emporium.lab.bench.faults.failover import wait_healthy
from emporium.lab.bench.histograms import buckets, longest_ms
from emporium.lab.bench.large_stores.held_store import write_held_store
from emporium.lab.bench.large_stores.scale import SLOW_STEP, ScaleFigure, at_most, run_command
from emporium.lab.bench.load.throughput import Effort, figure, in_turn
from emporium.lab.bench.measuring import Aim
from emporium.lab.bench.profiling import process_costs
from emporium.lab.bench.systems_under_test import SystemUnderTest, frontends_of
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import wait_until
from emporium.local.errors import LocalError

Progress = Callable[[str], None]

ITEMS, BASELINE_ITEMS = 100_000, 100
FROM_FILE, IMPORTED, WITH_HOLDS = STORES = ("item file", "import", "open holds")
FULL, QUICK = Effort(7, 4.0), Effort(2, 2.0)
CLIENTS: Final = 9
IDLE_ROUNDS: Final = 5
LARGEST_CARTS: Final = 5
TIMEOUT_S: Final = 120.0


def run(effort: Effort, progress: Progress, stores: Sequence[str] = STORES) -> list[ScaleFigure]:
    """Compare each kind of large store in `stores` with the small baseline store. Raises LocalError
    and DeadlinePassedError."""
    items = [
        InitialItem(f"sku-{n:06}", 1_000_000, 100 + n % 9_900, f"topic {n % 100}", _title(n))
        for n in range(ITEMS)
    ]
    few = items[:BASELINE_ITEMS]
    figures: list[ScaleFigure] = []
    with _store(items=_file(few)) as small:
        wait_healthy(small)
        idle = _idle(small, effort.seconds)
        figures.append(replace(idle, name=f"{BASELINE_ITEMS} items: {idle.name}"))
        for name in stores:
            progress(f"Large catalog: starting a store ({name})")
            found = _measure(name, items, _system("small", small, few), effort, progress)
            figures += [replace(each, name=f"{name}: {each.name}") for each in found]
    return figures


def _measure(
    name: str,
    items: Sequence[InitialItem],
    baseline: SystemUnderTest,
    effort: Effort,
    progress: Progress,
) -> Iterator[ScaleFigure]:
    if name == WITH_HOLDS:
        store = _store(prepare=partial(write_held_store, items=items, progress=progress))
    else:
        store = _store(items=_file(items if name == FROM_FILE else items[:1]))
    with store as cluster:
        wait_healthy(cluster)
        startup = _steps(cluster)
        yield ScaleFigure("longest step at first start, at most", longest_ms(startup), "ms")
        if name == IMPORTED:
            yield _import(cluster, items, progress)
        wait_until(lambda: _audit(cluster, "?limit=1"), TIMEOUT_S, "the audit passes", poll_s=0.5)
        samples = in_turn([_system(name, cluster, items), baseline], CLIENTS, effort, progress)
        result = figure("buy", samples, (name, baseline.name), CLIENTS)
        yield ScaleFigure("throughput vs. 100 items", result.ratio.median, "x", Aim(0.9, ">= 0.9x"))
        yield ScaleFigure("failed orders", result.failed, "orders", at_most(0, "orders"))
        began = time.monotonic()
        if not _audit(cluster):
            raise LocalError(f"the audit did not pass ({name})")
        yield ScaleFigure("audit with all items", time.monotonic() - began, "s")
        progress("  measuring the idle store")
        yield _idle(cluster, effort.seconds)
        steps = _steps(cluster) - startup
        yield ScaleFigure("longest step, at most", longest_ms(steps), "ms", at_most(50, "ms"))
        yield ScaleFigure("steps over 50 ms", max(steps.values()) - steps[SLOW_STEP], "steps")
        peak = max(each["emporium_peak_memory_bytes"] for each in _replica_metrics(cluster))
        yield ScaleFigure("peak replica memory", peak / 1e6, "MB", at_most(200, "MB"))
        yield _largest_carts(cluster, items)


def _title(number: int) -> str:
    return f"An article of the usual kind, number {number}"


def _file(items: Sequence[InitialItem]) -> str:
    return "".join(f"{init_line(item)}\n" for item in items)


def _store(**options: Any) -> AbstractContextManager[LocalCluster]:
    return LocalCluster.fresh({"frontend": 1, "catalog": 3, "order": 3}, faults=False, **options)


def _system(name: str, cluster: LocalCluster, items: Sequence[InitialItem]) -> SystemUnderTest:
    requests = {"buy_any": [item.item for item in items]}
    return SystemUnderTest(name, frontends_of(cluster)[0], requests)


def _import(cluster: LocalCluster, items: Sequence[InitialItem], progress: Progress) -> ScaleFigure:
    root = cluster.folder.root
    path = root / "imported-items"
    path.write_text(_file(items), "utf-8")
    duration, _ = run_command(root, root, progress, "import", str(path))
    return replace(duration, aim=at_most(60, "s"))


def _audit(cluster: LocalCluster, query: str = "") -> bool:
    url = f"http://{frontends_of(cluster)[0]}/v1/audit{query}"
    return bool(direct_request("GET", url, timeout=TIMEOUT_S).json().get("good"))


def _largest_carts(cluster: LocalCluster, items: Sequence[InitialItem]) -> ScaleFigure:
    """Measure the longest iteration (step) of any replica's main loop while a customer holds and
    cancels carts of the maximum size."""
    before, stride = _steps(cluster), len(items) // MAX_LINES
    with Client(cluster.frontends(), token=cluster.operator_token(), direct=True) as store:
        for first in range(LARGEST_CARTS):
            order = store.place_order({each.item: 1 for each in items[first::stride]}, "bulk", 60)
            if not isinstance(order, Order) or not isinstance(store.cancel(order.number), Order):
                raise LocalError(f"a cart of {MAX_LINES:,} lines failed")
    longest = longest_ms(_steps(cluster) - before)
    return ScaleFigure(
        "longest step of the largest carts, at most", longest, "ms", at_most(50, "ms")
    )


def _idle(cluster: LocalCluster, seconds: float) -> ScaleFigure:
    """The idle CPU usage of the busiest replica. It is the median of several rounds, because during
    one round a replica may still be writing the latest orders to its CSV file."""
    replicas = [each.name for each in cluster.replicas()]
    rounds = [
        process_costs.during(cluster, lambda: time.sleep(seconds)) for _ in range(IDLE_ROUNDS)
    ]
    percent = max(
        median(used[name].cpu_ms / took / 10 for used, took in rounds) for name in replicas
    )
    return ScaleFigure("idle CPU of the busiest replica", percent, "%", at_most(2, "%"))


def _replica_metrics(cluster: LocalCluster) -> list[dict[str, float]]:
    return [read_metrics(each.health) for each in cluster.members() if each.role in GROUPS]


def _steps(cluster: LocalCluster) -> Counter[str]:
    """The cumulative histogram of CPU time per step (one iteration of a replica's main loop),
    summed over all replicas."""
    return buckets("emporium_step_processor_seconds", _replica_metrics(cluster))
