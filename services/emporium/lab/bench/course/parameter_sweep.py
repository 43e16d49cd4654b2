"""Measures latency by trade probability, with and without a cache, and during replica failures.

These are the experiments of the course designs 002 to 004. A simulated customer looks up an item,
and then orders it with the trade probability `p`. The stores run at the same time, and simulated
customers alternate between them (A B A B), so that background noise affects all stores. Then the
first store's order replicas are killed and restarted while customers buy. Customers that do not
retry notice every failure that the store does not mask.
"""

import contextlib
import random
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field, replace

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.orders_files import compare_orders_files
from emporium.core.contracts.roles import GROUPS
from emporium.lab.bench.faults import failover
from emporium.lab.bench.measuring import alternate
from emporium.lab.bench.systems_under_test import machine
from emporium.lab.checkers.conservation import replicas_equal
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import DeadlinePassedError, wait_until
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import FaultRunner
from emporium.lab.report.customers import CustomerReport
from emporium.lab.workload import customers
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.failback import wait_for_preferred_leaders
from emporium.local.modes import DEFAULT_MODE

Progress = Callable[[str], None]

NONE, RANDOM, LEADER = "none", "random", "leader"
KILLS = (NONE, RANDOM, LEADER)
COUNTS = {"frontend": 1, "catalog": 3, "order": 3}
RUNNING = "as it runs"
"""The cache mode label for an already running store, which the sweep did not configure."""
TURNS = 4
SHORTEST_S, LONGEST_S = 0.5, 2.0  # the range of a killed replica's downtime
EQUAL_S = 30.0
KILL_PAUSE_S = 0.01  # each customer's think time while replicas are killed
KILL_P = 0.5
SPARE_THREADS, MAX_THREADS = 16, 512


@dataclass(frozen=True, slots=True)
class ParameterSweep:
    """The parameters of a sweep. `items` is the content of an items file with ample stock, and
    `visits` holds the settings that all customers share."""

    edition: str
    items: str
    visits: CustomerSettings
    probabilities: Sequence[float] = (0.0, 0.2, 0.4, 0.6, 0.8)
    caches: Sequence[str] = ("frontend", "off")
    frontends: Sequence[str] = ()  # URLs of a running store; if empty, fresh stores are started
    kill: str = RANDOM
    kills: int = 3
    cache_items: int = 0  # maximum entries per cache; 0 keeps the default
    orders_file: str = "orders.csv"  # the file that each order replica writes
    modes: tuple[tuple[str, str], ...] = ()  # settings that select the groups' election modes
    store_delay_ms: int = 0  # simulated storage latency, added to each response from a replica
    counts: Mapping[str, int] = field(default_factory=COUNTS.copy)  # processes by role
    settings: tuple[tuple[str, str], ...] = ()  # further settings of the fresh stores
    fail_store: str = ""  # a simulated database failure, such as order-2@order=5

    @property
    def group_modes(self) -> dict[str, str]:
        """The election mode of each group, by role."""
        return {role: dict(self.modes).get(f"{role.upper()}_MODE", DEFAULT_MODE) for role in GROUPS}


@dataclass(frozen=True, slots=True)
class MeasuredPoint:
    """The customers' results for one trade probability and one cache mode."""

    cache: str
    p: float
    report: CustomerReport


@dataclass(frozen=True, slots=True)
class ReplicaKill:
    """One kill -9 of an order replica. Times are in seconds since the customers' start."""

    name: str
    led: bool
    killed_s: float
    healthy_s: float  # when it was a voter again and had caught up


@dataclass(slots=True)
class ParameterSweepResult:
    """A sweep's results. `replicas` records, by cache mode, whether the order replicas
    converged."""

    asked: ParameterSweep
    machine: Mapping[str, str] = field(default_factory=machine)
    points: list[MeasuredPoint] = field(default_factory=list)
    kills: list[ReplicaKill] = field(default_factory=list)
    during_kills: CustomerReport | None = None
    replicas: dict[str, Finding] = field(default_factory=dict)

    @property
    def reports(self) -> list[CustomerReport]:
        """All customer reports. The report of the kill phase is last."""
        found = [point.report for point in self.points]
        return [*found, self.during_kills] if self.during_kills else found

    @property
    def good(self) -> bool:
        """Whether all requests completed, all orders were verified, and the replicas converged."""
        equal = all(finding.passed for finding in self.replicas.values())
        return equal and all(report.good for report in self.reports)


def measure(asked: ParameterSweep, progress: Progress) -> ParameterSweepResult:
    """Run all experiments. Raises LocalError, StoreError and DeadlinePassedError."""
    result = ParameterSweepResult(asked)
    with ExitStack() as stack:
        clusters: dict[str, LocalCluster] = {}
        for cache in () if asked.frontends else asked.caches:
            progress(f"Starting a store, edition {asked.edition}, cache mode {cache}")
            clusters[cache] = stack.enter_context(_fresh(asked, cache))
        for cluster in clusters.values():
            wait_for_preferred_leaders(cluster.launcher, (), progress)
        frontends = {cache: cluster.frontends() for cache, cluster in clusters.items()}
        for p in asked.probabilities:
            points = _measure_in_turns(asked, p, frontends or {RUNNING: list(asked.frontends)})
            for point in points:
                lines = "; ".join(point.report.lines()[:3])
                progress(f"  p = {p:.0%}, cache {point.cache}: {lines}")
            result.points += points
        if asked.fail_store:
            for cluster in clusters.values():
                _restart_failed(cluster, asked.fail_store)
        if asked.kill != NONE:
            _measure_kills(asked, next(iter(clusters.values())), result, progress)
        for cache, cluster in clusters.items():
            result.replicas[cache] = _compare_replicas(cluster, asked.orders_file)
    return result


