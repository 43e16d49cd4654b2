"""Maintains a frontend's cluster history and sales statistics, and shares them with its peers.

`tick` processes everything that has arrived since its previous call. It is called four times a
second, and immediately after a change of the cluster view.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from typing import Any, Final, Protocol

from emporium.core.contracts.messages.frontend_reports import (
    FrontendReport,
    HistoryChange,
    HistoryPart,
    SalesSecond,
    ShowHistory,
)
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.errors import EmporiumError
from emporium.roles.frontend.monitor.checks import Verdict
from emporium.roles.frontend.monitor.history import History, ObservedChange
from emporium.roles.frontend.monitor.peers import FRONTEND, Peers, historian
from emporium.roles.frontend.monitor.sales_meter import SalesMeter
from emporium.roles.frontend.monitor.sales_record import Gap, SalesRecord
from emporium.roles.frontend.routing.cluster_client import ClusterClient

HEARING_MS: Final = 1_000.0
"""How long a new frontend waits for reports from other frontends before it may start a history."""
BEGINNING_MS: Final = 10_000.0
"""After this time, a history starts even if a group has no leader or a replica is silent."""
FETCH_MS: Final = 300.0
REPORT_MS: Final = 250.0
BACKLOG: Final = 256
BACKLOG_MS: Final = 10_000
"""How long a frontend keeps its own observations, in case it becomes the historian: the
longest-running frontend, which maintains the shared history (`history.py`)."""
_STEP_MS: Final = 1_000
"""If the wall clock moves by more than this against the monotonic clock in one tick, it has
stepped, which means that it was set to a different time."""
STOPPED_MS: Final = 450
"""The write downtime after which the store counts as stopped. It is the shortest downtime that is
recorded (`sales_record.SHORTEST_GAP_MS`) plus `REPORT_MS`, because this frontend can learn of
another frontend's purchases that much later."""


class PeerLink(Protocol):
    """The streams to the other frontends."""

    def send(self, replica: int, report: FrontendReport) -> None:
        """Send this frontend's report to the frontend with the id `replica`, without waiting."""

    def fetch(self, replica: int, wanted: ShowHistory, timeout_ms: float) -> object:
        """Request the history from another frontend. Raises EmporiumError."""


class NoPeers:
    """The `PeerLink` of a store's only frontend."""

    def send(self, replica: int, report: FrontendReport) -> None:
        """Send nothing."""

    def fetch(self, replica: int, wanted: ShowHistory, timeout_ms: float) -> object:
        """Return nothing."""


@dataclass(frozen=True, slots=True)
class News:
    """The events that one tick has produced."""

    changes: list[HistoryChange] = field(default_factory=list)
    seconds: list[SalesSecond] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    steps: list[dict[str, Any]] = field(default_factory=list)


