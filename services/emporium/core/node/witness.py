"""Reads the last committed row from the journal of a halted replica (PROTOCOL 1.18)."""

from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from emporium.core.leases.manager import LeaseManager
from emporium.core.ledger.sales import decode_row
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.replication.core import Core
from emporium.core.replication.snapshots.proofs import RowProof
from emporium.core.replication.snapshots.rows import RowTable
from emporium.core.replication.state_machine import StateMachine
from emporium.core.storage.journal import Journal


def last_committed_row(
    settings: ReplicaSettings, make_machine: Callable[[RowTable], StateMachine]
) -> RowProof | None:
    """Return the number and hash of the last committed ledger row, or None if there is no row. The
    log is replayed in memory, because a replica may halt before it has applied its committed
    entries. The caller holds the directory's lock. Raises JournalError, and whatever the state
    machine raises."""
    with closing(Journal(Path(settings.data_dir))) as journal:
        durable = journal.open()
        machine = make_machine(journal.table)
        core = Core(settings.core(""), machine, durable, 0.0, LeaseManager)
        while core.applier.behind:
            core.applier.begin_step()
            list(core.applier.apply_committed())
        if not machine.rows.length:
            return None
        row = decode_row(machine.rows.text(machine.rows.length))
    return RowProof(core.replica.group, durable.incarnation, settings.name, row.number, row.chain)
