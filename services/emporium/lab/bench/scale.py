"""What a store costs that has sold a lot: memory, restarts, returns, buys, backups.

None of these figures should grow with the sales, as the plots show. The store is a generated one
(`lab/bench/sold_store.py`). An empty one runs beside it for the comparison of buys.
"""

from __future__ import annotations

import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from emporium.client.addresses import direct_request
from emporium.client.http_client import Recorded
from emporium.contracts.roles import GROUPS
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.failover import PAUSE_S, primary, wait_healthy
from emporium.lab.bench.measuring import Aim
from emporium.lab.bench.systems_under_test import SystemUnderTest
from emporium.lab.bench.throughput import BUYS, FULL, Effort, figure, in_turn
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import MemberStatus, wait_until, with_status
from emporium.lab.downtime import longest_gap
from emporium.lab.report import plots
from emporium.lab.workload.store import Store
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.ops.telemetry.metrics import peak_bytes
from emporium.ops.telemetry.scrape import read_metrics, read_status

Progress = Callable[[str], None]
WriteStore = Callable[[StoreFolder, int, Progress], None]

SALES, QUICK_SALES = (40_000, 300_000), (40_000,)
CLIENTS: Final = 9
THINK_S: Final = 0.1
"""How long a customer waits between two buys, while a replica returns or a backup is made. Those
who never wait take all of a machine by themselves: the figures would only say how it is shared."""
BEFORE_S: Final = 5.0  # of buying before a replica returns without its disk
PATIENCE_S: Final = 120.0
SALES_A_SECOND: Final = 2_000  # the slowest return that is waited for
MIB: Final = 1 << 20
SLOW_STEP: Final = "0.05"
"""The bucket of the step histograms for 50 ms."""
SOLD, EMPTY = "sold", "empty"
BEHIND, QUICK_BEHIND = 10_000, 1_000  # entries that a paused replica misses
CROWD: Final = 64  # clients that make them
MEMORY, RESTART = "memory of a replica, at most", "restart of a replica"
LATENCY: Final = "latency of a buy, to an empty store"
PLOTTED: Final = (MEMORY, RESTART, LATENCY)
PLOT: Final = "scale.svg"
LABELS: Final = {
    MEMORY: "peak replica memory",
    RESTART: "replica restart time",
    LATENCY: "purchase latency vs. empty store",
    "buys, to an empty store": "throughput vs. empty store",
    "disk for a sale and replica": "disk usage per sale and replica",
    "long steps while customers buy, sold store": "steps over 50 ms under load, large store",
    "long steps while customers buy, empty store": "steps over 50 ms under load, empty store",
    f"a replica {BEHIND:,} entries behind": f"catch-up time for {BEHIND:,} entries",
    f"a replica {QUICK_BEHIND:,} entries behind": f"catch-up time for {QUICK_BEHIND:,} entries",
    "restart of all, until the first buy": "time from full restart to first purchase",
    "an empty replica returns": "replica rebuild time",
    "sales that it fetches": "sales copied during the rebuild",
    "buys meanwhile, to those before": "relative throughput during the rebuild",
    "changes of the leader meanwhile": "leader changes during the rebuild",
    "longest time without a buy meanwhile": "write downtime during the backup",
    "steps with more than 50 ms of processor time": "steps with more than 50 ms of CPU time",
    "steps in all": "total steps",
}
_MEASURED: Final = """
import resource, subprocess, sys
code = subprocess.run(sys.argv[1:]).returncode
code or print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
sys.exit(code)
"""


@dataclass(frozen=True, slots=True)
class ScaleFigure:
    """One figure of a large store, or of a large audience."""

    name: str
    value: float
    unit: str
    aim: Aim | None = None
    sales: int = 0  # of the store
    label: str = ""  # shown instead of `name`, which identifies the figure in JSON

    @property
    def verdict(self) -> str:
        """The aim with whether it is met; empty without an aim."""
        return "" if self.aim is None else self.aim.verdict(self.value)

    def to_json(self) -> dict[str, Any]:
        """The figure for programs."""
        found = {"name": self.name, "value": self.value, "unit": self.unit, "aim": self.verdict}
        return {"sales": self.sales, **found}


def run(sales: int, effort: Effort, progress: Progress, write: WriteStore) -> list[ScaleFigure]:
    """Measure a store with `sales` sales, whose data folder `write` makes. Raises LocalError and
    DeadlinePassedError."""
    figures = _figures(sales, effort, progress, write)
    return [replace(each, sales=sales, label=LABELS.get(each.name, "")) for each in figures]


