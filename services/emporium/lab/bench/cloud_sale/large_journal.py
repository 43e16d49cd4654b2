"""Benchmarks a ticket sale on journals that exceed the Helm chart's memory limits.

Disk reads are throttled as well as writes. Each group has one replica, whose page cache is empty at
the start.
"""

import tempfile
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Final

from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.lab.bench.cloud_disks.disks import cloud_disks
from emporium.lab.bench.cloud_sale import buyers, systems
from emporium.lab.bench.cloud_sale.comparison import reporting_errors
from emporium.lab.bench.cloud_sale.results import Run
from emporium.lab.bench.cloud_sale.workload import FULL as SALE
from emporium.lab.bench.cloud_sale.workload import Options
from emporium.lab.bench.histograms import buckets, longest_ms
from emporium.lab.bench.large_stores.scale import ScaleFigure
from emporium.lab.bench.load.throughput import Progress
from emporium.lab.bench.rush.rush_checks import CHART_LIMITS_MIB
from emporium.local.errors import LocalError

FULL: Final = replace(SALE, orders=10_000_000)


def run(options: Options, progress: Progress) -> list[ScaleFigure]:
    """Run as many checkouts as possible. Raises LocalError if the run fails, or if a disk or memory
    limit cannot be simulated."""
    with reporting_errors(), ExitStack() as stack:
        temporary = stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-sale-"))
        source = Path(options.earlier_store or temporary).absolute()
        systems.ensure_earlier_store(source, options.orders, progress)
        progress("  copying the journals to their volumes")
        disks = {
            role: stack.enter_context(
                cloud_disks(limit_reads=True, memory_mib=CHART_LIMITS_MIB[role])
            )
            for role in GROUPS
        }
        system = stack.enter_context(systems.store_on(source, options, disks, replicas=1))
        for role, each in disks.items():
            if (limits := each.throttle()).problems:
                raise LocalError(f"cannot limit the {role} replica: {'; '.join(limits.problems)}")
            progress(f"  {role}: {limits.text()}")
        before = {role: each.volumes[0].counters() for role, each in disks.items()}
        done = buyers.buy(system.address, system.token, options.peak_seconds, 0, progress)
        checkouts = len(done.latencies_ms)
        if not Run({}, limits, checkouts, dict(done.failures), sold := system.sold()).units_match():
            raise LocalError(f"the store sold {sold} in {checkouts} checkouts")
        figures = [
            ScaleFigure("checkouts", checkouts / done.seconds, "per s"),
            ScaleFigure("failed", done.failures.total(), "checkouts"),
        ]
        for role, each in disks.items():
            longest = _longest_step_ms(system.health[f"{role}-0"])
            figures.append(ScaleFigure(f"{role}: longest step, at most", longest, "ms"))
            for name in ("reads", "writes"):
                count = each.volumes[0].counters()[name] - before[role][name]
                figures.append(ScaleFigure(f"{role}: {name}", count / max(checkouts, 1), "each"))
        return figures


def _longest_step_ms(address: str) -> float:
    counts = buckets("emporium_step_seconds", [read_metrics(address)])
    if not counts:
        raise LocalError(f"the replica at {address} has stopped")
    return longest_ms(counts)
