"""Stores the ledger rows in a journal, with an index by key.

A row is looked up by its number, its idempotency key, or a secondary key such as its customer. The
index stores a 63-bit hash of each key (`key_hash`), which takes a quarter of the space of full
keys. Hashes can collide, so after a match the caller compares the key in the row. Most lookups are
for absent keys, and read no row. The index is a separate table, so that a bulk write can insert
keys independently of their rows, and in a different order
(`replication/snapshots/incoming_rows.py`). An index entry may therefore point to a row that is
absent or has another key.

Startup checks only the last row that the snapshot includes, so other corruption is detected when
the data is read. A corrupt key must not be mistaken for an absent key, or its request would be
executed twice. Because all other keys are still in order, a search ends next to the key's position
even if the entry there is corrupt:

    10  20  95  40      30 was corrupted to 95; a search for 30 ends between 20 and 95

Each index entry therefore has a checksum, and a lookup also verifies both neighbours. This does not
cover a B-tree page's key count or child pointers. Only `check_rows` detects corruption there.

The upper 32 bits of a row's checksum hold the number of its secondary keys, so the size of a
complete index is known without decoding any row.
"""

import contextlib
import sqlite3
import weakref
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from itertools import chain
from operator import itemgetter
from pathlib import Path
from typing import Any, Final
from zlib import crc32

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.replication.snapshots.rows import (
    PAGE_CHARACTERS,
    PAGE_ROWS,
    BulkLookups,
    KeysOf,
    Row,
    index_entries,
    key_hash,
    secondary_counts,
    secondary_hash,
)
from emporium.core.storage.journal_failures import is_corruption, unavailable
from emporium.core.storage.sqlite_access import connect_read_only, retry_busy

Progress = Callable[[str], None]

_PRIME: Final = 8_388_593  # below 2^23: a checksum takes three bytes
_KEY_CHECKSUM = f"(hash % {_PRIME} + number) % {_PRIME}"
"""The SQL expression for an index entry's checksum. It detects any single-byte change, and is
faster in SQLite than a stronger checksum."""
TABLE = f"""
CREATE TABLE IF NOT EXISTS rows (
    number INTEGER PRIMARY KEY, text TEXT NOT NULL, checksum INTEGER NOT NULL
);
CREATE TABLE IF NOT EXISTS row_keys (
    hash INTEGER, number INTEGER, checksum INTEGER NOT NULL CHECK (checksum = {_KEY_CHECKSUM}),
    PRIMARY KEY (hash, number)
) WITHOUT ROWID;
"""
_A_STATEMENT = 64
"""Rows per INSERT statement. One statement per row costs two to three times as much."""
# These ratios estimate how many SQLite pages a bulk write of keys or rows changes. Outside a bulk
# write, a key is inserted with its row. Hashes are scattered over the index, so each such key
# counts as one changed page.
_KEYS_A_PAGE, _CHARACTERS_A_PAGE = 4, 4_000
SHOWN_ROWS: Final = 400 * PAGE_ROWS  # rows between two progress reports
_KEY = f"SELECT number, hash = :hash, checksum = {_KEY_CHECKSUM} FROM row_keys WHERE hash"  # noqa: S608
_FIND = f"""
SELECT * FROM ({_KEY} < :hash ORDER BY hash DESC LIMIT 1) UNION ALL {_KEY} = :hash
UNION ALL SELECT * FROM ({_KEY} > :hash ORDER BY hash LIMIT 1)
"""  # noqa: S608
_ENTRY = f"SELECT number, hash = :hash, checksum = {_KEY_CHECKSUM} FROM row_keys"  # noqa: S608
_AROUND = f"""
SELECT * FROM (
    {_ENTRY} WHERE (hash, number) <= (:hash, :number) ORDER BY hash DESC, number DESC LIMIT :below
) UNION ALL SELECT * FROM (
    {_ENTRY} WHERE (hash, number) > (:hash, :number) ORDER BY hash, number LIMIT :above
)
"""  # noqa: S608
"""Selects the index entries just before and after (`:hash`, `:number`), whatever their hash."""
_MAYBE_PRESENT = f"""
WITH wanted(value) AS (VALUES {{}}) SELECT value FROM wanted WHERE (
    SELECT checksum IS NOT {_KEY_CHECKSUM} FROM row_keys WHERE hash < value
    ORDER BY hash DESC LIMIT 1
) OR (
    SELECT hash = value OR checksum IS NOT {_KEY_CHECKSUM} FROM row_keys WHERE hash >= value
    ORDER BY hash LIMIT 1
)
"""  # noqa: S608
"""Selects the given hashes that are in the index or have a corrupt neighbour."""
_NEWEST = f"""
WITH wanted(value) AS (VALUES {{}}) SELECT value, iif((
    SELECT checksum IS NOT {_KEY_CHECKSUM} FROM row_keys WHERE (hash, number) > (value, ?1)
    ORDER BY hash, number LIMIT 1
), -1, coalesce((
    SELECT iif(checksum IS {_KEY_CHECKSUM}, iif(hash = value, number, 0), -1) FROM row_keys
    WHERE (hash, number) <= (value, ?1) ORDER BY hash DESC, number DESC LIMIT 1
), 0)) FROM wanted
"""  # noqa: S608
"""Selects each hash's highest row number up to a limit: 0 if there is none, and -1 if an adjacent
index entry is corrupt."""
_COUNT_KEYS = f"SELECT total(number <= ?), total(checksum IS NOT {_KEY_CHECKSUM}) FROM row_keys"  # noqa: S608
_A_LOOKUP: Final = 32  # hashes per query; each batch size needs its own cached statement
_FIRST_MATCHES: Final = 3
_AFTER = "SELECT number, text, checksum FROM rows WHERE number > ? ORDER BY number LIMIT ?"


