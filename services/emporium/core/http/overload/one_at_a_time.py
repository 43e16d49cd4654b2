"""Runs the requests of a CPU-heavy route one at a time.

Request threads share the GIL with the event loop, so a dozen busy threads would starve the loop.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.ops.clock import SYSTEM

MAX_WAITING: Final = 64
SELLING_MS: Final = 1_000
MAX_REST_MS: Final = 1_000.0


class OneAtATime:
    """Serializes and throttles the requests of one route."""

    def __init__(self, queue_timeout_ms: float) -> None:
        self._line = RequestPermits(1, queue_timeout_ms, MAX_WAITING).line()
        self._rest_until = 0.0

    @contextmanager
    def slot(self, *, selling: int) -> Iterator[None]:
        """Run the block exclusively. Raises Overloaded.

        `selling` is the Unix time in ms at which an order was last accepted or rejected. If that is
        within `SELLING_MS`, the block starts only after a pause as long as the CPU time of the
        previous block. This leaves CPU time for orders.
        """
        with self._line:
            if SYSTEM.stamp_ms() - selling < SELLING_MS:
                SYSTEM.sleep_ms(self._rest_until - SYSTEM.now_ms())
            began = SYSTEM.processor_ms()
            try:
                yield
            finally:
                used_ms = min(SYSTEM.processor_ms() - began, MAX_REST_MS)
                self._rest_until = SYSTEM.now_ms() + used_ms
