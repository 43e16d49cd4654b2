"""The file in which a catalog replica keeps its proofs of missing rows (PROTOCOL 1.18).

A proof (`RowProof`) is a report, for example from a halted replica or an archiver, that the group
once committed a certain ledger row. Sales stop while the catalog lacks such a row.
"""

from pathlib import Path
from typing import Final

import msgspec

from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import replace_file
from emporium.core.replication import wire
from emporium.core.replication.snapshots.proofs import KnownProofs, RowProof

PROOFS: Final = "missing-rows"


def read_proofs(directory: Path) -> tuple[RowProof, ...]:
    """Read the stored proofs. An unreadable file raises JournalError: treating it as empty could
    resume sales although rows are still missing."""
    path = directory / PROOFS
    try:
        return msgspec.json.decode(path.read_bytes(), type=KnownProofs).proofs
    except FileNotFoundError:
        return ()
    except (OSError, UnicodeError, msgspec.DecodeError) as error:
        raise JournalError(
            f"cannot read {path}, which may record missing orders: {error}. If it is corrupt,"
            " delete it, and start the replica while its peers and any archive are reachable"
        ) from None


def write_proofs(directory: Path, proofs: tuple[RowProof, ...]) -> None:
    """Replace the stored proofs, or delete the file if there are none. Raises JournalError."""
    path = directory / PROOFS
    try:
        if proofs:
            replace_file(path, wire.encode(KnownProofs(proofs)) + "\n")
        else:
            path.unlink(missing_ok=True)
    except OSError as error:
        raise JournalError(f"cannot write {path}: {error}") from None
