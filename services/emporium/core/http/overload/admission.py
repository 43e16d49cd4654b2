"""Admission control: queues a request for a permit (`request_queue.py`) before its handler runs.

A permit is a slot under the limit on concurrent calls to other processes. Under overload, most
waiting requests time out. Such a request is cheap here, because only its headers have been parsed,
and it has neither a task nor a timer.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

from emporium.core.http.overload.request_queue import Line, QueuedRequest
from emporium.core.ops.errors import Overloaded

SWEEP_MS: Final = 20.0
"""The minimum interval between checks for timed-out requests, which are rejected in batches."""


class Admission[T]:
    """Admits requests through one queue (`line`). This class is not thread-safe, so the queue's
    permits must be released only on the event loop."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        line: Line,
        start: Callable[[T, QueuedRequest], object],
        reject: Callable[[list[T], Overloaded], object],
    ) -> None:
        """`start` is called with a request and its permit, and must call the permit's `end`."""
        self._loop, self._line, self._start, self._reject = loop, line, start, reject
        self._waiting: deque[tuple[T, QueuedRequest]] = deque()
        self._starting = self._sweeping = False

    def add(self, request: T) -> None:
        """Queue a request. It starts once it has a permit, and is rejected if the queue is full or
        its wait times out."""
        permit = QueuedRequest(self._granted)
        if not self._line.request(permit):
            self._reject([request], self._line.rejection("queue-full"))
            return
        self._waiting.append((request, permit))
        if permit.granted:
            self._granted(permit)
        elif not self._sweeping:
            self._sweep_later()

    def _granted(self, _permit: QueuedRequest) -> None:
        if not self._starting:
            self._starting = True
            self._loop.call_soon(self._start_granted)

    def _start_granted(self) -> None:
        """Start the requests that have a permit. A permit that is released during this call is used
        in the next iteration of the loop."""
        self._starting, waiting, granted = False, self._waiting, []
        while waiting and waiting[0][1].granted:
            granted.append(waiting.popleft())
        for request, permit in granted:
            self._start(request, permit)

    def _sweep_later(self) -> None:
        self._sweeping = bool(self._waiting)
        if self._sweeping:
            wait_ms = self._waiting[0][1].until - self._line.now_ms()
            self._loop.call_later(max(wait_ms, SWEEP_MS) / 1000, self._sweep)

    def _sweep(self) -> None:
        self._start_granted()
        waiting, now, late = self._waiting, self._line.now_ms(), []
        while waiting and waiting[0][1].expire(now):
            late.append(waiting.popleft()[0])
        self._sweep_later()
        if late:
            self._reject(late, self._line.rejection("long-wait", len(late)))
