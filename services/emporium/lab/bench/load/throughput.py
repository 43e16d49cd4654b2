"""Measures lookup and purchase throughput, relative to a bare endpoint and between configurations.

The bare endpoint is a minimal Flask server with a constant response (`bare_app.py`).

All systems of a comparison run at the same time and are measured in turn, round by round. Each
round gives one ratio per system; the figure is their median, with the range.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from emporium.core.ops.terminal import plural
from emporium.lab.bench import systems_under_test
from emporium.lab.bench.measuring import Aim, Spread, alternate, ratios, spread
from emporium.lab.bench.systems_under_test import LOOKUP, Sample, SystemUnderTest
from emporium.lab.workload.latencies import percentile

Progress = Callable[[str], None]

CLIENTS = (1, 9)
WARM = 30  # warm-up requests per client before the first round
BARE = "bare endpoint"
LOOKUPS, BUYS = {"get": [LOOKUP]}, {"buy": systems_under_test.BOOKS}
# A value for the STEP_EVENTS setting that disables group commit: one transaction per event.
ONE_EVENT = "1"
CACHED_AIM = Aim(1.2, ">= 1.2x")
UNCACHED_AIMS = {1: Aim(0.4, ">= 0.4x"), 9: Aim(0.6, ">= 0.6x")}
REPLICATED_AIM = Aim(0.5, ">= 0.5x of 1 replica")
REPLICATED_CLIENTS = 9
MEDIAN = 0.5


@dataclass(frozen=True, slots=True)
class Effort:
    """How long to measure: the number of rounds, and the seconds per round."""

    rounds: int
    seconds: float


FULL, QUICK = Effort(7, 2.0), Effort(3, 0.6)


@dataclass(frozen=True, slots=True)
class Figure:
    """A system's result at one client count. `ratio` is its throughput divided by the throughput of
    `base`. Absolute rates and latencies do not carry over to other machines."""

    comparison: str
    system: str
    base: str
    clients: int
    ratio: Spread
    rate: Spread
    latency_ms: float
    failed: int
    aim: Aim | None = None

    @property
    def verdict(self) -> str:
        """The target (`aim`) and whether the median ratio meets it; empty without a target."""
        return "" if self.aim is None else self.aim.verdict(self.ratio.median)

    def to_json(self) -> dict[str, Any]:
        """The figure as JSON."""
        return {
            "comparison": self.comparison,
            "system": self.system,
            "base": self.base,
            "clients": self.clients,
            "ratio": self.ratio.to_json(),
            "requests_per_second": self.rate.to_json(),
            "median_latency_ms": self.latency_ms,
            "failed": self.failed,
            "aim": self.verdict,
        }


def in_turn(
    systems: list[SystemUnderTest], clients: int, effort: Effort, progress: Progress
) -> dict[str, list[Sample]]:
    """Measure the systems alternately (A B A B). Returns the samples by system name."""
    named = {system.name: system for system in systems}

    def measure(name: str, number: int) -> Sample:
        warm = WARM if number == 0 else 1
        return systems_under_test.measure(named[name], clients, seconds=effort.seconds, warm=warm)

    def report(number: int, _found: object) -> None:
        progress(f"  round {number + 1} of {effort.rounds}, {plural(clients, 'client')}")

    return alternate(named, effort.rounds, measure, report)


def figure(
    comparison: str,
    samples: dict[str, list[Sample]],
    names: tuple[str, str],
    clients: int,
    aim: Aim | None = None,
) -> Figure:
    """Compare two systems' samples. `names` is (system, baseline)."""
    name, base = names
    rates = [sample.rate for sample in samples[name]]
    latencies = [each for sample in samples[name] for each in sample.latencies_ms]
    return Figure(
        comparison,
        name,
        base,
        clients,
        ratios(rates, [sample.rate for sample in samples[base]]),
        spread(rates),
        round(percentile(latencies, MEDIAN), 3),
        sum(sample.failed for sample in samples[name]),
        aim,
    )


def cached_lookups(effort: Effort, progress: Progress) -> Iterator[Figure]:
    """Measure lookups of a book that is cached in the frontend, or in a cache process."""
    progress("Cached lookup: starting a bare endpoint and two stores")
    with systems_under_test.all_of(
        systems_under_test.bare_endpoint(),
        systems_under_test.store(3, "frontend"),
        systems_under_test.store(3, "server"),
    ) as (bare, own, server):
        own_name, server_name = "store, cache mode frontend", "store, cache mode server"
        systems = [
            SystemUnderTest(BARE, bare, LOOKUPS),
            SystemUnderTest(own_name, systems_under_test.frontends_of(own)[0], LOOKUPS),
            SystemUnderTest(server_name, systems_under_test.frontends_of(server)[0], LOOKUPS),
        ]
        for clients in CLIENTS:
            samples = in_turn(systems, clients, effort, progress)
            yield figure("cached lookup", samples, (own_name, BARE), clients, CACHED_AIM)
            yield figure("cached lookup", samples, (server_name, BARE), clients)


def uncached_lookups(effort: Effort, progress: Progress) -> Iterator[Figure]:
    """Measure uncached lookups, which are linearizable reads at a catalog replica."""
    progress("Uncached lookup: starting a bare endpoint and a store")
    with systems_under_test.all_of(
        systems_under_test.bare_endpoint(), systems_under_test.store(3, "off")
    ) as (bare, plain):
        name = "store, cache mode off"
        systems = [
            SystemUnderTest(BARE, bare, LOOKUPS),
            SystemUnderTest(name, systems_under_test.frontends_of(plain)[0], LOOKUPS),
        ]
        for clients in CLIENTS:
            samples = in_turn(systems, clients, effort, progress)
            yield figure("uncached lookup", samples, (name, BARE), clients, UNCACHED_AIMS[clients])


def buys(effort: Effort, progress: Progress) -> Iterator[Figure]:
    """Measure durable purchases in four configurations: 1 replica, 3 replicas, acknowledging only
    after the order group has recorded the order, and no group commit."""
    progress("Purchases: starting a bare endpoint and four stores")
    one, three = "1 replica", "3 replicas"
    recorded, alone = "3 replicas, recorded", "3 replicas, no group commit"
    with systems_under_test.all_of(
        systems_under_test.bare_endpoint(),
        systems_under_test.store(1, "server"),
        systems_under_test.store(3, "server"),
        systems_under_test.store(3, "server", ORDER_ACKNOWLEDGE="recorded"),
        systems_under_test.store(3, "server", STEP_EVENTS=ONE_EVENT),
    ) as (bare, *stores):
        names = (one, three, recorded, alone)
        systems = [SystemUnderTest(BARE, bare, LOOKUPS)]
        for name, cluster in zip(names, stores, strict=True):
            systems.append(SystemUnderTest(name, systems_under_test.frontends_of(cluster)[0], BUYS))
        for clients in CLIENTS:
            samples = in_turn(systems, clients, effort, progress)
            for name in names:
                yield figure("buy", samples, (name, BARE), clients)
            aim = REPLICATED_AIM if clients == REPLICATED_CLIENTS else None
            yield figure("buy", samples, (three, one), clients, aim)
            yield figure("buy", samples, (recorded, three), clients)
            yield figure("buy", samples, (three, alone), clients)


COMPARISONS = (cached_lookups, uncached_lookups, buys)
