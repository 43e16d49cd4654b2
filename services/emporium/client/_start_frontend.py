"""Chooses the frontend at which a new client starts.

A paused frontend accepts connections but never responds, so each client that starts there waits for
a full timeout. A random choice spreads separate processes over the frontends, and the clients of
one process share a list of unresponsive frontends.
"""

import secrets
import time
from collections.abc import Callable, Sequence
from typing import Final

AVOID_S: Final = 30.0
MAX_REMEMBERED: Final = 1_024


class StartChooser:
    """Remembers the frontends that did not respond. It uses no lock, because a process forked while
    the lock was held would deadlock. A race between threads at worst wastes one attempt."""

    def __init__(self, now_s: Callable[[], float] = time.monotonic) -> None:
        self._now_s = now_s
        self._avoided_until: dict[str, float] = {}

    def choose(self, urls: Sequence[str]) -> int:
        """Return the index of a random frontend, preferring those that have not failed to respond
        in the last `AVOID_S` seconds."""
        now, avoided = self._now_s(), self._avoided_until
        usable = [index for index, url in enumerate(urls) if avoided.get(url, now) <= now]
        chosen = secrets.choice(usable or range(len(urls)))
        # This client now tests a frontend that failed earlier. Other clients keep avoiding that
        # frontend until this client gets a response.
        if urls[chosen] in avoided:
            avoided[urls[chosen]] = now + AVOID_S
        return chosen

    def record(self, url: str, *, responded: bool) -> None:
        """Record whether a frontend responded to an attempt."""
        if responded:
            self._avoided_until.pop(url, None)
            return
        if len(self._avoided_until) >= MAX_REMEMBERED:
            self._avoided_until.clear()
        self._avoided_until[url] = self._now_s() + AVOID_S


PROCESS: Final = StartChooser()
