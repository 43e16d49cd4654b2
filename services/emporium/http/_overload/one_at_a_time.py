"""Bounds the share of a route that computes for long in a request thread.

Threads share the interpreter with the event loop, so a dozen of them would leave it almost no time.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from emporium.http._overload.request_queue import RequestPermits
from emporium.ops.clock import SYSTEM

MAX_WAITING: Final = 64
SELLING_MS: Final = 1_000
MAX_REST_MS: Final = 1_000.0


class OneAtATime:
    """The turns of one route."""

    def __init__(self, queue_timeout_ms: float) -> None:
        self._line = RequestPermits(1, queue_timeout_ms, MAX_WAITING).line()
        self._rest_until = 0.0

    @contextmanager
    def turn(self, *, selling: int) -> Iterator[None]:
        """Raises Overloaded. While orders are decided, the newest at the wall clock time `selling`,
        a turn begins with a rest as long as the CPU time of the previous turn."""
        with self._line:
            if SYSTEM.stamp_ms() - selling < SELLING_MS:
                SYSTEM.sleep_ms(self._rest_until - SYSTEM.now_ms())
            began = SYSTEM.processor_ms()
            try:
                yield
            finally:
                used_ms = min(SYSTEM.processor_ms() - began, MAX_REST_MS)
                self._rest_until = SYSTEM.now_ms() + used_ms
