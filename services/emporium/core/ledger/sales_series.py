"""Units sold and revenue over time, as running totals whose differences give any interval."""

from bisect import bisect_left
from itertools import pairwise
from typing import Final

from emporium.core.contracts.messages.reports import Series

MIN_POINTS, MAX_POINTS = 24, 100
_QUARTER_HOUR_S, _DAY_S = 900, 86_400
_STEPS_S: Final = (1, 2, 5, 10, 30, 60, 120, _QUARTER_HOUR_S, 1_800, 3_600, 10_800, 21_600)
EXACT_SECONDS: Final = 120 * (MAX_POINTS + 1)
"""The minimum number of recent one-second samples to keep, which is enough for every series whose
intervals are shorter than a quarter hour. Older samples are merged into quarter hours, because
every time zone's UTC offset is a multiple of a quarter hour."""


class SalesSeries:
    """The running totals of units and revenue, sampled in each second in which they changed."""

    def __init__(self) -> None:
        self.units = self.revenue = 0
        self._samples: list[tuple[int, int, int]] = []  # second, units, revenue
        self._merged = 0  # the number of leading samples that are merged into quarter hours

    def __len__(self) -> int:
        return len(self._samples)

    def add(self, second: int, units: int, revenue: int) -> None:
        """Count a sale, or with negative amounts a cancellation."""
        self.units += units
        self.revenue += revenue
        samples = self._samples
        if samples and samples[-1][0] >= second:
            second = samples.pop()[0]
        samples.append((second, self.units, self.revenue))
        if len(samples) - self._merged >= 2 * EXACT_SECONDS:
            old = slice(self._merged, self._merged + EXACT_SECONDS)
            merged = {each[0] // _QUARTER_HOUR_S: each for each in samples[old]}
            samples[old] = merged.values()
            self._merged += len(merged)

    def rewind(self, now_s: int, back_s: int) -> None:
        """Handle a clock reset that went back by `back_s` seconds to `now_s`. The samples that
        would now lie in the future are moved back too."""
        samples = self._samples
        first = bisect_left(samples, (now_s + 1,))
        earliest = samples[first - 1][0] if first else 0
        samples[first:] = [
            (min(max(second - back_s, earliest), now_s), units, revenue)
            for second, units, revenue in samples[first:]
        ]

    def points(self, now_s: int, last_s: int, utc_offset_s: int) -> Series:
        """Return the units and revenue per interval for the `last_s` seconds until `now_s`, or from
        the first sale to the last if `last_s` is 0. Intervals are aligned with local time, which is
        UTC plus `utc_offset_s`."""
        first, last = now_s - last_s, now_s
        if self._samples and not last_s:
            first, last = self._samples[0][0], self._samples[-1][0]
        days = (last - first) // MAX_POINTS // _DAY_S + 1
        step = next((n for n in _STEPS_S if last - first <= n * MAX_POINTS), days * _DAY_S)
        start = first - (first + utc_offset_s) % step
        count = max((last - start) // step + 1, 0 if last_s else MIN_POINTS)
        totals = [self._before(start + n * step) for n in range(count + 1)]
        return Series(start, step, tuple((b[1] - a[1], b[2] - a[2]) for a, b in pairwise(totals)))

    def _before(self, second: int) -> tuple[int, int, int]:
        place = bisect_left(self._samples, (second,))
        return self._samples[place - 1] if place else (0, 0, 0)
