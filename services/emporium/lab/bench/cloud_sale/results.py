"""The results of the sale benchmark: figures per run, medians, and ratios between the systems."""

import statistics
from dataclasses import asdict, dataclass
from typing import Any, Final

from emporium.lab.bench.cloud_disks.disks import Limits
from emporium.lab.bench.cloud_sale.workload import QUANTITY, Options
from emporium.lab.bench.measuring import Spread, ratios

LARGE, EMPTY, POSTGRES = "large store", "empty store", "PostgreSQL"
STEADY, PEAK = "steady", "peak"
SYSTEMS, BASELINES, LOADS = (LARGE, EMPTY, POSTGRES), (POSTGRES, EMPTY), (STEADY, PEAK)
TOTALS: Final = ("failed", "elections")  # summed, because a median would hide a bad run
COMPARED: Final = ("per_s", "p50_ms", "p99_ms", "cpu_ms")

Figures = dict[str, float]
"""The figures of one load phase (`STEADY` or `PEAK`), without any that could not be measured."""


@dataclass(frozen=True, slots=True)
class Run:
    """One run of one system. `checkouts`, `failures` and `sold` include the warm-up."""

    loads: dict[str, Figures]
    disks: Limits
    checkouts: int
    failures: dict[str, int]
    sold: dict[str, int]

    def units_match(self) -> bool:
        """Whether the units sold of each item match the number of checkouts, allowing for failed
        confirmations that may have committed."""
        unknown = sum(
            count for cause, count in self.failures.items() if cause.startswith("confirm")
        )
        possible = range(QUANTITY * self.checkouts, QUANTITY * (self.checkouts + unknown) + 1)
        return len({*self.sold.values()}) == 1 and max(self.sold.values()) in possible


@dataclass(frozen=True, slots=True)
class Result:
    """The result of the whole benchmark: its options, and the runs by system name."""

    options: Options
    runs: dict[str, list[Run]]

    def numbered(self) -> list[tuple[str, Run]]:
        """Return every run with a label such as "PostgreSQL, run 2"."""
        return [
            (f"{system}, run {number}", run)
            for system, runs in self.runs.items()
            for number, run in enumerate(runs, 1)
        ]

    def summary(self, system: str, load: str) -> Figures:
        """The median of each figure over the runs, or the sum for the figures in `TOTALS`."""
        return {
            name: sum(values) if name in TOTALS else statistics.median(values)
            for name, values in self._series(system, load).items()
        }

    def ratios(self, baseline: str, load: str) -> dict[str, Spread]:
        """The large store's figures divided by the baseline's, run by run."""
        ours, theirs = self._series(LARGE, load), self._series(baseline, load)
        return {
            name: ratios(ours[name], theirs[name])
            for name in COMPARED
            if name in ours and name in theirs and all(theirs[name])
        }

    def mismatches(self) -> list[str]:
        """A message for each run in which the units sold do not match the number of checkouts."""
        return [
            f"{label} sold {run.sold} in {run.checkouts} checkouts of {QUANTITY} units"
            for label, run in self.numbered()
            if not run.units_match()
        ]

    def to_json(self) -> dict[str, Any]:
        """The result as JSON."""
        return asdict(self) | {
            "disks_limited": not any(run.disks.problems for _, run in self.numbered()),
            "units_match": not self.mismatches(),
            "summary": {
                each: {load: self.summary(each, load) for load in LOADS} for each in SYSTEMS
            },
            "ratios": {
                baseline: {
                    load: {
                        name: each.to_json() for name, each in self.ratios(baseline, load).items()
                    }
                    for load in LOADS
                }
                for baseline in BASELINES
            },
        }

    def _series(self, system: str, load: str) -> dict[str, list[float]]:
        runs = [run.loads[load] for run in self.runs[system]]
        names = (name for name in runs[0] if all(name in run for run in runs))
        return {name: [run[name] for run in runs] for name in names}
