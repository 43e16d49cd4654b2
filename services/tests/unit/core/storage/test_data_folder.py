"""A data folder has one user at a time, and a start that is cut short anywhere can be repeated."""

import contextlib
import errno
import os
import resource
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from emporium.core.ops.errors import DataFolderInUse, DiskFull, JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.effects import Persist, VotedFor
from emporium.core.storage import data_folder as module
from emporium.core.storage.backup import Backup, backup_lines
from emporium.core.storage.data_folder import (
    AMNESIAC,
    FRESH,
    INTACT,
    RESTORE,
    DataFolder,
    FolderLock,
)
from emporium.core.storage.high_water_mark import SLOT_BYTES, Slot
from emporium.core.storage.journal import HIGH_WATER_MARK, RESTORED_ROWS, TEMPORARY
from emporium.core.storage.journal_failures import POISONED
from emporium.core.storage.restore import place_restore, placed_backup, write_rows
from tests.support.in_memory.journal_history import History, copy_files, open_folder

HOLD = """
import sys, time
from pathlib import Path
from emporium.core.storage.data_folder import FolderLock
FolderLock(Path(sys.argv[1])).acquire(0)
print("held", flush=True)
sys.stdin.read()
"""


@pytest.fixture
def holder(tmp_path: Path) -> Iterator[subprocess.Popen[str]]:
    """Another process that holds the folder until its input ends."""
    process = subprocess.Popen(
        [sys.executable, "-c", HOLD, str(tmp_path)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
    )
    with process:
        assert process.stdout is not None
        assert process.stdout.readline() == "held\n"
        yield process
        process.kill()


@pytest.fixture
def written(tmp_path: Path) -> tuple[Path, History]:
    """A folder with a journal of a formed group, closed."""
    folder, history = DataFolder(tmp_path / "written"), History()
    journal = folder.open().journal
    journal.write(history.form())
    journal.write(history.append(5))
    folder.close()
    return folder.folder, history


@contextlib.contextmanager
def few_descriptors(spare: int) -> Iterator[None]:
    """This process can open `spare` files more."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.ExitStack() as stack:
        last = os.dup(0)
        stack.callback(os.close, last)
        resource.setrlimit(resource.RLIMIT_NOFILE, (last + 20, hard))
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        taken = []
        with contextlib.suppress(OSError):
            while True:
                taken.append(os.dup(0))
        for number in taken[spare:]:
            stack.callback(os.close, number)
        for number in taken[:spare]:
            os.close(number)
        yield


# --- the lock ---


def test_second_process_is_refused_with_the_first_ones_id(
    tmp_path: Path, holder: subprocess.Popen[str]
) -> None:
    """Without waiting, the error names who holds the folder; nothing is changed in it."""
    with pytest.raises(DataFolderInUse, match=rf"\b{holder.pid}\b"):
        DataFolder(tmp_path).open()
    assert not (tmp_path / JOURNAL).exists()


def test_second_process_waits_and_then_fails(tmp_path: Path, holder: subprocess.Popen[str]) -> None:
    """The wait is as long as it was set."""
    assert holder.poll() is None
    began = time.monotonic()
    with pytest.raises(DataFolderInUse, match="300 ms"):
        DataFolder(tmp_path, lock_wait_ms=300).open()
    assert time.monotonic() - began >= 0.3


def test_second_process_follows_when_the_first_is_killed(
    tmp_path: Path, holder: subprocess.Popen[str]
) -> None:
    """The successor of a pod that is deleted by force starts as soon as that has gone."""
    timer = threading.Timer(0.2, holder.kill)
    timer.start()
    folder = DataFolder(tmp_path, lock_wait_ms=10_000)
    assert folder.open().outcome == FRESH
    folder.close()
    timer.join()


def test_folder_can_be_opened_again_by_the_same_process(tmp_path: Path) -> None:
    """Closing gives the lock and the journal back; closing twice is nothing."""
    folder = DataFolder(tmp_path)
    first = folder.open().durable
    folder.close()
    folder.close()
    again = folder.open()
    assert (again.outcome, again.durable) == (INTACT, first)
    folder.close()


def test_lock_is_given_back_after_a_failed_open(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A folder that couldn't be opened isn't locked for the next, nor is its journal blamed."""

    def refused(*_: object) -> None:
        raise PermissionError(errno.EACCES, "not yours")

    monkeypatch.setattr("emporium.core.storage.high_water_mark.HighWaterMark.start", refused)
    with pytest.raises(JournalError, match="not yours"):
        DataFolder(tmp_path).open()
    assert not (tmp_path / POISONED).exists()
    lock = FolderLock(tmp_path)
    lock.acquire(0)
    assert lock.held
    lock.release()


# --- what a journal is worth ---


def test_missing_folder_is_made(tmp_path: Path) -> None:
    """A first start needs no folder."""
    found = open_folder(tmp_path / "a" / "b")
    assert found.outcome == FRESH
    assert found.durable.incarnation in found.sentence


def test_whole_journal_is_intact(written: tuple[Path, History]) -> None:
    """A clean start finds everything, and says up to where."""
    folder, history = written
    found = open_folder(folder)
    assert found.outcome == INTACT
    assert found.durable.entries == history.kept()
    assert found.durable.entries[-1].index == 6


def test_a_whole_journal_that_cant_be_opened_is_left_alone(
    written: tuple[Path, History], tmp_path: Path
) -> None:
    """SQLite opens no path of more than 504 bytes: that says nothing of what is in the file."""
    folder, history = written
    moved = tmp_path / "/".join(["y" * 100] * 5)
    moved.parent.mkdir(parents=True)
    folder.rename(moved)
    with pytest.raises(JournalError, match="CANTOPEN"):
        DataFolder(moved).open()
    assert not list(moved.glob("set-aside-*"))
    moved.rename(folder)
    assert open_folder(folder).durable.entries == history.kept()


@pytest.mark.parametrize("spare", range(9))
def test_who_has_no_descriptor_left_forgets_nothing(
    written: tuple[Path, History], spare: int
) -> None:
    """With few of them a start fails, at whatever file it is; it is no amnesia."""
    folder, history = written
    with few_descriptors(spare), contextlib.suppress(JournalError, OSError):
        open_folder(folder)
    assert not list(folder.glob("set-aside-*"))
    found = open_folder(folder)
    assert (found.outcome, found.durable.entries) == (INTACT, history.kept())


def test_lost_journal_is_amnesia(written: tuple[Path, History]) -> None:
    """A high-water mark without a journal: a new incarnation."""
    folder, _ = written
    before = open_folder(folder).durable.incarnation
    (folder / JOURNAL).unlink()
    found = open_folder(folder)
    assert found.outcome == AMNESIAC
    assert found.durable.incarnation != before
    assert "missing" in found.sentence
    assert (folder / "set-aside-1" / HIGH_WATER_MARK).exists()


def test_journal_behind_its_mark_is_amnesia(written: tuple[Path, History], tmp_path: Path) -> None:
    """An older copy of the journal under a newer high-water mark is found out."""
    folder, history = written
    old = copy_files(folder, tmp_path / "old")
    data_folder = DataFolder(folder)
    data_folder.open().journal.write(history.append())
    data_folder.close()
    shutil.copyfile(old / JOURNAL, folder / JOURNAL)
    found = open_folder(folder)
    assert found.outcome == AMNESIAC
    assert "transaction 2" in found.sentence


def test_lost_mark_accuses_nobody(written: tuple[Path, History]) -> None:
    """Without a high-water mark the journal alone decides, and a high-water mark is made."""
    folder, history = written
    (folder / HIGH_WATER_MARK).unlink()
    found = open_folder(folder)
    assert (found.outcome, found.durable.entries) == (INTACT, history.kept())
    assert (folder / HIGH_WATER_MARK).exists()


def test_several_journals_are_set_aside_side_by_side(written: tuple[Path, History]) -> None:
    """Nothing that was set aside is overwritten."""
    folder, _ = written
    for number in (1, 2, 3):
        (folder / JOURNAL).write_bytes(b"noise" * 1000)
        assert f"set-aside-{number}" in open_folder(folder).sentence
        kept = (folder / f"set-aside-{number}" / JOURNAL).read_bytes()
        assert kept == b"noise" * 1000


def test_poison_without_a_journal_is_amnesia(tmp_path: Path) -> None:
    """The note alone is enough, readable or not."""
    (tmp_path / POISONED).write_bytes(b"\xff\xfe")
    found = open_folder(tmp_path)
    assert found.outcome == AMNESIAC
    assert not (tmp_path / POISONED).exists()


# --- starts that are cut short ---


class Killed(BaseException):
    """The process ends here."""


@pytest.mark.parametrize(
    "reason", ["broken", "behind", "poisoned", "broken without a high-water mark"]
)
@pytest.mark.parametrize("step", range(6))
def test_setting_aside_cut_short_ends_in_amnesia(
    written: tuple[Path, History], monkeypatch: pytest.MonkeyPatch, reason: str, step: int
) -> None:
    """Killed before any of the moves, the next start still trusts nothing of the old journal."""
    folder, _ = written
    before = open_folder(folder).durable.incarnation
    (folder / f"{JOURNAL}-wal").touch()
    if reason.startswith("broken"):
        (folder / JOURNAL).write_bytes(b"noise" * 1000)
    if reason == "behind":
        (folder / HIGH_WATER_MARK).write_bytes(far_mark(before, 99))
    if reason == "poisoned":
        (folder / POISONED).write_text("planted")
    if reason.endswith("high-water-mark"):
        (folder / HIGH_WATER_MARK).unlink()
    count = 0
    rename = Path.rename

    def killed(self: Path, target: Path) -> Path:
        nonlocal count
        count += 1
        if count > step:
            raise Killed
        return rename(self, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "rename", killed)
        with contextlib.suppress(Killed):
            open_folder(folder)
    found = open_folder(folder)
    assert found.durable.incarnation != before
    assert found.durable.bootstrap is None
    assert found.outcome in (AMNESIAC, FRESH, INTACT)
    assert open_folder(folder).outcome == INTACT


def far_mark(incarnation: str, counter: int) -> bytes:
    """A high-water mark far ahead."""
    return Slot(incarnation, counter, 1, 0).encode() + b" " * SLOT_BYTES


@pytest.mark.parametrize("function", ["sync_file", "create_tables", "sync_folder"])
def test_first_start_cut_short_is_a_fresh_start_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, function: str
) -> None:
    """A half-made journal is never taken for one."""

    def killed(*_: object) -> None:
        raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(f"emporium.core.storage.journal.{function}", killed)
        with pytest.raises(Killed):
            open_folder(tmp_path)
    found = open_folder(tmp_path)
    assert found.outcome in (FRESH, INTACT)
    assert found.durable.bootstrap is None
    assert not list(tmp_path.glob(f"{TEMPORARY}*"))
    assert not list(tmp_path.glob("set-aside-*"))


