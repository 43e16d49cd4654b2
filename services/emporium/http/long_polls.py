"""Requests that wait for a result without holding a thread.

A route calls `LongPoll.wait`, which unwinds the request (`Parked`). When the poll ends, the worker
runs the route again from the start, and the route finds its poll with `resumed`.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from emporium.ops.clock import SYSTEM

READ_THREADS: Final = 2
"""A frontend's additional request threads, for the reads that precede long polls."""
_thread = threading.local()


class LongPoll:
    """One waiting request. `body` is its response, or None if there is none yet. Thread-safe."""

    def __init__(self, wait_ms: float, body: bytes | None = None) -> None:
        """The poll ends after `wait_ms` at the latest."""
        self.body = body
        self.until = SYSTEM.now_ms() + wait_ms
        self._lock = threading.Lock()
        self._ended = threading.Event()
        self._callbacks: list[Callable[[LongPoll], object]] = []

    def on_end(self, callback: Callable[[LongPoll], object]) -> None:
        """Call `callback` once, in the thread that ends the poll, or now if it has ended."""
        with self._lock:
            if not self._ended.is_set():
                self._callbacks.append(callback)
                return
        callback(self)

    def end(self) -> None:
        """Stop waiting. Further calls have no effect."""
        with self._lock:
            self._ended.set()
            callbacks, self._callbacks = self._callbacks, []
        for callback in callbacks:
            callback(self)

    def wait(self) -> None:
        """Raises Parked under Emporium's worker. Other servers block until the poll ends."""
        if hasattr(_thread, "poll"):
            raise Parked(self)
        self._ended.wait((self.until - SYSTEM.now_ms()) / 1000)
        self.end()


class Parked(BaseException):
    """The request waits for `poll`. It is not an Exception, so that no error handler catches it."""

    def __init__(self, poll: LongPoll) -> None:
        """The worker takes over `poll`."""
        super().__init__()
        self.poll = poll


@contextmanager
def parking(ended: LongPoll | None) -> Iterator[None]:
    """Allow this thread's request to be parked. `ended` is the poll that it has waited for."""
    _thread.poll = ended
    try:
        yield
    finally:
        del _thread.poll


def resumed() -> LongPoll | None:
    """The poll that this thread's request has already waited for."""
    return getattr(_thread, "poll", None)
