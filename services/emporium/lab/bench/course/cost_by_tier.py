"""Measures latency per tier with and without a cache, and the cost of cache invalidation.

The course designs ask for these measurements. Stores that differ only in their cache mode run at
the same time as a minimal Flask server (the "bare endpoint"), which shows the cost of HTTP. They
are measured alternately, in several batches, so that background noise affects all of them. The
requests use the bookstore's routes, and the time per tier (frontend, cache, order, catalog) comes
from the `Server-Timing` response header.
"""

import math
import statistics
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from typing import Any

from emporium.core.ops.terminal import plural
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.measuring import alternate, mean_by_tier
from emporium.lab.bench.systems_under_test import LOOKUP, Sample, SystemUnderTest
from emporium.lab.cluster.local import LocalCluster
from emporium.local.failback import wait_for_preferred_leaders

Progress = Callable[[str], None]

OFF, SERVER, FRONTEND = "off", "server", "frontend"
MODES = (OFF, SERVER, FRONTEND)
SEARCH, LOOK_UP, BUY = "search", "lookup", "buy"
OPERATIONS = {
    SEARCH: {"get": [f"/search?topic={topic}" for topic in systems_under_test.TOPICS]},
    LOOK_UP: {"get": [f"/lookup?item_number={book}" for book in systems_under_test.BOOKS]},
    BUY: {"get": [f"/buy?item_number={book}" for book in systems_under_test.BOOKS]},
}
BARE = "bare"
PORTIONS = 4
WARM = 10
LEAST_ROUNDS = 10
ROUNDS_SHARE = 5  # the number of invalidation cycles is the request count divided by this


@dataclass(frozen=True, slots=True)
class Cell:
    """Mean response times of one operation in ms: for the client, and by tier."""

    operation: str
    mode: str
    clients: int
    client_ms: float
    tiers_ms: dict[str, float]
    failed: int


@dataclass(frozen=True, slots=True)
class CopyLifetime:
    """The median latencies of an invalidation cycle, in ms: a cached lookup, the purchase that
    invalidates the entry, and the next lookup. `before_copies` and `after_copies` are the cache hit
    rates of the two lookups. `failed` counts the requests that did not succeed."""

    mode: str
    before_ms: float
    buy_ms: float
    after_ms: float
    before_copies: float
    after_copies: float
    failed: int = 0


@dataclass(frozen=True, slots=True)
class Evaluation:
    """The results of `evaluate`. `bare_ms` is the mean response time of the bare endpoint by number
    of clients."""

    machine: dict[str, str]
    requests: int
    clients: tuple[int, ...]
    bare_ms: dict[int, float]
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


def evaluate(
    clients: Sequence[int],
    requests: int,
    progress: Progress,
    stores: Mapping[str, AbstractContextManager[LocalCluster]] | None = None,
    operations: Mapping[str, dict[str, list[str]]] = OPERATIONS,
) -> Evaluation:
    """Measure each operation in each cache mode and at each client count, and then the cost of
    cache invalidation. `stores` starts a bookstore for each cache mode, including `OFF`, and
    `operations` has the requests for its books. Raises LocalError."""
    stores = stores or {mode: systems_under_test.store(3, mode) for mode in MODES}
    progress(f"Starting a bare endpoint and {plural(len(stores), 'store')}")
    with systems_under_test.all_of(systems_under_test.bare_endpoint(), *stores.values()) as started:
        bare, clusters = started[0], dict(zip(stores, started[1:], strict=True))
        for cluster in clusters.values():
            wait_for_preferred_leaders(cluster.launcher, (), progress)
        bare_ms: dict[int, float] = {}
        cells: list[Cell] = []
        for count in clients:
            for operation, requested in operations.items():
                progress(f"  {operation}, {plural(count, 'client')}")
                systems = [
                    SystemUnderTest(mode, _address(cluster), requested)
                    for mode, cluster in clusters.items()
                ]
                if operation == LOOK_UP:
                    systems.append(SystemUnderTest(BARE, bare, {"get": [LOOKUP]}))
                found = _in_turns(systems, count, requests)
                if operation == LOOK_UP:
                    bare_ms[count] = _mean_ms(found[BARE])
                cells += [_cell(operation, mode, count, found[mode]) for mode in clusters]
        progress("  cache invalidation")
        lifetimes = _lifetimes(clusters, max(LEAST_ROUNDS, requests // ROUNDS_SHARE))
    return Evaluation(
        systems_under_test.machine(),
        requests,
        tuple(clients),
        bare_ms,
        tuple(cells),
        tuple(lifetimes),
    )


def _address(cluster: LocalCluster) -> str:
    return systems_under_test.frontends_of(cluster)[0]


def _in_turns(
    systems: Sequence[SystemUnderTest], clients: int, requests: int
) -> dict[str, list[Sample]]:
    portion = math.ceil(requests / PORTIONS)
    options: dict[str, Any] = {"requests": portion, "warm": WARM, "timings": True}
    named = {system.name: system for system in systems}
    return alternate(
        named, PORTIONS, lambda name, _: systems_under_test.measure(named[name], clients, **options)
    )


def _mean_ms(samples: Sequence[Sample]) -> float:
    return statistics.fmean(each for sample in samples for each in sample.latencies_ms)


def _cell(operation: str, mode: str, clients: int, samples: Sequence[Sample]) -> Cell:
    headers = [header for sample in samples for header in sample.timings]
    failed = sum(sample.failed for sample in samples)
    return Cell(operation, mode, clients, _mean_ms(samples), mean_by_tier(headers), failed)


def _lifetimes(clusters: dict[str, LocalCluster], rounds: int) -> list[CopyLifetime]:
    portion = math.ceil(rounds / PORTIONS)

    def measure(mode: str, _round: int) -> dict[str, Any]:
        task = {"mode": "cycle", "address": _address(clusters[mode]), "rounds": portion}
        return systems_under_test.generate(task)

    results = alternate(clusters, PORTIONS, measure)
    return [_lifetime(mode, portion * PORTIONS, parts) for mode, parts in results.items()]


def _lifetime(mode: str, rounds: int, parts: Sequence[dict[str, Any]]) -> CopyLifetime:
    def median_ms(name: str) -> float:
        return float(statistics.median(ms for part in parts for ms in part["latencies_ms"][name]))

    def share(name: str) -> float:
        return sum(int(part["copies"][name]) for part in parts) / rounds

    failed = sum(
        rounds - sum(len(part["latencies_ms"][name]) for part in parts)
        for name in ("hit", "buy", "after")
    )
    medians = median_ms("hit"), median_ms("buy"), median_ms("after")
    return CopyLifetime(mode, *medians, share("hit"), share("after"), failed)
