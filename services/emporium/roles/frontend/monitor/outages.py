"""Finds the periods in which the store could not sell, whether or not anyone was buying.

The historian records each period in the cluster history, as an `outage` and a `recovery`. These
periods complement the gaps that waiting purchases measure (`sales_record.py`). This module does no
I/O, and its times are Unix times in ms.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages.frontend_reports import HistoryChange
from emporium.roles.frontend.monitor.history import OUTAGE, RECOVERY, History, ObservedChange
from emporium.roles.frontend.monitor.peers import FRONTEND
from emporium.roles.frontend.monitor.sales_record import Gap
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.view import ObservedLeader

STOPPED_MS: Final = 450
"""The write downtime after which the store counts as stopped. It is the shortest downtime that is
recorded (`sales_record.SHORTEST_GAP_MS`) plus `observer.REPORT_MS`, because this frontend can learn
of another frontend's purchases that much later."""


class OutageWatch:
    """Follows whether the store can sell, as one frontend sees it.

    A failed leader is noticed only after the failure timeout, so its outage is dated back to its
    last heartbeat. No outage starts before the last purchase that any frontend has decided."""

    def __init__(self, cluster: ClusterClient, now: int) -> None:
        self._cluster = cluster
        self.blocked, self._changed_at = True, now
        self._watching_since = now
        self._decided_at, self._was_stopped = 0, False
        self._leaders: dict[str, ObservedLeader] = {}  # the last known leader of each group
        self._lost_at: dict[str, int] = {}  # the last heartbeat of a leader without a successor

    def update(self, now: int, decided_at: int, *, blocked: bool) -> list[ObservedChange]:
        """Record whether the store is unable to sell. Returns the outage of a failover that has
        ended before the store was seen to be blocked."""
        self._decided_at = decided_at
        replaced_at = max(self._follow_leaders(now), decided_at)
        missed = not (blocked or self._was_stopped) and now - replaced_at > STOPPED_MS
        if blocked != self.blocked:
            since = min(self._lost_at.values(), default=now) if blocked else now
            self.blocked, self._changed_at = blocked, since
        self._was_stopped = bool(self.since(now))
        return [outage(replaced_at), recovery(now)] if missed else []

    def _follow_leaders(self, now: int) -> int:
        """Return the last heartbeat of a leader that has just been replaced, or else `now`."""
        replaced_at = now
        for role, leader in self._cluster.leaders().items():
            old = self._leaders.get(role)
            if old and old != leader and role not in self._lost_at:
                silence_ms = self._silence_ms(role, old) if old.via == NO_REPLICA else 0
                self._lost_at[role] = max(now - silence_ms, self._watching_since)
            if leader:
                self._leaders[role], lost_at = leader, self._lost_at.pop(role, now)
                if leader != old:
                    replaced_at = min(replaced_at, lost_at)
        return replaced_at

    def _silence_ms(self, role: str, leader: ObservedLeader) -> int:
        rows = {(row["role"], row["id"]): row for row in self._cluster.rows()}
        return round(float(str(rows[role, leader.replica]["last_heartbeat_ms"] or 0)))

    def restart(self, now: int) -> None:
        """Forget the times from before a jump of the wall clock, or a stall of this frontend."""
        self._changed_at = self._watching_since = now
        self._lost_at = dict.fromkeys(self._lost_at, now)

    def since(self, now: int) -> int:
        """Since when the store cannot sell, or 0 unless that has lasted for `STOPPED_MS`."""
        since = max(self._changed_at, self._decided_at)
        return since if self.blocked and now - since > STOPPED_MS else 0

    def changes(self, history: History, now: int) -> list[ObservedChange]:
        """The change that brings the history up to date, if any. Comparing states lets a historian
        end an outage that its predecessor has started."""
        started = history.outage_since()
        if not started:
            return [outage(max(since, history.began))] if (since := self.since(now)) else []
        if not self.blocked:
            return [recovery(max(self._changed_at, started))]
        return [recovery(self._decided_at)] if self._decided_at > started else []


def outage(at: int) -> ObservedChange:
    """The change that starts an outage."""
    return ObservedChange(at, OUTAGE, "store", -1)


def recovery(at: int) -> ObservedChange:
    """The change that ends an outage."""
    return ObservedChange(at, RECOVERY, "store", -1)


def paused_outages(history: History, added: list[HistoryChange], own: int) -> list[ObservedChange]:
    """The outages that `added` ends, in which the frontend `own` was paused and no other frontend
    was running."""
    if not any(each.role == FRONTEND for each in added):
        return []
    changes = [each for each in (*history.known(), *history.changes) if each.role == FRONTEND]
    frontends = {own, *(each.replica for each in changes if each.replica != NO_REPLICA)}
    stopped_at: dict[int, int] = {}
    found = []
    for each in sorted(changes, key=lambda each: each.at):
        if each.what == "pause" or (each.what in ("kill", "silent") and each.replica != own):
            stopped_at.setdefault(each.replica, each.at)
        elif each.what in ("resume", "start", "healthy"):
            if stopped_at.keys() == frontends and each in added:
                since = max(stopped_at.values())
                if each.at - since > STOPPED_MS:
                    found += [outage(since), recovery(each.at)]
            stopped_at.pop(each.replica, None)
    return found


def ended_outages(changes: Iterable[HistoryChange]) -> Iterator[Gap]:
    """The outages that both start and end in `changes`."""
    start = 0
    for each in changes:
        if each.what == OUTAGE:
            start = min(start or each.at, each.at)
        elif each.what == RECOVERY:
            if 0 < start < each.at:
                yield Gap(start, each.at)
            start = 0


def merged(gaps: Iterable[Gap]) -> tuple[Gap, ...]:
    """Sort periods by their start, and join the periods that overlap."""
    found: list[Gap] = []
    for gap in sorted(gaps, key=lambda each: each.start):
        if found and gap.start < found[-1].end:
            found[-1] = Gap(found[-1].start, max(found[-1].end, gap.end))
        else:
            found.append(gap)
    return tuple(found)
