"""Identifies slow or broken links and slow disks from the *vitals* that a frontend receives.

Vitals are a process's periodic report about its links and disk. A link counts as down only while
both of its ends are known to run. Otherwise one dead replica would appear as several broken links.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Final

from emporium.core.replication.heartbeats.vital_signs import (
    SLOW_TIMEOUTS,
    UNREACHABLE,
    Name,
    Vitals,
)

LINK_DOWN, SLOW_LINK, SLOW_DISK = "link_down", "slow_link", "slow_disk"
FRONTEND, CATALOG, ORDER = "frontend", "catalog", "order"
COMMITS_PER_GROUP: Final = 3
"""How many commit latencies an order can incur in each group. It can wait for a disk write in
progress at the leader, then for a write in progress at a follower, and finally for its own
write."""
LASTING_TIMEOUTS: Final = 1.5
"""A fault is reported after this many failure timeouts, because vitals disagree for up to one
timeout when a process starts or stops."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A lasting fault. `processes` has the two ends of a link, or the owner of a disk. `ms` is the
    round-trip or sync time, and None for a link that is down."""

    kind: str
    processes: tuple[str, ...]
    ms: int | None = field(default=None, compare=False)

    def __str__(self) -> str:
        """Describe the fault in a sentence for operators."""
        if self.kind == SLOW_DISK:
            return f"the disk of {self.processes[0]} is slow ({self.ms} ms per sync)"
        link = f"the link between {' and '.join(self.processes)}"
        if self.kind == SLOW_LINK:
            return f"{link} is slow ({self.ms} ms per round trip)"
        return f"{link} is down"


class Diagnosis:
    """Tracks faults, and lists them in `problems` once they have persisted. Times are in ms."""

    def __init__(self, timeout_ms: float) -> None:
        """`timeout_ms` is the failure timeout."""
        self._timeout_ms = timeout_ms
        self._since: dict[Problem, float] = {}
        self.problems: tuple[Problem, ...] = ()
        self._reports: Mapping[Name, Vitals] = {}

    def update(self, reports: Mapping[Name, Vitals], now: float) -> None:
        """Recompute `problems` from each process's latest vitals, including this frontend's."""
        self._reports = reports
        found = _problems(reports, SLOW_TIMEOUTS * self._timeout_ms)
        self._since = {problem: self._since.get(problem, now) for problem in found}
        lasting_ms = LASTING_TIMEOUTS * self._timeout_ms
        self.problems = tuple(each for each, at in self._since.items() if now - at >= lasting_ms)

    def only_order_reaches_catalog(self, order: int) -> bool:
        """Whether this frontend has no vitals from any catalog replica, while the order replica
        with the id `order` reports a working link to the catalog's leader."""
        if any(role == CATALOG for role, _ in self._reports):
            return False
        report = self._reports.get((ORDER, order))
        return report is not None and report.other_group_ms < UNREACHABLE

    def leader_reports_outage(self) -> bool:
        """Whether a group's leader reports that the other group is unavailable."""
        leaders = (each for each in self._reports.values() if each.leader == each.replica)
        return any(each.other_group_ms >= UNREACHABLE for each in leaders)

    def obstacle(self, path: Sequence[Name], request_timeout_ms: float) -> str:
        """Why no order succeeds along `path`, from this frontend to the catalog's leader; empty if
        orders can succeed. Only lasting problems count."""
        names = [_text(name) for name in path]
        links = [sorted(ends) for ends in pairwise(names)]
        on_path = [each for each in self.problems if sorted(each.processes) in links]
        if down := next((each for each in on_path if each.kind == LINK_DOWN), None):
            return str(down)
        if not self.problems:
            return ""
        leaders = path[-2:]
        commits_ms = [self._reports[name].commit_ms for name in leaders if name in self._reports]
        latency_ms: float = sum(each.ms or 0 for each in on_path)
        latency_ms += COMMITS_PER_GROUP * sum(ms for ms in commits_ms if ms < UNREACHABLE)
        if latency_ms <= request_timeout_ms:
            return ""
        limit = f"the request timeout of {request_timeout_ms:g} ms"
        return f"slow links or disks delay each order by about {latency_ms:.0f} ms, beyond {limit}"


def _problems(reports: Mapping[Name, Vitals], slow_ms: float) -> Iterator[Problem]:
    times_ms = {
        name: {(link.role, link.replica): link.round_trip_ms for link in vitals.links}
        for name, vitals in reports.items()
    }
    reached = [peer for row in times_ms.values() for peer, ms in row.items() if ms < UNREACHABLE]
    running = {*reports, *reached}
    slow_disks = {name for name, vitals in reports.items() if vitals.sync_ms > slow_ms}
    # A replica that waits for its disk reads its streams late, which looks like a faulty link.
    reliable = reports.keys() - slow_disks
    for name in sorted(slow_disks):
        yield Problem(SLOW_DISK, (_text(name),), round(reports[name].sync_ms))
    suspects = {
        (min(one, other), max(one, other))
        for one in reliable
        for other in running
        if one != other and times_ms[one].get(other, UNREACHABLE) > slow_ms
    }
    for one, other in sorted(suspects):
        if one[0] == other[0] == FRONTEND:
            continue
        ends = [(a, b) for a, b in ((one, other), (other, one)) if a in reliable]
        measured = [times_ms[a].get(b, UNREACHABLE) for a, b in ends]
        names = (_text(one), _text(other))
        if max(measured) >= UNREACHABLE:
            yield Problem(LINK_DOWN, names)
        elif min(measured) > slow_ms and not {one, other} & slow_disks:
            yield Problem(SLOW_LINK, names, round(min(measured)))


def _text(name: Name) -> str:
    return f"{name[0]}-{name[1]}"
