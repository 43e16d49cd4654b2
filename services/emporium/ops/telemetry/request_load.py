"""The load on the public port of this process: requests that wait, requests that are refused, and
whether any thread is free. The worker and the permits count it, the health port shows it."""

from __future__ import annotations

import threading
from typing import Final

from emporium.ops.clock import SYSTEM, Clock

AT_CAPACITY_MS: Final = 2_000.0
"""When requests have waited for a thread for so long without a break, the process is unready."""
REASONS: Final = (
    *("no-permit", "queue-full", "long-wait", "no-thread"),
    *("malformed", "too-large", "slow-request", "slow-reader"),
)


class RequestLoad:
    """Numbers of one process. Safe for several threads."""

    def __init__(self, clock: Clock = SYSTEM) -> None:
        """All numbers are 0."""
        self._clock = clock
        self._lock = threading.Lock()
        self._refused = dict.fromkeys(REASONS, 0)
        self._waiting = 0
        self._unbegun = 0
        self._unbegun_since = 0.0

    def refuse(self, reason: str, count: int = 1) -> None:
        """Count a request that is refused, or whose connection is ended, for one of REASONS."""
        with self._lock:
            self._refused[reason] += count

    def waiting(self, change: int) -> None:
        """Change the number of requests that wait for a permit."""
        with self._lock:
            self._waiting += change

    def handed_over(self) -> None:
        """Count a whole request that is given to the threads."""
        with self._lock:
            if self._unbegun == 0:
                self._unbegun_since = self._clock.now_ms()
            self._unbegun += 1

    def begun(self) -> None:
        """Count a request that a thread has taken."""
        with self._lock:
            self._unbegun -= 1

    def numbers(self) -> dict[str, tuple[int, str]]:
        """Number and meaning, by name."""
        return {
            "requests_waiting": (self._waiting, "Requests queued for a concurrency slot"),
            "requests_without_thread": (self._unbegun, "Received requests waiting for a thread"),
        }

    def refused(self) -> dict[str, int]:
        """How many requests were refused, by reason."""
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
