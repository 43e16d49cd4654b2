"""The slow-disk fault: a journal whose durable writes take longer.

The delay blocks the thread that runs the consensus core, as a slow fsync does, so the replica
measures it as fsync latency.
"""

from emporium.core.net.faults import FaultTable
from emporium.core.node.driver import Writable
from emporium.core.ops.clock import Clock
from emporium.core.replication.effects import Persist


class DelayedJournal:
    """Delays the writes of `journal` by the disk delay that is currently injected in `faults`."""

    def __init__(self, journal: Writable, faults: FaultTable, clock: Clock) -> None:
        self._journal, self._faults, self._clock = journal, faults, clock

    def write(self, persist: Persist) -> None:
        """Write a transaction. A transaction with only ledger rows that can be fetched again
        (`fetched`) is not synced, so it is not delayed. Raises FatalError."""
        delay_ms = self._faults.disk_delay_ms
        if delay_ms and not persist.fetched:
            self._clock.sleep_ms(delay_ms)
        self._journal.write(persist)
