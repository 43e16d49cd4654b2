"""Computes throughput ratios and CPU time per operation for the store and tuned PostgreSQL.

An operation is an order, or a read in the read scenario. A hold and its confirmation are one order.
"""

import statistics
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from emporium.lab.bench.measuring import Aim, Spread, alternate, ratios, spread
from emporium.lab.bench.wrk import WrkResult
from emporium.lab.bench.wrk_workloads import Workload
from emporium.local.errors import LocalError

TARGET_CACHE_MODE = "frontend"


@dataclass(frozen=True, slots=True)
class Scenario:
    """A workload at one client count. `target` is the minimum ratio of the store's throughput to
    the baseline's, and applies only in the cache mode `TARGET_CACHE_MODE`."""

    name: str
    workload: Workload
    clients: int
    target: float | None = None


@dataclass(frozen=True, slots=True)
class Round:
    """One run of wrk against one system, with the CPU time that each role used meanwhile."""

    load: WrkResult
    cpu_ms: Mapping[str, float]
    leader_changed: bool = False


@dataclass(frozen=True, slots=True)
class Side:
    """The results of one system. Rate and p99 are medians of the rounds. CPU time is the sum of all
    rounds divided by their successful operations, and is absent if there were none."""

    rate: Spread
    p99_ms: float
    failed: int
    cpu_ms_by_role: dict[str, float]
    leader_changed: bool

    @property
    def cpu_ms(self) -> float | None:
        """CPU time per operation in all processes."""
        return sum(self.cpu_ms_by_role.values()) if self.cpu_ms_by_role else None

    def to_json(self) -> dict[str, Any]:
        """The results as JSON."""
        return {
            "operations_per_second": self.rate.to_json(),
            "p99_ms": self.p99_ms,
            "failed": self.failed,
            "cpu_ms": self.cpu_ms,
            "cpu_ms_by_role": self.cpu_ms_by_role,
            "leader_changed": self.leader_changed,
        }


@dataclass(frozen=True, slots=True)
class Comparison:
    """The store in one cache mode against the baseline. `ratio` divides their median rates, and its
    range spans the ratios of the individual rounds."""

    scenario: Scenario
    cache_mode: str
    store: Side
    baseline: Side
    ratio: Spread

    @property
    def verdict(self) -> str:
        """The scenario's target ratio and whether it is met; empty if no target applies."""
        target = self.scenario.target
        if target is None or self.cache_mode != TARGET_CACHE_MODE:
            return ""
        return Aim(target, f">= {target:g}x").verdict(self.ratio.median)

    def to_json(self) -> dict[str, Any]:
        """The comparison as JSON."""
        return {
            "scenario": self.scenario.name,
            "clients": self.scenario.clients,
            "cache_mode": self.cache_mode,
            "ratio": self.ratio.to_json(),
            "aim": self.verdict,
            "store": self.store.to_json(),
            "baseline": self.baseline.to_json(),
        }


def in_turns(
    systems: Mapping[str, Callable[[], Round]], rounds: int, progress: Callable[[str], None]
) -> dict[str, list[Round]]:
    """Measure the systems in turns, so that noise affects all of them, after a warm-up round."""

    def report(number: int, found: dict[str, list[Round]]) -> None:
        title = f"round {number} of {rounds}" if number else "warm-up"
        rates = ", ".join(f"{name} {each[-1].load.rate:.0f}/s" for name, each in found.items())
        progress(f"  {title}: {rates}")

    found = alternate(systems, rounds + 1, lambda name, _: systems[name](), report)
    return {name: each[1:] for name, each in found.items()}


def compare(
    scenario: Scenario, cache_mode: str, store: Sequence[Round], baseline: Sequence[Round]
) -> Comparison:
    """Compare the rounds of two systems. Raises LocalError if the baseline had a round without a
    successful operation."""
    ours, theirs = _summarize(store), _summarize(baseline)
    if not theirs.rate.low:
        raise LocalError(
            f"{scenario.name}: the baseline completed nothing in a round ({theirs.failed} failed)"
        )
    single = ratios([each.load.rate for each in store], [each.load.rate for each in baseline])
    ratio = Spread(ours.rate.median / theirs.rate.median, single.low, single.high)
    return Comparison(scenario, cache_mode, ours, theirs, ratio)


def _summarize(rounds: Sequence[Round]) -> Side:
    completed = sum(each.load.completed for each in rounds)
    roles = rounds[0].cpu_ms if completed else {}
    return Side(
        spread(each.load.rate for each in rounds),
        statistics.median(each.load.p99_ms for each in rounds),
        sum(each.load.failed for each in rounds),
        {role: sum(each.cpu_ms[role] for each in rounds) / completed for role in roles},
        any(each.leader_changed for each in rounds),
    )
