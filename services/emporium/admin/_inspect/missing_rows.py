"""Compares a ledger with the proofs of committed rows that the catalog's replicas have stored.

A proof is the number and hash of a row that a replica or the archive knows to be committed. A
ledger that lacks such a row was rolled back.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from emporium.admin._inspect.replay import ReplayedState, ReplicaLog
from emporium.contracts._messages.missing_orders import (
    PROCEDURE,
    best_source,
    history_option,
    is_history,
)
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.ops.errors import JournalError
from emporium.replication._proofs import Proofs
from emporium.storage._proofs_file import read_proofs


def lacking_source(folder: StoreFolder, logs: Sequence[ReplicaLog], state: ReplayedState) -> str:
    """Name the replica or archive history with the most rows that `state` lacks; empty if no proof
    shows a missing row. `logs` are the catalog's journals. Raises LocalError."""
    proofs = Proofs()
    for log in logs:
        try:
            stored = read_proofs(folder.replica(log.name)) if log.report.group else ()
        except JournalError as error:
            raise LocalError(error.detail) from None
        proofs.merge(each for each in stored if log.report.group.startswith(each.group))
    lacking = [each for each in proofs.outstanding() if not state.has_sales(each.row, each.chain)]
    return best_source(lacking)


def recovery_from(folder: StoreFolder, source: str, archive: str = "") -> str:
    """Tell the operator how to recover rows that no disk in `folder` has. `source` names the
    replica or archive history that has them."""
    if not is_history(source):
        return f"bring back the directory of {source}; {PROCEDURE}"
    command = f"restore {shlex.quote(archive)}" if archive else "restore"
    command = folder.command(command + history_option(source))
    return f"with the store stopped, run {command}; {PROCEDURE}"
