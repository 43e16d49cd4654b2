"""Suspends the leases of a holder that keeps delaying writes (PROTOCOL 4.2).

A holder is a cache process or a frontend that serves cached reads under a lease. Every write waits
for all holders to invalidate their entries, so one slow link would slow the whole store. A holder
without a lease reads from the catalog instead.
"""

import math
from dataclasses import dataclass
from typing import Final

from emporium.core.replication.heartbeats.outliers import SLOW_FOR_TIMEOUTS
from emporium.core.replication.heartbeats.vital_signs import SLOW_TIMEOUTS

MIN_DELAYS: Final = 3
FIRST_SUSPENSION_TIMEOUTS: Final = 30
MAX_SUSPENSION_TIMEOUTS: Final = 480
MAX_HOLDERS: Final = 1_024


@dataclass(slots=True)
class _Record:
    delays: int = 0  # the number of consecutive writes that the holder has delayed
    since: float = 0.0  # the time of the first of these delays
    suspension_ms: float = 0.0
    until: float = -math.inf


class SlowHolders:
    """Tracks the lease holders that delay this replica's writes. Times are in ms."""

    def __init__(self, timeout_ms: float) -> None:
        """`timeout_ms` is the configured failure timeout."""
        self._timeout_ms = timeout_ms
        self._records: dict[str, _Record] = {}

    def waited(self, holder: str, waited_ms: float, now: float) -> bool:
        """Record how long an applied write waited for a holder. Returns whether that suspends the
        holder."""
        record = self._records.get(holder)
        if waited_ms <= SLOW_TIMEOUTS * self._timeout_ms:
            if record is not None:
                record.delays = 0
            return False
        if record is None:
            if len(self._records) >= MAX_HOLDERS:
                del self._records[next(iter(self._records))]
            record = self._records[holder] = _Record()
        if now < record.until:
            return False
        if not record.delays:
            record.since = now
        record.delays += 1
        if record.delays < MIN_DELAYS or now - record.since < SLOW_FOR_TIMEOUTS * self._timeout_ms:
            return False
        doubled_ms = max(2 * record.suspension_ms, FIRST_SUSPENSION_TIMEOUTS * self._timeout_ms)
        record.suspension_ms = min(doubled_ms, MAX_SUSPENSION_TIMEOUTS * self._timeout_ms)
        record.until, record.delays = now + record.suspension_ms, 0
        return True

    def suspended(self, holder: str, now: float) -> bool:
        """Whether the holder is currently denied a lease."""
        record = self._records.get(holder)
        return record is not None and now < record.until
