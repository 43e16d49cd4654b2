"""Measures latency by trade probability, with and without a cache, and during replica failures.

These are the experiments of the course designs 002 to 004. A simulated customer looks up an item,
and then orders it with the trade probability `p`. Each run visits every `p` once, and alternates
between the stores, so that background noise affects all points and shows in their spread. Then the
first cache mode's order replicas are killed and restarted while customers buy. Customers that do
not retry notice every failure that the store does not mask.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, field, replace
from functools import partial

from emporium.admin.inspect.findings import Finding
from emporium.core.contracts.roles import GROUPS
from emporium.lab.bench.course import repeats
from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.bench.course.replica_kills import (
    NONE,
    RANDOM,
    ReplicaKill,
    compare_replicas,
    kill_replicas,
)
from emporium.lab.bench.course.stores import settle
from emporium.lab.bench.systems_under_test import machine
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.cluster.port import Cluster
from emporium.lab.report.customers import CustomerReport, CustomerRequest
from emporium.lab.workload import fast_customers
from emporium.lab.workload.customers import CustomerSettings
from emporium.local.modes import DEFAULT_MODE

Progress = Callable[[str], None]

COUNTS = {"frontend": 1, "catalog": 3, "order": 3}
RUNNING = "as it runs"
"""The cache mode label for an already running store, which the sweep did not configure."""
KILL_PAUSE_S = 0.04  # each customer's think time while replicas are killed
KILL_P = 0.5
WARM = 10  # the most lookups per customer that fill the cache before a run
SPARE_THREADS, MAX_THREADS = 16, 512


@dataclass(frozen=True, slots=True)
class ParameterSweep:
    """The experiment. `items` is the items file of the stores that `measure` starts, and `visits`
    holds the settings that all customers share. Its `iterations` are divided among the runs."""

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

    @property
    def group_modes(self) -> dict[str, str]:
        """The election mode of each group, by role."""
        return {role: dict(self.modes).get(f"{role.upper()}_MODE", DEFAULT_MODE) for role in GROUPS}

    @property
    def runs(self) -> int:
        """The number of runs per point."""
        return min(repeats.RUNS, self.visits.iterations)

    def run(self, clusters: Mapping[str, Cluster], progress: Progress) -> ParameterSweepResult:
        """Measure stores with ample stock, given for each of `caches`. Raises StoreError,
        FaultInjectionError and DeadlinePassedError."""
        for cluster in clusters.values():
            settle(cluster)
        frontends = {cache: cluster.frontends() for cache, cluster in clusters.items()}
        result = ParameterSweepResult(self, points=_measure_points(self, frontends, progress))
        if self.kill != NONE:
            result.kills, result.during_kills = _kills(self, clusters[self.caches[0]], progress)
        for cache, cluster in clusters.items():
            result.replicas[cache] = compare_replicas(cluster, self.orders_file)
        return result


@dataclass(frozen=True, slots=True)
class MeasuredPoint:
    """The customers' results in each run, for one trade probability and one cache mode."""

    cache: str
    p: float
    runs: Sequence[CustomerReport]

    @property
    def report(self) -> CustomerReport:
        """All runs together."""
        return CustomerReport.merged(self.runs)

    def latency(self, kind: str) -> Repeated:
        """Each run's mean latency for one type of request, in ms."""
        return Repeated.of(run.latencies()[kind].mean_ms or None for run in self.runs)

    @property
    def throughput(self) -> Repeated:
        """Each run's requests per second."""
        return Repeated.of(len(run.requests) / run.seconds for run in self.runs)


@dataclass(slots=True)
class ParameterSweepResult:
    """A sweep's results. The times of `kills` count from the start of `during_kills`. `replicas`
    records, by cache mode, whether the order replicas converged."""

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

    @property
    def by_cache(self) -> dict[str, list[MeasuredPoint]]:
        """The points of each cache mode."""
        caches = dict.fromkeys(point.cache for point in self.points)
        return {cache: [each for each in self.points if each.cache == cache] for cache in caches}

    def slowest_ms(self, kill: ReplicaKill) -> float | None:
        """The longest latency among the requests that overlap a replica's absence."""
        requests = self.during_kills.requests if self.during_kills else []
        return max((each.latency_ms for each in requests if _overlaps(each, kill)), default=None)

    @property
    def undisturbed_ms(self) -> list[float]:
        """The latencies of the kill phase's requests that overlap no replica's absence."""
        return [
            each.latency_ms
            for each in (self.during_kills.requests if self.during_kills else [])
            if not any(_overlaps(each, kill) for kill in self.kills)
        ]


