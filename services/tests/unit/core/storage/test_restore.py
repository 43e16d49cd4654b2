"""A placed backup begins a new group at the next start, which is as quick as any other."""

import json
import sqlite3
from dataclasses import replace
from pathlib import Path

import pytest

from emporium.core.ops.errors import Corrupt, DataFolderInUse, JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.storage import restore
from emporium.core.storage.backup import Backup, backup_lines
from emporium.core.storage.data_folder import FRESH, INTACT, RESTORE, DataFolder
from emporium.core.storage.journal import RESTORED_ROWS, connect, create_tables
from emporium.core.storage.journal_rows import JournalState
from emporium.core.storage.restore import placed_backup, placed_lines, restore_bootstrap
from tests.support.in_memory.core_script_words import Words
from tests.support.in_memory.journal_history import History, open_folder

ROWS = ["1 é", "2 b", "3 c"]
BACKUP = Backup("catalog", "g", 9, 2, "c9", (0, 1, 2), len(ROWS), "l4", '["\\u0001", 3]', 123)
KEYS_OF = Words().rows.keys_of


def place_restore(*folders: Path) -> list[str]:
    """Place the backup in these folders."""
    return restore.place_restore(folders, backup_lines(BACKUP, ROWS), KEYS_OF)


def restored_words(folder: Path) -> list[str]:
    """The state with which a replica starts."""
    data_folder = DataFolder(folder)
    table = data_folder.open().journal.table
    words = Words(table)
    words.resume(json.loads(restore_bootstrap(BACKUP, table))["restored"])
    found = words.words
    assert [words.rows.find(str(number)) for number in (1, 2, 3)] == [[text] for text in ROWS]
    data_folder.close()
    return found


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A data folder with a group in it."""
    data_folder = DataFolder(tmp_path / "old")
    data_folder.open().journal.write(History().form())
    data_folder.close()
    return tmp_path / "old"


def test_every_replica_begins_with_the_rows_in_a_journal_of_its_own(
    folder: Path, tmp_path: Path
) -> None:
    """The old journal is set aside. The incarnations are new ones."""
    before = open_folder(folder).durable.incarnation
    done = place_restore(folder, tmp_path / "new")
    assert "set-aside-1" in done[0]
    assert "set-aside" not in done[1]
    assert placed_backup(folder, "catalog") == BACKUP
    assert restored_words(folder) == restored_words(tmp_path / "new") == ["é", "b", "c"]
    found = [open_folder(each) for each in (folder, tmp_path / "new")]
    assert len({before, *(each.durable.incarnation for each in found)}) == 3


def test_an_interrupted_start_is_repeated(tmp_path: Path) -> None:
    """The rows had got their tables, but not yet the name of a journal."""
    place_restore(tmp_path)
    connection = connect(tmp_path / RESTORED_ROWS)
    create_tables(connection, JournalState("of a start before"))
    connection.close()
    assert restored_words(tmp_path) == ["é", "b", "c"]
    assert open_folder(tmp_path).durable.incarnation != "of a start before"


def test_a_restore_after_an_interrupted_start_has_its_own_rows(tmp_path: Path) -> None:
    """SQLite would put the log of the start that was killed into the new rows."""
    backup = replace(BACKUP, ledger_length=3_000)
    texts = [f"{number} {number:080}" for number in range(1, 3_001)]
    restore.place_restore([tmp_path], backup_lines(backup, texts), KEYS_OF)
    connection = connect(tmp_path / RESTORED_ROWS)
    create_tables(connection, JournalState("of a start before"))
    left = {path: path.read_bytes() for path in tmp_path.glob(f"{RESTORED_ROWS}-*")}
    connection.close()
    for path, data in left.items():
        path.write_bytes(data)
    place_restore(tmp_path)
    assert restored_words(tmp_path) == ["é", "b", "c"]


def test_an_interrupted_restore_leaves_the_old_group(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It ended before the old journal was set aside."""
    monkeypatch.setattr(restore, "set_aside", lambda _folder: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        place_restore(folder)
    found = open_folder(folder)
    assert found.outcome == INTACT
    assert found.durable.bootstrap is not None
    assert not (folder / RESTORE).exists()
    assert not (folder / RESTORED_ROWS).exists()


def test_no_folder_holds_the_rows_twice(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A volume needs room for them once, beside the old journal."""
    folders = [folder, tmp_path / "new"]
    tables: list[list[int]] = []

    def look(_path: Path) -> None:
        tables.append([len(list(each.glob(f"{RESTORED_ROWS}*"))) for each in folders])

    monkeypatch.setattr(restore, "sync_file", look)
    place_restore(*folders)
    assert tables == [[1, 1], [1, 1]]


def test_a_repeated_restore_leaves_what_is_placed(folder: Path, tmp_path: Path) -> None:
    """Another table would need room once more."""
    place_restore(folder)
    before = (folder / RESTORED_ROWS).stat().st_ino
    done = place_restore(folder, tmp_path / "new")
    assert done[0].startswith("old:")
    assert place_restore(folder) == done[:1]
    assert (folder / RESTORED_ROWS).stat().st_ino == before
    assert restored_words(folder) == restored_words(tmp_path / "new") == ["é", "b", "c"]


def test_the_rows_of_two_backups_never_mix(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A second backup whose restore is interrupted leaves no rows with the head of the first."""
    place_restore(tmp_path)
    lines = backup_lines(replace(BACKUP, stamp=124), ["1 x", "2 y", "3 z"])
    with monkeypatch.context() as patch:
        patch.setattr(restore, "replace_file", lambda _path, _text: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            restore.place_restore([tmp_path], lines, KEYS_OF)
    assert {path.name for path in tmp_path.iterdir()} == {"lock", RESTORE}
    place_restore(tmp_path)
    assert restored_words(tmp_path) == ["é", "b", "c"]


def test_a_start_deletes_what_a_killed_restore_has_left(folder: Path) -> None:
    """It may take half of the volume."""
    for end in ("new", "copy"):
        (folder / f"{RESTORED_ROWS}.{end}").touch()
    assert open_folder(folder).outcome == INTACT
    assert not list(folder.glob(f"{RESTORED_ROWS}*"))


def test_a_start_without_the_rows_is_refused(tmp_path: Path) -> None:
    """The new journal was lost before the group could form."""
    place_restore(tmp_path)
    (tmp_path / RESTORED_ROWS).unlink()
    data_folder = DataFolder(tmp_path)
    found = data_folder.open()
    assert found.outcome == FRESH
    with pytest.raises(JournalError, match="0 of 3"):
        restore_bootstrap(BACKUP, found.journal.table)
    data_folder.close()


def test_rows_that_dont_follow_are_not_restored(tmp_path: Path) -> None:
    """The checksum alone isn't trusted."""
    lines = backup_lines(BACKUP, ["1 a", "3 b", "4 c"])
    with pytest.raises(Corrupt, match="don't follow"):
        restore.place_restore([tmp_path], lines, KEYS_OF)
    assert [path.name for path in tmp_path.iterdir()] == ["lock"]


def test_a_placed_backup_can_be_placed_elsewhere(tmp_path: Path) -> None:
    """As `emporium pods place` does."""
    place_restore(tmp_path / "here")
    lines = placed_lines(tmp_path / "here", "catalog")
    restore.place_restore([tmp_path / "there"], lines, KEYS_OF)
    assert restored_words(tmp_path / "there") == ["é", "b", "c"]


def test_nothing_is_restored_without_a_backup(folder: Path) -> None:
    """An ordinary start gets no data from here."""
    assert placed_backup(folder, "catalog") is None


def test_backup_of_another_role_is_refused(tmp_path: Path) -> None:
    """The order's backup doesn't go into a catalog."""
    place_restore(tmp_path)
    with pytest.raises(JournalError, match=r"catalog.*order"):
        placed_backup(tmp_path, "order")


def test_nothing_is_restored_while_a_replica_runs(tmp_path: Path) -> None:
    """A restore needs the locks of all folders."""
    data_folder = DataFolder(tmp_path / "1")
    data_folder.open()
    with pytest.raises(DataFolderInUse):
        place_restore(tmp_path / "0", tmp_path / "1")
    data_folder.close()
    assert not (tmp_path / "0" / RESTORE).exists()
    assert not (tmp_path / "1" / JOURNAL).with_name(RESTORE).exists()


def test_a_full_disk_is_an_error_and_leaves_no_half_table(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command says so, and that nothing is lost."""

    def small(path: Path) -> sqlite3.Connection:
        connection = connect(path)
        connection.execute("PRAGMA max_page_count = 2")
        return connection

    monkeypatch.setattr(restore, "connect", small)
    with pytest.raises(JournalError, match="database or disk is full"):
        place_restore(tmp_path / "new")
    assert [path.name for path in (tmp_path / "new").iterdir()] == ["lock"]
