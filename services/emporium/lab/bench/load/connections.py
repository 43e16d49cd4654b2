"""Measures a frontend's throughput with thousands of connections that ignore `Retry-After`."""

from collections.abc import Iterator
from dataclasses import replace
from statistics import median
from typing import Final

from emporium.core.ops import descriptors
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.bench import systems_under_test, wrk, wrk_workloads
from emporium.lab.bench.baselines.tuned_comparison import drain
from emporium.lab.bench.faults.failover import Progress
from emporium.lab.bench.faults.lasting_faults import epoch_sum, wait_for_failback
from emporium.lab.bench.large_stores.scale import MIB, ScaleFigure
from emporium.local.errors import LocalError

CONNECTIONS: Final = (256, 1_900, 10_000)
HOLD_CONNECTIONS: Final = (256, 6_000)
ROUNDS, SECONDS = 3, 15


def require_load() -> None:
    """Raises LocalError unless wrk can open thousands of connections."""
    wrk.require()
    if (limit := descriptors.raise_limit()) < descriptors.USEFUL:
        raise LocalError(f"the limit of open files is {limit}, but {descriptors.USEFUL} are needed")


def measure(progress: Progress, *, quick: bool) -> Iterator[ScaleFigure]:
    """Measure plain purchases and holds at each connection count. Raises LocalError."""
    require_load()
    rounds = 1 if quick else ROUNDS
    progress("Connections: plain purchases")
    yield from _measure(wrk_workloads.ORDER, CONNECTIONS, rounds, progress)
    progress("Connections: two-line holds by new customers")
    for each in _measure(wrk_workloads.CUSTOMER_HOLD, HOLD_CONNECTIONS, rounds, progress):
        yield replace(each, name=f"holds, {each.name}")


def _measure(
    workload: wrk_workloads.Workload, counts: tuple[int, ...], rounds: int, progress: Progress
) -> Iterator[ScaleFigure]:
    runs: dict[int, list[wrk.WrkResult]] = {count: [] for count in counts}
    peak, elections = 0.0, 0
    for _ in range(rounds):  # a store reused across rounds would reach the limit of open holds
        with systems_under_test.store(3, "server", items=wrk_workloads.ITEMS_FILE) as cluster:
            wait_for_failback(cluster)
            address, epochs = systems_under_test.frontends_of(cluster)[0], epoch_sum(cluster)
            for count in counts:
                runs[count].append(wrk.run(address, workload, count, SECONDS))
                progress(f"  {count:,} connections: {runs[count][-1].rate:.0f} orders/s")
                drain(address)
            frontend = next(each for each in cluster.members() if each.role == "frontend")
            peak = max(peak, read_metrics(frontend.health)["emporium_peak_memory_bytes"])
            elections += epoch_sum(cluster) - epochs
    for count, results in runs.items():
        pairs = zip(results, runs[counts[0]], strict=True)
        for name, values, unit in (
            ("throughput", [each.rate for each in results], "orders/s"),
            ("relative throughput", [each.rate / base.rate for each, base in pairs], "x"),
            ("rejected or failed", [each.failed / each.seconds for each in results], "requests/s"),
            ("p99", [each.p99_ms for each in results], "ms"),
        ):
            yield ScaleFigure(f"{count:,} connections: {name}", median(values), unit)
    yield ScaleFigure("peak frontend memory", peak / MIB, "MiB")
    yield ScaleFigure("elections", elections, "")