def row_checksum(number: int, text: str, secondary_keys: int = 0) -> int:
    """The checksum of one row. In a corrupt database, `text` may not be a string."""
    return secondary_keys << 32 | crc32(str(text).encode(), number + secondary_keys)


def make_tables(connection: sqlite3.Connection) -> None:
    """Create any missing tables, in the open transaction or else in one transaction each."""
    for table in TABLE.strip().split(";"):
        connection.execute(table)


def put_rows(
    connection: sqlite3.Connection,
    keys: Sequence[tuple[int, int]],
    rows: Sequence[Row],
    indexed_counts: Mapping[int, int] | None = None,
) -> int:
    """In the open transaction, insert `keys`, which are (hash, row number) pairs, into the index.
    Also insert `rows`, and index any of their keys that are not indexed yet. For rows that are
    already indexed, `indexed_counts` maps the row number to its number of secondary keys. Returns
    an estimate of the number of changed pages."""
    new = index_entries(map(itemgetter(0, 1), filter(itemgetter(1), rows)))
    _put(connection, "row_keys", [(h, n, (h + n) % _PRIME) for h, n in chain(keys, new)])
    counts = {**(indexed_counts or {}), **secondary_counts(new)}
    values = [(n, text, row_checksum(n, text, counts.get(n, 0))) for n, _, text in rows]
    _put(connection, "rows", values)
    characters = sum(map(len, map(itemgetter(2), rows)))
    return len(new) + len(keys) // _KEYS_A_PAGE + characters // _CHARACTERS_A_PAGE + 1


def _put(connection: sqlite3.Connection, table: str, rows: Sequence[tuple[object, ...]]) -> None:
    for first in range(0, len(rows), _A_STATEMENT):
        some = rows[first : first + _A_STATEMENT]
        connection.execute(_insert_statement(table, len(some)), list(chain.from_iterable(some)))


@cache
def _insert_statement(table: str, count: int) -> str:
    return f"INSERT OR REPLACE INTO {table} VALUES {', '.join(['(?, ?, ?)'] * count)}"  # noqa: S608


def _checked(found: Sequence[tuple[int, str, int]], after: int) -> list[str]:
    """Verify that `found` are intact, consecutive rows after row `after`, and return their texts.
    Raises Corrupt."""
    for expected, (number, text, checksum) in enumerate(found, after + 1):
        if number != expected:
            raise Corrupt(f"row {expected} is missing")
        if (  # `row_checksum` is inlined, because the call would cost as much as the check
            type(checksum) is not int
            or type(text) is not str
            or checksum & 0xFFFF_FFFF != crc32(text.encode(), number + (checksum >> 32))
        ):
            raise Corrupt(f"checksum mismatch in row {number}")
    return list(map(itemgetter(1), found))


