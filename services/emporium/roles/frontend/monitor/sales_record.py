"""Sums the reports of all frontends into the store's sales statistics for the last ten minutes.

A second is *closed* shortly after its end, when every frontend has had time to report it. Its
figures are then final. A *gap* is a period of write downtime: clients were waiting, and no frontend
accepted or rejected a purchase. It is found when the second of its end is closed, or the next one.
All frontends sum the same reports, so they show the same figures. This module does no I/O.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from emporium.core.contracts.messages.frontend_reports import SalesSecond
from emporium.roles.frontend.monitor.latencies import percentile, total
from emporium.roles.frontend.monitor.sales_meter import SECOND_MS

WINDOW_MS: Final = 600_000
CLOSING_MS: Final = 1_500
"""The delay between the end of a second and its closing."""
SHORTEST_GAP_MS: Final = 200
SURE_GAP_MS: Final = 1_000
LATENCIES_IN_GAP: Final = 3
"""A gap must also last this many median purchase latencies, so that a slow machine does not look
like downtime. That threshold is capped at `SURE_GAP_MS`."""
_OVERTAKEN_MS: Final = 200
"""How long a purchase that waits through a gap may be overtaken by others, on either side of it. A
purchase that is overtaken for longer was stuck while the store was selling."""
RATE_SECONDS: Final = 3
LATENCY_SECONDS: Final = 10
MOST_GAPS: Final = 256


@dataclass(frozen=True, slots=True)
class Gap:
    """A period of write downtime, as Unix times in ms."""

    start: int
    end: int


class SalesRecord:
    """Sums the per-second statistics of all frontends. Callers hold a lock."""

    def __init__(self, store_delay_ms: Callable[[], int] = lambda: 0) -> None:
        """`store_delay_ms` returns the simulated storage latency that every purchase incurs. It is
        added to the minimum length of a gap."""
        self._store_delay_ms = store_delay_ms
        self.seconds: deque[SalesSecond] = deque(maxlen=WINDOW_MS // SECOND_MS)
        self.gaps: deque[Gap] = deque(maxlen=MOST_GAPS)
        self._open: dict[int, dict[int, SalesSecond]] = {}
        self._decided_at = 0
        self._pauses: list[Gap] = []  # times without a decision that may yet prove to be gaps

    def begin(self, seconds: Iterable[SalesSecond]) -> None:
        """Replace the closed seconds with the closed seconds of another frontend."""
        self.seconds.clear()
        self.gaps.clear()
        self._decided_at, self._pauses = 0, []
        for second in seconds:
            self._close(second)

    def clock_stepped(self, now: int) -> None:
        """After a jump of the wall clock, drop the seconds and gaps that now lie in the future.
        Also forget the time of the last purchase, so that the jump does not count as a gap."""
        while self.seconds and self.seconds[-1].at > now - SECOND_MS:
            self.seconds.pop()
        while self.gaps and self.gaps[-1].end > now:
            self.gaps.pop()
        self._open.clear()
        self._decided_at, self._pauses = 0, []

    def add(self, frontend: int, seconds: Iterable[SalesSecond]) -> None:
        """Record a frontend's statistics. Seconds that are already closed are ignored."""
        closed = self.seconds[-1].at if self.seconds else 0
        for second in seconds:
            if second.at > closed:
                self._open.setdefault(second.at, {})[frontend] = second

    def close(self, now: int) -> list[SalesSecond]:
        """Close and return the seconds that are old enough, and record the gaps in them."""
        last = (now - CLOSING_MS) // SECOND_MS * SECOND_MS - SECOND_MS
        first = self.seconds[-1].at + SECOND_MS if self.seconds else last
        first = max(first, last - WINDOW_MS)
        closed = []
        for at in range(first, last + 1, SECOND_MS):
            closed.append(_sum(at, list(self._open.get(at, {}).values())))
            self._close(closed[-1])
        self._open = {at: each for at, each in self._open.items() if last < at < now + WINDOW_MS}
        while self.gaps and self.gaps[0].end < now - WINDOW_MS:
            self.gaps.popleft()
        return closed

    def _close(self, second: SalesSecond) -> None:
        usual = self._latency(0.5) or 0.0
        shortest = min(max(SHORTEST_GAP_MS, LATENCIES_IN_GAP * usual), SURE_GAP_MS)
        shortest += self._store_delay_ms()
        pauses, self._pauses = self._pauses, []
        for decided, _ in second.decided:
            if self._decided_at and decided - self._decided_at >= shortest:
                pauses.append(Gap(self._decided_at, decided))
            self._decided_at = max(self._decided_at, decided)
        for pause in pauses:
            start = _first_wait(pause, second)
            if pause.end - start >= shortest:
                self.gaps.append(Gap(start, pause.end))
            elif pause.end + _OVERTAKEN_MS >= second.at + SECOND_MS:
                self._pauses.append(pause)
        self.seconds.append(second)

    def _latency(self, share: float) -> float | None:
        newest = list(self.seconds)[-LATENCY_SECONDS:]
        return percentile(total([second.latencies for second in newest]), share)

    def figures(self) -> dict[str, float | None]:
        """The purchase and read throughput, and the latencies in ms, of the last closed seconds."""
        rates = list(self.seconds)[-RATE_SECONDS:]
        return {
            "purchases_per_second": _mean([second.purchases for second in rates]),
            "reads_per_second": _mean([second.reads for second in rates]),
            "p50_ms": self._latency(0.5),
            "p99_ms": self._latency(0.99),
        }


def _first_wait(pause: Gap, second: SalesSecond) -> int:
    """When a purchase first waited during a pause, according to the decisions of one second.

    A decision tells only of its own frontend's purchases. The pause may end with a new purchase at
    frontend 0, while those that have waited at frontend 1 are decided just afterwards.
    """
    waits = [
        waiting
        for decided, waiting in second.decided
        if decided == pause.end
        or (0 < decided - pause.end <= _OVERTAKEN_MS and pause.start - waiting <= _OVERTAKEN_MS)
    ]
    return max(pause.start, min(waits, default=pause.end))


def _mean(counts: list[int]) -> float:
    return round(sum(counts) / len(counts), 1) if counts else 0.0


def _sum(at: int, parts: list[SalesSecond]) -> SalesSecond:
    """Sum the statistics of all frontends for one second."""
    return SalesSecond(
        at,
        sum(part.purchases for part in parts),
        sum(part.refused for part in parts),
        sum(part.unknown for part in parts),
        sum(part.reads for part in parts),
        tuple(sorted(total([part.latencies for part in parts]).items())),
        tuple(sorted(moment for part in parts for moment in part.decided)),
    )
