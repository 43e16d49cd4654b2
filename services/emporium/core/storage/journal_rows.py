"""Defines a journal's SQLite tables and checksums, and reads and verifies its contents.

    format      the format version and its checksum; every release can read this table
    state       one row, rewritten by every transaction: counter, vote and log bounds
    entries     the log entries
    documents   the bootstrap entry and the snapshot
    sections    parts of the snapshot that rarely change
    rows        the ledger (`row_table`); it grows with every sale, so startup checks only the
                last row that the snapshot includes

A journal is intact if all checksums match, the entries run without a gap from the base index to the
last index with the chain hashes that the core computed, and the bootstrap entry and snapshot exist
exactly when the state row says so. A torn, altered, lost or stale record of the log is therefore
detected at startup, before the replica votes.
"""

import hashlib
import sqlite3
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, fields
from zlib import crc32

from msgspec.structs import replace

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.replication import wire
from emporium.core.replication.effects import Durable, VotedFor
from emporium.core.replication.feature_levels import levels, unsupported
from emporium.core.replication.log.log import chain_hash
from emporium.core.replication.messages import Entry, Snapshot
from emporium.core.replication.snapshots.snapshot_text import joined
from emporium.core.storage import row_table

FORMAT_VERSION = levels.FORMATS[levels.BASE].journal
"""The format version of a new journal. `write_version` raises a journal's version with the feature
level."""
_LEVEL_OF_FORMAT = {formats.journal: level for level, formats in levels.FORMATS.items()}

BOOTSTRAP, SNAPSHOT = "bootstrap entry", "snapshot"

TABLES = """
CREATE TABLE format (version INTEGER NOT NULL, checksum TEXT NOT NULL);
CREATE TABLE state (
    incarnation TEXT NOT NULL, counter INTEGER NOT NULL,
    voted_epoch INTEGER NOT NULL, candidate INTEGER NOT NULL,
    base_index INTEGER NOT NULL, base_chain TEXT NOT NULL,
    last_index INTEGER NOT NULL, last_chain TEXT NOT NULL,
    bootstrap entry TEXT NOT NULL, snapshot_index INTEGER NOT NULL, checksum TEXT NOT NULL
);
CREATE TABLE entries (
    "index" INTEGER PRIMARY KEY, epoch INTEGER NOT NULL, kind TEXT NOT NULL,
    command TEXT NOT NULL, chain TEXT NOT NULL, checksum INTEGER NOT NULL
);
CREATE TABLE documents (name TEXT PRIMARY KEY, text TEXT NOT NULL, checksum TEXT NOT NULL);
CREATE TABLE sections (name TEXT PRIMARY KEY, text TEXT NOT NULL, checksum TEXT NOT NULL);
"""

BOUNDED = ("format", "state", "entries", "documents", "sections")
"""The tables that do not grow with sales. SQLite checks their structure at each start."""

READ_ENTRIES = 'SELECT "index", epoch, kind, command, chain, checksum FROM entries ORDER BY "index"'


class UnsupportedFormat(JournalError):
    """The journal has a format that `Journal` does not open."""

    title = "Cannot open the journal"

    def __init__(self, version: int) -> None:
        remedy = "Run the newer release that wrote it"
        if version == 1:
            remedy = "Start its replica to migrate it"
        elif version < FORMAT_VERSION:
            remedy = (
                "Run `emporium backup FILE` with the build that wrote it, then"
                " `emporium restore FILE` with this release"
            )
        super().__init__(
            f"unsupported journal format {version}; this release reads formats {FORMAT_VERSION} to"
            f" {max(_LEVEL_OF_FORMAT)} and migrates format 1. The journal is unchanged. {remedy}"
        )
        self.version = version


@dataclass(slots=True, unsafe_hash=True)
class JournalState:
    """The state row. The log holds the entries from `base_index + 1` to `last_index`.

    The base is the last entry that was compacted away. A `_chain` field is the log's chain hash at
    the corresponding index.
    """

    incarnation: str
    counter: int = 0  # transactions so far; never goes back
    voted_epoch: int = 0
    candidate: int = -1
    base_index: int = 0
    base_chain: str = ""
    last_index: int = 0
    last_chain: str = ""
    bootstrap: str = ""  # chain hash of the bootstrap entry; empty before there is one
    snapshot_index: int = 0  # 0 when there is none

    @property
    def voted_for(self) -> VotedFor:
        """The stored vote, as the `VotedFor` record that the consensus core uses."""
        return VotedFor(self.voted_epoch, self.candidate)

    def values(self) -> tuple[str, int, int, int, int, str, int, str, str, int]:
        """The columns in the table's order, without the checksum."""
        return (
            self.incarnation,
            self.counter,
            self.voted_epoch,
            self.candidate,
            self.base_index,
            self.base_chain,
            self.last_index,
            self.last_chain,
            self.bootstrap,
            self.snapshot_index,
        )