def test_full_disk_at_the_start_is_told_as_such(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Neither the folder nor the journal is blamed."""

    def full(*_: object) -> None:
        raise OSError(errno.ENOSPC, "no space")

    monkeypatch.setattr("emporium.core.storage.high_water_mark.HighWaterMark.start", full)
    with pytest.raises(DiskFull):
        open_folder(tmp_path)
    assert not (tmp_path / POISONED).exists()


def placed(folder: Path) -> None:
    """A backup in a data folder from which a new group is to begin."""
    backup = Backup("catalog", "g", 9, 2, "c9", (0, 1, 2), 0, "", "{}")
    place_restore([folder], backup_lines(backup, ()), lambda _previous, _texts: [])


def test_a_new_journal_may_begin_with_copied_rows(tmp_path: Path) -> None:
    """Only a new one, and no file of a copy that was killed stays."""
    called = []

    def copy_rows(path: Path) -> bool:
        assert not path.exists()
        called.append(path)
        write_rows(path, iter(["a row"]), lambda _, texts: texts)
        return True

    def rows(path: Path) -> int:
        folder = DataFolder(path, copy_rows=copy_rows)
        with contextlib.closing(folder):
            return folder.open().journal.table.last

    assert rows(tmp_path / "new") == 1
    called[0].touch()
    assert rows(tmp_path / "new") == 1
    assert not called[0].exists()
    (tmp_path / "restored").mkdir()
    placed(tmp_path / "restored")
    assert rows(tmp_path / "restored") == 0
    assert len(called) == 1


def test_damaged_rows_of_a_copy_go_and_those_of_a_backup_are_an_error(tmp_path: Path) -> None:
    """Each start would find them again."""
    sources = [b"no database" * 100, b""]

    def copy_rows(path: Path) -> bool:
        path.write_bytes(sources[0])
        return bool(sources.pop(0))

    folder = DataFolder(tmp_path / "copied", copy_rows=copy_rows)
    with contextlib.closing(folder):
        assert folder.open().outcome == FRESH
    assert not sources
    (tmp_path / "restored").mkdir()
    placed(tmp_path / "restored")
    (tmp_path / "restored" / RESTORED_ROWS).write_bytes(b"no database" * 100)
    for _ in range(2):
        with pytest.raises(JournalError, match=r"\brestore\b"):
            DataFolder(tmp_path / "restored").open()
    assert not list(tmp_path.glob("*/set-aside-*"))


def test_a_restore_that_was_killed_as_it_moved_the_journal_begins_all_the_same(
    tmp_path: Path,
) -> None:
    """The high-water mark is moved last; the rows are whole."""
    placed(tmp_path)
    (tmp_path / HIGH_WATER_MARK).write_bytes(Slot("a", 9, 1, 0).encode())
    folder = DataFolder(tmp_path)
    with contextlib.closing(folder):
        assert folder.open().outcome == AMNESIAC
    assert (tmp_path / RESTORE).exists()


def test_a_journal_that_began_empty_may_make_room_for_copied_rows(tmp_path: Path) -> None:
    """As if the disk were lost once more: another incarnation. Any other journal stays."""
    sources: list[str] = []

    def copy_rows(path: Path) -> bool:
        write_rows(path, iter(sources), lambda _, texts: texts)
        return bool(sources)

    def incarnation_and_rows() -> tuple[str, int]:
        folder = DataFolder(tmp_path, copy_rows=copy_rows)
        with contextlib.closing(folder):
            opened = folder.open()
            found = opened.durable.incarnation, opened.journal.table.last
            folder.forget()
        return found

    first, rows = incarnation_and_rows()
    assert rows == 0
    sources.append("a row")
    second, rows = incarnation_and_rows()
    assert (second != first, rows) == (True, 1)
    assert incarnation_and_rows() == (second, 1)


def test_placed_restore_is_used_up_in_the_write_that_forms_the_group(tmp_path: Path) -> None:
    """A backup begins one group only, also when that loses all its journals in its first life."""
    placed(tmp_path)
    folder = DataFolder(tmp_path)
    journal = folder.open().journal
    journal.write(Persist(voted_for=VotedFor(1, 0)))
    assert (tmp_path / module.RESTORE).exists()  # not formed yet
    journal.write(History().form())
    assert not (tmp_path / module.RESTORE).exists()
    assert (tmp_path / module.RESTORED).exists()
    folder.close()
    for name in (JOURNAL, f"{JOURNAL}-wal", f"{JOURNAL}-shm", HIGH_WATER_MARK):
        (tmp_path / name).unlink(missing_ok=True)
    assert open_folder(tmp_path).outcome == FRESH
    assert placed_backup(tmp_path, "catalog") is None


def test_killed_between_forming_and_using_the_backup_up_is_mended_at_the_next_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The journal counts; the backup loses its name before anything else is written."""
    placed(tmp_path)
    folder = DataFolder(tmp_path)
    journal = folder.open().journal

    def killed(*_: object) -> None:
        raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(module, "use_up", killed)
        with pytest.raises(Killed):
            journal.write(History().form())
    folder.close()
    assert (tmp_path / module.RESTORE).exists()
    assert open_folder(tmp_path).outcome == INTACT
    assert not (tmp_path / module.RESTORE).exists()
    assert (tmp_path / module.RESTORED).exists()


def test_a_start_that_formed_nothing_keeps_the_backup(tmp_path: Path) -> None:
    """The others weren't there yet: the next start begins from it all the same."""
    placed(tmp_path)
    assert open_folder(tmp_path).outcome == FRESH
    assert open_folder(tmp_path).outcome == INTACT
    assert placed_backup(tmp_path, "catalog") is not None
