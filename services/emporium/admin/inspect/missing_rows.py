"""Compares a ledger with the proofs of committed rows that the catalog's replicas have stored.

A proof is the number and hash of a row that a replica or the archive knows to be committed. A
ledger lacks such a row after a rollback, or if a clone of the store has written to its archive.
"""

import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path

from emporium.admin.inspect.replay import ReplayedState, ReplicaLog
from emporium.core.contracts.health.missing_changes import restore_note, two_ways
from emporium.core.contracts.messages.missing_orders import (
    PROCEDURE,
    best_source,
    history_option,
    is_history,
)
from emporium.core.ops.errors import JournalError
from emporium.core.replication.snapshots.proofs import Proofs, RowProof
from emporium.core.storage.proofs_file import read_proofs
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder

Ends = Mapping[Path, Sequence[RowProof]]
"""By catalog replica's directory, a proof for the last row of each archived branch of its group."""


def proofs_in(directory: Path, branches: Sequence[RowProof]) -> tuple[RowProof, ...]:
    """A replica's stored proofs, and the first of `branches` that no operator has abandoned. Raises
    JournalError."""
    proofs = Proofs(read_proofs(directory))
    proofs.merge([each for each in branches if not proofs.is_abandoned(each)][:1])
    return proofs.known


def lacking_source(
    folder: StoreFolder, logs: Sequence[ReplicaLog], state: ReplayedState, ends: Ends | None = None
) -> str:
    """Name the replica or archive history with the most rows that `state` lacks; empty if no proof
    shows a missing row. `logs` are the catalog's journals, and `ends` has proofs that are not
    stored. Raises LocalError."""
    proofs = Proofs()
    for log in logs:
        directory = folder.replica(log.name)
        try:
            stored = (
                proofs_in(directory, (ends or {}).get(directory, ())) if log.report.group else ()
            )
        except JournalError as error:
            raise LocalError(error.detail) from None
        proofs.merge(each for each in stored if log.report.group.startswith(each.group))
    lacking = [each for each in proofs.outstanding() if not state.has_sales(each.row, each.chain)]
    return best_source(lacking)


def recovery_from(folder: StoreFolder, source: str, archive: str = "") -> str:
    """Tell the operator what to do about rows that no disk in `folder` has. `source` names
    the replica or archive history that has them."""
    if not is_history(source):
        return f"Bring back the directory of {source}; {PROCEDURE}"
    command = f"restore {shlex.quote(archive)}" if archive else "restore"
    command = folder.command(command + history_option(source))
    restore = f"run {command} ({restore_note(source)}) with the store stopped"
    resume = f"run {folder.command('resume-sales')} after {folder.command('up')}"
    return f"{two_ways(source, restore, resume)} For details, {PROCEDURE}"