STATE_COLUMNS = tuple(field.name for field in fields(JournalState))
INSERT_STATE = f"INSERT INTO state VALUES ({', '.join('?' * (len(STATE_COLUMNS) + 1))})"  # noqa: S608
UPDATE_STATE = f"UPDATE state SET {', '.join(f'{c} = ?' for c in STATE_COLUMNS)}, checksum = ?"  # noqa: S608


@dataclass(frozen=True, slots=True)
class Contents:
    """The verified contents of a journal."""

    state: JournalState
    bootstrap: Entry | None
    snapshot: Snapshot | None
    entries: tuple[Entry, ...]  # all retained entries, including those that the snapshot covers
    version: int = FORMAT_VERSION

    def durable(self) -> Durable:
        """Convert the contents to the `Durable` record from which the consensus core starts."""
        return Durable(
            incarnation=self.state.incarnation,
            voted_for=self.state.voted_for,
            bootstrap=self.bootstrap,
            snapshot=self.snapshot,
            entries=self.entries,
            fence=_LEVEL_OF_FORMAT[self.version],
        )


def checksum(*values: object) -> str:
    """Return a hash of the values and their lengths, as 16 hex digits."""
    joined = "".join([f"{len(text)}:{text}" for text in map(str, values)])
    return hashlib.blake2b(joined.encode(), digest_size=8).hexdigest()


def entry_checksum(index: int, epoch: int, kind: str, command: str, chain: str) -> int:
    """The checksum of a stored entry. It is a fast CRC, because every commit computes it, and the
    chain hash already covers the same fields and all earlier entries."""
    return crc32(f"{index}|{epoch}|{kind}|{chain}|{command}".encode())


def entry_row(entry: Entry) -> tuple[object, ...]:
    """Convert a log entry to a row of the `entries` table, including its checksum."""
    row = (entry.index, entry.epoch, entry.kind, entry.command, entry.chain)
    return (*row, entry_checksum(*row))


def document_row(name: str, record: Entry | Snapshot) -> tuple[str, str, str]:
    """Convert the bootstrap entry or the snapshot to a row of the `documents` table."""
    text = wire.encode(record)
    return name, text, checksum(name, text)


def with_sections(snapshot: Snapshot, texts: Mapping[str, str]) -> Snapshot:
    """Append the snapshot's separately stored parts (sections) from `texts` to its text (`head`).
    Raises Corrupt if a section is missing."""
    try:
        head = joined([snapshot.head, *[texts[name] for name in snapshot.sections]])
    except KeyError as missing:
        raise Corrupt(f"section {missing} of the snapshot is missing") from None
    return replace(snapshot, head=head)


def check_follows(entries: Iterable[Entry], index: int, chain: str) -> tuple[int, str]:
    """Check that `entries` continue the log at (index, chain), and return the new end.

    Raises JournalError otherwise, because such a log could never be read back.
    """
    for entry in entries:
        expected = chain_hash(chain, entry.epoch, entry.index, entry.kind, entry.command)
        if entry.index != index + 1:
            raise JournalError(f"entry {entry.index} cannot follow entry {index}")
        if entry.chain != expected:
            raise JournalError(f"chain hash mismatch at entry {entry.index}")
        index, chain = entry.index, entry.chain
    return index, chain


def read_contents(connection: sqlite3.Connection) -> Contents:
    """Read and verify the journal in one read transaction. Raises Corrupt, JournalError for a newer
    format, Unsupported, and sqlite3.Error for problems that SQLite detects."""
    connection.execute("BEGIN")
    try:
        version = read_version(connection)
        state = _read_state(connection)
        _check_document_names(connection)
        bootstrap = _read_document(connection, BOOTSTRAP, 1)
        snapshot = _read_document(connection, SNAPSHOT, state.snapshot_index)
        entries = _read_entries(connection, state)
        if not isinstance(bootstrap, Entry | None) or not isinstance(snapshot, Snapshot | None):
            raise Corrupt("the bootstrap entry or snapshot has the wrong record type")
        _check_documents(state, bootstrap, snapshot, entries)
        if snapshot is not None:
            snapshot = with_sections(snapshot, _read_sections(connection))
            row_table.check_last_row(connection, snapshot.rows)
        return Contents(state, bootstrap, snapshot, entries, version)
    finally:
        if connection.in_transaction:
            connection.execute("ROLLBACK")


