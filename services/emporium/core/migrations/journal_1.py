"""Reads and checks a journal of format 1, without changing it."""

import contextlib
import json
import sqlite3
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from emporium.core.ops.errors import Corrupt
from emporium.core.ops.files import FORMAT_1_MARKER, JOURNAL
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.messages import Entry, Snapshot
from emporium.core.storage.high_water_mark import Slot, behind
from emporium.core.storage.journal_failures import is_corruption, unavailable
from emporium.core.storage.journal_rows import READ_ENTRIES, JournalState, checksum, quick_check
from emporium.core.storage.sqlite_access import connect_read_only

VERSION = 1


@dataclass(frozen=True, slots=True)
class OldJournal:
    """A consistent view of a format 1 journal."""

    state: JournalState
    genesis: Entry | None  # the bootstrap entry
    snapshot: Snapshot | None  # its `head` is the whole state, with all sales
    entries: Iterator[Entry]  # checked as they are read


@contextlib.contextmanager
def read(directory: Path) -> Iterator[OldJournal]:
    """Open the journal, even if it is in use. Raises Corrupt, JournalError and OSError."""
    path = directory / JOURNAL
    # Read the durability marker before the journal. Otherwise a running replica could advance the
    # marker in between, and the journal would appear to have lost transactions.
    slots = list(_slots(directory / FORMAT_1_MARKER))
    with contextlib.ExitStack() as stack:
        with _classified(path):
            connection = stack.enter_context(contextlib.closing(connect_read_only(path)))
            connection.execute("BEGIN")
            quick_check(connection, ("state", "entries", "documents"))
            ((*values, stored),) = connection.execute("SELECT * FROM state")
            if stored != checksum(*values):
                raise Corrupt("checksum mismatch in the journal's state row")
            state = JournalState(*values)
            genesis, snapshot = _documents(connection, state)
        if reason := behind(slots, state):
            raise Corrupt(reason)
        yield OldJournal(state, genesis, snapshot, _entries(connection, state, path))


@contextlib.contextmanager
def _classified(path: Path) -> Iterator[None]:
    """Convert errors from reading the journal to Corrupt or another JournalError."""
    try:
        yield
    except (sqlite3.Error, ValueError) as error:
        if isinstance(error, ValueError) or is_corruption(error):
            raise Corrupt(f"the journal is corrupt: {error}") from error
        raise unavailable("read", error, path) from error


def _slots(marker: Path) -> Iterator[Slot]:
    """Yield the records of the durability marker that have a valid checksum."""
    with contextlib.suppress(FileNotFoundError):
        for line in marker.read_text("ascii", "replace").splitlines():
            text, _, stored = line.strip("\0 ").rpartition(" ")
            if stored == checksum(text):
                _, incarnation, *numbers = text.split()
                yield Slot(incarnation, *map(int, numbers))


def _documents(
    connection: sqlite3.Connection, state: JournalState
) -> tuple[Entry | None, Snapshot | None]:
    fields: dict[str, list[Any]] = {}
    for name, text, stored in connection.execute("SELECT * FROM documents"):
        if stored != checksum(name, text):
            raise Corrupt(f"checksum mismatch in the {name}")
        fields[name] = json.loads(text)[1:]
    genesis = Entry(*fields["genesis"]) if "genesis" in fields else None
    snapshot = Snapshot(*fields["snapshot"] + [0]) if "snapshot" in fields else None
    found = (genesis.chain if genesis else "", snapshot.index if snapshot else 0)
    if found != (state.bootstrap, state.snapshot_index):
        raise Corrupt("the bootstrap entry or snapshot does not match the journal's state row")
    return genesis, snapshot


def _entries(connection: sqlite3.Connection, state: JournalState, path: Path) -> Iterator[Entry]:
    chain = state.base_chain
    with _classified(path):
        for index, epoch, kind, command, stored, _ in connection.execute(READ_ENTRIES):
            chain = chain_hash(chain, epoch, index, kind, command)
            if chain != stored:
                raise Corrupt(f"chain hash mismatch at entry {index}")
            yield Entry(epoch, index, kind, command, chain)
    if chain != state.last_chain:
        raise Corrupt(f"the log ends before entry {state.last_index}")
