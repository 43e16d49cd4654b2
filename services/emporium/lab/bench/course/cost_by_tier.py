"""Measures latency per tier with and without a cache, and the cost of cache invalidation.

The bookstore designs ask for these measurements. Each run visits every point once, and alternates
between the stores, so that background noise affects all points and shows in their spread. The
requests use the bookstore's routes, and the time per tier (frontend, cache, order, catalog) comes
from the `Server-Timing` response header.
"""

import math
import statistics
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from itertools import product
from typing import Any
from urllib.parse import urlsplit

from emporium.core.ops.terminal import plural
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.course import repeats
from emporium.lab.bench.course.repeats import Repeated
from emporium.lab.bench.course.stores import settle
from emporium.lab.bench.measuring import mean_by_tier
from emporium.lab.cluster.port import Cluster
from emporium.lab.workload import generator
from emporium.local.errors import LocalError

Progress = Callable[[str], None]

OFF, SERVER, FRONTEND = "off", "server", "frontend"
MODES = (OFF, SERVER, FRONTEND)
SEARCH, LOOK_UP, BUY = "search", "lookup", "buy"
OPERATIONS = {
    SEARCH: [f"/search?topic={topic}" for topic in systems_under_test.TOPICS],
    LOOK_UP: [f"/lookup?item_number={book}" for book in systems_under_test.BOOKS],
    BUY: [f"/buy?item_number={book}" for book in systems_under_test.BOOKS],
}
CLIENT = "client"
"""The name of the end-to-end latency among the tiers."""
STEPS = BEFORE, PURCHASE, AFTER = "hit", "buy", "after"
"""The requests of an invalidation cycle."""
INVALIDATION = "invalidation"
"""A request that only invalidates an entry of a cache server."""
WARM = 7  # the warm-up covers this many books, because each client starts at the next one
LEAST_ROUNDS = 10
ROUNDS_SHARE = 5  # the number of invalidation cycles is the request count divided by this


@dataclass(frozen=True, slots=True)
class Cell:
    """The response times of one operation. `runs_ms` has each run's mean, for `CLIENT` and by
    tier. `cpu_ms` is the load generator's CPU time per request."""

    operation: str
    mode: str
    clients: int
    runs_ms: dict[str, list[float]]
    failed: int
    cpu_ms: float

    def latency(self, tier: str = CLIENT) -> Repeated:
        """The time in a tier, including the tiers that it calls."""
        return Repeated.of(self.runs_ms.get(tier, ()))

    @property
    def tiers_ms(self) -> dict[str, float]:
        """The mean time in each tier."""
        return {tier: self.latency(tier).mean for tier in self.runs_ms if tier != CLIENT}


@dataclass(frozen=True, slots=True)
class CopyLifetime:
    """An invalidation cycle: a cached lookup, the purchase that invalidates the entry, and the next
    lookup. `runs_ms` has each run's median for the `STEPS`. `before_copies` and `after_copies` are
    the cache hit rates of the two lookups. `failed` counts the requests that did not succeed."""

    mode: str
    runs_ms: dict[str, list[float]]
    before_copies: float
    after_copies: float
    failed: int = 0

    def latency(self, step: str) -> Repeated:
        """The latency of one of the `STEPS`, or of an `INVALIDATION` if there is a cache server."""
        return Repeated.of(self.runs_ms.get(step, ()))


@dataclass(frozen=True, slots=True)
class Evaluation:
    """The results of a `CostByTier`. `requests` is the total per point, over all `runs`."""

    machine: dict[str, str]
    requests: int
    runs: int
    clients: tuple[int, ...]
    cells: tuple[Cell, ...]
    lifetimes: tuple[CopyLifetime, ...]

    @property
    def modes(self) -> tuple[str, ...]:
        """The cache modes that were measured."""
        return tuple(dict.fromkeys(cell.mode for cell in self.cells))

    def cell(self, operation: str, mode: str, clients: int) -> Cell:
        """The result for an operation, cache mode and client count. Raises KeyError."""
        for cell in self.cells:
            if (cell.operation, cell.mode, cell.clients) == (operation, mode, clients):
                return cell
        raise KeyError((operation, mode, clients))

    def lifetime(self, mode: str) -> CopyLifetime:
        """The invalidation cycle's result for a cache mode. Raises KeyError."""
        return {lifetime.mode: lifetime for lifetime in self.lifetimes}[mode]

    def figures(self) -> dict[str, Any]:
        """The results as JSON, with the means over the runs."""
        found = asdict(self)
        for cell, plain in zip(self.cells, found["cells"], strict=True):
            plain.update(client_ms=cell.latency().mean, tiers_ms=cell.tiers_ms)
        for cycle, plain in zip(self.lifetimes, found["lifetimes"], strict=True):
            means = (cycle.latency(step).mean for step in STEPS)
            plain.update(zip(("before_ms", "buy_ms", "after_ms"), means, strict=True))
        return found