def _figures(
    sales: int, effort: Effort, progress: Progress, write: WriteStore
) -> Iterator[ScaleFigure]:
    progress(f"Scale: generating a store with {sales:,} sales")
    counts = {"frontend": 1, **dict.fromkeys(GROUPS, 3)}
    with (
        systems_under_test.store(3, "server") as empty,
        LocalCluster.fresh(
            counts, faults=False, prepare=lambda folder: write(folder, sales, progress)
        ) as sold,
    ):
        wait_until(lambda: _finalize(sold), PATIENCE_S, "the newest feature level", poll_s=0.5)
        systems = [
            SystemUnderTest(name, systems_under_test.frontends_of(cluster)[0], BUYS)
            for name, cluster in ((SOLD, sold), (EMPTY, empty))
        ]
        samples = in_turn(systems, CLIENTS, effort, progress)
        ratio = figure("buy", samples, (SOLD, EMPTY), CLIENTS).ratio.median
        yield ScaleFigure("buys, to an empty store", ratio, "x", Aim(0.95, ">= 0.95x"))
        latencies = [figure("", samples, (name, name), CLIENTS).latency_ms for name in samples]
        yield ScaleFigure(LATENCY, latencies[0] / latencies[1], "x")
        yield _disk(sold, sales)
        for name, cluster in ((SOLD, sold), (EMPTY, empty)):
            processes = _Processes(cluster)
            processes.read()
            slow = processes.slow_steps()
            yield ScaleFigure(f"long steps while customers buy, {name} store", slow, "steps")
        processes = _Processes(sold)
        yield _behind(sold, effort, progress)
        processes.read()
        yield _restart(sold, progress)
        processes.read()
        yield _restart_all(sold, progress)
        processes.read()
        yield from _return_without_disk(sold, sales, progress)
        yield from _commands(sold, progress)
        processes.read()
        yield from processes.figures()


def _finalize(cluster: LocalCluster) -> bool:
    """The generated store starts at the first feature level, and the empty store at the newest."""
    url = f"http://{systems_under_test.frontends_of(cluster)[0]}/v1/cluster/finalize"
    headers = {"Authorization": f"Bearer {cluster.operator_token()}"}
    return direct_request("POST", url, headers=headers, timeout=PATIENCE_S).ok


def _disk(cluster: LocalCluster, sales: int) -> ScaleFigure:
    folder = cluster.folder.replica("catalog-0")
    size = sum(path.stat().st_size for path in folder.iterdir() if path.is_file())
    return ScaleFigure("disk for a sale and replica", size / sales, "bytes", at_most(400, "bytes"))


def at_most(bound: float, unit: str) -> Aim:
    """A target that is an upper bound."""
    return Aim(bound, f"<= {bound:g} {unit}", most=True)


class _Processes:
    """What the processes of the replicas have reported, also of those that have ended since."""

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._memory = 0.0
        self._metrics: dict[tuple[str, float], dict[str, float]] = {}  # by name and start

    def read(self) -> None:
        """Read the metrics: before some processes are killed, and at the end."""
        for member in self._cluster.members():
            if member.role in GROUPS:
                found = read_metrics(member.health)
                self._memory = max(self._memory, found["emporium_peak_memory_bytes"])
                self._metrics[member.name, found["process_start_time_seconds"]] = found

    def figures(self) -> Iterator[ScaleFigure]:
        """Memory and steps. A step waits for the disk, and for a processor on a machine that has
        much else to do. So what needs each of them for so long is counted, too."""
        yield ScaleFigure(MEMORY, self._memory / MIB, "MiB", at_most(200, "MiB"))
        for name, histogram in (
            ("steps longer than 50 ms", "emporium_step_seconds"),
            ("steps with more than 50 ms of processor time", "emporium_step_processor_seconds"),
        ):
            yield ScaleFigure(name, self.slow_steps(histogram), "steps", at_most(0, "steps"))
        writes = self.slow_steps("emporium_journal_sync_seconds")
        yield ScaleFigure("durable writes longer than 50 ms", writes, "writes")
        steps = sum(found["emporium_step_seconds_count"] for found in self._metrics.values())
        yield ScaleFigure("steps in all", steps, "steps")

    def slow_steps(self, histogram: str = "emporium_step_seconds") -> float:
        """How many steps, or what else the histogram has, took longer than 50 ms."""
        quick = f"{histogram}_bucket {SLOW_STEP}"
        return sum(found[f"{histogram}_count"] - found[quick] for found in self._metrics.values())


