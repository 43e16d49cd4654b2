"""Bulk-copies the ledger rows of one journal into another, in parts.

A replica that has lost its disk needs the entire ledger. Verifying, indexing and writing each row
separately takes several times as long as copying the table (docs/internals/architecture.md). A
replica without a journal therefore first copies a peer's table: all rows, then the lookup index
`row_keys` in sorted order. That index maps the hash of a key, such as an idempotency key or a
customer, to a row number.

A part is an SQLite database of a few megabytes. One statement fills it, and another imports it.
Rows added during the copy arrive by normal state transfer
(`replication/snapshots/state_transfer.py`).

The receiver checks that each part starts where the previous part ended, that its first row follows
the preceding row, and that every row matches its checksum.
"""

import contextlib
import sqlite3
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final
from zlib import crc32

from emporium.core.replication.messages import CopiedRows, CopyRows
from emporium.core.replication.snapshots.rows import KeysOf
from emporium.core.storage import row_table

PART_ROWS: Final = 16_384
PART_KEYS: Final = 4 * PART_ROWS
IN_FLIGHT: Final = 2
"""The number of parts that are requested concurrently."""
# A part's size limit. Base64 adds a third, and a message is limited to 8 MiB.
PART_BYTES: Final = 4 * 1024 * 1024
_ROWS = (
    "INSERT INTO rows SELECT number, text, checksum FROM journal.rows"
    " WHERE number > ? AND number <= ? ORDER BY number LIMIT ?"
)
_KEYS = (
    "INSERT INTO row_keys SELECT * FROM journal.row_keys"
    " WHERE (hash, number) > (?, ?) AND number <= ? ORDER BY hash, number LIMIT ?"
)

_WRONG = (  # finds a row that does not match `row_table.row_checksum`
    "SELECT number FROM rows"
    " WHERE checksum & 0xFFFFFFFF <> crc32(CAST(text AS BLOB), number + (checksum >> 32)) LIMIT 1"
)
_EXPECTED_KEYS = "SELECT coalesce(sum(1 + (checksum >> 32)), 0) FROM part.rows"
# Kept separate from `_FIRST`: with both aggregates in one query, SQLite would read all rows.
_COUNT = "SELECT count(*) FROM part.rows"
_FIRST = "SELECT min(number) FROM part.rows"
_TEXT = "SELECT text FROM part.rows WHERE number = ?"
_WRITTEN_TEXT = "SELECT text FROM main.rows WHERE number = ?"
_LAST_KEY = "SELECT hash, number FROM part.row_keys ORDER BY hash DESC, number DESC LIMIT 1"


@dataclass(frozen=True, slots=True)
class _CopiedUpTo:
    """The progress of a copy: the last row copied, then the last (hash, number) of the index."""

    row: int
    key: tuple[int, int] | None
    end: bool = False


def _check(part: bytes) -> None:
    """Check the checksums of the rows in a part. Raises ValueError, sqlite3.Error."""
    with contextlib.closing(sqlite3.connect(":memory:")) as connection:
        connection.deserialize(part)
        connection.create_function("crc32", 2, crc32, deterministic=True)
        wrong = connection.execute(_WRONG).fetchone()
    if wrong:
        raise ValueError(f"checksum mismatch in row {wrong[0]}")


def _fill(part: sqlite3.Connection, after: int, last: int) -> None:
    """Copy rows after row `after` into `part`, halving their number until they fit. SQLite abandons
    an attempt at `PART_BYTES`, so large rows need no more memory than small ones. Raises
    sqlite3.Error."""
    part.execute(_ROWS, (after, last, 1))  # the first row is included whatever its size
    (page_bytes,) = part.execute("PRAGMA page_size").fetchone()
    part.execute(f"PRAGMA main.max_page_count = {PART_BYTES // page_bytes}").fetchall()
    count = PART_ROWS - 1
    while count:
        try:
            part.execute(_ROWS, (after + 1, last, count))
        except sqlite3.OperationalError as error:
            if error.sqlite_errorcode != sqlite3.SQLITE_FULL:
                raise
            count //= 2
        else:
            return


class RowSource:
    """Serves parts from a replica's journal. Rows never change, so the parts are consistent
    although each is read in its own transaction. Two parts are read concurrently, because most
    reads must wait for the disk."""

    def __init__(self, path: Path, group: Callable[[], str], length: Callable[[], int]) -> None:
        """`length` returns the number of the state machine's rows that are on disk."""
        self._location = f"{path.absolute().as_uri()}?mode=ro"
        self._group, self._length = group, length
        self._readers = ThreadPoolExecutor(IN_FLIGHT, "rows")

    def answer(self, ask: CopyRows, send: Callable[[CopiedRows], object]) -> None:
        """Read and send the requested part in a worker thread."""
        self._readers.submit(lambda: send(self.part(ask)))

    def part(self, ask: CopyRows) -> CopiedRows:
        """Read the requested part. It is empty if the journal cannot be read, or an index entry
        fails the table's checksum constraint. The error is not raised here, because this replica
        detects such faults in its own use of the journal."""
        length = self._length()
        last = min(ask.last, length)
        try:
            part = self._read(ask, last)
        except sqlite3.Error:
            part = b""
        return CopiedRows(self._group(), length, part)

    def _read(self, ask: CopyRows, last: int) -> bytes:
        with contextlib.closing(sqlite3.connect(":memory:", isolation_level=None, uri=True)) as new:
            new.execute("ATTACH ? AS journal", (self._location,))
            row_table.make_tables(new)
            if ask.key is None:
                _fill(new, ask.after, last)
            else:
                new.execute(_KEYS, (*ask.key, last, PART_KEYS))
            return new.serialize()


