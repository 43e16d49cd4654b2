"""A monotonic clock for intervals, leases and deadlines, and a wall clock for timestamps.

The monotonic clock must keep running while the machine is suspended: a lease holder on a laptop
that wakes up must see that its lease has expired (PROTOCOL 4.2). Linux provides CLOCK_BOOTTIME for
this, and macOS provides CLOCK_MONOTONIC.
"""

import time
from typing import Final, Protocol

NANOSECONDS_PER_MS: Final = 1_000_000
_THROUGH_SLEEP: Final[int] = getattr(
    time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", 0)
)  # Windows has neither, but only the Python client runs there, and it does not use this clock


class Clock(Protocol):
    """The clock interface, which lets tests control time."""

    def now_ms(self) -> float:
        """Monotonic time in ms. Only differences are meaningful."""

    def stamp_ms(self) -> int:
        """Milliseconds since 1970; may jump."""

    def processor_ms(self) -> float:
        """The CPU time of this thread, in ms."""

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
        """The CPU time of this thread, in ms."""
        return time.thread_time_ns() / NANOSECONDS_PER_MS

    def sleep_ms(self, duration_ms: float) -> None:
        """Block this thread."""
        time.sleep(max(0.0, duration_ms) / 1000)


class ManualClock:
    """A fake clock for tests, which moves only when told to. Not thread-safe."""

    def __init__(self, now_ms: float = 0.0, stamp_ms: int = 1_700_000_000_000) -> None:
        self._now_ms = now_ms
        self._stamp_ms = float(stamp_ms)

    def now_ms(self) -> float:
        """The monotonic time."""
        return self._now_ms

    def stamp_ms(self) -> int:
        """The wall clock's time."""
        return int(self._stamp_ms)

    def processor_ms(self) -> float:
        """The monotonic time, as if this thread were always running."""
        return self._now_ms

    def sleep_ms(self, duration_ms: float) -> None:
        """Advance the clock without blocking."""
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
