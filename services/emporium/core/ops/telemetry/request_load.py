"""Tracks the load on the public port: waiting requests, rejected requests and busy threads.

The HTTP worker and the concurrency limiter (`RequestPermits`) update the counts, and the health
port reports them.
"""

import threading
from typing import Final

from emporium.core.ops.clock import SYSTEM, Clock

AT_CAPACITY_MS: Final = 2_000.0
"""The process is unready once requests have been waiting for a thread continuously for this
long."""
REASONS: Final = (
    *("no-permit", "queue-full", "long-wait", "no-thread"),
    *("malformed", "too-large", "slow-request", "slow-reader"),
)


class RequestLoad:
    """The load counters of one process. Thread-safe."""

    def __init__(self, clock: Clock = SYSTEM) -> None:
        self._clock = clock
        self._lock = threading.Lock()
        self._refused = dict.fromkeys(REASONS, 0)
        self._waiting = 0
        self._unbegun = 0
        self._unbegun_since = 0.0

    def refuse(self, reason: str, count: int = 1) -> None:
        """Count requests that were rejected or disconnected for one of `REASONS`."""
        with self._lock:
            self._refused[reason] += count

    def waiting(self, change: int) -> None:
        """Change the number of requests that wait for a concurrency slot."""
        with self._lock:
            self._waiting += change

    def handed_over(self) -> None:
        """Count a fully received request that is queued for a thread."""
        with self._lock:
            if self._unbegun == 0:
                self._unbegun_since = self._clock.now_ms()
            self._unbegun += 1

    def begun(self) -> None:
        """Record that a thread has started a queued request."""
        with self._lock:
            self._unbegun -= 1

    def numbers(self) -> dict[str, tuple[int, str]]:
        """The value and help text of each gauge, by name."""
        return {
            "requests_waiting": (self._waiting, "Requests queued for a concurrency slot"),
            "requests_without_thread": (self._unbegun, "Received requests waiting for a thread"),
        }

    def refused(self) -> dict[str, int]:
        """How many requests were rejected, by reason."""
        with self._lock:
            return dict(self._refused)

    def unready(self) -> str:
        """Why this process should get no more requests; empty when it has free threads."""
        with self._lock:
            since = self._unbegun_since
            at_capacity = self._unbegun > 0 and self._clock.now_ms() - since > AT_CAPACITY_MS
        return "all request threads are busy" if at_capacity else ""


REQUEST_LOAD = RequestLoad()
"""The load of this process."""
