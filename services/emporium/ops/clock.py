"""The two clocks: a monotonic one for periods, leases and deadlines, and the wall clock for stamps.

The monotonic clock must also run while the machine sleeps: a lease holder that wakes from a
suspended laptop must see that its lease is over (PROTOCOL 4.2). Linux has CLOCK_BOOTTIME for that,
macOS CLOCK_MONOTONIC. No other module reads a clock (test_tidy).
"""

from __future__ import annotations

import time
from typing import Final, Protocol

NANOSECONDS_PER_MS: Final = 1_000_000
_THROUGH_SLEEP: Final[int] = getattr(
    time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", 0)
)  # neither on Windows, where the Python client runs, which makes no use of it


class Clock(Protocol):
    """The clock that a process is given."""

    def now_ms(self) -> float:
        """Milliseconds, monotonic; only differences mean something."""

    def stamp_ms(self) -> int:
        """Milliseconds since 1970; may jump."""

    def processor_ms(self) -> float:
        """Milliseconds for which a processor has run this thread."""

    def sleep_ms(self, duration_ms: float) -> None:
        """Wait for this many milliseconds."""


class SystemClock:
    """The machine's clocks."""

    def now_ms(self) -> float:
        """Milliseconds since the machine started, sleep included."""
        return time.clock_gettime(_THROUGH_SLEEP) * 1000.0

    def stamp_ms(self) -> int:
        """Milliseconds since 1970 by the wall clock."""
        return time.time_ns() // NANOSECONDS_PER_MS

    def processor_ms(self) -> float:
        """Milliseconds for which a processor has run this thread."""
        return time.thread_time_ns() / NANOSECONDS_PER_MS

    def sleep_ms(self, duration_ms: float) -> None:
        """Block this thread."""
        time.sleep(max(0.0, duration_ms) / 1000)


class ManualClock:
    """A clock that only `advance` and `set_stamp` move. The twin for tests; not for several
    threads."""

    def __init__(self, now_ms: float = 0.0, stamp_ms: int = 1_700_000_000_000) -> None:
        """`now_ms` and `stamp_ms` are the first times."""
        self._now_ms = now_ms
        self._stamp_ms = float(stamp_ms)

    def now_ms(self) -> float:
        """The monotonic time."""
        return self._now_ms

    def stamp_ms(self) -> int:
        """The wall clock's time."""
        return int(self._stamp_ms)

    def processor_ms(self) -> float:
        """The monotonic time: nothing else runs."""
        return self._now_ms

    def sleep_ms(self, duration_ms: float) -> None:
        """Advance at once."""
        self.advance(max(0.0, duration_ms))

    def advance(self, duration_ms: float) -> None:
        """Move both clocks forward. Raises ValueError for going back."""
        if duration_ms < 0:
            raise ValueError(f"cannot move a monotonic clock back by {-duration_ms:g} ms")
        self._now_ms += duration_ms
        self._stamp_ms += duration_ms

    def set_stamp(self, stamp_ms: int) -> None:
        """Set the wall clock, in either direction."""
        self._stamp_ms = float(stamp_ms)


SYSTEM: Final = SystemClock()
