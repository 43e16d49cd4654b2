"""Secondary keys and pages limited by size, on SQLite and on the memory journal."""

import contextlib
import sqlite3

import pytest

from emporium.core.ops.errors import Corrupt
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots import incoming_rows
from emporium.core.replication.snapshots.incoming_rows import IncomingRows
from emporium.core.replication.snapshots.rows import NoTable, Row, Rows, key_hash, secondary_hash
from emporium.core.storage.journal import Journal
from emporium.core.storage.restore import write_rows
from emporium.core.storage.row_copy import RowCopy, RowSource
from emporium.core.storage.row_table import SqliteRows, check_rows, make_tables, put_rows
from tests.support.in_memory.memory_journal import MemoryJournal

TEXTS = [f"{number:04}" for number in range(1, 101)]


def key_of(text):
    """A primary key and two secondary keys, one of them repeated."""
    return f"key {text}\nall\nall\nrest {int(text) % 3}"


def keys_of(_previous, texts):
    """The keys of consecutive rows."""
    return [key_of(text) for text in texts]


@pytest.fixture(params=["sqlite", "memory"])
def rows(request, tmp_path):
    """Rows 1 to 40 were fetched, 41 to 80 written, and the rest are in memory."""
    journal = Journal(tmp_path) if request.param == "sqlite" else MemoryJournal(lambda: "one")
    journal.open()
    rows = Rows(journal.table, keys_of)
    incoming = IncomingRows(rows, 0)
    incoming.take(TEXTS[:40])
    while incoming.waiting:
        incoming.write(persist := Persist())
        journal.write(persist)
    rows.resume(40)
    for text in TEXTS[40:]:
        rows.append(key_of(text), text)
        if rows.length == 80:
            journal.write(Persist(rows=rows.take()))
    rows.persisted()
    yield rows
    journal.close()


@pytest.fixture
def connection():
    """A table with all rows."""
    with contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        make_tables(connection)
        put_rows(connection, [], [Row(int(text), key_of(text), text) for text in TEXTS])
        yield connection


def matches(rows, key, **options):
    """The texts of the matching rows."""
    return map(rows.text, rows.matching_numbers(key, **options))


def matching(connection, after=0, last=100, *, newest_first):
    """The numbers of the rows with the key that all rows share."""
    table = SqliteRows(connection, lambda error: Corrupt(str(error)))
    return table.matching("all", after, last, newest_first=newest_first)


def test_matching_rows_come_in_order_from_any_position(rows):
    """Across index pages, the disk and memory."""
    for after in range(102):
        thirds = [text for text in TEXTS[after:] if int(text) % 3 == 1]
        for key, expected in (("all", TEXTS[after:]), ("rest 1", thirds), ("none", [])):
            assert list(matches(rows, key, after=after)) == expected
            assert list(matches(rows, key, after=after, newest_first=True)) == expected[::-1]


def test_primary_and_secondary_keys_are_separate(rows):
    """A client chooses the primary key, so it may equal a secondary key."""
    assert [rows.find(f"key {text}") for text in TEXTS] == [[text] for text in TEXTS]
    assert rows.find("all") == list(matches(rows, "key 0001")) == []


def test_rows_above_the_length_do_not_match(rows):
    """A crash leaves such rows on the disk."""
    rows.resume(10)
    assert list(matches(rows, "all")) == TEXTS[:10]
    assert next(matches(rows, "all", newest_first=True)) == TEXTS[9]


def test_a_page_stops_at_its_size_but_has_one_row(rows):
    """The limit holds on the disk, in memory and across both."""
    for after in range(101):
        for size in (0, 3, 4, 11, 12, 1_000):
            assert rows.after(after, 100, 100, size) == TEXTS[after : after + max(size // 4, 1)]


@pytest.mark.parametrize("newest_first", [False, True])
def test_the_first_match_does_not_scan_the_index(connection, newest_first):
    """Millions of rows may share a key."""
    put_rows(connection, [], [Row(number, key_of(number), "") for number in range(101, 3_000)])
    connection.set_progress_handler(lambda: True, 1_000)  # aborts after 1,000 instructions
    first = next(matching(connection, 1_000, 2_000, newest_first=newest_first))
    assert first == (2_000 if newest_first else 1_001)


@pytest.mark.parametrize("newest_first", [False, True])
@pytest.mark.parametrize("change", ["hash = hash + 1", "hash = hash - 1", "number = 500"])
def test_a_corrupt_entry_is_reported(connection, change, newest_first):
    """Skipping it would show an outdated order state."""
    connection.execute("PRAGMA ignore_check_constraints = ON")
    connection.execute(f"UPDATE row_keys SET {change} WHERE number = 70")  # noqa: S608
    with pytest.raises(Corrupt):
        list(matching(connection, newest_first=newest_first))


@pytest.mark.parametrize("lost", [key_hash("key 0070"), secondary_hash("all")])
@pytest.mark.parametrize("restored", [False, True])
def test_one_missing_key_fails_the_check_and_the_copy(connection, tmp_path, lost, restored):
    """The index still has more keys than rows."""
    path = tmp_path / "table"
    if restored:
        write_rows(path, iter(TEXTS), keys_of)
    else:
        path.write_bytes(connection.serialize())

    def copy_to(name):
        source = RowSource(path, lambda: "group", lambda: 100)
        with contextlib.closing(RowCopy(tmp_path / name, keys_of, "group", 100)) as copy:
            while ask := copy.ask():
                copy.take(source.part(ask))
                copy.write()
            copy.check()

    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as table:
        check_rows(table, 100, print, keys_of)
        copy_to("intact")
        table.execute("DELETE FROM row_keys WHERE hash = ? AND number = 70", (lost,))
        with pytest.raises(Corrupt, match="missing"):
            check_rows(table, 100, print, keys_of)
        with pytest.raises(ValueError, match=r"299\D+300"):
            copy_to("incomplete")


@pytest.mark.parametrize("limit", ["BATCH_CHARACTERS", "BATCH_KEYS"])
def test_an_incoming_batch_ends_by_size(monkeypatch, limit):
    """Large rows fill the memory long before the row limit."""
    monkeypatch.setattr(incoming_rows, limit, 100)
    incoming = IncomingRows(Rows(NoTable(), keys_of), 0)
    incoming.take(TEXTS[:10])
    assert incoming.room > 0
    incoming.take(TEXTS[10:40])
    assert incoming.room == 0
