"""The records of a clock reset (PROTOCOL 3.3)."""

from typing import ClassVar, Final

from emporium.core.replication.wire import Int64, Record

CLOCK_LEVEL: Final = 7
MIN_RESET_MS: Final = 1_000
"""The smallest offset between cluster time and the wall clocks that a reset corrects. Smaller
offsets are ignored, so that a second reset right after the first changes nothing. Cluster time
closes a smaller offset gradually by itself."""


class ResetClock(Record, frozen=True):
    """Set cluster time to the voters' wall clocks. The catalog's leader responds with ClockReport
    or ClocksDiffer."""

    min_level: ClassVar[int] = CLOCK_LEVEL
    dry_run: bool
    forwarded: bool = False


class ClockReport(Record, frozen=True):
    """The effect of a reset, which moves cluster time from `before` to `after`. They are equal if
    it changes nothing. `opening` and `closing` name the first few items whose sale windows it opens
    or closes."""

    before: Int64
    after: Int64
    open_holds: Int64
    opening_count: Int64
    opening: tuple[str, ...]
    closing_count: Int64
    closing: tuple[str, ...]


class ClocksDiffer(Record, frozen=True):
    """No majority agrees on the time. `clocks` has the id and clock of each reachable voter."""

    clocks: tuple[tuple[Int64, Int64], ...]


class ShiftClock(Record, frozen=True):
    """The log command of a reset. `shift` is the new difference in ms between cluster time and log
    time (the timestamps of log entries, which never decrease). It replaces the earlier shift, so
    concurrent resets do not add up."""

    min_level: ClassVar[int] = CLOCK_LEVEL
    stamp: Int64
    shift: Int64


class ClockShifted(Record, frozen=True):
    """The ledger event that records a reset. From its row on, cluster time is log time plus `shift`
    ms."""

    min_level: ClassVar[int] = CLOCK_LEVEL
    shift: Int64