def _fetch(cursor: sqlite3.Cursor, max_characters: int | None) -> list[Any]:
    """Fetch all results. With `max_characters`, which only the query `_AFTER` supports, stop once
    the total length of the fetched row texts exceeds that limit."""
    if max_characters is None:
        return cursor.fetchall()
    found = []
    with contextlib.closing(cursor):
        for row in cursor:
            found.append(row)
            max_characters -= len(str(row[1]))
            if max_characters < 0:
                break
    return found


@cache
def _maybe_present_query(count: int) -> str:
    return _MAYBE_PRESENT.format(",".join(["(?)"] * count))


@cache
def _newest_query(count: int) -> str:
    return _NEWEST.format(",".join(f"(?{number + 2})" for number in range(count)))


class SqliteRows(BulkLookups):
    """A `replication.snapshots.rows.RowTable` on one connection, for the thread that owns the
    connection."""

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[Exception], JournalError]
    ) -> None:
        """`failed` converts a read error to a JournalError, and may mark the journal as untrusted
        ("poisoned")."""
        self._connection, self._failed = connection, failed

    @property
    def last(self) -> int:
        """The highest row number; 0 if the table is empty."""
        ((number,),) = self._read("SELECT coalesce(max(number), 0) FROM rows", ())
        return int(number)

    def text(self, number: int) -> str | None:
        """The text of row `number`."""
        found = self.after(number - 1, 1)
        return found[0] if found else None

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        """The (number, text) of each row that is indexed under this key's hash."""
        found = []
        for number, wanted, intact in self._read(_FIND, {"hash": key_hash(key)}):
            if not intact:
                raise self._failed(Corrupt("checksum mismatch in the row index"))
            if wanted and (text := self.text(number)) is not None:
                found.append((number, text))
        return found

    def absent(self, keys: Sequence[str]) -> list[str]:
        """Return the `keys` that are certainly not in the index. A key next to a corrupt index
        entry is omitted, so that `find` reports the corruption."""
        hashes = tuple(map(key_hash, keys))
        doubtful: set[int] = set()
        for first in range(0, len(hashes), _A_LOOKUP):
            some = hashes[first : first + _A_LOOKUP]
            doubtful.update(*self._read(_maybe_present_query(len(some)), some))
        return [key for key, hashed in zip(keys, hashes, strict=True) if hashed not in doubtful]

    def newest(self, keys: Sequence[str], last: int) -> list[int]:
        """Return the highest row number up to `last` for each secondary key: 0 if there is none,
        and -1 if an adjacent index entry is corrupt."""
        hashes = tuple(map(secondary_hash, keys))
        found: dict[int, int] = {}
        for first in range(0, len(hashes), _A_LOOKUP):
            some = hashes[first : first + _A_LOOKUP]
            found.update(self._read(_newest_query(len(some)), (last, *some)))
        return [found[hashed] for hashed in hashes]

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterator[int]:
        """The row numbers in (`after`, `last`] that the index lists for a secondary key. They are
        read in batches of increasing size, and no statement stays open between two batches."""
        hashed, count = secondary_hash(key), _FIRST_MATCHES
        while after < last:
            start, below, above = (last, count, 1) if newest_first else (after, 1, count)
            values = {"hash": hashed, "number": start, "below": below, "above": above}
            entries = self._read(_AROUND, values)
            if not all(intact for _, _, intact in entries):
                raise self._failed(Corrupt("checksum mismatch in the row index"))
            numbers = [number for number, wanted, _ in entries if wanted and after < number <= last]
            yield from sorted(numbers, reverse=newest_first)
            if len(numbers) < count:
                return
            after, last = (after, min(numbers) - 1) if newest_first else (max(numbers), last)
            count = min(4 * count, PAGE_ROWS)

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:
        """The texts of at most `count` rows after row `number`. It stops after the row that exceeds
        `max_characters`."""
        found = self._read(_AFTER, (number, count), max_characters)
        try:
            return _checked(found, number)
        except Corrupt as error:
            raise self._failed(error) from error

    def _read(
        self,
        query: str,
        values: tuple[int, ...] | dict[str, int],
        max_characters: int | None = None,
    ) -> list[Any]:
        """Run a query. Reads share one transaction until the next write ends it, because locking
        for each read would take three times as long as the read itself."""
        try:
            if not self._connection.in_transaction:
                self._connection.execute("BEGIN")
            return retry_busy(
                lambda: _fetch(self._connection.execute(query, values), max_characters)
            )
        except sqlite3.Error as error:
            raise self._failed(error) from error


