"""Runs the sale benchmark on one system at a time, and recreates the system for each run.

Every run therefore starts with the same number of orders, and no idle system uses CPU time.
"""

import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path
from typing import Final

from emporium.client.http_client import NoAnswerError, StoreError
from emporium.core.ops import descriptors
from emporium.lab.bench import cpu_time
from emporium.lab.bench.baselines import rivals
from emporium.lab.bench.cloud_disks.disks import CloudDisks, cloud_disks
from emporium.lab.bench.cloud_sale import buyers, systems
from emporium.lab.bench.cloud_sale.results import (
    EMPTY,
    LARGE,
    PEAK,
    POSTGRES,
    STEADY,
    Figures,
    Result,
    Run,
)
from emporium.lab.bench.cloud_sale.systems import System
from emporium.lab.bench.cloud_sale.workload import RATE, Options
from emporium.lab.bench.load.throughput import Progress
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.workload.latencies import percentile
from emporium.local.errors import LocalError

Start = Callable[[Options, CloudDisks], AbstractContextManager[System]]

PERCENTILES: Final = {"p50_ms": 0.5, "p99_ms": 0.99, "max_ms": 1.0}


def run(options: Options, progress: Progress) -> Result:
    """Measure a store with many past orders, an empty store and PostgreSQL. Raises LocalError."""
    bin_dir = rivals.programs(others=())
    descriptors.raise_limit()
    progress(f"Sale: checkouts after {options.orders:,} earlier orders")
    runs: dict[str, list[Run]] = {}
    with reporting_errors(), tempfile.TemporaryDirectory(prefix="emporium-sale-") as temporary:
        source = Path(options.earlier_store or temporary).absolute()
        systems.ensure_earlier_store(source, options.orders, progress)
        starts: dict[str, Start] = {
            LARGE: partial(systems.store, source),
            EMPTY: partial(systems.store, None),
            POSTGRES: partial(systems.postgres, bin_dir),
        }
        for number in range(1, options.runs + 1):
            for name, start in starts.items():
                progress(f"Run {number} of {options.runs}: {name}")
                runs.setdefault(name, []).append(run_one(start, options, progress))
    return Result(options, runs)


@contextmanager
def reporting_errors() -> Iterator[None]:
    """Turn the failures of a system or its disks into LocalError."""
    try:
        yield
    except (DeadlinePassedError, NoAnswerError, OSError, StoreError) as error:
        raise LocalError(f"the sale could not be measured: {error}") from error


def run_one(start: Start, options: Options, progress: Progress) -> Run:
    """Start a system on new volumes, apply a fixed-rate (steady) and then an unlimited (peak) load,
    and remove the system."""
    with cloud_disks() as disks, start(options, disks) as system:
        first_epochs = {"elections": system.epochs()} if system.epochs else {}
        limits = disks.throttle()
        progress(limits.text() if limits.problems else f"  {limits.text()}")
        buy = partial(buyers.buy, system.address, system.token, progress=progress)
        done, loads = [buy(options.warm_up_seconds, RATE)], {}
        for name, seconds, rate in (
            (STEADY, options.steady_seconds, RATE),
            (PEAK, options.peak_seconds, 0),
        ):
            before = _counters(system, disks)
            if name == STEADY:  # an election during the warm-up counts too
                before |= first_epochs
            done.append(buy(seconds, rate))
            used = {key: now - before[key] for key, now in _counters(system, disks).items()}
            loads[name] = _figures(done[-1], used)
            shown = ", ".join(f"{key} {round(value, 1)}" for key, value in loads[name].items())
            progress(f"  {name}: {shown}")
        checkouts = sum(len(each.latencies_ms) for each in done)
        failures = sum((each.failures for each in done), Counter[str]())
        return Run(loads, limits, checkouts, dict(failures), system.sold())


def _counters(system: System, disks: CloudDisks) -> Figures:
    found: Figures = {"cpu_ms": sum(map(cpu_time.tree_ms, system.pids))}
    if volume := disks.volumes[0].counters():
        found |= {name: volume[name] for name in ("writes", "written_kib")}
    if system.epochs:
        found["elections"] = system.epochs()
    return found


def _figures(checkouts: buyers.Checkouts, used: Figures) -> Figures:
    latencies = checkouts.latencies_ms
    found = {"per_s": len(latencies) / checkouts.seconds, "failed": checkouts.failures.total()}
    if latencies:
        found |= {name: percentile(latencies, share) for name, share in PERCENTILES.items()}
        found |= {name: total / len(latencies) for name, total in used.items()}
    if "elections" in used:  # report elections as a total, not per checkout
        found["elections"] = used["elections"]
    return found
