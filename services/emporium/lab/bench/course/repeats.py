"""A figure over repeated runs, and the rule for stating a difference between two figures."""

import statistics
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

RUNS: Final = 5
"""The number of runs per point. Of two equal systems, one is ahead in all of them by chance in one
of 126 comparisons."""
MIN_RUNS: Final = 3
"""Fewer runs say too little about the spread to state any difference."""


@dataclass(frozen=True, slots=True)
class Repeated:
    """The value of a figure in each run. Its spread is the range of these values."""

    values: tuple[float, ...]

    @classmethod
    def of(cls, values: Iterable[float | None]) -> Repeated:
        """Omit the runs without a value."""
        return cls(tuple(value for value in values if value is not None))

    def __bool__(self) -> bool:
        return bool(self.values)

    @property
    def mean(self) -> float:
        """The mean over the runs. Raises ValueError without a run."""
        return statistics.fmean(self.values)

    def compare(self, other: Repeated) -> int:
        """1 if every run is above every run of `other`, and -1 if below. 0 if the ranges overlap,
        or if either figure has too few runs."""
        if min(len(self.values), len(other.values)) < MIN_RUNS:
            return 0
        return (min(self.values) > max(other.values)) - (max(self.values) < min(other.values))

    def text(self, unit: str = "", digits: int = 2) -> str:
        """The mean with its range, such as `1.50 ms (1.20-1.90)`, or `-` without a run."""
        if not self.values:
            return "-"
        mean, low, high = (
            f"{value:,.{digits}f}" for value in (self.mean, min(self.values), max(self.values))
        )
        to = " to " if low.startswith("-") else "-"
        return f"{mean}{unit} ({low}{to}{high})" if len(self.values) > 1 else f"{mean}{unit}"
