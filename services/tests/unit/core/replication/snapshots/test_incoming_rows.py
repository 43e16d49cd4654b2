"""Fetched rows are written to the table in several transactions, and survive a crash between
them."""

from pathlib import Path

import pytest

from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.incoming_rows import IncomingRows
from emporium.core.replication.snapshots.rows import Rows
from emporium.core.storage.journal import Journal, Storage
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.memory_journal import MemoryJournal

TEXTS = [f"{number} word" for number in range(1, 13)]
BATCH, PAGE = 5, 3


def open_journal(path: Path) -> Journal:
    """The journal in a folder, as at a start."""
    journal = Journal(path)
    journal.open()
    return journal


def fetch(journal: Storage, pieces: int) -> int:
    """Bring the texts into a journal, at most so many pieces. Returns how many there were."""
    rows, written = Words(journal.table).rows, 0
    incoming = IncomingRows(rows, rows.fetched_up_to(), BATCH)
    while incoming.last < len(TEXTS) or incoming.waiting:
        if incoming.last < len(TEXTS) and incoming.room > 0:
            incoming.take(TEXTS[incoming.last : incoming.last + PAGE])
            continue
        while incoming.waiting:
            if written == pieces:
                return written
            incoming.write(persist := Persist())
            assert persist.keys or persist.rows
            journal.write(persist)
            written += 1
    return written


def check(rows: Rows) -> None:
    """What is on the disk has no gap, and each row is found by its key."""
    rows.resume(rows.table.last)
    assert rows.after(0, rows.length, rows.length) == TEXTS[: rows.length]
    for number in range(1, rows.length + 1):
        assert TEXTS[number - 1] in rows.find(str(number))


@pytest.mark.parametrize("kind", ["memory", "file"])
def test_a_row_transfer_resumes_without_gaps_after_a_crash_at_any_write(
    tmp_path: Path, kind: str
) -> None:
    memory = MemoryJournal(lambda: "a")
    for pieces in range(1_000):
        if kind == "file":
            folder = tmp_path / str(pieces)
            folder.mkdir()
            journal: Storage = open_journal(folder)
        else:
            memory.erase()
            memory.open()
            journal = memory
        written = fetch(journal, pieces)
        check(Words(journal.table).rows)
        journal.close()
        if written < pieces:
            break
        journal = open_journal(folder) if kind == "file" else memory
        if kind == "memory":
            memory.open()
        fetch(journal, 1_000)
        check(Words(journal.table).rows)
        assert journal.table.last == len(TEXTS)
        journal.close()
    assert pieces > len(TEXTS) // BATCH
