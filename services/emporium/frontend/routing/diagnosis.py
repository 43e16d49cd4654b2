"""Names the links and disks that are down or slow, from the vitals that reach one frontend.

A link counts as down only while both of its ends are known to run. Otherwise one dead replica would
appear as several broken links.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import combinations
from typing import Final

from emporium.replication.vital_signs import SLOW_TIMEOUTS, UNREACHABLE, Name, Vitals

LINK_DOWN, SLOW_LINK, SLOW_DISK = "link_down", "slow_link", "slow_disk"
FRONTEND: Final = "frontend"
LASTING_TIMEOUTS: Final = 1.5
"""Reports disagree for up to one timeout when a process starts or stops."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A lasting fault. `processes` has the two ends of a link, or the owner of a disk. `ms` is the
    round-trip or sync time, and None for a link that is down."""

    kind: str
    processes: tuple[str, ...]
    ms: int | None = field(default=None, compare=False)

    def __str__(self) -> str:
        """A sentence for operators."""
        if self.kind == SLOW_DISK:
            return f"the disk of {self.processes[0]} is slow ({self.ms} ms per sync)"
        link = f"the link between {' and '.join(self.processes)}"
        if self.kind == SLOW_LINK:
            return f"{link} is slow ({self.ms} ms per round trip)"
        return f"{link} is down"


class Diagnosis:
    """`problems` has the faults that have lasted. Times are in ms."""

    def __init__(self, timeout_ms: float) -> None:
        """`timeout_ms` is the failure timeout."""
        self._timeout_ms = timeout_ms
        self._since: dict[Problem, float] = {}
        self.problems: tuple[Problem, ...] = ()

    def update(self, reports: Mapping[Name, Vitals], now: float) -> None:
        """Evaluate the current vitals, including this frontend's."""
        found = _problems(reports, SLOW_TIMEOUTS * self._timeout_ms)
        self._since = {problem: self._since.get(problem, now) for problem in found}
        lasting_ms = LASTING_TIMEOUTS * self._timeout_ms
        self.problems = tuple(each for each, at in self._since.items() if now - at >= lasting_ms)


def _problems(reports: Mapping[Name, Vitals], slow_ms: float) -> Iterator[Problem]:
    times_ms = {
        name: {(link.role, link.replica): link.round_trip_ms for link in vitals.links}
        for name, vitals in reports.items()
    }
    reached = (peer for row in times_ms.values() for peer, ms in row.items() if ms < UNREACHABLE)
    running = {*reports, *reached}
    slow_disks = {name for name, vitals in reports.items() if vitals.sync_ms > slow_ms}
    for name in sorted(slow_disks):
        yield Problem(SLOW_DISK, (_text(name),), round(reports[name].sync_ms))
    for one, other in combinations(sorted(running), 2):
        if one[0] == other[0] == FRONTEND:
            continue
        ends = [(a, b) for a, b in ((one, other), (other, one)) if a in times_ms]
        measured = [times_ms[a].get(b, UNREACHABLE) for a, b in ends]
        names = (_text(one), _text(other))
        if max(measured, default=0.0) >= UNREACHABLE:
            yield Problem(LINK_DOWN, names)
        # A replica that waits for its disk reads its streams late, which looks like a slow link.
        elif min(measured, default=0.0) > slow_ms and not {one, other} & slow_disks:
            yield Problem(SLOW_LINK, names, round(min(measured)))


def _text(name: Name) -> str:
    return f"{name[0]}-{name[1]}"