class RowCopy:
    """The receiving side of a copy, which writes the parts to a new file."""

    def __init__(self, path: Path, keys_of: KeysOf, group: str, last: int) -> None:
        """Create the file for rows 1 to `last` of `group`. Raises OSError and sqlite3.Error."""
        path.touch(mode=0o600)
        self.last = last
        self._group = group
        self._keys_of = keys_of
        self._taken = self._written = _CopiedUpTo(0, None)
        self._part, self._part_rows = b"", PART_ROWS
        self._expected_keys = 0
        # Checksums take as long as all other work, so they run in parallel.
        self._checksums = ThreadPoolExecutor(1, "checksums")
        self._connection = sqlite3.connect(path, isolation_level=None)
        # The file is only used once it is complete, so it need not survive a crash until then.
        for setting in ("journal_mode = OFF", "synchronous = OFF", "trusted_schema = OFF"):
            self._connection.execute(f"PRAGMA {setting}")
        row_table.make_tables(self._connection)
        self._connection.execute("ATTACH ':memory:' AS part")

    @property
    def rows(self) -> int:
        """How many rows are written."""
        return self._written.row

    def ask(self, ahead: int = 0) -> CopyRows | None:
        """Build the request for the next part, skipping `ahead` parts that are in flight. Returns
        None if nothing remains. While the lookup index is being copied, it also returns None if
        `ahead` is nonzero, because each index part starts after the previous part's last key, which
        is not known yet."""
        place = self._taken
        row = place.row + ahead * self._part_rows
        if place.end or (ahead and (place.key is not None or row >= self.last)):
            return None
        return CopyRows(self.last, row, place.key)

    def take(self, copied: object) -> None:
        """Load a received part for the next `write`. Raises ValueError if it is unusable."""
        if not isinstance(copied, CopiedRows) or copied.group != self._group:
            raise ValueError("the response does not contain rows of this group")
        if not copied.part or copied.last < self.last:
            raise ValueError(f"the source has fewer than {self.last} rows")
        try:
            self._connection.deserialize(copied.part, name="part")
            self._part = copied.part
            self._taken = self._after_part(self._written)
            self._part_rows = self._taken.row - self.rows or self._part_rows
        except (sqlite3.Error, TypeError) as error:
            raise ValueError(f"cannot read a batch of rows: {error}") from error

    def _after_part(self, place: _CopiedUpTo) -> _CopiedUpTo:
        """The progress that the copy will have reached after writing the loaded part."""
        if place.key is None:
            (row,) = self._read("SELECT coalesce(max(number), 0) FROM part.rows")
            return _CopiedUpTo(row, (0, 0) if row == self.last else None)
        found = self._read(_LAST_KEY)
        return replace(place, key=found) if found else replace(place, end=True)

    def write(self) -> None:
        """Write the loaded part. Raises ValueError if it is corrupt or does not continue the
        previous part. Also raises Unsupported and sqlite3.Error."""
        if self._written.key is None:
            checked = self._checksums.submit(_check, self._part)
            (count,) = self._read(_COUNT)
            first, last = self._read(_FIRST)[0], self._taken.row
            if (first, last) != (self.rows + 1, self.rows + count):
                raise ValueError(
                    f"expected {count} consecutive rows after row {self.rows}, got {first} to"
                    f" {last}"
                )
            (previous,) = self._read(_WRITTEN_TEXT, self.rows) or ("",)
            self._connection.execute("INSERT INTO main.rows SELECT * FROM part.rows")
            # Wait for the checksums before decoding a row. Otherwise a corrupt row could be
            # reported as data from a newer release (Unsupported).
            checked.result()
            self._keys_of(previous, self._read(_TEXT, first))
            self._expected_keys += self._read(_EXPECTED_KEYS)[0]
        else:
            self._connection.execute("INSERT INTO main.row_keys SELECT * FROM part.row_keys")
        self._written = self._taken

    def go_back(self) -> None:
        """Discard the loaded part, so that it is requested again. Raises sqlite3.Error."""
        self._taken = self._written
        self._connection.execute("DELETE FROM main.rows WHERE number > ?", (self.rows,))

    def check(self) -> None:
        """Check that the index has all keys. Raises ValueError."""
        (keys,) = self._read("SELECT count(*) FROM main.row_keys")
        if keys < max(self.last, self._expected_keys):
            raise ValueError(f"the index has only {keys} of {self._expected_keys} keys")

    def close(self) -> None:
        """Close the file."""
        self._checksums.shutdown()
        self._connection.close()

    def _read(self, query: str, *values: int) -> Any:
        return self._connection.execute(query, values).fetchone()