def _behind(cluster: LocalCluster, effort: Effort, progress: Progress) -> ScaleFigure:
    """How long a replica needs for what it missed: the median of some times."""
    entries, times = (BEHIND, 3) if effort is FULL else (QUICK_BEHIND, 1)
    seconds = statistics.median(_catch_up(cluster, entries, progress) for _ in range(times))
    return ScaleFigure(f"a replica {entries:,} entries behind", seconds, "s", at_most(0.5, "s"))


def _catch_up(cluster: LocalCluster, entries: int, progress: Progress) -> float:
    """Pause a backup of the catalog while customers buy. Returns how long it then catches up, in
    seconds."""
    wait_healthy(cluster)
    leader, name = primary(cluster, "catalog"), _backup(cluster)
    progress(f"  pausing {name} for {entries:,} entries")

    last = _settled_commit(cluster, leader) + entries
    buyers = systems_under_test.BackgroundBuyers(
        systems_under_test.frontends_of(cluster), CROWD, PAUSE_S
    )
    cluster.pause(name)
    try:
        # Only the leader is asked: a paused replica would answer all questions when it goes on.
        wait_until(
            lambda: _status(cluster, leader).commit >= last,
            PATIENCE_S + entries / 50,
            f"{entries} entries are committed",
        )
        buyers.kill()
        last = _settled_commit(cluster, leader)
    finally:
        buyers.kill()
        began = time.monotonic()
        cluster.resume(name)
    wait_until(
        lambda: _status(cluster, name).applied >= last,
        PATIENCE_S,
        f"{name} has caught up",
        poll_s=0.05,  # an answer takes time from what is measured
    )
    return time.monotonic() - began


def _restart(cluster: LocalCluster, progress: Progress) -> ScaleFigure:
    """Kill a backup and start it again."""
    wait_healthy(cluster)
    name = _backup(cluster)
    progress(f"  restarting {name}")
    cluster.kill(name)
    seconds = _returns(cluster, name, PATIENCE_S)
    return ScaleFigure(RESTART, seconds, "s", at_most(3, "s"))


def _backup(cluster: LocalCluster) -> str:
    leader = primary(cluster, "catalog")
    return next(each.name for each in cluster.replicas("catalog") if each.name != leader)


def _settled_commit(cluster: LocalCluster, leader: str) -> int:
    """The commit index when it stays the same for a second: what was under way when the customers
    left is done."""
    found = [0]

    def same() -> bool:
        found.append(_status(cluster, leader).commit)
        return found[-1] == found[-2] > 0

    wait_until(same, PATIENCE_S, f"{leader} is idle", poll_s=1.0)
    return found[-1]


def _status(cluster: LocalCluster, name: str) -> MemberStatus:
    """The status of one replica."""
    member = cluster.member(name)
    return with_status(member, read_status(member.health))


def _returns(cluster: LocalCluster, name: str, patience_s: float) -> float:
    """Start a dead replica. Returns the seconds until it is a voter that serves."""
    wait_until(lambda: cluster.launcher.state(name) == "dead", PATIENCE_S, f"{name} has exited")
    began = time.monotonic()
    cluster.launcher.start(name)
    wait_until(lambda: _status(cluster, name).healthy, patience_s, f"{name} is healthy")
    return time.monotonic() - began


def _restart_all(cluster: LocalCluster, progress: Progress) -> ScaleFigure:
    """Kill all replicas and start them again."""
    names = [each.name for each in cluster.replicas()]
    progress("  restarting all replicas")
    cluster.kill_all(names)
    for name in names:
        wait_until(lambda name=name: cluster.launcher.state(name) == "dead", PATIENCE_S, name)  # type: ignore[misc]
    began = time.monotonic()
    for name in names:
        cluster.launcher.start(name)
    wait_until(lambda: _buys(cluster), PATIENCE_S, "a purchase succeeds")
    seconds = time.monotonic() - began
    return ScaleFigure("restart of all, until the first buy", seconds, "s", at_most(10, "s"))


def _buys(cluster: LocalCluster) -> bool:
    store = Store(cluster.frontends())
    try:
        return isinstance(store.buy("2"), Recorded)
    finally:
        store.close()


