"""Applies the injected faults that a frontend forwards from an operator to a replica.

These control messages bypass all injected faults. Otherwise a frontend could never heal a replica
that is partitioned from the frontends.
"""

from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.messages.fault_requests import (
    MAX_DISK_DELAY_MS,
    ChangeFaults,
    DiskAndLinkFaults,
    SlowDisk,
    StreamFault,
)
from emporium.core.net.faults import FaultRule, FaultTable
from emporium.core.net.frames import Answered, Ask, Peer
from emporium.core.net.streams import Stream

FRONTEND = "frontend"


class FaultControl:
    """Changes the fault table of one replica, and reports it to the frontends."""

    def __init__(self, own: Peer, table: FaultTable) -> None:
        self._own = own
        self._table = table
        self._reported = False

    def change(self, stream: Stream, ask: Ask, wanted: ChangeFaults | SlowDisk) -> None:
        """Apply a frontend's request, and respond with the faults that are then active."""
        rejection = self._apply(wanted)
        stream.send(Answered(ask.id, rejection or self._in_force(), (), 0.0), past_faults=True)

    def _apply(self, wanted: ChangeFaults | SlowDisk) -> Malformed | None:
        if isinstance(wanted, SlowDisk):
            try:
                self._table.slow_disk(wanted.delay_ms)
            except ValueError:
                return Malformed("ms", f"must be between 0 and {MAX_DISK_DELAY_MS}")
            return None
        if not wanted.rules:
            self._table.clear()
        for each in wanted.rules:
            self._table.set(each.to, FaultRule(cut=each.cut, delay_ms=each.delay_ms))
        return None

    def report(self, streams: tuple[Stream, ...]) -> None:
        """Send the list of active faults to each frontend in `streams`. When the last fault ends,
        one empty list is sent, and then nothing more."""
        active = self._table.active or self._table.disk_delay_ms > 0
        if active or self._reported:
            self._reported = active
            for stream in streams:
                if stream.peer.role == FRONTEND:
                    stream.send(self._in_force(), past_faults=True)

    def _in_force(self) -> DiskAndLinkFaults:
        rules = tuple(
            StreamFault(str(rule["to"]), bool(rule["cut"]), float(str(rule["delay_ms"])))
            for rule in self._table.describe_links()
        )
        return DiskAndLinkFaults(
            self._own.role, self._own.replica, rules, self._table.disk_delay_ms
        )
