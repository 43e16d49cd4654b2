"""A journal survives locks and other faults of its environment, and notices lost files."""

import contextlib
import errno
import shutil
import sqlite3
import threading
from dataclasses import replace

import pytest

from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.effects import Persist
from emporium.core.storage.data_folder import AMNESIAC, INTACT, DataFolder, set_aside
from emporium.core.storage.journal import Journal, connect
from emporium.core.storage.journal_failures import POISONED
from tests.support.in_memory.journal_history import History, open_folder
from tests.unit.core.replication.membership.test_first_start import empty_replica, own_settings
from tests.unit.core.storage.test_journal import FailingConnection, fail_at

ENVIRONMENT = ["NOMEM", "READONLY", "PERM", "CANTOPEN", "INTERRUPT", "IOERR_LOCK", "IOERR_NOMEM"]


@pytest.fixture
def history():
    """The source of transactions."""
    return History()


@pytest.fixture
def journal(tmp_path, history):
    """An open journal of a formed group, whose connection can be made to fail."""
    (tmp_path / "data").mkdir()
    opened = Journal(tmp_path / "data", connect=lambda path: connect(path, FailingConnection))
    opened.open()
    opened.write(history.form())
    yield opened
    opened.close()


@pytest.mark.parametrize("fetched", [False, True])
def test_write_after_a_read_waits_for_another_writer(journal, history, fetched):
    """A lock that outlasts SQLite's busy timeout only delays the write."""
    attempts = threading.Semaphore(0)
    journal._connection.execute("PRAGMA busy_timeout = 1")
    journal.table.find("key")
    journal._connection.set_trace_callback(lambda sql: "IMMEDIATE" in sql and attempts.release())
    other = connect(journal.path)
    other.execute("BEGIN IMMEDIATE")

    def unlock_after_a_retry():
        all(attempts.acquire(timeout=5) for _ in range(2))
        other.close()

    thread = threading.Thread(target=unlock_after_a_retry)
    thread.start()
    try:
        journal.write(
            Persist(rows=history.make_rows(2), entries=[] if fetched else [history.make()])
        )
    finally:
        thread.join()
    assert journal.table.last == 2


@pytest.mark.parametrize("name", [*ENVIRONMENT, "BUSY", "BUSY_SNAPSHOT", "LOCKED", "PROTOCOL"])
def test_write_failure_of_the_environment_keeps_the_journal(tmp_path, monkeypatch, name):
    """The replica exits and returns as the same voter."""
    monkeypatch.setattr("emporium.core.storage.sqlite_access.BUSY_TIMEOUT_MS", 20)
    fail_at(tmp_path, "UPDATE", getattr(sqlite3, f"SQLITE_{name}"), done_first=False)
    assert open_folder(tmp_path).outcome == INTACT


@pytest.mark.parametrize("name", [*ENVIRONMENT, "IOERR_READ", "CORRUPT", "NOTADB"])
def test_only_corruption_quarantines_after_a_read(journal, name):
    """A failed read alone says nothing about the contents."""
    journal._connection.fails = "SELECT"
    journal._connection.code = getattr(sqlite3, f"SQLITE_{name}")
    with pytest.raises(JournalError):
        journal.table.text(1)
    journal.close()
    corrupt = name in ("CORRUPT", "NOTADB")
    assert open_folder(journal.path.parent).outcome == (AMNESIAC if corrupt else INTACT)


@pytest.mark.parametrize("name", [*ENVIRONMENT, "IOERR_READ"])
def test_open_failure_of_the_environment_keeps_the_journal(journal, monkeypatch, name):
    """The next start finds the group."""
    journal.close()
    monkeypatch.setattr(FailingConnection, "fails", "SELECT")
    monkeypatch.setattr(FailingConnection, "code", getattr(sqlite3, f"SQLITE_{name}"))
    with pytest.raises(JournalError):
        DataFolder(journal.path.parent, journal=lambda _: journal).open()
    assert open_folder(journal.path.parent).durable.bootstrap is not None


def test_fsync_that_fails_for_lack_of_space_poisons(journal, monkeypatch):
    """Unlike a failed write, it may leave pages in the cache only."""

    def fail(_path):
        raise OSError(errno.ENOSPC, "No space left on device")

    journal.close()
    monkeypatch.setattr("emporium.core.storage.journal.sync_file", fail)
    with pytest.raises(JournalError):
        journal.open()
    assert journal.path.with_name(POISONED).exists()


def test_old_sqlite_is_rejected(tmp_path, monkeypatch):
    """The error names the minimum version."""
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 35, 5))
    with pytest.raises(JournalError, match=r"3\.36"):
        open_folder(tmp_path)


@pytest.mark.parametrize("name", ["", JOURNAL, f"{JOURNAL}-wal"])
def test_no_write_succeeds_after_a_deletion(journal, history, name):
    """SQLite itself would write to the unlinked file."""
    if name:
        journal.path.with_name(name).unlink()
    else:
        shutil.rmtree(journal.path.parent)
    with pytest.raises(JournalError, match="deleted"):
        journal.write(history.append())


