"""Completes a stopping replica's snapshot, so that its next start replays few entries.

A running replica spreads each snapshot over many seconds. These are the same transactions without
the pauses, so a kill between any two of them is safe (PROTOCOL 1.14).
"""

from emporium.core.node.driver import Writable
from emporium.core.ops.clock import Clock
from emporium.core.ops.errors import FatalError
from emporium.core.ops.telemetry import logs
from emporium.core.replication.log.applier import Applier

_log = logs.logger("driver")


def complete_snapshot(applier: Applier, journal: Writable, clock: Clock, until: float) -> None:
    """Write until the snapshot is complete, or until the monotonic time `until` in ms. The driver
    must have stopped. A disk error is only logged, because the log still has every entry."""
    if clock.now_ms() >= until:
        return
    try:
        for persist in applier.final_writes():
            if clock.now_ms() >= until:
                _log.warning("no time to complete the snapshot; the next start replays the log")
                return
            if persist is not None:
                journal.write(persist)
    except FatalError as error:
        _log.warning("cannot complete the snapshot", extra=logs.fields(detail=error.detail))
