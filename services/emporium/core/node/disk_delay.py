"""The injected disk faults: a journal whose durable writes take longer, or fail.

The delay blocks the thread that runs the consensus core, as a slow fsync does, so the replica
measures it as fsync latency.
"""

from pathlib import Path

from emporium.core.net.faults import FaultTable
from emporium.core.node.driver import Writable
from emporium.core.ops.clock import Clock
from emporium.core.replication.effects import Persist
from emporium.core.storage.failing_journal import REQUESTED, failed_fsync
from emporium.core.storage.journal_failures import writing_failed


class DelayedJournal:
    """Applies the disk faults of `faults` to the writes of `journal`, whose file is `path`."""

    def __init__(self, journal: Writable, faults: FaultTable, clock: Clock, path: Path) -> None:
        self._journal, self._faults, self._clock, self._path = journal, faults, clock, path

    def write(self, persist: Persist) -> None:
        """Write a transaction. A transaction with only ledger rows that can be fetched again
        (`fetched`) is not synced, so no fault affects it. Raises FatalError."""
        if self._faults.disk_fails and not persist.fetched:
            raise writing_failed(failed_fsync(REQUESTED), self._path)
        delay_ms = self._faults.disk_delay_ms
        if delay_ms and not persist.fetched:
            self._clock.sleep_ms(delay_ms)
        self._journal.write(persist)