class ClusterObserver:
    """Keeps the store's history and sales statistics at one frontend. Thread-safe, but only one
    thread may call `tick`."""

    def __init__(
        self,
        cluster: ClusterClient,
        meter: SalesMeter,
        peers: Peers,
        link: PeerLink,
        verdict: Callable[[], Verdict],
        clock: Clock = SYSTEM,
        viewers: Callable[[], int] = lambda: 0,
        caches: int = 0,
    ) -> None:
        """`verdict` returns this frontend's check results, and `viewers` its number of open event
        streams. `caches` is the number of cache processes."""
        self.cluster, self.meter, self.peers = cluster, meter, peers
        self.history, self.sales = History(), SalesRecord(lambda: cluster.store_delay_ms)
        self._link, self._clock, self._viewers, self._caches = link, clock, viewers, caches
        self._verdict = verdict
        self._started, self._began = clock.stamp_ms(), clock.now_ms()
        self._wall_ahead_ms = self._started - self._began
        self._reported_at = -REPORT_MS
        self._lock = threading.Lock()
        self._backlog: deque[ObservedChange] = deque(maxlen=BACKLOG)
        self._seen = 0  # the number of the last processed change of the cluster view
        self._followed: tuple[int, int] | None = None  # the historian's id and start time
        self._alive: dict[tuple[str, int], bool] = {}  # frontends and caches
        self._no_leader_since = 0
        self._steps: list[dict[str, Any]] = []  # scenario steps for the next tick

    def observe(self, changes: Iterable[ObservedChange]) -> None:
        """Queue observed changes for the history."""
        with self._lock:
            self._backlog.extend(changes)

    def show_steps(self, steps: list[dict[str, Any]]) -> None:
        """Queue the steps of a running scenario for the event stream."""
        with self._lock:
            self._steps += steps

    def tick(self) -> News:
        """Process new observations and reports, and return the resulting events."""
        now, stamp = self._clock.now_ms(), self._clock.stamp_ms()
        self._follow_clock(now, stamp)
        reports = self.peers.reports(now)
        self.observe(self._view_changes(stamp))
        self.observe(self._process_changes(reports, stamp))
        changes = self._keep_history(reports, now, stamp)
        with self._lock:
            self.history.expire(stamp)
            self.sales.add(self.peers.own, self.meter.seconds())
            for replica, report in reports.items():
                self.sales.add(replica, report.seconds)
            seconds, gaps = self.sales.close(stamp)
            steps, self._steps = self._steps, []
        if self.peers.others and now - self._reported_at >= REPORT_MS:
            self._reported_at = now
            self._report()
        return News(changes, seconds, gaps, steps)

    def stopped_since(self) -> int | None:
        """The start of the current write downtime as Unix time in ms, or None if there is none.
        Downtime means that purchases are waiting and none is accepted or rejected, or that a group
        has no leader."""
        stamp = self._clock.stamp_ms()
        reports = self.peers.reports(self._clock.now_ms()).values()
        waits = [self.meter.waiting_since(), *(each.waiting_since for each in reports)]
        decided = max([self.meter.decided_at, *(each.decided_at for each in reports)])
        since = max(decided, min(filter(None, waits), default=stamp))
        if stamp - since <= STOPPED_MS + self.cluster.store_delay_ms:
            since = stamp  # a normal wait, not downtime
        since = min(since, self._no_leader_since or since)
        return since if stamp - since > STOPPED_MS else None

    def checks(self) -> Verdict:
        """This frontend's check results, with `lost` (the number of acknowledged orders that the
        ledger lacks) summed over all frontends. `at` is the oldest of the frontends' last check
        times."""
        own, reports = self._verdict(), self.peers.reports(self._clock.now_ms()).values()
        if own.at is None or own.lost is None:
            return own
        lost = own.lost + sum(each.lost for each in reports)
        return replace(own, lost=lost, at=min([own.at, *(each.checked_at for each in reports)]))

    # --- observing ---

    def _follow_clock(self, now: float, stamp: int) -> None:
        """Detect and handle a step of the wall clock. Otherwise a backward step would freeze the
        statistics, and a forward step would look like write downtime."""
        step_ms, self._wall_ahead_ms = round(stamp - now - self._wall_ahead_ms), stamp - now
        if abs(step_ms) <= _STEP_MS:
            return
        self.meter.clock_stepped()
        with self._lock:
            self.sales.clock_stepped(stamp)
            self.history.clock_stepped(stamp)
        self._no_leader_since = 0
        # Move this frontend's start time back with the clock. Otherwise a frontend that starts
        # after the step would appear older, and become the historian.
        self._started += min(step_ms, 0)

    def _view_changes(self, stamp: int) -> list[ObservedChange]:
        changes = self.cluster.changes(self._seen)
        if changes:
            self._seen = changes[-1].number
        led = all(self.cluster.leaders().values())
        self._no_leader_since = 0 if led else self._no_leader_since or stamp
        # Each frontend chooses its own route to a leader, but all share the history. A `route`
        # change therefore names its frontend.
        details = {"route": f"from {FRONTEND}-{self.peers.own}"}
        return [
            ObservedChange(
                stamp, each.what, each.role, each.replica, each.epoch, details.get(each.what, "")
            )
            for each in changes
        ]

    def _process_changes(
        self, reports: dict[int, FrontendReport], stamp: int
    ) -> list[ObservedChange]:
        """Return a change for each frontend or cache that came up or went down since the last tick.
        `_view_changes` reports the same for replicas."""
        alive = {(FRONTEND, replica): replica in reports for replica in self.peers.others}
        for replica in range(self._caches):
            alive["cache", replica] = self.cluster.connected("cache", replica)
        before, self._alive = self._alive, alive
        return [
            ObservedChange(stamp, "healthy" if now else "silent", *who)
            for who, now in alive.items()
            if who in before and before[who] != now
        ]

    # --- the history ---

    def _keep_history(
        self, reports: dict[int, FrontendReport], now: float, stamp: int
    ) -> list[HistoryChange]:
        own = (self._started, self.peers.own)
        kept_by = historian(own, reports)
        if kept_by != self.peers.own:
            with self._lock:
                while self._backlog and self._backlog[0].at < stamp - BACKLOG_MS:
                    self._backlog.popleft()
            return self._follow(reports[kept_by])
        with self._lock:
            if not self.history.began:
                self._begin(now - self._began, stamp)
                return []
            backlog = list(self._backlog)
            self._backlog.clear()
            if self._followed is not None:  # take over from the previous historian
                self._followed = None
                backlog = self.history.missing(backlog)
                self.history.last_number = max(self.history.last_number, self.peers.last_change())
            return self.history.add(sorted(backlog, key=lambda each: each.at))

    def _begin(self, age_ms: float, stamp: int) -> None:
        """Start a history once the cluster is up, and discard the changes seen during startup."""
        leaders = self.cluster.leaders()
        healthy = {role: self.cluster.healthy(role) for role in leaders}
        complete = all(leaders.values()) and all(
            len(healthy[role]) == len(self.cluster.addresses(role)) for role in leaders
        )
        if age_ms < HEARING_MS or (age_ms < BEGINNING_MS and not complete):
            return
        self._backlog.clear()
        known = [
            ObservedChange(stamp, "leader", role, leader.replica, leader.epoch)
            for role, leader in leaders.items()
            if leader is not None
        ]
        alive = dict(self._alive) | {(FRONTEND, self.peers.own): True}
        for role, there in healthy.items():
            count = len(self.cluster.addresses(role))
            alive |= {(role, replica): replica in there for replica in range(count)}
        known += [
            ObservedChange(stamp, "healthy" if up else "silent", *who) for who, up in alive.items()
        ]
        self.history.begin(stamp, known)

    def _follow(self, report: FrontendReport) -> list[HistoryChange]:
        """Fetch the historian's new changes, or its whole history if the historian has changed."""
        kept_by = (report.replica, report.started)
        known = self._followed == kept_by
        if known and report.last_change <= self.history.last_number:
            return []
        after = self.history.last_number if known else 0
        try:
            part = self._link.fetch(report.replica, ShowHistory(after), FETCH_MS)
        except EmporiumError:
            return []  # the next tick tries again
        if not isinstance(part, HistoryPart) or not part.began:
            return []
        with self._lock:
            if known:
                return self.history.follow(part.changes)
            last = self.history.last_number
            if not self.history.began:
                self._backlog.clear()  # observations caused by this frontend's own startup
                self.sales.begin(part.seconds)
            self.history.take_over(part)
            self._followed = kept_by
            return list(self.history.after(last))

    def part(self, after: int) -> HistoryPart:
        """Return the changes of the cluster history with numbers above `after`. If `after` is 0,
        the result also has the state before the first change, and the sales statistics."""
        with self._lock:
            complete = after == 0
            return HistoryPart(
                self.history.began,
                self.history.known() if complete else (),
                self.history.after(after),
                tuple(self.sales.seconds) if complete else (),
            )

    def gaps(self) -> tuple[Gap, ...]:
        """The periods of write downtime in the last ten minutes."""
        with self._lock:
            return tuple(self.sales.gaps)

    def gap_seconds(self) -> dict[str, float]:
        """The current write downtime and the longest of the last ten minutes, by metric name."""
        now = self._clock.stamp_ms()
        current = now - (self.stopped_since() or now)
        longest = max([current, *(gap.end - gap.start for gap in self.gaps())])
        return {"gap_seconds": current / 1000, "longest_gap_seconds": longest / 1000}

    def _report(self) -> None:
        verdict = self._verdict()
        report = FrontendReport(
            replica=self.peers.own,
            started=self._started,
            viewers=self._viewers(),
            waiting_since=self.meter.waiting_since(),
            decided_at=self.meter.decided_at,
            last_change=self.history.last_number,
            lost=verdict.lost or 0,
            checked_at=verdict.at or self._started,
            seconds=self.meter.seconds(),
        )
        for replica in self.peers.others:
            self._link.send(replica, report)