@pytest.mark.parametrize("how", ["replaced", "overwritten", "emptied"])
def test_restart_does_not_accept_a_substitute(journal, history, tmp_path, how):
    """An older copy or an empty directory counts as a lost journal."""
    data, old = journal.path.parent, tmp_path / "old"
    shutil.copytree(data, old)
    for _ in range(3):
        journal.write(history.append())
    if how != "overwritten":
        shutil.rmtree(data)
        data.mkdir()
    if how != "emptied":
        shutil.copytree(old, data, dirs_exist_ok=True, copy_function=shutil.copyfile)
    with pytest.raises(JournalError):
        journal.write(history.append())
    assert open_folder(data).outcome == AMNESIAC


def test_write_after_a_read_survives_a_commit_of_another_program(journal, history):
    """The read's snapshot is stale, so its transaction cannot take the write lock."""
    assert journal.table.last == 0
    with contextlib.closing(connect(journal.path)) as other:
        other.execute("PRAGMA user_version = 1")
    journal.write(history.append())
    journal.close()
    assert open_folder(journal.path.parent).durable.entries == history.kept()


def test_reads_between_writes_do_not_make_the_write_ahead_log_grow(journal, history, monkeypatch):
    """SQLite reuses the log only if no transaction still reads from it."""
    monkeypatch.setattr("emporium.core.storage.journal._CHECKPOINT_PAGES", 10)
    for _ in range(40):
        journal.table.find("key")
        journal.write(history.append())
    assert journal.path.with_name(f"{JOURNAL}-wal").stat().st_size < 30 * 4_096


def test_checkpoint_by_another_program_is_harmless(journal, history):
    """It modifies the file but not the contents."""
    with contextlib.closing(connect(journal.path)) as other:
        other.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
    journal.write(history.append())
    journal.close()
    assert open_folder(journal.path.parent).durable.entries == history.kept()


@pytest.mark.parametrize(
    "damage",
    [
        lambda path: path.write_bytes(b"garbage" * 1000),
        lambda path: path.unlink(),
        lambda path: path.with_name(POISONED).touch(),
        lambda path: set_aside(path.parent),
    ],
)
def test_sole_voter_stops_at_every_start_and_keeps_its_files(journal, damage):
    """The error says how to recover."""
    journal.close()
    data = journal.path.parent
    damage(journal.path)
    before = {*data.iterdir(), data / "lock"}
    for _ in range(2):
        with pytest.raises(JournalError, match="emporium restore"):
            DataFolder(data, sole_voter=True).open()
    assert set(data.iterdir()) == before


@pytest.mark.parametrize("join_only", [False, True])
def test_no_group_forms_with_a_replica_that_lost_its_journal(join_only):
    """Its empty peers do not form one either."""
    replicas = [
        empty_replica(replace(own_settings(), replica=n, join_only=join_only and n == 0))
        for n in range(3)
    ]
    formed = False
    for _ in range(4):
        for sender, (part, outbox) in enumerate(replicas):
            formed |= part.tick() is not None
            while outbox.effects.send:
                receiver, offer = outbox.effects.send.pop(0)
                peer = replicas[receiver][0]
                peer.on_offer(peer.replica.peers[sender], offer)
    assert formed != join_only


@pytest.mark.parametrize("emptied", [False, True])
def test_rejected_journal_keeps_its_bytes(journal, history, tmp_path, emptied):
    """The frames after a corrupt one in the write-ahead log may be the only copy of some sales."""
    for _ in range(9):
        journal.write(history.append())
    copy = shutil.copytree(journal.path.parent, tmp_path / "copy")
    files = [copy / JOURNAL, copy / f"{JOURNAL}-wal"]
    damaged = bytearray(files[1].read_bytes())
    damaged[len(damaged) // 2] ^= 0xFF
    files[1].write_bytes(damaged)
    if emptied:
        files[0].write_bytes(b"")
    before = [each.read_bytes() for each in files]
    with pytest.raises(JournalError):
        DataFolder(copy, sole_voter=True).open()
    assert [each.read_bytes() for each in files] == before


def test_journal_may_be_a_symbolic_link(journal, history, tmp_path):
    """SQLite keeps the write-ahead log beside the target."""
    journal.close()
    journal.path.symlink_to(journal.path.rename(tmp_path / "elsewhere"))
    journal.open()
    journal.write(history.append())
    assert (tmp_path / "elsewhere-wal").stat().st_size > 0
    journal.close()
    assert journal.open().entries == history.kept()
    assert journal.path.is_symlink()


def test_rejoin_marker_is_removed_once_the_replica_has_a_group(journal):
    """The journal itself shows from then on that the group has formed."""
    journal.close()
    journal.path.with_name("rejoin").touch()
    open_folder(journal.path.parent)
    assert not journal.path.with_name("rejoin").exists()