@dataclass(frozen=True, slots=True)
class CostByTier:
    """The experiment. `operations` has the paths that each operation requests in turn."""

    clients: tuple[int, ...]
    requests: int
    operations: dict[str, list[str]] = field(default_factory=OPERATIONS.copy)

    def run(self, clusters: Mapping[str, Cluster], progress: Progress) -> Evaluation:
        """Measure bookstores with ample stock, given by cache mode. Raises LocalError and
        DeadlinePassedError."""
        for cluster in clusters.values():
            settle(cluster)
        addresses = {mode: urlsplit(each.frontends()[0]).netloc for mode, each in clusters.items()}
        runs = repeats.RUNS
        rounds = math.ceil(max(LEAST_ROUNDS, self.requests // ROUNDS_SHARE) / runs)
        samples: dict[tuple[str, str, int], list[dict[str, Any]]] = defaultdict(list)
        cycles: dict[str, list[dict[str, Any]]] = defaultdict(list)
        for number in range(1, runs + 1):
            progress(f"  run {number} of {runs}: {', '.join(self.operations)} and invalidation")
            for count, operation, mode in product(self.clients, self.operations, addresses):
                samples[operation, mode, count].append(
                    self._sample(addresses[mode], operation, count)
                )
            for mode, address in addresses.items():
                task = {"address": address, "rounds": rounds} | _cache_server(clusters[mode])
                cycles[mode].append(generator.Cycle(task).run())
        return Evaluation(
            systems_under_test.machine(),
            self.requests,
            runs,
            self.clients,
            tuple(_cell(*point, found) for point, found in samples.items()),
            tuple(_lifetime(mode, rounds * runs, found) for mode, found in cycles.items()),
        )

    def _sample(self, address: str, operation: str, clients: int) -> dict[str, Any]:
        task = {
            "address": address,
            "requests_of": {"get": self.operations[operation]},
            "clients": clients,
            "requests": math.ceil(self.requests / repeats.RUNS),
            "warm": max(1, WARM - clients + 1),
            "timings": True,
        }
        sample = generator.Measure(task).run()
        if not sample["latencies_ms"]:
            raise LocalError(f"{operation} at {address}: all {sample['failed']} requests failed")
        return sample


def evaluate(clients: Sequence[int], requests: int, progress: Progress) -> Evaluation:
    """Run the experiment on a temporary store for each cache mode. Raises LocalError and
    DeadlinePassedError."""
    progress(f"Starting {plural(len(MODES), 'store')}")
    stores = (systems_under_test.store(3, mode) for mode in MODES)
    with systems_under_test.all_of(*stores) as started:
        clusters = dict(zip(MODES, started, strict=True))
        return CostByTier(tuple(clients), requests).run(clusters, progress)


def _cache_server(cluster: Cluster) -> dict[str, str]:
    caches = cluster.replicas("cache")
    return {"cache": caches[0].address, "token": cluster.operator_token()} if caches else {}


def _cell(operation: str, mode: str, clients: int, samples: Sequence[dict[str, Any]]) -> Cell:
    means = [
        {CLIENT: statistics.fmean(sample["latencies_ms"])} | mean_by_tier(sample["timings"])
        for sample in samples
    ]
    runs_ms = {tier: [run.get(tier, 0.0) for run in means] for each in means for tier in each}
    failed = sum(sample["failed"] for sample in samples)
    requests = failed + sum(len(sample["latencies_ms"]) for sample in samples)
    cpu_ms = 1000 * sum(sample["cpu_s"] for sample in samples) / requests
    return Cell(operation, mode, clients, runs_ms, failed, cpu_ms)


def _lifetime(mode: str, rounds: int, runs: Sequence[dict[str, Any]]) -> CopyLifetime:
    steps = runs[0]["latencies_ms"]
    latencies = {step: [run["latencies_ms"][step] for run in runs] for step in steps}
    medians = {
        step: [statistics.median(each) for each in found if each]
        for step, found in latencies.items()
    }
    before, after = (sum(run["copies"][step] for run in runs) / rounds for step in (BEFORE, AFTER))
    failed = sum(rounds - sum(map(len, found)) for found in latencies.values())
    return CopyLifetime(mode, medians, before, after, failed)
