"""The table of a journal that has the rows of the state: all sales, or all orders.

A row is found by its number or by its key. The index has 63 bits that stand for the key
(`key_hash`): it is a quarter as large, and most lookups are for keys that aren't there. Two keys
may have the same bits, so that the reader compares. It is a table of its own, because the keys of
many rows are written in another order than the rows (`replication/incoming_rows.py`). So it may
have numbers of rows that aren't there, or that have another key.

Nothing here reads the whole table: a start looks at the last row that the head counts. So what the
disk has changed is found when it is read. A key that is missing must not be one that has changed:
its request would be done twice. A search ends beside the place of the key, also if what is there
has changed, for all other keys are in order:

    10  20  30 → 95  40      30 is searched: more than 20, less than 95

So both neighbours of a key are read with it, and each key has a checksum. How many keys a page has,
and which page a search goes on with, isn't covered: only `check_rows` finds that.

The upper 32 bits of a row's checksum hold the number of its secondary keys, so the size of a
complete index is known without decoding any row.
"""

from __future__ import annotations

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

from emporium.ops.errors import Corrupt, JournalError
from emporium.replication.rows import (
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
from emporium.storage.journal_failures import is_corruption, unavailable
from emporium.storage.sqlite_access import connect_read_only, retry_busy

Progress = Callable[[str], None]

_PRIME: Final = 8_388_593  # below 2^23: a checksum takes three bytes
_KEY_CHECKSUM = f"(hash % {_PRIME} + number) % {_PRIME}"
"""No change of one byte leaves this as it was. SQLite computes it sooner than a better one."""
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
"""So many rows are put by one statement: a statement for each costs two to three times as much."""
_KEYS_A_PAGE, _CHARACTERS_A_PAGE = 4, 4_000  # that are written; a new key mostly has its own
SHOWN_ROWS: Final = 400 * PAGE_ROWS  # between two lines of progress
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
"""The index entries on both sides of a position, whatever their hash."""
_MAYBE_PRESENT = f"""
WITH wanted(value) AS (VALUES {{}}) SELECT value FROM wanted WHERE (
    SELECT checksum IS NOT {_KEY_CHECKSUM} FROM row_keys WHERE hash < value
    ORDER BY hash DESC LIMIT 1
) OR (
    SELECT hash = value OR checksum IS NOT {_KEY_CHECKSUM} FROM row_keys WHERE hash >= value
    ORDER BY hash LIMIT 1
)
"""  # noqa: S608
"""Those of several hashes that are in the index, or whose neighbour is corrupt."""
_NEWEST = f"""
WITH wanted(value) AS (VALUES {{}}) SELECT value, iif((
    SELECT checksum IS NOT {_KEY_CHECKSUM} FROM row_keys WHERE (hash, number) > (value, ?1)
    ORDER BY hash, number LIMIT 1
), -1, coalesce((
    SELECT iif(checksum IS {_KEY_CHECKSUM}, iif(hash = value, number, 0), -1) FROM row_keys
    WHERE (hash, number) <= (value, ?1) ORDER BY hash DESC, number DESC LIMIT 1
), 0)) FROM wanted
"""  # noqa: S608
"""For each hash, its greatest row number up to a limit; 0 for none, and -1 beside corruption."""
_COUNT_KEYS = f"SELECT total(number <= ?), total(checksum IS NOT {_KEY_CHECKSUM}) FROM row_keys"  # noqa: S608
_A_LOOKUP: Final = 32  # hashes; each count is a statement in the connection's cache
_FIRST_MATCHES: Final = 3
_AFTER = "SELECT number, text, checksum FROM rows WHERE number > ? ORDER BY number LIMIT ?"


def row_checksum(number: int, text: str, secondary_keys: int = 0) -> int:
    """The checksum of one row. On a damaged disk the text may be of another type."""
    return secondary_keys << 32 | crc32(str(text).encode(), number + secondary_keys)


def make_tables(connection: sqlite3.Connection) -> None:
    """Make the tables where they are missing. Each is a transaction of its own, or a part of the
    open one."""
    for table in TABLE.strip().split(";"):
        connection.execute(table)


def put_rows(
    connection: sqlite3.Connection,
    keys: Sequence[tuple[int, int]],
    rows: Sequence[Row],
    indexed_counts: Mapping[int, int] | None = None,
) -> int:
    """Write keys into the index, and rows with the keys that it lacks, within the transaction that
    is open. `indexed_counts` is `Persist.secondary_counts`. Returns about how many pages have
    changed."""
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
    """The texts of the rows that were found after row `after`. Raises Corrupt."""
    for expected, (number, text, checksum) in enumerate(found, after + 1):
        if number != expected:
            raise Corrupt(f"row {expected} is missing")
        if (  # `row_checksum`, whose call would cost as much as the check
            type(checksum) is not int
            or type(text) is not str
            or checksum & 0xFFFF_FFFF != crc32(text.encode(), number + (checksum >> 32))
        ):
            raise Corrupt(f"checksum mismatch in row {number}")
    return list(map(itemgetter(1), found))


def _fetch(cursor: sqlite3.Cursor, max_characters: int | None) -> list[Any]:
    """All results, or those of `_AFTER` up to the first that exceeds `max_characters`."""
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
    """`replication.rows.RowTable` over one connection, for the thread that owns that."""

    def __init__(
        self, connection: sqlite3.Connection, failed: Callable[[Exception], JournalError]
    ) -> None:
        """`failed` makes the error of a failed read, and notes what has to be noted."""
        self._connection, self._failed = connection, failed

    @property
    def last(self) -> int:
        """The greatest number; 0 without a row."""
        ((number,),) = self._read("SELECT coalesce(max(number), 0) FROM rows", ())
        return int(number)

    def text(self, number: int) -> str | None:
        """The text of row `number`."""
        found = self.after(number - 1, 1)
        return found[0] if found else None

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        """(number, text) of the rows whose keys have the hash of this one."""
        found = []
        for number, wanted, whole in self._read(_FIND, {"hash": key_hash(key)}):
            if not whole:
                raise self._failed(Corrupt("checksum mismatch in the row index"))
            if wanted and (text := self.text(number)) is not None:
                found.append((number, text))
        return found

    def absent(self, keys: Sequence[str]) -> list[str]:
        """Those of the keys for which `find` would return nothing and raise nothing."""
        hashes = tuple(map(key_hash, keys))
        doubtful: set[int] = set()
        for first in range(0, len(hashes), _A_LOOKUP):
            some = hashes[first : first + _A_LOOKUP]
            doubtful.update(*self._read(_maybe_present_query(len(some)), some))
        return [key for key, hashed in zip(keys, hashes, strict=True) if hashed not in doubtful]

    def newest(self, keys: Sequence[str], last: int) -> list[int]:
        """`_NEWEST` of secondary keys, up to row `last`."""
        hashes = tuple(map(secondary_hash, keys))
        found: dict[int, int] = {}
        for first in range(0, len(hashes), _A_LOOKUP):
            some = hashes[first : first + _A_LOOKUP]
            found.update(self._read(_newest_query(len(some)), (last, *some)))
        return [found[hashed] for hashed in hashes]

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterator[int]:
        """The numbers above `after` and up to `last` that the index lists for a secondary key. They
        are read in growing pages, and no statement stays open between two pages."""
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
        """The first read begins a transaction, which the next write ends: the locks for each read
        would take three times as long as the read."""
        try:
            if not self._connection.in_transaction:
                self._connection.execute("BEGIN")
            return retry_busy(
                lambda: _fetch(self._connection.execute(query, values), max_characters)
            )
        except sqlite3.Error as error:
            raise self._failed(error) from error


class RowsOfFile:
    """`replication.rows.RowTable` of a journal that another process may use: each read is by
    itself, for rows never change. Raises JournalError."""

    def __init__(self, path: Path) -> None:
        self._path = path

    @property
    def last(self) -> int:
        """The greatest number; 0 without a row."""
        with self._reader() as rows:
            return rows.last

    def text(self, number: int) -> str | None:
        """The text of row `number`."""
        with self._reader() as rows:
            return rows.text(number)

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        """(number, text) of the rows whose keys have the hash of this one."""
        with self._reader() as rows:
            return rows.find(key)

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterator[int]:
        """The numbers above `after` and up to `last` that the index lists for a secondary key."""
        with self._reader() as rows:
            yield from rows.matching(key, after, last, newest_first=newest_first)

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:
        """The texts of at most `count` rows after row `number`. It stops after the row that exceeds
        `max_characters`."""
        with self._reader() as rows:
            return rows.after(number, count, max_characters)

    @cached_property
    def _connection(self) -> sqlite3.Connection:
        """It stays open, for each open reads the whole write-ahead log of a journal that no process
        uses."""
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
    """Check that every row up to row `number` is there, is whole and follows the one before, and
    the index. Raises Corrupt."""
    for table in ("rows", "row_keys"):
        (found,) = connection.execute(f"PRAGMA integrity_check({table})").fetchone()
        if found != "ok":
            raise Corrupt(f"SQLite integrity check of the rows failed: {found}")
    after, previous, shown, expected_keys = 0, "", -SHOWN_ROWS, number
    while after < number:
        if after >= shown + SHOWN_ROWS:
            shown = after
            progress(f"{after:,} of {number:,} rows")
        count = min(PAGE_ROWS, number - after)  # rows above may be of another state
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
    """Check that the table reaches row `number`, and that this one is whole. Raises Corrupt."""
    if number and not _checked(connection.execute(_AFTER, (number - 1, 1)).fetchall(), number - 1):
        raise Corrupt(f"row {number} is missing")