def _overlaps(request: CustomerRequest, kill: ReplicaKill) -> bool:
    return kill.killed_s - request.latency_ms / 1000 <= request.began_s <= kill.healthy_s


def measure(asked: ParameterSweep, progress: Progress) -> ParameterSweepResult:
    """Run the experiment on the running store, or on temporary stores. Raises LocalError, and what
    `ParameterSweep.run` raises."""
    if asked.frontends:
        points = _measure_points(asked, {RUNNING: asked.frontends}, progress)
        return ParameterSweepResult(asked, points=points)
    with ExitStack() as stack:
        clusters = {}
        for cache in asked.caches:
            progress(f"Starting a store, edition {asked.edition}, cache mode {cache}")
            clusters[cache] = stack.enter_context(_fresh(asked, cache))
        return asked.run(clusters, progress)


def _fresh(asked: ParameterSweep, cache: str) -> AbstractContextManager[LocalCluster]:
    sizes = {"CACHE_ITEMS": asked.cache_items, "STORE_DELAY_MS": asked.store_delay_ms}
    # Each delayed request occupies a thread. Provide a thread per customer, because a request that
    # had to queue for a thread would time out.
    if asked.store_delay_ms:
        sizes["THREADS"] = min(asked.visits.clients + SPARE_THREADS, MAX_THREADS)
    return LocalCluster.fresh(
        COUNTS,
        items=asked.items,
        edition=asked.edition,
        cache_mode=cache,
        faults=False,
        settings=(*asked.modes, *((name, str(value)) for name, value in sizes.items() if value)),
    )


def _measure_points(
    asked: ParameterSweep, frontends: Mapping[str, Sequence[str]], progress: Progress
) -> list[MeasuredPoint]:
    runs: dict[tuple[str, float], list[CustomerReport]] = defaultdict(list)
    with ThreadPoolExecutor() as pool:
        # Stores with a storage delay mostly wait, so they can be measured at the same time.
        for_each = pool.map if asked.store_delay_ms else map

        def visit(settings: CustomerSettings) -> list[CustomerReport]:
            return list(
                for_each(partial(fast_customers.run, settings=settings), frontends.values())
            )

        for number in range(asked.runs):
            iterations = (asked.visits.iterations + number) // asked.runs
            # The previous run's last trades have emptied the cache, which would burden the first p.
            visit(replace(asked.visits, p=0.0, iterations=min(WARM, (iterations + 1) // 2), seed=0))
            for index, p in enumerate(asked.probabilities):
                seed = asked.visits.seed + number * len(asked.probabilities) + index
                visits = replace(asked.visits, p=p, iterations=iterations, seed=seed)
                for cache, report in zip(frontends, visit(visits), strict=True):
                    runs[cache, p].append(report)
            latest = CustomerReport.merged([each[-1] for each in runs.values()])
            progress(f"  run {number + 1} of {asked.runs}: {'; '.join(latest.lines()[:3])}")
    return [MeasuredPoint(cache, p, reports) for (cache, p), reports in runs.items()]


def _kills(
    asked: ParameterSweep, cluster: Cluster, progress: Progress
) -> tuple[list[ReplicaKill], CustomerReport]:
    kills: list[ReplicaKill] = []
    report = fast_customers.run(
        cluster.frontends(),
        replace(asked.visits, p=KILL_P, pause_s=KILL_PAUSE_S),
        lambda: kills.extend(
            kill_replicas(cluster, asked.kill, asked.kills, asked.visits.seed, progress)
        ),
    )
    progress(f"  during the kills: {'; '.join(report.lines()[:3])}")
    return [kill.since(report.began) for kill in kills], report
