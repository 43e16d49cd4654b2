"""Statistics for benchmarks: medians with ranges, ratios, targets, and `Server-Timing` parsing.

Two systems are compared in alternating rounds (A B A B ...), so that background noise affects both.
A ratio is the median over the rounds. This module does no I/O.
"""

import statistics
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Spread:
    """The median and the range of a measurement over several rounds."""

    median: float
    low: float
    high: float

    def text(self, form: str = "{:.2f}") -> str:
        """The median, with the range in brackets."""
        low, high = form.format(self.low), form.format(self.high)
        return f"{form.format(self.median)} ({low}-{high})"

    def to_json(self) -> dict[str, float]:
        """The median and range as JSON."""
        return {"median": self.median, "low": self.low, "high": self.high}


def spread(values: Iterable[float]) -> Spread:
    """Return the median and the range of `values`. Raises ValueError if there are none."""
    found = sorted(values)
    if not found:
        raise ValueError("no values")
    return Spread(statistics.median(found), found[0], found[-1])


def ratios(numerators: Sequence[float], denominators: Sequence[float]) -> Spread:
    """The median and range of two systems' ratios, round by round. Raises ValueError if the numbers
    of rounds differ, or if a denominator is zero."""
    if len(numerators) != len(denominators) or not all(denominators):
        raise ValueError("each round needs a result from both systems")
    return spread(a / b for a, b in zip(numerators, denominators, strict=True))


# --- Server-Timing ---


def server_timing(header: str) -> dict[str, float]:
    """Parse a W3C `Server-Timing` header into ms by tier, skipping entries without a duration."""
    found: dict[str, float] = {}
    for part in header.split(","):
        name, *parameters = (each.strip() for each in part.split(";"))
        for parameter in parameters:
            key, _, value = parameter.partition("=")
            if key.strip().lower() == "dur":
                duration = _number(value.strip().strip('"'))
                if name and duration is not None:
                    found[name] = duration
    return found


def _number(text: str) -> float | None:
    try:
        return float(text)
    except ValueError:
        return None


def mean_by_tier(headers: Iterable[str]) -> dict[str, float]:
    """The mean duration of each tier in ms, over the `Server-Timing` headers that include it."""
    found: dict[str, list[float]] = {}
    for header in headers:
        for tier, duration in server_timing(header).items():
            found.setdefault(tier, []).append(duration)
    return {tier: statistics.fmean(durations) for tier, durations in found.items()}


# --- targets ---


@dataclass(frozen=True, slots=True)
class Aim:
    """The target for a measured figure. `bound` is a maximum if `most` is set, else a minimum."""

    bound: float
    text: str
    most: bool = False

    def met(self, value: float) -> bool:
        """Whether `value` meets the target."""
        return value <= self.bound if self.most else value >= self.bound

    def verdict(self, value: float) -> str:
        """The target's text, followed by `met` or `not met`."""
        return f"{self.text}: {'met' if self.met(value) else 'not met'}"


def alternate[K, V](
    systems: Iterable[K],
    rounds: int,
    measure: Callable[[K, int], V],
    after_round: Callable[[int, dict[K, list[V]]], None] | None = None,
) -> dict[K, list[V]]:
    """Measure each system once per round. The callbacks get the round's number, counted from 0."""
    found: dict[K, list[V]] = {system: [] for system in systems}
    for number in range(rounds):
        for system, results in found.items():
            results.append(measure(system, number))
        if after_round:
            after_round(number, found)
    return found
