"""Prepares data directories so that their replicas form a new group from a backup.

While all replicas are stopped, `place_restore` writes two files to each data directory:

    restored-7.sqlite   the ledger rows, in a table that is ready for use
    restore             the backup's header

The old journal is quarantined. A volume needs space for only one more copy of the state: the table
is built in the first directory and copied to the others. A directory that already has this backup
from an interrupted restore is left unchanged.

At the next start, the table becomes the new journal (`journal.Journal`), and the group starts from
the backup's snapshot (`restore_bootstrap`). The bootstrap entry holds the snapshot's digest, which
also covers the rows, because the snapshot contains their hash. Startup after a restore therefore
takes no longer than usual.
"""

import contextlib
import json
import shutil
import sqlite3
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import FORMAT_1_MARKER, JOURNAL, replace_file, sync_file, sync_folder
from emporium.core.ops.paths import exists
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.incoming_rows import IncomingRows
from emporium.core.replication.snapshots.rows import (
    PAGE_CHARACTERS,
    KeysOf,
    NoTable,
    Rows,
    RowTable,
)
from emporium.core.storage import row_table
from emporium.core.storage.backup import (
    Backup,
    backup_lines,
    decode_backup,
    encode_backup,
    read_lines,
    read_rows,
)
from emporium.core.storage.data_folder import RESTORE, locked, remove_restored_rows, set_aside
from emporium.core.storage.journal import HIGH_WATER_MARK, RESTORED_ROWS, connect
from emporium.core.storage.journal_failures import POISONED
from emporium.core.storage.row_table import Progress

PAGE_ROWS = 4_096  # rows are verified in batches of at most this size
_OLD = (JOURNAL, HIGH_WATER_MARK, POISONED, FORMAT_1_MARKER)


def place_restore(
    folders: Sequence[Path],
    lines: Iterable[str],
    keys_of: KeysOf,
    progress: Progress = lambda _: None,
) -> list[str]:
    """Prepare all data directories of a group to form a new group from the backup in `lines` at the
    next start. Returns a status message for each directory. `keys_of` is the state machine's
    function that verifies rows and returns their index keys.

    Raises DataFolderInUse if a replica is running, Corrupt or JournalError if `lines` is not a
    valid backup, and OSError.
    """
    with staged_restore(folders, lines, keys_of, progress) as commit:
        return commit()


@contextlib.contextmanager
def staged_restore(
    folders: Sequence[Path], lines: Iterable[str], keys_of: KeysOf, progress: Progress
) -> Iterator[Callable[[], list[str]]]:
    """The first half of `place_restore`: write every table under a temporary name, so that a full
    disk is found before any journal is replaced. Yields the function that does the rest."""
    lines = iter(lines)
    backup = decode_backup(next(lines, ""))
    texts = read_rows(lines, backup.ledger_length)
    with staged_rows(folders, backup, texts, keys_of, progress, {}) as commit:
        yield commit


@contextlib.contextmanager
def staged_rows(
    folders: Sequence[Path],
    backup: Backup,
    texts: Iterator[str],
    keys_of: KeysOf,
    progress: Progress,
    staged: dict[tuple[int, str], Path],
) -> Iterator[Callable[[], list[str]]]:
    """`staged_restore` for a backup that is already decoded. `staged` maps a ledger's length and
    hash to a table built earlier, which is reused: both groups usually have the same rows."""
    with contextlib.ExitStack() as stack:
        stack.callback(progress, "")
        for folder in folders:
            folder.mkdir(parents=True, exist_ok=True)
            stack.enter_context(locked(folder))
            for partial in folder.glob(f"{RESTORED_ROWS}.*"):  # left by an interrupted attempt
                partial.unlink()
        left = [folder for folder in folders if not _is_placed(folder, backup)]
        done = [
            f"{each.name}: already restored from this backup"
            for each in folders
            if each not in left
        ]
        tables = [folder / f"{RESTORED_ROWS}.new" for folder in left]
        for table in tables:
            stack.callback(table.unlink, missing_ok=True)
            source = staged.setdefault((backup.ledger_length, backup.ledger_chain), table)
            if table == source:
                write_rows(table, _exactly(backup.ledger_length, texts), keys_of)
            progress(f"{table.parent.name}: writing rows")
            if table != source:
                shutil.copy(source, table)
        yield lambda: done + [place(table.parent, backup, table) for table in tables]


def _exactly(expected: int, texts: Iterable[str]) -> Iterator[str]:
    """Yield `texts`. Raises Corrupt at the end unless there were exactly `expected` rows."""
    count = 0
    for text in texts:
        count += 1
        yield text
    if count != expected:
        raise Corrupt(f"the backup has {count} rows, expected {expected}")


