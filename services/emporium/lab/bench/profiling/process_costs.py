"""Measures a purchase's cost in each process: CPU time, steps, events, syncs and context switches.

CPU time is used instead of elapsed time, because it depends far less on other load on the machine.
The idle cost (heartbeats) is measured first and subtracted. A step is one batch of events handled
by a process's main loop. Steps, events and syncs come from the processes' metrics, and the rest
from Linux's /proc.
"""

import re
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict, astuple, dataclass
from functools import partial
from pathlib import Path
from typing import Any

import psutil

from emporium.client.addresses import direct_request
from emporium.core.ops.terminal import plural
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.systems_under_test import SystemUnderTest
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError

CLIENTS = (1, 9)
IDLE_S = 5.0
WARM_BUYS = 300
TOTAL = "all"
_PROC = Path("/proc")
_WAITS = re.compile(r"^voluntary_ctxt_switches:\s+(\d+)", re.MULTILINE)
_METRICS = (
    "emporium_step_seconds_count",
    "emporium_step_events_sum",
    "emporium_journal_sync_seconds_count",
)


@dataclass(frozen=True, slots=True)
class Usage:
    """A process's resource usage, either cumulative or per purchase."""

    cpu_ms: float = 0.0
    waits: float = 0.0  # voluntary context switches of all its threads
    steps: float = 0.0
    events: float = 0.0  # messages, requests and responses that the steps handled
    syncs: float = 0.0

    def less(self, other: Usage, times: float = 1.0) -> Usage:
        """Subtract `times * other` from this usage."""
        return Usage(*(a - times * b for a, b in zip(astuple(self), astuple(other), strict=True)))

    def over(self, count: float) -> Usage:
        """Divide this usage by `count`."""
        return Usage(*(each / count for each in astuple(self)))


@dataclass(frozen=True, slots=True)
class ProcessCost:
    """The cost of one purchase in `process`, with `clients` concurrent clients."""

    process: str
    clients: int
    usage: Usage

    def to_json(self) -> dict[str, Any]:
        """The cost as JSON."""
        used = {name: round(value, 3) for name, value in asdict(self.usage).items()}
        return {"process": self.process, "clients": self.clients, **used}


def measure(buys: int, progress: Callable[[str], None]) -> list[ProcessCost]:
    """Measure each process's cost per purchase at each count in `CLIENTS`, on a fresh store with 3
    replicas per group. Raises LocalError."""
    if not (_PROC / "self/schedstat").exists():
        raise LocalError("the cost benchmark requires Linux with /proc/PID/schedstat")
    progress("Cost per purchase: starting a store")
    found = []
    with systems_under_test.store(3, "off") as cluster:
        address = systems_under_test.frontends_of(cluster)[0]
        store = SystemUnderTest("store", address, {"buy": systems_under_test.BOOKS})
        systems_under_test.measure(store, max(CLIENTS), requests=WARM_BUYS)
        idle, seconds = during(cluster, lambda: time.sleep(IDLE_S))
        idle = {name: usage.over(seconds) for name, usage in idle.items()}
        for clients in CLIENTS:
            progress(f"  {buys} purchases, {plural(clients, 'client')}")
            buy = partial(systems_under_test.measure, store, clients, requests=buys)
            used, seconds = during(cluster, buy)
            for name, usage in used.items():
                cost = usage.less(idle[name], seconds).over(buys)
                found.append(ProcessCost(name, clients, cost))
    return found


def total(costs: list[ProcessCost], clients: int) -> ProcessCost:
    """Sum the costs of all processes that were measured with `clients` clients."""
    rows = [astuple(cost.usage) for cost in costs if cost.clients == clients]
    return ProcessCost(TOTAL, clients, Usage(*map(sum, zip(*rows, strict=True))))


def during(cluster: LocalCluster, work: Callable[[], object]) -> tuple[dict[str, Usage], float]:
    """Run `work`. Returns each process's usage during the run, and the elapsed seconds."""
    members = [(each.name, each.pid, each.health) for each in cluster.members()]
    before, began = {name: _usage(pid, health) for name, pid, health in members}, time.monotonic()
    work()
    seconds = time.monotonic() - began
    return {name: _usage(pid, port).less(before[name]) for name, pid, port in members}, seconds


def _usage(leader: int, health: str) -> Usage:
    """The cumulative usage of a gunicorn master, whose pid is `leader`, and of its worker."""
    cpu_ns = waits = 0
    for task in _tasks(leader):
        try:
            cpu_ns += int((task / "schedstat").read_text("ascii").split()[0])
            found = _WAITS.search((task / "status").read_text("utf-8", "replace"))
        except OSError:  # the thread has ended
            continue
        waits += int(found[1]) if found else 0
    return Usage(cpu_ns / 1e6, waits, *_metrics(health))


def _tasks(leader: int) -> list[Path]:
    """The /proc directories of all threads of a process and its children. psutil itself has
    neither nanosecond CPU times nor context switches per thread."""
    found: list[Path] = []
    with suppress(psutil.NoSuchProcess):
        master = psutil.Process(leader)
        for process in (master, *master.children(recursive=True)):
            with suppress(OSError):
                found += (_PROC / str(process.pid) / "task").iterdir()
    return found


def _metrics(health: str) -> list[float]:
    """Read a process's cumulative steps, events and syncs from its health port at `health`."""
    answer = direct_request("GET", f"http://{health}/metrics", timeout=10)
    answer.raise_for_status()
    lines = answer.text.splitlines()
    return [
        sum(float(line.rpartition(" ")[2]) for line in lines if line.startswith(f"{name}{{"))
        for name in _METRICS
    ]