def _measure_in_turns(
    asked: ParameterSweep, p: float, frontends: Mapping[str, Sequence[str]]
) -> list[MeasuredPoint]:
    """Measure one trade probability, alternating between the stores in up to `TURNS` rounds."""
    turns = min(TURNS, asked.visits.iterations)

    def measure(cache: str, turn: int) -> CustomerReport:
        iterations = (asked.visits.iterations + turn) // turns
        visits = replace(asked.visits, p=p, iterations=iterations, seed=asked.visits.seed + turn)
        return customers.run(frontends[cache], visits)

    reports = alternate(frontends, turns, measure)
    return [
        MeasuredPoint(cache, p, CustomerReport.merged(found, sum(each.seconds for each in found)))
        for cache, found in reports.items()
    ]


def _fresh(asked: ParameterSweep, cache: str) -> AbstractContextManager[LocalCluster]:
    sizes = {"CACHE_ITEMS": asked.cache_items, "STORE_DELAY_MS": asked.store_delay_ms}
    # Each delayed request occupies a thread. Provide a thread per customer, because a request that
    # had to queue for a thread would time out.
    if asked.store_delay_ms:
        sizes["THREADS"] = min(asked.visits.clients + SPARE_THREADS, MAX_THREADS)
    given = {**sizes, "FAIL_STORE": asked.fail_store}
    own = [(name, str(value)) for name, value in given.items() if value]
    return LocalCluster.fresh(
        dict(asked.counts),
        items=asked.items,
        edition=asked.edition,
        cache_mode=cache,
        faults=False,
        settings=(*asked.modes, *asked.settings, *own),
    )


def _restart_failed(cluster: LocalCluster, fail_store: str) -> None:
    """Restart the replica whose database failed. Raises DeadlinePassedError if it still runs,
    because then the failure did not happen."""
    failover.bring_back(cluster, fail_store.partition("@")[0])
    failover.wait_healthy(cluster)


def _measure_kills(
    asked: ParameterSweep,
    cluster: LocalCluster,
    result: ParameterSweepResult,
    progress: Progress,
) -> None:
    kills: list[ReplicaKill] = []
    visits = replace(asked.visits, p=KILL_P, pause_s=KILL_PAUSE_S)
    report = customers.run(
        cluster.frontends(),
        visits,
        meanwhile=lambda: kills.extend(kill_replicas(cluster, asked, progress)),
    )
    result.during_kills = report
    result.kills = [
        replace(
            kill, killed_s=kill.killed_s - report.began, healthy_s=kill.healthy_s - report.began
        )
        for kill in kills
    ]
    progress(f"  during the kills: {'; '.join(report.lines()[:3])}")


def kill_replicas(
    cluster: LocalCluster, asked: ParameterSweep, progress: Progress
) -> Iterator[ReplicaKill]:
    """Kill and restart order replicas, one at a time. With `RANDOM`, every replica, including the
    leader, is killed once before any is killed twice. Times are on the monotonic clock.
    Raises DeadlinePassedError and LocalError."""
    rng = random.Random(asked.visits.seed)
    names = [replica.name for replica in cluster.replicas("order")]
    runner = FaultRunner(cluster, failover.DEADLINES)
    crash = kinds.per_process(cluster.kill, lambda name: failover.bring_back(cluster, name))
    left: list[str] = []
    for number in range(1, asked.kills + 1):
        failover.wait_healthy(cluster)
        leader = failover.primary(cluster, "order")
        left = left or rng.sample(names, len(names))
        victim = leader if asked.kill == LEADER else left.pop()
        with runner.outage(crash, runner.replica(victim)) as outage:
            time.sleep(rng.uniform(SHORTEST_S, LONGEST_S))
        killed = outage.began_s
        kill = ReplicaKill(victim, victim == leader, killed, time.monotonic())
        led = " (leader)" if kill.led else ""
        absent_s = kill.healthy_s - killed
        progress(f"  kill {number} of {asked.kills}: {victim}{led} recovered in {absent_s:.1f} s")
        yield kill


def _compare_replicas(cluster: LocalCluster, file: str) -> Finding:
    """Wait for the order replicas to converge, and compare their orders in memory and on disk."""
    found: list[Digest] = []
    names = [replica.name for replica in cluster.replicas("order")]

    def equal() -> bool:
        found[:] = [Digest.of(name, "order", cluster.digest(name)) for name in names]
        return replicas_equal(found).passed

    # A timeout is not an error here: `finding` below reports how the replicas differ.
    with contextlib.suppress(DeadlinePassedError):
        wait_until(equal, EQUAL_S, "the order replicas are equal")
    finding = replicas_equal(found)
    if not finding.passed:
        return finding
    [files] = compare_orders_files(cluster.folder, names, file, running=True)
    detail = f"{file} ({found[0].length} orders): {files.detail}"
    return replace(files, detail=detail)