def _return_without_disk(
    cluster: LocalCluster, sales: int, progress: Progress
) -> Iterator[ScaleFigure]:
    """Delete the disk of a backup while customers buy."""
    wait_healthy(cluster)
    preferred = cluster.replicas("catalog")[0].name
    # After the restart of all, another one may lead for some seconds, and give the leadership back.
    wait_until(
        lambda: primary(cluster, "catalog") == preferred, PATIENCE_S, f"{preferred} is the leader"
    )
    name, epoch = _backup(cluster), _epoch(cluster)
    buyers = _customers(cluster)
    try:
        time.sleep(BEFORE_S)
        progress(f"  rebuilding {name} from an empty disk")
        # Deleted with the store: here, all replicas would wait for the disk that they share.
        cluster.kill(name)
        cluster.folder.replica(name).rename(cluster.folder.root / "lost disk")
        began = time.monotonic()
        seconds = _returns(cluster, name, PATIENCE_S + sales / SALES_A_SECOND)
        times = buyers.end()["successes"]
    finally:
        buyers.kill()
    first = min(times, default=began)  # the generator needs a moment to start
    before = sum(when < began for when in times) / max(began - first, PAUSE_S)
    during = sum(began <= when < began + seconds for when in times) / seconds
    yield ScaleFigure("an empty replica returns", seconds, "s")
    rate = Aim(50_000, ">= 50000 a second")
    yield ScaleFigure("sales that it fetches", sales / seconds, "a second", rate)
    share = during / before if before else 0.0
    yield ScaleFigure("buys meanwhile, to those before", share, "x", Aim(0.7, ">= 0.7x"))
    changes = _epoch(cluster) - epoch
    yield ScaleFigure("changes of the leader meanwhile", changes, "", at_most(0, "changes"))


def _epoch(cluster: LocalCluster) -> int:
    return max(each.epoch for each in cluster.replicas("catalog"))


def _commands(cluster: LocalCluster, progress: Progress) -> Iterator[ScaleFigure]:
    """Backup, verify and export beside the running store; the backup makes another store."""
    root = cluster.folder.root
    backup = str(root / "backup")
    buyers = _customers(cluster)
    try:
        time.sleep(BEFORE_S)
        began = time.monotonic()
        yield from run_command(root, root, progress, "backup", backup)
        ended = time.monotonic()
        gap = longest_gap(buyers.end()["successes"], began, ended)
    finally:
        buyers.kill()
    yield ScaleFigure("longest time without a buy meanwhile", gap, "s", at_most(0.5, "s"))
    yield from run_command(root, root / "restored", progress, "restore", backup)
    yield from run_command(root, root, progress, "verify")
    yield from run_command(root, root, progress, "export", str(root / "export"))


def _customers(cluster: LocalCluster) -> systems_under_test.BackgroundBuyers:
    """Some that leave a part of the machine to others."""
    frontends = systems_under_test.frontends_of(cluster)
    return systems_under_test.BackgroundBuyers(frontends, CLIENTS, THINK_S)


def run_command(root: Path, data: Path, progress: Progress, *words: str) -> Iterator[ScaleFigure]:
    """Time a command, and how much memory it needs. Raises LocalError."""
    progress(f"  running emporium {words[0]}")
    began = time.monotonic()
    memory = _run([*words, "--data", str(data)], root / "output of a command")
    seconds = time.monotonic() - began
    yield ScaleFigure(f"emporium {words[0]}", seconds, "s")
    yield ScaleFigure(f"emporium {words[0]}, memory", memory, "MiB", at_most(200, "MiB"))


def _run(words: list[str], output: Path) -> float:
    """Run a command. Returns the most memory that it had, in MiB. Raises LocalError."""
    with output.open("wb") as file:
        # In a small process between: a process counts the memory of the one that started it, too.
        arguments = [sys.executable, "-c", _MEASURED, sys.executable, "-m", "emporium", *words]
        environment = systems_under_test.environment()
        code = subprocess.run(arguments, env=environment, stdout=file, check=False).returncode
    text = output.read_text("utf-8", "replace")
    if code:
        raise LocalError(f"emporium {words[0]} failed with exit code {code}\n{text[-2_000:]}")
    return peak_bytes(int(text.split()[-1])) / MIB


def draw(figures: Sequence[ScaleFigure], folder: Path) -> list[Path]:
    """Write the plot of what must not grow. Raises LocalError without matplotlib."""
    return plots.save({PLOT: lambda pyplot: _plot(pyplot, figures)}, folder)


def _plot(pyplot: Any, figures: Sequence[ScaleFigure]) -> Any:
    whole, axes = pyplot.subplots(1, len(PLOTTED), figsize=(9, 2.6), layout="constrained")
    for name, axis in zip(PLOTTED, axes, strict=True):
        found = [each for each in figures if each.name == name]
        values = [each.value for each in found]
        axis.plot([each.sales for each in found], values, marker="o")
        axis.set_xscale("log")
        axis.set_ylim(0, 1.1 * max(values))
        axis.set_title(LABELS[name], fontsize=9)
        axis.set_xlabel("stored sales")
        axis.set_ylabel("ratio" if name == LATENCY else found[0].unit)
    return whole