def retire(folders: Iterable[Path]) -> list[str]:
    """Quarantine the journals of replicas outside the new group, and delete their pending restores.
    Otherwise they would start from that old data when the group grows. Returns a status message for
    each journal. Raises DataFolderInUse and OSError."""
    done = []
    for folder in folders:
        with locked(folder):
            remove_restored_rows(folder)
            (folder / RESTORE).unlink(missing_ok=True)
            if has_old(folder):
                aside = set_aside(folder)
                done.append(f"{folder.name}: old journal quarantined in {aside.name}")
    return done


def has_old(folder: Path) -> bool:
    """Whether the directory has files that a restore would replace."""
    return any(exists(folder / name) for name in _OLD)


def _is_placed(folder: Path, backup: Backup) -> bool:
    """Whether the next start in `folder` begins from this backup. Raises OSError."""
    if has_old(folder) or not exists(folder / RESTORED_ROWS):
        return False
    placed = folder / RESTORE
    return exists(placed) and placed.read_bytes() == encode_backup(backup).encode()


def write_rows(path: Path, texts: Iterator[str], keys_of: KeysOf) -> None:
    """Write these rows to a new file. Raises Corrupt if they do not form a valid sequence, and
    JournalError if writing fails, for example on a full disk."""
    path.unlink(missing_ok=True)
    path.touch(mode=0o600)
    try:
        _write_rows(path, texts, keys_of)
    except sqlite3.Error as error:
        raise JournalError(f"{path.parent}: cannot write rows: {error}") from error


def _write_rows(path: Path, texts: Iterator[str], keys_of: KeysOf) -> None:
    with contextlib.closing(connect(path)) as connection:
        for setting in ("journal_mode = OFF", "synchronous = OFF", "cache_size = -32000"):
            connection.execute(f"PRAGMA {setting}")
        row_table.make_tables(connection)
        incoming = IncomingRows(Rows(NoTable(), keys_of), 0)
        while page := _next_page(texts):
            try:
                incoming.take(page)
            except ValueError as error:
                raise Corrupt(f"the backup contains invalid rows: {error}") from error
            if incoming.room <= 0:
                _write(incoming, connection)
        _write(incoming, connection)


def _next_page(texts: Iterator[str]) -> list[str]:
    page, characters = [], 0
    for text in islice(texts, PAGE_ROWS):
        page.append(text)
        characters += len(text)
        if characters >= PAGE_CHARACTERS:
            break
    return page


def _write(incoming: IncomingRows, connection: sqlite3.Connection) -> None:
    connection.execute("BEGIN")
    while incoming.waiting:
        incoming.write(persist := Persist())
        row_table.put_rows(connection, persist.keys, persist.rows, persist.secondary_counts)
    connection.execute("COMMIT")


def place(folder: Path, backup: Backup, rows: Path) -> str:
    """Install a backup's header and the table file `rows` in a directory that no process uses. The
    file is renamed if it is already in that directory, and copied otherwise. Returns a status
    message. Raises OSError."""
    own = rows
    if rows.parent != folder:
        own = folder / f"{RESTORED_ROWS}.copy"
        shutil.copy(rows, own)
    sync_file(own)
    # Delete the old rows first, so that a crash cannot pair them with the new header. A header
    # without rows is safe, because startup then fails.
    remove_restored_rows(folder)
    replace_file(folder / RESTORE, encode_backup(backup))
    own.replace(folder / RESTORED_ROWS)
    sync_folder(folder)
    # The old journal is moved last, so it stays in effect if the restore is interrupted.
    done = f"{folder.name}: ready to form a new group from entry {backup.index}"
    if has_old(folder):
        done += f"; old journal quarantined in {set_aside(folder).name}"
    return done


def placed_backup(folder: Path, role: str) -> Backup | None:
    """The header of the pending restore in `folder`, or None.

    Raises Corrupt, JournalError for a newer version or another role's backup, and OSError.
    """
    try:
        backup = decode_backup(next(read_lines(folder / RESTORE), ""))
    except FileNotFoundError:
        return None
    if backup.role != role:
        raise JournalError(f"the backup in {folder} is for role {backup.role}, expected {role}")
    return backup


def placed_lines(folder: Path, role: str) -> Iterator[str]:
    """The pending restore in `folder` as backup lines, which `place_restore` accepts elsewhere.
    Raises the errors of `placed_backup`, and LookupError if no restore is pending."""
    backup = placed_backup(folder, role)
    if backup is None:
        raise LookupError(f"no restored backup found in {folder}")
    rows = Rows(row_table.RowsOfFile(folder / RESTORED_ROWS), lambda _previous, _texts: ())
    rows.resume(backup.ledger_length)
    return backup_lines(backup, rows.texts())


def restore_bootstrap(backup: Backup, table: RowTable) -> str:
    """Return the initial data of a restored group (`CoreSettings.data`): JSON with the backup's
    snapshot. Raises JournalError if the journal's `table` lacks the backup's rows."""
    if table.last < backup.ledger_length:
        raise JournalError(
            f"restored rows are missing: the journal has {table.last} of {backup.ledger_length};"
            " run the restore again"
        )
    return json.dumps({"restored": backup.head})
