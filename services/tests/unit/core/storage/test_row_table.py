"""What the disk has changed in the table of a state's rows is found when it is read."""

import contextlib
import sqlite3
from collections.abc import Sequence

import pytest

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.replication.snapshots.rows import Row
from emporium.core.storage.row_table import SqliteRows, check_rows, make_tables, put_rows
from emporium.core.storage.sqlite_access import connect_read_only

ROWS = [Row(number, f"key {number}", f"row {number}") for number in range(1, 151)]
PAGE, HEADER = 4_096, 8  # bytes


def table() -> sqlite3.Connection:
    """The table, with its rows."""
    connection = sqlite3.connect(":memory:", isolation_level=None)
    make_tables(connection)
    put_rows(connection, [], ROWS)
    return connection


def follows(previous: str, texts: Sequence[str]) -> list[str]:
    """As the state's own rule: no keys, but an error for a row that can't follow."""
    for text in texts:
        if int(text.split()[1]) != int((previous or "row 0").split()[1]) + 1:
            raise ValueError(f"{text} doesn't follow {previous}")
        previous = text
    return []


def hides_no_key(data: bytes) -> bool:
    """Whether all rows are found by their keys; False when the table says that it is broken."""
    with contextlib.closing(sqlite3.connect(":memory:")) as connection:
        connection.deserialize(data)
        rows = SqliteRows(connection, lambda error: Corrupt(str(error)))
        try:
            for number, key, text in ROWS:
                assert rows.find(key) == [(number, text)]
        except JournalError:
            return False
        return True


def test_no_changed_byte_of_the_index_hides_a_key() -> None:
    """A request whose id isn't found would be done twice. Left out is what `row_table` doesn't
    cover: the header of a page, and an index of several pages."""
    with contextlib.closing(table()) as connection:
        query = "SELECT rootpage FROM sqlite_schema WHERE name = 'row_keys'"
        (page,) = connection.execute(query).fetchone()
        data = connection.serialize()
    assert hides_no_key(data)
    places = range((page - 1) * PAGE + HEADER, page * PAGE, 17)
    changed = [
        data[:place] + bytes([data[place] ^ 1 << place % 8]) + data[place + 1 :] for place in places
    ]
    assert sum(map(hides_no_key, changed)) < len(changed) / 2


def test_the_check_of_all_rows_finds_a_changed_key() -> None:
    """Nobody has to search for it."""
    with contextlib.closing(table()) as connection:
        put_rows(connection, [], [Row(len(ROWS) + 1, "another", "row 7")])  # no part of the state
        check_rows(connection, len(ROWS), lambda _: None, follows)
        connection.execute("PRAGMA ignore_check_constraints = ON")
        connection.execute("UPDATE row_keys SET hash = hash + 1 WHERE number = 70")
        connection.execute("PRAGMA ignore_check_constraints = OFF")
        with pytest.raises(Corrupt, match="CHECK constraint failed in row_keys"):
            check_rows(connection, len(ROWS), lambda _: None, follows)


def test_a_read_only_check_finds_a_changed_key(tmp_path) -> None:
    """`verify --all` opens a journal that way, and SQLite then ignores CHECK constraints."""
    with contextlib.closing(table()) as connection:
        connection.execute("PRAGMA ignore_check_constraints = ON")
        connection.execute("UPDATE row_keys SET hash = hash + 1 WHERE number = 70")
        (path := tmp_path / "journal").write_bytes(connection.serialize())
    with contextlib.closing(connect_read_only(path)) as reader, pytest.raises(Corrupt):
        check_rows(reader, len(ROWS), lambda _: None, follows)


def test_the_check_of_all_rows_finds_one_that_is_whole_and_doesnt_follow() -> None:
    """Its checksum says nothing about the one before."""
    with contextlib.closing(table()) as connection:
        put_rows(connection, [], [Row(70, "key 70", "row 7")])
        with pytest.raises(Corrupt, match=r"\b7\D+69"):
            check_rows(connection, len(ROWS), lambda _: None, follows)
