"""Detects missing rows by using the archive as proof of committed rows (PROTOCOL 1.18).

A *proof* (`RowProof`) is the number and hash of a ledger row that is known to be committed. The
*branches* of a catalog group are its numbered histories in the archive.

A store's archiver appends to the lowest-numbered branch whose rows are all in the store's ledger.
It skips a branch only if the ledger lacks some of that branch's rows, so each earlier branch proves
that the store lacks rows which its group, or a clone of it, has committed. A later branch is no
such proof, because only a store that lacked this store's rows would have begun it. Nor is another
group's history, which may come from a recovery drill or a deliberate restore.
"""

import contextlib
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from emporium.admin.archive.choice import Survey
from emporium.admin.archive.layout import History, Report
from emporium.admin.archive.markers import find_end
from emporium.admin.backup.object_store import Objects, open_target
from emporium.admin.inspect.missing_rows import Ends, proofs_in
from emporium.admin.inspect.quarantine import outline
from emporium.core.contracts.messages.missing_orders import ARCHIVE, PROCEDURE
from emporium.core.ops.errors import FatalError
from emporium.core.replication.snapshots.proofs import RowProof
from emporium.core.storage.data_folder import locked
from emporium.core.storage.proofs_file import write_proofs
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError

WAIT_S: Final = 5.0
"""How long the archive may delay the start of a store that has its data."""


def proofs_before(own: History) -> list[RowProof]:
    """A proof for the last row of each branch before the branch `own`. Raises LocalError."""
    earlier = [each for each in _branches(own.objects, own.name) if each.branch < own.branch]
    return _with_source(own.objects, _proofs(earlier))


def place_proofs(target: str, directories: Sequence[Path], warn: Report) -> None:
    """Write a proof of the last archived row to the directories of stopped catalog replicas, so
    that their leader checks its ledger for that row before the first write. A failure is only a
    warning, because it must not prevent sales."""
    for path, branches in read_ends(target, directories, warn).items():
        try:
            with locked(path):
                write_proofs(path, proofs_in(path, branches))
        except (FatalError, OSError) as error:
            warn(f"Warning: {path} was not compared with the archive: {error}")


def read_ends(target: str, directories: Sequence[Path], warn: Report) -> Ends:
    """Read the last row of each archived branch of these catalog replicas' groups. A replica whose
    group has no history is omitted. A failure is only a warning."""
    groups = {path: outline(path, connect_read_only).group for path in directories}
    try:
        found = {group: _read_in_time(target, group) for group in set(groups.values()) if group}
    except LocalError as error:
        warn(f"Warning: the data was not compared with the archive: {error}")
        return {}
    own = (ARCHIVE, *(proofs[0].group for proofs in found.values() if proofs))
    for source in {proofs[0].source for proofs in found.values() if proofs}:
        if not source.startswith(own):
            warn(
                f"Warning: history {source} was restored from this store, and has later changes."
                f" Unless it was a drill, restore it before the store sells; {PROCEDURE}."
            )
    return {path: found[group] for path, group in groups.items() if found.get(group)}


def _read_in_time(target: str, group: str) -> list[RowProof]:
    """Read a proof for each branch of `group` within `WAIT_S`. A thread does the reading, because a
    hung mount has no timeout. Each proof's `source`, the history from which to restore lost rows,
    is determined only if time is left. Raises LocalError."""
    results: list[list[RowProof]] = []
    failures = [f"{target} did not respond within {WAIT_S:g} s"]

    def read() -> None:
        try:
            with open_target(target) as objects:
                results.append(_proofs(_branches(objects, group)))
                results.append(_with_source(objects, results[0]))
        except Exception as error:  # noqa: BLE001 - the caller reports it
            failures.append(str(error))

    reader = threading.Thread(target=read, name="archive-end", daemon=True)
    reader.start()
    reader.join(WAIT_S)
    if not results:
        raise LocalError(failures[-1])
    return results[-1]


def _branches(objects: Objects, group: str) -> list[History]:
    own = [each for each in History.all(objects) if each.belongs_to(group)]
    return sorted(own, key=lambda each: each.branch)


def _proofs(histories: list[History]) -> list[RowProof]:
    """A proof for the last row of each history. The proof's `witness` identifies the history by
    both its name and its start time, because a new history can reuse the name of a deleted
    history."""
    return [
        RowProof(each.name[:16], f"{each.name}@{tip.origin.time}", ARCHIVE, tip.last, tip.chain)
        for each in histories
        if (tip := find_end(each).tip) and tip.last
    ]


def _with_source(objects: Objects, proofs: list[RowProof]) -> list[RowProof]:
    """Set each proof's `source` to the history from which the lost rows should be restored. The
    proofs are returned unchanged if that history cannot be determined."""
    with contextlib.suppress(LocalError):
        first = proofs[0].witness.partition("@")[0] if proofs else ""
        if first and (source := Survey(objects).continuation(first)):
            return [replace(each, source=source) for each in proofs]
    return proofs
