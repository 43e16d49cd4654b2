"""Compares a ledger with the proofs of committed rows that the catalog's replicas have stored.

A proof is the number and hash of a row that a replica or the archive knows to be committed. A
ledger lacks such a row after a rollback, or if a clone of the store has written to its archive.
"""

from collections.abc import Sequence

from emporium.admin.inspect.replay import ReplayedState, ReplicaLog
from emporium.core.contracts.health.missing_changes import two_ways
from emporium.core.contracts.messages.missing_orders import (
    OWNER,
    PROCEDURE,
    best_source,
    is_archive,
)
from emporium.core.ops.errors import JournalError
from emporium.core.replication.snapshots.proofs import Proofs
from emporium.core.storage.proofs_file import read_proofs
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder


def lacking_source(folder: StoreFolder, logs: Sequence[ReplicaLog], state: ReplayedState) -> str:
    """Name the replica or the archive with the most rows that `state` lacks; empty if no proof
    shows a missing row. `logs` are the catalog's journals. Raises LocalError."""
    proofs = Proofs()
    for log in logs:
        try:
            stored = read_proofs(folder.replica(log.name)) if log.report.group else ()
        except JournalError as error:
            raise LocalError(error.detail) from None
        proofs.merge(each for each in stored if log.report.group.startswith(each.group))
    of_rows = (each for each in proofs.outstanding() if each.source != OWNER)
    return best_source(each for each in of_rows if not state.has_sales(each.row, each.chain))


def recovery_from(folder: StoreFolder, source: str) -> str:
    """Tell the operator what to do about rows that no disk in `folder` has. `source` names the
    replica or the archive that has them."""
    if not is_archive(source):
        return f"Bring back the directory of {source}; {PROCEDURE}"
    restore = f"run {folder.command('restore')} with the store stopped"
    resume = f"run {folder.command('resume-sales')} after {folder.command('up')}"
    return f"{two_ways(restore, resume)} For details, {PROCEDURE}"
