"""Decides which old backups a new backup replaces.

A backup may be deleted only if its ledger is a prefix of the new backup's ledger, that is, both
have the same chain hash after the same number of rows. After a total loss or a restore, some old
backups may fail this test, and hold orders that exist nowhere else. They are kept, as are
unreadable backups, and do not count towards the number of backups to retain (`keep`).
"""

import json
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Final

from emporium.admin.backup.in_pod import SUFFIX
from emporium.admin.backup.store_backup import RowTexts, StoreBackup, read_store_backup
from emporium.core.migrations.backups import is_document
from emporium.core.ops.errors import JournalError
from emporium.local.errors import LocalError

MAX_HEADER_BYTES: Final = 1 << 20
MAX_DOCUMENT_BYTES: Final = 16 << 20
"""The size limit for backups of versions 1 and 2. They are loaded in full, so a larger file counts
as unreadable rather than exhausting the pod's memory."""


@dataclass(frozen=True, slots=True)
class Position:
    """The end of a catalog's ledger."""

    length: int
    chain: str


@dataclass(frozen=True, slots=True)
class BackupLedger:
    """The ledger of a verified backup. Its rows stay in the file."""

    name: str
    end: Position
    row_texts: RowTexts

    @classmethod
    def of(cls, name: str, backup: StoreBackup) -> BackupLedger:
        """The ledger of the catalog's part of `backup`."""
        end = Position(backup.catalog.ledger_length, backup.catalog.ledger_chain)
        return cls(name, end, backup.row_texts)

    def extends(self, others: Iterable[Position]) -> set[Position]:
        """Find the positions in `others` that this ledger passes through, meaning that it has the
        same chain hash after the same number of rows. The returned set may also contain other
        positions of this ledger. Reads the rows at most once. Raises LocalError."""
        shorter = {each.length for each in others if 0 < each.length < self.end.length}
        found = {self.end}
        # A backup with an empty ledger has no orders to lose, so it counts as a prefix even if its
        # initial items differ.
        if self.end.length:
            found |= {each for each in others if not each.length}
        try:
            rows = islice(self.row_texts("catalog"), max(shorter, default=0))
            for number, row in enumerate(rows, 1):
                if number in shorter:
                    found.add(Position(number, json.loads(row)[-2]))
        except (OSError, JournalError) as error:
            raise LocalError(f"cannot read {self.name}: {error}") from None
        return found


def is_backup_of(store: str, name: str) -> bool:
    """Whether `name` has the form that the backup job uses for this store."""
    return bool(re.fullmatch(rf"{re.escape(store)}-\d{{8}}T\d{{6}}Z{re.escape(SUFFIX)}", name))


def read_ledger(path: Path) -> BackupLedger | None:
    """Verify a backup line by line, and return its ledger. Returns None if it is unreadable."""
    try:
        with path.open("rb") as file:
            first = file.readline(MAX_HEADER_BYTES).decode(errors="replace")
        too_large = is_document(first) and path.stat().st_size > MAX_DOCUMENT_BYTES
        if too_large or not first.endswith("\n"):
            return None
        backup = read_store_backup(path, lambda _: None)
    except OSError, LocalError:
        return None
    return BackupLedger.of(path.name, backup)


def read_position(path: Path) -> Position | None:
    """The end of a backup's ledger; None if the backup is unreadable."""
    ledger = read_ledger(path)
    return ledger.end if ledger else None


def require_one_history(newest: BackupLedger, ends: Mapping[str, Position | None]) -> None:
    """Raise LocalError with a list of the backups in `ends`, unless `newest` replaces them all."""
    extended = newest.extends([each for each in ends.values() if each])
    if extended.issuperset(ends.values()):
        return
    lines = [f"the latest backup, {newest.name}, may lack orders of the others:"]
    for name, end in sorted(ends.items()):
        history = "the latest history" if end in extended else "another history"
        lines.append(f"{name}: {f'{history}, {end.length:,} ledger rows' if end else 'unreadable'}")
    raise LocalError(
        "\n  ".join(lines), "pass --name; after a data loss, choose the last backup from before it"
    )


def replaced(
    new: BackupLedger | None,
    old: Mapping[str, Position | None],
    keep: int,
    say: Callable[[str], object],
) -> list[str]:
    """The names of the backups to delete, so that `keep` backups of the new backup's history
    remain. Reports the backups outside that history. Raises LocalError."""
    if new is None:
        return []
    extended = new.extends([each for each in old.values() if each])
    history = []
    for name, end in sorted(old.items()):
        if end is None:
            say(f"kept {name}: unreadable, so its history is unknown")
        elif end in extended:
            history.append((end.length, name))
        else:
            say(f"kept {name}: another history, with {end.length:,} ledger rows")
    # Delete the shortest ledgers first, rather than the oldest. Otherwise the empty backups taken
    # between a data loss and its restore would displace older backups that have orders.
    names = [name for _, name in sorted(history)]
    return [*names, new.name][: -max(keep, 0)]
