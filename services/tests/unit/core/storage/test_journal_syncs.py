"""A transaction of the journal is on the disk when `write` returns: counted, not believed."""

from collections import Counter
from pathlib import Path

import pytest

from emporium.core.ops.files import JOURNAL
from emporium.core.replication.effects import Persist, VotedFor
from emporium.core.replication.snapshots.rows import INDEXED, Row
from emporium.core.storage.journal import Journal
from tests.support.in_memory.journal_history import History
from tests.support.sync_counter import counted_syncs

WAL = f"{JOURNAL}-wal"


def syncs_of_each(folder: Path, *, command: str = "") -> list[int]:
    """How often each of a few transactions synced the write-ahead log before `write` returned;
    `command` is done on the journal's connection before them."""
    history, found = History(), []
    writes = [
        history.form(),
        history.append(),
        history.append(9),
        Persist(voted_for=VotedFor(7, 1)),
    ]
    with counted_syncs() as counts:
        journal = Journal(folder)
        journal.open()
        assert journal._connection is not None
        journal._connection.execute(command)
        for persist in writes:
            before = counts[WAL]
            journal.write(persist)
            found.append(counts[WAL] - before)
        journal.close()
    return found


def test_every_transaction_syncs_its_log_once(tmp_path: Path) -> None:
    """Whatever it holds, be it a promise alone: one sync, which is what a step costs."""
    first, *later = syncs_of_each(tmp_path)
    assert first >= 1  # with the log's head
    assert later == [1, 1, 1]


def test_a_journal_that_does_not_sync_would_be_seen(tmp_path: Path) -> None:
    """With `synchronous=NORMAL` the same transactions count no sync at all."""
    assert syncs_of_each(tmp_path, command="PRAGMA synchronous = NORMAL")[1:] == [0, 0, 0]


def test_only_fetched_rows_wait_for_no_disk(tmp_path: Path) -> None:
    """No state counts them yet. The next transaction brings them there before it returns,
    and a journal that lost the last fetched ones in a power cut is a good one."""
    fetched = Persist(keys=[(5, 1)], rows=[Row(1, INDEXED, "one")])
    with counted_syncs() as counts:
        journal = Journal(tmp_path)
        journal.open()
        journal.write(History().form())
        before, counter = counts[WAL], journal.counter
        journal.write(fetched)
        assert (counts[WAL], journal.counter) == (before, counter)
        journal.write(Persist(rows=[Row(2, "a key", "two")]))
        assert (counts[WAL], journal.counter) == (before + 1, counter + 1)
        assert journal.table.after(0, 9) == ["one", "two"]
        journal.close()


@pytest.mark.parametrize("pages", ["log", "database"])
def test_opening_syncs_what_a_predecessor_left(tmp_path: Path, pages: str) -> None:
    """Before a promise that was found is held to, it is on the disk: log and database."""
    with counted_syncs() as counts:
        journal = Journal(tmp_path)
        journal.open()
        journal.write(History().form())
        before = Counter(counts)  # as if killed now: whoever closes a file makes a checkpoint
        successor = Journal(tmp_path)
        successor.open()
        name = WAL if pages == "log" else JOURNAL
        assert counts[name] > before[name]
        successor.close()
        journal.close()
