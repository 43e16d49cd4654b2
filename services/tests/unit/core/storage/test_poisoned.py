"""A poisoned journal is reused only as a verified copy, and is otherwise kept (PROTOCOL 1.7)."""

import errno
import os
import sqlite3
from contextlib import closing
from functools import partial
from itertools import count
from unittest import mock

import pytest

from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import HIGH_WATER_MARK, JOURNAL
from emporium.core.replication.log.halting import (
    CONFLICTING_HISTORY,
    UNTRUSTED_JOURNAL,
    Halt,
    conflict,
)
from emporium.core.storage.data_folder import INTACT, DataFolder
from emporium.core.storage.high_water_mark import read_slots
from emporium.core.storage.poisoned import repair
from tests.support.in_memory.journal_history import History
from tests.unit.core.storage.test_journal import WAL, fail_at


def start(directory):
    """Open and close the directory as a replica does."""
    repairing = partial(repair, keys_of=lambda *_: (), progress=str)
    with closing(DataFolder(directory, repair=repairing, keep_untrusted=True)) as folder:
        return folder.open()


def halts(directory):
    """The kind of halt at a start, which must leave the journal in place."""
    before = (directory / JOURNAL).read_bytes()
    with pytest.raises(Halt) as halt:
        start(directory)
    assert (directory / JOURNAL).read_bytes() == before
    return halt.value.kind


@pytest.mark.parametrize("statement", ["COMMIT", "PRAGMA wal_checkpoint(PASSIVE)"])
@pytest.mark.parametrize("written", [False, True])
def test_a_failed_sync_costs_no_vote(tmp_path, statement, written):
    """The same incarnation continues, in new files."""
    fail_at(tmp_path, statement, sqlite3.SQLITE_IOERR_FSYNC, done_first=written)
    slot = max(read_slots(tmp_path / HIGH_WATER_MARK), key=lambda each: each.counter)
    (tmp_path / "original").hardlink_to(tmp_path / JOURNAL)
    durable = start(tmp_path).durable
    assert (durable.incarnation, durable.voted_for.epoch) == (slot.incarnation, slot.voted_epoch)
    assert len(durable.entries) >= slot.counter
    assert not (tmp_path / "original").samefile(tmp_path / JOURNAL)


@pytest.mark.parametrize("lost", [(WAL, HIGH_WATER_MARK), ("poisoned",), (JOURNAL,)])
def test_a_copy_without_proof_is_not_used(tmp_path, lost):
    """The note alone reveals a lost transaction, and an empty note proves nothing."""
    fail_at(tmp_path, "COMMIT", sqlite3.SQLITE_IOERR_FSYNC, done_first=False)
    for name in lost:
        (tmp_path / name).write_bytes(b"")
    assert halts(tmp_path) == halts(tmp_path) == UNTRUSTED_JOURNAL


@pytest.mark.parametrize("failing", range(10))
def test_a_sync_that_fails_during_the_repair_loses_nothing(tmp_path, monkeypatch, failing):
    """That start fails, and the next one succeeds."""
    fail_at(tmp_path, "COMMIT", sqlite3.SQLITE_IOERR_FSYNC, done_first=False)
    syncs = count()

    def fsync(_file):
        if next(syncs) >= failing:
            raise OSError(errno.EIO, "injected")

    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", fsync)
        patch.setattr("sys.platform", "linux")
        with pytest.raises(JournalError):
            start(tmp_path)
    opened = start(tmp_path)
    assert (opened.outcome, bool(opened.durable.bootstrap)) == (INTACT, True)


def test_a_failed_copy_is_repeated_at_the_next_start(tmp_path):
    """Meanwhile the replica halts, so that a leader can replace an unreadable journal."""
    fail_at(tmp_path, "COMMIT", sqlite3.SQLITE_IOERR_FSYNC, done_first=False)
    with mock.patch("shutil.copyfileobj", side_effect=OSError(errno.EIO, "injected")):
        assert halts(tmp_path) == UNTRUSTED_JOURNAL
    assert start(tmp_path).outcome == INTACT


def test_an_interrupted_quarantine_keeps_the_files_together(tmp_path):
    """The write-ahead log may have the only copy of an order."""
    fail_at(tmp_path, "COMMIT", sqlite3.SQLITE_IOERR_FSYNC, done_first=False)
    (place := tmp_path / "set-aside-1").mkdir()
    (tmp_path / JOURNAL).rename(place / JOURNAL)
    start(tmp_path)
    assert (place / WAL).exists()


def test_the_commit_and_a_conflict_outlast_a_restart(tmp_path):
    """Neither needs a further transaction."""
    history = History()
    with closing(DataFolder(tmp_path)) as folder:
        folder.open().journal.write(history.form())
        committed = (history.last, history.entries[-1].chain)
        folder.mark_committed(committed)
    assert start(tmp_path).durable.committed == start(tmp_path).durable.committed == committed
    folder.record(conflict("entry 1"))
    assert halts(tmp_path) == CONFLICTING_HISTORY