class RowsOfFile:
    """A `replication.snapshots.rows.RowTable` on a journal that another process may be using. Rows
    never change, so reads are consistent although each has its own transaction. Raises
    JournalError."""

    def __init__(self, path: Path) -> None:
        self._path = path

    @property
    def last(self) -> int:
        """The highest row number; 0 if the table is empty."""
        with self._reader() as rows:
            return rows.last

    def text(self, number: int) -> str | None:
        """The text of row `number`."""
        with self._reader() as rows:
            return rows.text(number)

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        """The (number, text) of each row that is indexed under this key's hash."""
        with self._reader() as rows:
            return rows.find(key)

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterator[int]:
        """The row numbers in (`after`, `last`] that the index lists for a secondary key."""
        with self._reader() as rows:
            yield from rows.matching(key, after, last, newest_first=newest_first)

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:
        """The texts of at most `count` rows after row `number`. It stops after the row that exceeds
        `max_characters`."""
        with self._reader() as rows:
            return rows.after(number, count, max_characters)

    @cached_property
    def _connection(self) -> sqlite3.Connection:
        """Open the journal read-only at first use. The connection then stays open, because opening
        a journal that no process uses reads its entire write-ahead log."""
        try:
            connection = connect_read_only(self._path)
        except (sqlite3.Error, OSError) as error:
            raise self._failed(error) from error
        weakref.finalize(self, connection.close)
        return connection

    @contextlib.contextmanager
    def _reader(self) -> Iterator[SqliteRows]:
        connection = self._connection
        try:
            yield SqliteRows(connection, self._failed)
        finally:
            connection.rollback()

    def _failed(self, error: Exception) -> JournalError:
        if is_corruption(error):
            return Corrupt(f"cannot read the stored rows: {error}")
        return unavailable("read", error, self._path)


def check_rows(
    connection: sqlite3.Connection, number: int, progress: Progress, keys_of: KeysOf
) -> None:
    """Verify the index, and that each row up to row `number` exists, is intact and follows its
    predecessor. Raises Corrupt."""
    for table in ("rows", "row_keys"):
        (found,) = connection.execute(f"PRAGMA integrity_check({table})").fetchone()
        if found != "ok":
            raise Corrupt(f"SQLite integrity check of the rows failed: {found}")
    after, previous, shown, expected_keys = 0, "", -SHOWN_ROWS, number
    while after < number:
        if after >= shown + SHOWN_ROWS:
            shown = after
            progress(f"{after:,} of {number:,} rows")
        # Rows after row `number` are not checked, because the snapshot does not include them.
        count = min(PAGE_ROWS, number - after)
        page = _fetch(connection.execute(_AFTER, (after, count)), PAGE_CHARACTERS)
        rows = _checked(page, after)
        expected_keys += sum(checksum >> 32 for _, _, checksum in page)
        if not rows:
            raise Corrupt(f"rows after row {after} are missing")
        try:
            keys_of(previous, rows)
        except ValueError as error:
            raise Corrupt(str(error)) from error
        after, previous = after + len(rows), rows[-1]
    keys, corrupt = connection.execute(_COUNT_KEYS, (number,)).fetchone()
    if corrupt:  # a read-only connection's integrity check ignores CHECK constraints
        raise Corrupt("checksum mismatch in the row index")
    if keys < expected_keys:
        raise Corrupt("keys are missing from the row index")


def check_last_row(connection: sqlite3.Connection, number: int) -> None:
    """Check that row `number` exists and is intact. Raises Corrupt."""
    if number and not _checked(connection.execute(_AFTER, (number - 1, 1)).fetchall(), number - 1):
        raise Corrupt(f"row {number} is missing")
