"""Writes a journal of format 1 as a new file of format 8.

A replica cannot tell which of its last entries are committed. For example, if replicas 0, 1 and 2
stop at entries 12, 10 and 9, then entry 10 may have been acknowledged, while a leader elected by 1
and 2 will overwrite 11 and 12. So the log is translated entry by entry and not folded into the
snapshot. The incarnation, vote, epochs, indexes and hashes are kept, so the group sees only a
restart.
"""

import contextlib
import json
import sqlite3
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from msgspec import structs

from emporium.core.ledger.json_text import dump
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.migrations import journal_1, states
from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.log.migrated import MigratedCommand
from emporium.core.replication.membership.bootstrap import voters_of
from emporium.core.replication.messages import BOOTSTRAP, COMMAND, Entry, Snapshot
from emporium.core.storage import journal_rows as rows
from emporium.core.storage.journal import connect, create_tables
from emporium.core.storage.restore import write_rows
from emporium.core.storage.row_table import Progress

LEVEL: Final = 2
"""The feature level of a migrated journal. It stops releases of level 1 from opening the journal,
because they would skip each `MigratedCommand`."""
_PROGRESS_STEP: Final = 10_000


def translate(directory: Path, target: Path, progress: Progress) -> None:
    """Write the journal in `directory` to the new file `target`. Raises Corrupt only for a corrupt
    original; otherwise JournalError, sqlite3.Error and OSError."""
    progress("reading")
    with journal_1.read(directory) as old:
        target.touch(mode=0o600)
        if old.genesis is None:
            with contextlib.closing(connect(target)) as connection:
                create_tables(connection, old.state)
            return
        try:
            bootstrap, snapshot = _convert_state(old.genesis, old.snapshot, target, progress)
        except (Corrupt, *states.MALFORMED) as error:
            raise JournalError(f"cannot convert the snapshot: {error}") from error
        count = old.state.last_index - old.state.base_index
        entries = (bootstrap if each.index == 1 else _entry(each) for each in old.entries)
        with contextlib.closing(connect(target)) as connection:
            create_tables(connection, replace(old.state, snapshot_index=snapshot.index))
            _write_log(
                connection, bootstrap, snapshot, counted(entries, count, "entries", progress)
            )


def counted[Item](
    items: Iterable[Item], total: int, unit: str, progress: Progress
) -> Iterator[Item]:
    """Yield `items` and report how many are done."""
    for done, item in enumerate(items):
        if done % _PROGRESS_STEP == 0:
            progress(f"{done:,} of {total:,} {unit}")
        yield item


def _convert_state(
    genesis: Entry, snapshot: Snapshot | None, target: Path, progress: Progress
) -> tuple[Entry, Snapshot]:
    """Write the ledger rows to `target`, and return the new bootstrap entry and snapshot.

    The new bootstrap entry omits the initial data set. If the old journal has no snapshot, that
    data set becomes a snapshot at index 1.
    """
    group = json.loads(genesis.command)
    data = group.pop("data")
    contents = {
        "migrated_group": genesis.chain,
        **group,
        "mode": "primary-backup",  # the only mode and edition of format 1
        "edition": "bookstore",
        # The chain hash is only a placeholder, which matches the digest of no initial data set. A
        # joining replica therefore fetches the state from a peer.
        "data_digest": genesis.chain,
    }
    bootstrap = Entry(0, 1, BOOTSTRAP, dump(contents), genesis.chain)
    role = group["role"]
    state = states.convert(role, snapshot.head) if snapshot else states.initial(role, data)
    texts = state.rows(new_group=snapshot is None)
    write_rows(target, counted(texts, len(state.sales), "sales", progress), keys_of_rows)
    snapshot = snapshot or Snapshot(1, 0, genesis.chain, tuple(voters_of(bootstrap)), "", 0)
    head = dump(levels.key_for(LEVEL) | state.head)
    return bootstrap, structs.replace(snapshot, head=head, rows=len(state.sales))


def _entry(old: Entry) -> Entry:
    if old.kind != COMMAND:
        return old
    return structs.replace(old, command=wire.encode(MigratedCommand(old.command)))


def _write_log(
    connection: sqlite3.Connection, bootstrap: Entry, snapshot: Snapshot, entries: Iterable[Entry]
) -> None:
    # Disable SQLite's journaling. An unfinished file is discarded after a crash anyway, and a
    # write-ahead log would double the disk space that is needed.
    connection.execute("PRAGMA journal_mode = OFF").fetchall()
    connection.execute("BEGIN")
    rows.write_version(connection, LEVEL)
    connection.executemany(
        "INSERT INTO documents VALUES (?, ?, ?)",
        [rows.document_row(rows.BOOTSTRAP, bootstrap), rows.document_row(rows.SNAPSHOT, snapshot)],
    )
    connection.executemany(
        "INSERT INTO entries VALUES (?, ?, ?, ?, ?, ?)", map(rows.entry_row, entries)
    )
    connection.execute("COMMIT")
    connection.execute("PRAGMA journal_mode = WAL").fetchall()
