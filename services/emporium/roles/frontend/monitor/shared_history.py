"""Keeps one frontend's copy of the cluster history (`history.py`) in step with the other copies.

The historian adds its own observations to the history, and every other frontend fetches the changes
from the historian. This module decides which of the two this frontend does.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterable
from typing import Final, Protocol

from emporium.core.contracts.messages.frontend_reports import (
    FrontendReport,
    HistoryChange,
    HistoryPart,
    ShowHistory,
)
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.clock import Clock
from emporium.core.ops.errors import EmporiumError
from emporium.roles.frontend.monitor.controls import OF_PROCESSES
from emporium.roles.frontend.monitor.history import History, ObservedChange
from emporium.roles.frontend.monitor.outages import (
    OutageWatch,
    outage,
    paused_outages,
)
from emporium.roles.frontend.monitor.peers import FRONTEND, Peers, historian
from emporium.roles.frontend.monitor.sales_record import SalesRecord
from emporium.roles.frontend.monitor.saved_history import SavedHistory
from emporium.roles.frontend.routing.cluster_client import ClusterClient

HEARING_MS: Final = 1_000.0
"""How long a new frontend waits for reports from other frontends before it may start a history."""
BEGINNING_MS: Final = 10_000.0
"""After this time, a history starts even if a group has no leader or a replica is silent."""
FETCH_MS: Final = 300.0
BACKLOG: Final = 256
BACKLOG_MS: Final = 10_000
"""How long a frontend keeps its own observations, in case it becomes the historian: the
longest-running frontend, which maintains the shared history (`history.py`)."""


class PeerLink(Protocol):
    """The streams to the other frontends."""

    def send(self, replica: int, report: FrontendReport) -> None:
        """Send this frontend's report to the frontend with the id `replica`, without waiting."""

    def fetch(self, replica: int, wanted: ShowHistory, timeout_ms: float) -> object:
        """Request the history from another frontend. Raises EmporiumError."""


class SharedHistory:
    """One frontend's part in maintaining the history. Any thread may call `observe`, and only one
    thread may call the other methods."""

    def __init__(
        self,
        cluster: ClusterClient,
        peers: Peers,
        link: PeerLink,
        outages: OutageWatch,
        sales: SalesRecord,
        states: Callable[[int], list[ObservedChange]],
        lock: threading.Lock,
        clock: Clock,
    ) -> None:
        """`states` returns the current leaders and process health, stamped with the given time.
        `lock` guards `history` and `sales`."""
        self.history = History()
        self.is_historian = False
        self.started = clock.stamp_ms()  # the frontend with the lowest value is the historian
        self._cluster, self._peers, self._link = cluster, peers, link
        self._outages, self._sales, self._states = outages, sales, states
        self._lock, self._clock, self._began = lock, clock, clock.now_ms()
        self._backlog: deque[ObservedChange] = deque(maxlen=BACKLOG)
        self.followed: tuple[int, int] | None = None  # the historian's id and start time

    def observe(self, changes: Iterable[ObservedChange]) -> None:
        """Queue observed changes for the history."""
        with self._lock:
            self._backlog.extend(changes)

    def clock_stepped(self, step_ms: int) -> None:
        """Move this frontend's start time back with the wall clock. Otherwise a frontend that
        starts after the step would appear older, and become the historian."""
        self.started += min(step_ms, 0)

    def stalled(self, stamp: int) -> None:
        """Count as a new frontend, in order to adopt the history that another frontend has
        continued during this frontend's stall."""
        if self._peers.last_change() >= self.history.last_number:
            self.started = stamp

    def update(
        self, reports: dict[int, FrontendReport], saved: SavedHistory | None, stamp: int
    ) -> list[HistoryChange]:
        """Maintain or follow the history, and return its new changes. `saved` is the supervisor's
        copy, or None until it has answered."""
        if self._outages.blocked and not reports:
            self._defer_to_peers()
        own = (self.started, self._peers.own)
        kept_by = historian(own, reports)
        self.is_historian = kept_by == self._peers.own
        if not self.is_historian:
            with self._lock:
                while self._backlog and self._backlog[0].at < stamp - BACKLOG_MS:
                    self._backlog.popleft()
            return self._follow(reports[kept_by])
        with self._lock:
            if not self.history.began:
                return self._begin(saved, stamp)
            backlog = list(self._backlog)
            self._backlog.clear()
            if self.followed is not None:  # take over from the previous historian
                self.followed = None
                backlog = self.history.missing(backlog)
                self.history.last_number = max(self.history.last_number, self._peers.last_change())
            added = self.history.add(sorted(backlog, key=lambda each: each.at))
            added += self.history.add(paused_outages(self.history, added, self._peers.own))
            return added + self.history.add(self._outages.changes(self.history, stamp))

    def _begin(self, saved: SavedHistory | None, stamp: int) -> list[HistoryChange]:
        """Continue the saved history, or start a history once the cluster is up. The changes seen
        during startup are discarded."""
        age_ms = self._clock.now_ms() - self._began
        if age_ms < HEARING_MS:
            return []
        if saved and saved.part.began:
            return self._resume(saved, stamp)
        complete = not self._outages.blocked and all(
            len(self._cluster.healthy(role)) == len(self._cluster.addresses(role))
            for role in GROUPS
        )
        if age_ms >= BEGINNING_MS or (complete and saved is not None):
            self._backlog.clear()
            self.history.begin(stamp, self._states(stamp))
        return []

    def _resume(self, saved: SavedHistory, stamp: int) -> list[HistoryChange]:
        """Continue a history that no frontend has maintained since `saved.at`. That time was an
        outage, in which only the supervisor saw what happened."""
        history = self.history
        history.take_over(saved.part)
        self._sales.begin(saved.part.seconds)
        actions = history.missing(
            each for each in self._backlog if each.what in OF_PROCESSES and each.at > history.began
        )
        self._backlog.clear()
        kills = (each.at for each in actions if (each.what, each.role) == ("kill", FRONTEND))
        stopped = max(saved.at, min(kills, default=0))
        changes = [*actions, ObservedChange(stopped, "silent", FRONTEND, self._peers.own)]
        if not history.outage_since():
            changes.append(outage(stopped))
        added = history.add(sorted(changes, key=lambda each: each.at))
        added += history.add(history.differing(self._states(stamp)))
        return added + history.add(self._outages.changes(self.history, stamp))

    def _follow(self, report: FrontendReport) -> list[HistoryChange]:
        """Fetch the historian's new changes, or its whole history if the historian has changed."""
        kept_by = (report.replica, report.started)
        known = self.followed == kept_by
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
                self._sales.begin(part.seconds)
            self.history.take_over(part)
            self.followed = kept_by
            return list(self.history.after(last))

    def _defer_to_peers(self) -> None:
        """A frontend that can neither sell nor hear another frontend may be isolated, so it counts
        as younger than the frontends that it has known. If one of them kept running, its history
        replaces this one after the partition. A frontend that starts later is still younger.

        Each call adds 1 ms, so if several frontends were isolated, the history with the shortest
        outage remains."""
        if last_start := self._peers.last_start():
            self.started = max(self.started, last_start) + 1