def quick_check(connection: sqlite3.Connection, tables: Iterable[str] = BOUNDED) -> None:
    """Let SQLite check the structure of these tables. Raises Corrupt."""
    for table in tables:
        (found,) = connection.execute(f"PRAGMA quick_check({table})").fetchone()
        if found != "ok":
            raise Corrupt(f"SQLite integrity check failed: {found}")


def read_version(connection: sqlite3.Connection) -> int:
    """The format version. Raises UnsupportedFormat, or Corrupt if it is unreadable."""
    rows = connection.execute("SELECT version, checksum FROM format").fetchall()
    if len(rows) != 1 or rows[0][1] != checksum("format", rows[0][0]):
        raise Corrupt("cannot read the journal's format version")
    version = int(rows[0][0])
    if version not in _LEVEL_OF_FORMAT:
        raise UnsupportedFormat(version)
    return version


def write_version(connection: sqlite3.Connection, level: int) -> None:
    """Set the format version to that of a feature level, in the caller's transaction."""
    version = levels.FORMATS[level].journal
    connection.execute("DELETE FROM format")
    connection.execute("INSERT INTO format VALUES (?, ?)", (version, checksum("format", version)))


def _read_state(connection: sqlite3.Connection) -> JournalState:
    rows = connection.execute(f"SELECT {', '.join(STATE_COLUMNS)}, checksum FROM state").fetchall()  # noqa: S608
    if len(rows) != 1:
        raise Corrupt(f"the journal has {len(rows)} state rows instead of one")
    *values, found = rows[0]
    if found != checksum(*values):
        raise Corrupt("checksum mismatch in the journal's state row")
    return JournalState(*values)


def _read_document(connection: sqlite3.Connection, name: str, index: int) -> object:
    """Read and verify the document `name` (the bootstrap entry or the snapshot); None if absent."""
    query = "SELECT text, checksum FROM documents WHERE name = ?"
    rows = connection.execute(query, (name,)).fetchall()
    if not rows:
        return None
    text, found = rows[0]
    if found != checksum(name, text):
        raise Corrupt(f"checksum mismatch in the {name}")
    with unsupported.located(f"{name} at index {index}"):
        return unsupported.decode(text)


def _check_document_names(connection: sqlite3.Connection) -> None:
    query = "SELECT name, text, checksum FROM documents WHERE name NOT IN (?, ?)"
    for name, text, found in connection.execute(query, (BOOTSTRAP, SNAPSHOT)).fetchall():
        if found == checksum(name, text):
            raise unsupported.unknown("journal document", name)


def _read_sections(connection: sqlite3.Connection) -> dict[str, str]:
    """Read and verify the snapshot's separately stored parts, and return their texts by name."""
    texts = {}
    for name, text, found in connection.execute("SELECT name, text, checksum FROM sections"):
        if found != checksum(name, text):
            raise Corrupt(f"checksum mismatch in snapshot section {name!r}")
        texts[name] = text
    return texts


def _read_entries(connection: sqlite3.Connection, state: JournalState) -> tuple[Entry, ...]:
    """Read and verify all log entries. Each must follow its predecessor, which reveals any gap."""
    entries: list[Entry] = []
    index, chain = state.base_index, state.base_chain
    for row in connection.execute(READ_ENTRIES):
        found, epoch, kind, command, link, check = row
        if found != index + 1:
            raise Corrupt(f"entry {index + 1} is missing: {found} comes after {index}")
        if check != entry_checksum(found, epoch, kind, command, link):
            raise Corrupt(f"checksum mismatch in entry {found}")
        if link != chain_hash(chain, epoch, found, kind, command):
            raise Corrupt(f"chain hash mismatch at entry {found}")
        entries.append(Entry(epoch, found, kind, command, link))
        index, chain = found, link
    if (index, chain) != (state.last_index, state.last_chain):
        raise Corrupt(f"the log ends at entry {index} instead of {state.last_index}")
    return tuple(entries)


def _check_documents(
    state: JournalState,
    bootstrap: Entry | None,
    snapshot: Snapshot | None,
    entries: tuple[Entry, ...],
) -> None:
    """Check that the bootstrap entry and the snapshot match the state row and the log."""
    if (bootstrap.chain if bootstrap else "") != state.bootstrap:
        raise Corrupt("the bootstrap entry does not match the journal's state row")
    if (snapshot.index if snapshot else 0) != state.snapshot_index:
        raise Corrupt(f"the snapshot at {state.snapshot_index} is missing")
    if snapshot is None:
        return
    if not state.base_index <= snapshot.index <= state.last_index:
        raise Corrupt(f"the snapshot at {snapshot.index} is outside the log's index range")
    at = snapshot.index - state.base_index
    chain = entries[at - 1].chain if at else state.base_chain
    if chain != snapshot.chain:
        raise Corrupt(f"the chain hash at entry {snapshot.index} does not match the snapshot")
