"""Write downtime: the time between consecutive successful purchases of any client.

Results have the unit of the timestamps that were passed in.
"""

import math
from collections.abc import Iterable


class Downtime:
    """Accumulates the times of successful purchases, in ascending order. Not thread-safe."""

    def __init__(self, begin: float, keep_from: float = math.inf) -> None:
        """Measure from `begin`. Intervals of at least `keep_from` are listed in `intervals`."""
        self.intervals: list[tuple[float, float]] = []
        self._keep_from = keep_from
        self._last = begin
        self._longest = 0.0

    def record(self, at: float) -> None:
        """End the current interval, because a purchase succeeded or the measurement ended."""
        if at - self._last >= self._keep_from:
            self.intervals.append((self._last, at))
        self._longest, self._last = self.longest(at), at

    def longest(self, now: float | None = None) -> float:
        """The longest time without a purchase. With `now`, the time since the last purchase counts
        too."""
        return self._longest if now is None else max(self._longest, now - self._last)


def measure(times: Iterable[float], keep_from: float = math.inf) -> Downtime:
    """Measure the intervals between the purchase `times`, which need not be sorted."""
    first, *rest = sorted(times) or [0.0]
    downtime = Downtime(first, keep_from)
    for at in rest:
        downtime.record(at)
    return downtime


def longest_gap(times: Iterable[float], begin: float, end: float) -> float:
    """The longest interval without a purchase that overlaps [begin, end]. It may extend to the last
    purchase before `begin` or the first purchase after `end`. If there is no such purchase, it is
    cut off at `begin` or `end`."""
    found = list(times)
    first = max((at for at in found if at <= begin), default=begin)
    last = min((at for at in found if at >= end), default=end)
    return measure([first, *(at for at in found if first < at < last), last]).longest()
