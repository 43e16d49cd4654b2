"""Updates metrics in batches.

A Prometheus observation takes two locks and walks the buckets. Between other work, that code is no
longer in the CPU's caches, and costs several times as much as in a loop.
"""

from __future__ import annotations

import contextlib
from collections import deque
from collections.abc import Callable, Iterable
from typing import Final

from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

MAX_DEFERRED: Final = 512


class DeferredUpdates(Collector):
    """Register it first, so that every scrape sees all updates. Thread-safe."""

    def __init__(self) -> None:
        self._updates: deque[tuple[Callable[[float], None], float]] = deque()

    def add(self, *updates: tuple[Callable[[float], None], float]) -> None:
        """Queue calls such as `(histogram.observe, seconds)`."""
        self._updates.extend(updates)
        if len(self._updates) >= MAX_DEFERRED:
            self.collect()

    def collect(self) -> Iterable[Metric]:
        """Apply the queued updates. This collector has no metrics of its own."""
        with contextlib.suppress(IndexError):  # another thread took the last update
            for _ in range(len(self._updates)):
                update, value = self._updates.popleft()
                update(value)
        return ()
