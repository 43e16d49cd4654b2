"""Tracks the store's other frontends from their reports. This module does no I/O.

The *historian* is the longest-running frontend, which maintains the history of cluster changes
(`history.py`).
"""

import threading
from dataclasses import dataclass

from emporium.core.contracts.messages.frontend_reports import FrontendReport

FRONTEND = "frontend"


@dataclass(slots=True)
class _Peer:
    report: FrontendReport
    received_at: float
    healthy: bool = True


class Peers:
    """The latest report of each other frontend. Thread-safe. Times are monotonic, in ms."""

    def __init__(
        self,
        own: int,
        addresses: tuple[str, ...],
        failure_timeout_ms: float,
        minimum: int = 10_000,
    ) -> None:
        """`addresses` has the public addresses of all frontends by id, including this frontend's.
        The first `minimum` frontends always run. The others may be added, also by an autoscaler."""
        self.own = own
        self.addresses = addresses
        self.minimum = minimum
        self._timeout_ms = failure_timeout_ms
        self._lock = threading.Lock()
        self._peers: dict[int, _Peer] = {}

    @property
    def others(self) -> tuple[int, ...]:
        """The ids of the other frontends, running or not."""
        return tuple(each for each in range(len(self.addresses)) if each != self.own)

    def set_minimum(self, minimum: int) -> None:
        """Change the number of frontends that always run."""
        self.minimum = minimum

    def receive(self, report: FrontendReport, now: float) -> None:
        """Record a report. Reports from unknown frontends are ignored."""
        if report.replica in self.others:
            with self._lock:
                self._peers[report.replica] = _Peer(report, now)

    def disconnected(self, replica: int) -> None:
        """Mark a frontend whose stream has closed as down, until its next report."""
        with self._lock:
            if replica in self._peers:
                self._peers[replica].healthy = False

    def reports(self, now: float) -> dict[int, FrontendReport]:
        """The newest reports of the frontends that are alive."""
        with self._lock:
            return {
                replica: peer.report
                for replica, peer in sorted(self._peers.items())
                if peer.healthy and now - peer.received_at <= self._timeout_ms
            }

    def last_change(self) -> int:
        """The number of the newest cluster history change that any other frontend has reported."""
        with self._lock:
            return max((peer.report.last_change for peer in self._peers.values()), default=0)

    def last_start(self) -> int:
        """The latest start time that any other frontend has reported, or 0."""
        with self._lock:
            return max((peer.report.started for peer in self._peers.values()), default=0)


def historian(own: tuple[int, int], reports: dict[int, FrontendReport]) -> int:
    """The id of the longest-running frontend. `own` is this frontend's (start time, id)."""
    return min([own, *((report.started, replica) for replica, report in reports.items())])[1]
