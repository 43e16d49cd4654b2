"""The bulk lookup of new keys agrees with the lookup of a single key."""

import contextlib
import sqlite3
from collections.abc import Iterator

import pytest

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.replication.snapshots.rows import Row, Rows, key_hash
from emporium.core.storage.row_table import SqliteRows, make_tables, put_rows

ROWS = [Row(number, f"key {number}", f"row {number}") for number in range(1, 51)]
KEYS = [f"key {number}" for number in range(1, 151)]


@pytest.fixture
def connection() -> Iterator[sqlite3.Connection]:
    """A database with the rows of the first 50 keys."""
    with contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)) as opened:
        make_tables(opened)
        put_rows(opened, [], ROWS)
        yield opened


def table_of(connection: sqlite3.Connection) -> SqliteRows:
    """A table that raises Corrupt for any failed read."""
    return SqliteRows(connection, lambda error: Corrupt(str(error)))


def test_absent_agrees_with_find(connection: sqlite3.Connection) -> None:
    """Exactly the keys without a row are absent, across several queries."""
    table = table_of(connection)
    assert table.absent(KEYS[::-1]) == [key for key in KEYS[::-1] if not table.find(key)]
    assert table.absent(KEYS) == KEYS[len(ROWS) :]


@pytest.mark.parametrize("shift", [-1, 1])
def test_absent_does_not_hide_a_corrupt_neighbour(
    connection: sqlite3.Connection, shift: int
) -> None:
    """A key whose index entry has a corrupt hash raises an error instead of appearing new."""
    connection.execute("PRAGMA ignore_check_constraints = ON")
    update = "UPDATE row_keys SET hash = hash + ? WHERE hash = ?"
    connection.execute(update, (shift, key_hash("key 7")))
    rows = Rows(table_of(connection), lambda *_: [])
    rows.resume(len(ROWS))
    rows.prefetch(KEYS)
    with pytest.raises(JournalError, match="row index"):
        rows.find("key 7")


def test_prefetched_keys_need_no_query(connection: sqlite3.Connection) -> None:
    """New keys are answered from memory after a prefetch."""
    rows, statements = Rows(table_of(connection), lambda *_: []), list[str]()
    rows.resume(len(ROWS))
    rows.prefetch(KEYS)
    connection.set_trace_callback(statements.append)
    assert not any(rows.find(key) for key in KEYS[len(ROWS) :])
    assert not statements


def test_a_prefetched_key_is_found_once_it_has_a_row(connection: sqlite3.Connection) -> None:
    """This holds in memory and on disk, also for a stored row above the state's length."""
    rows = Rows(table_of(connection), lambda *_: [])
    rows.resume(len(ROWS) - 1)
    keys = [ROWS[-1].key, "new"]
    rows.prefetch(keys)
    assert [rows.find(key) for key in keys] == [[], []]
    rows.append(ROWS[-1].key, ROWS[-1].text)
    rows.append("new", "new row")
    rows.prefetch(keys)
    assert [rows.find(key) for key in keys] == [[ROWS[-1].text], ["new row"]]
    put_rows(connection, [], rows.take())
    rows.persisted()
    assert rows.on_disk == len(ROWS) + 1
    assert [rows.find(key) for key in keys] == [[ROWS[-1].text], ["new row"]]
