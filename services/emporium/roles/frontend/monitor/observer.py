"""Observes the cluster for a frontend's history and sales statistics, and reports to its peers.

`tick` processes everything that has arrived since its previous call. It is called four times a
second, and immediately after a change of the cluster view.
"""

import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from typing import Any, Final

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.messages.frontend_reports import (
    FrontendReport,
    HistoryChange,
    HistoryPart,
    SalesSecond,
    ShowHistory,
)
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.roles.frontend.monitor.checks import Verdict
from emporium.roles.frontend.monitor.history import ObservedChange
from emporium.roles.frontend.monitor.outages import (
    STOPPED_MS,
    OutageWatch,
    ended_outages,
    merged,
)
from emporium.roles.frontend.monitor.peers import FRONTEND, Peers
from emporium.roles.frontend.monitor.readiness import DegradedReport
from emporium.roles.frontend.monitor.sales_meter import SalesMeter
from emporium.roles.frontend.monitor.sales_record import WINDOW_MS, Gap, SalesRecord
from emporium.roles.frontend.monitor.saved_history import SavedHistory
from emporium.roles.frontend.monitor.shared_history import PeerLink, SharedHistory
from emporium.roles.frontend.routing.cluster_client import ClusterClient

REPORT_MS: Final = 250.0
_STEP_MS: Final = 1_000
"""If the wall clock moves by more than this against the monotonic clock in one tick, it has
stepped, which means that it was set to a different time."""
_STALL_MS: Final = 1_250
"""If two ticks are further apart than this, the frontend has been paused or starved."""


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
        self.sales = SalesRecord(lambda: cluster.store_delay_ms)
        self._link, self._clock, self._viewers, self._caches = link, clock, viewers, caches
        self._verdict = verdict
        now, stamp = clock.now_ms(), clock.stamp_ms()
        self._wall_ahead_ms = stamp - now
        self._reported_at, self._ticked_at = -REPORT_MS, now
        self._lock = threading.Lock()
        self._seen = 0  # the number of the last processed change of the cluster view
        self._alive: dict[tuple[str, int], bool] = {}  # frontends and caches
        self.selling: Callable[[], bool] = lambda: not cluster.why_not_selling()
        self.saved: SavedHistory | None = SavedHistory()  # None while the supervisor is asked
        self._outages = OutageWatch(cluster, stamp)
        self._shared = SharedHistory(
            cluster, peers, link, self._outages, self.sales, self._states, self._lock, clock
        )
        self.history = self._shared.history
        self._gaps: tuple[Gap, ...] = ()
        self._steps: list[dict[str, Any]] = []  # scenario steps for the next tick

    def observe(self, changes: Iterable[ObservedChange]) -> None:
        """Queue observed changes for the history."""
        self._shared.observe(changes)

    def show_steps(self, steps: list[dict[str, Any]]) -> None:
        """Queue the steps of a running scenario for the event stream."""
        with self._lock:
            self._steps += steps

    def tick(self) -> News:
        """Process new observations and reports, and return the resulting events."""
        now, stamp = self._clock.now_ms(), self._clock.stamp_ms()
        self._follow_clock(now, stamp)
        self._follow_stall(now, stamp)
        reports = self.peers.reports(now)
        self.observe(self._view_changes(stamp))
        self.observe(self._process_changes(reports, stamp))
        blocked = self._cannot_sell(reports)
        self.observe(self._outages.update(stamp, self._decided_at(), blocked=blocked))
        followed = self._shared.followed
        changes = self._shared.update(reports, self.saved, stamp)
        with self._lock:
            if self._shared.followed not in (followed, None):
                self._update_gaps(stamp)  # the gaps of an adopted history are no news
            self.history.expire(stamp)
            self.sales.add(self.peers.own, self.meter.seconds())
            for replica, report in reports.items():
                self.sales.add(replica, report.seconds)
            seconds = self.sales.close(stamp)
            gaps = self._update_gaps(stamp) if changes or seconds else []
            steps, self._steps = self._steps, []
        if self.peers.others and now - self._reported_at >= REPORT_MS:
            self._reported_at = now
            self._report()
        return News(changes, seconds, gaps, steps)

    def stopped_since(self) -> int | None:
        """The start of the current write downtime as Unix time in ms, or None if there is none.
        Downtime means that purchases are waiting and none is accepted or rejected, or that the
        store cannot sell."""
        stamp = self._clock.stamp_ms()
        reports = self.peers.reports(self._clock.now_ms()).values()
        waits = [self.meter.waiting_since(), *(each.waiting_since for each in reports)]
        since = max(self._decided_at(), min(filter(None, waits), default=stamp))
        if stamp - since <= STOPPED_MS + self.cluster.store_delay_ms:
            since = stamp  # a normal wait, not downtime
        if blocked_since := self._outages.since(stamp):
            with self._lock:
                since = min(since, blocked_since, self.history.outage_since() or since)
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
            self._update_gaps(stamp)
        self._outages.restart(stamp)
        self._shared.clock_stepped(step_ms)

    def _follow_stall(self, now: float, stamp: int) -> None:
        """After a stall, the silence of the replicas was no outage."""
        is_stalled, self._ticked_at = now - self._ticked_at > _STALL_MS, now
        if is_stalled:
            self._outages.restart(stamp)
            self._shared.stalled(stamp)

    def _view_changes(self, stamp: int) -> list[ObservedChange]:
        changes = self.cluster.changes(self._seen)
        if changes:
            self._seen = changes[-1].number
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

    # --- outages ---

    def _cannot_sell(self, reports: dict[int, FrontendReport]) -> bool:
        """Whether no purchase can succeed. A leader that only this frontend misses is no outage."""
        if self.selling():
            return False
        led = all(self.cluster.leaders().values())
        return led or all(isinstance(each, DegradedReport) for each in reports.values())

    def _decided_at(self) -> int:
        reports = self.peers.reports(self._clock.now_ms()).values()
        return max([self.meter.decided_at, *(each.decided_at for each in reports)])

    def _update_gaps(self, stamp: int) -> list[Gap]:
        """Recompute the write downtime, and return the periods that are new or have grown."""
        outages = ended_outages((*self.history.known(), *self.history.changes))
        gaps = merged((*self.sales.gaps, *outages))
        before = self._gaps
        self._gaps = tuple(gap for gap in gaps if gap.end >= stamp - WINDOW_MS)
        return [gap for gap in self._gaps if gap not in before]

    # --- the history ---

    def _states(self, stamp: int) -> list[ObservedChange]:
        """The current leaders, and the health of each process."""
        states = []
        alive = {
            (role, replica): up
            for (role, replica), up in self._alive.items()
            if up or role != FRONTEND or replica < self.peers.minimum
        }
        alive[FRONTEND, self.peers.own] = True
        for role, leader in self.cluster.leaders().items():
            replica, epoch = (leader.replica, leader.epoch) if leader else (NO_REPLICA, 0)
            states.append(ObservedChange(stamp, "leader", role, replica, epoch))
            healthy, count = self.cluster.healthy(role), len(self.cluster.addresses(role))
            alive |= {(role, each): each in healthy for each in range(count)}
        return states + [
            ObservedChange(stamp, "healthy" if up else "silent", *who) for who, up in alive.items()
        ]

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

    def take_saved(self, saved: SavedHistory) -> None:
        """Offer the supervisor's copy of the history, in case no other frontend has one."""
        self.saved = saved

    def to_save(self) -> SavedHistory | None:
        """The whole history, if this frontend maintains it."""
        if not (self._shared.is_historian and self.history.began):
            return None
        return SavedHistory(self._clock.stamp_ms(), self.part(0))

    def gaps(self) -> tuple[Gap, ...]:
        """The periods of write downtime that have ended in the last ten minutes."""
        return self._gaps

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
            started=self._shared.started,
            viewers=self._viewers(),
            waiting_since=self.meter.waiting_since(),
            decided_at=self.meter.decided_at,
            last_change=self.history.last_number,
            lost=verdict.lost or 0,
            checked_at=verdict.at or self._shared.started,
            seconds=self.meter.seconds(),
        )
        for replica in self.peers.others:
            self._link.send(replica, report)
