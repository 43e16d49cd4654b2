"""A backup begins a new group, or says why it can't; a journal can be checked from outside."""

from dataclasses import replace
from pathlib import Path

import pytest

from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import JOURNAL, replace_lines
from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots.rows import PAGE_ROWS
from emporium.core.storage import row_table
from emporium.core.storage.backup import (
    Backup,
    backup_lines,
    decode_backup,
    encode_backup,
    read_journal,
    read_lines,
    read_rows,
)
from emporium.core.storage.data_folder import DataFolder
from emporium.core.storage.high_water_mark import Slot
from emporium.core.storage.journal import HIGH_WATER_MARK
from emporium.core.storage.journal_failures import POISONED
from tests.support.in_memory.journal_history import History, copy_files, open_folder

ROWS = ["1 é", "2 b", "3 c"]
BACKUP = Backup("catalog", "g", 9, 2, "c9", (0, 1, 2), len(ROWS), "l4", '["\\u0001", 3]', 123)


def written(folder: Path) -> Path:
    """The file of the backup."""
    replace_lines(folder / "backup", backup_lines(BACKUP, ROWS))
    return folder / "backup"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A folder with a journal, closed."""
    data_folder, history = DataFolder(tmp_path / "data"), History(1)
    journal = data_folder.open().journal
    journal.write(history.form())
    journal.write(history.append(5))
    journal.write(history.take_snapshot())
    data_folder.close()
    return data_folder.folder


# --- the file ---


def test_backup_comes_back_as_it_went(tmp_path: Path) -> None:
    """Every field and every row survives, and only the owner may read it."""
    path = written(tmp_path)
    lines = read_lines(path)
    assert decode_backup(next(lines)) == BACKUP
    assert list(read_rows(lines, len(ROWS))) == ROWS
    assert next(lines, "") == ""
    assert path.stat().st_mode & 0o777 == 0o600
    assert [item.name for item in tmp_path.iterdir()] == ["backup"]


def test_changed_byte_of_a_backup_is_found(tmp_path: Path) -> None:
    """A backup with any digit or letter of its body or rows changed is refused."""
    text = written(tmp_path).read_text("utf-8")
    for place in range(text.index('"body"') + 8, len(text) - 3):
        if text[place].isalnum():
            changed = text[:place] + ("0" if text[place] != "0" else "1") + text[place + 1 :]
            lines = iter(changed.splitlines(keepends=True))
            with pytest.raises(Corrupt):
                list(read_rows(lines, decode_backup(next(lines)).ledger_length))


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "JSON"),
        ("[]", "Emporium"),
        ('{"format": "other"}', "Emporium"),
        ('{"format": "emporium-backup"}', "version"),
        ('{"format": "emporium-backup", "version": 3, "body": {}}', "checksum"),
        ('{"format": "emporium-backup", "version": 2}', "version 2.*3"),
        ('{"format": "emporium-backup", "version": 1}', "version 1.*3"),
    ],
)
def test_other_file_is_refused(text: str, reason: str) -> None:
    """The error says what the file is instead."""
    with pytest.raises(JournalError, match=reason):
        decode_backup(text)


def test_backup_with_a_field_of_another_kind_is_refused() -> None:
    """The checksum alone isn't trusted."""
    wrong = replace(BACKUP, index="9", voters=("0",))  # type: ignore[arg-type]
    with pytest.raises(Corrupt, match="index, voters"):
        decode_backup(encode_backup(wrong))


def test_a_file_that_is_no_text_is_no_backup(tmp_path: Path) -> None:
    """The error says so."""
    (tmp_path / "noise").write_bytes(b"\xff\xfe")
    with pytest.raises(Corrupt, match="UTF-8"):
        list(read_lines(tmp_path / "noise"))


# --- the check of a journal ---


def test_whole_journal_is_reported_as_such(folder: Path) -> None:
    """The report names what is in it."""
    report = read_journal(folder)[0]
    assert report.whole
    assert (report.counter, report.high_water_mark) == (3, 3)
    assert (report.snapshot_index, report.first_index, report.last_index) == (6, 4, 8)
    assert (report.entries, report.voted_epoch, report.format_version) == (5, 1, 7)
    durable = open_folder(folder).durable
    assert report.last_chain == durable.entries[-1].chain
    assert durable.bootstrap is not None
    assert (report.incarnation, report.group) == (durable.incarnation, durable.bootstrap.chain)
    assert read_journal(folder / JOURNAL)[0] == read_journal(folder)[0]


def test_check_changes_nothing(folder: Path) -> None:
    """The journal and the high-water mark are the same bytes afterwards."""
    before = [(folder / name).read_bytes() for name in (JOURNAL, HIGH_WATER_MARK)]
    assert read_journal(folder)[0].whole
    assert [(folder / name).read_bytes() for name in (JOURNAL, HIGH_WATER_MARK)] == before


def test_broken_journal_is_reported(folder: Path, tmp_path: Path) -> None:
    """At every page, and with the reason."""
    for start in range(0, (folder / JOURNAL).stat().st_size, 4096):
        copy = copy_files(folder, tmp_path / f"copy-{start}")
        data = bytearray((copy / JOURNAL).read_bytes())
        data[start : start + 4096] = bytes(4096)
        (copy / JOURNAL).write_bytes(data)
        report, _ = read_journal(copy, lambda _: None)
        assert not report.whole
        assert report.problems[0]


def test_the_check_of_all_rows_shows_how_far_it_is(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A large store has millions of them; without the request none is counted."""
    monkeypatch.setattr(row_table, "SHOWN_ROWS", PAGE_ROWS)
    history, data_folder, length = History(1), DataFolder(tmp_path), PAGE_ROWS + 1
    journal = data_folder.open().journal
    journal.write(history.form())
    journal.write(Persist(rows=history.make_rows(length)))
    journal.write(history.take_snapshot())
    data_folder.close()
    shown = list[str]()
    assert read_journal(tmp_path)[0].whole
    assert read_journal(tmp_path, shown.append)[0].whole
    assert shown == [f"{count} of {length} rows" for count in (0, PAGE_ROWS)]


def test_report_and_contents_are_of_one_moment(tmp_path: Path) -> None:
    """The store sells on while its rows are checked, which takes minutes in a large one."""
    history, data_folder = History(1), DataFolder(tmp_path)
    journal = data_folder.open().journal
    for persist in (history.form(), history.append(5), Persist(rows=history.make_rows(1))):
        journal.write(persist)
    journal.write(history.take_snapshot())
    report, contents = read_journal(tmp_path, lambda _: journal.write(history.append(3)))
    assert contents is not None
    assert contents.state.last_index == report.last_index
    data_folder.close()


def test_journal_behind_its_mark_is_reported(folder: Path) -> None:
    """The check judges as a start would."""
    incarnation = read_journal(folder)[0].incarnation
    (folder / HIGH_WATER_MARK).write_bytes(Slot(incarnation, 99, 1, 0).encode())
    assert "99" in read_journal(folder)[0].problems[0]


def test_poison_and_absence_are_reported(folder: Path, tmp_path: Path) -> None:
    """A note and a missing journal are problems."""
    (folder / POISONED).write_text("planted")
    assert "poisoned" in read_journal(folder)[0].problems[0]
    assert str(tmp_path / "none") in read_journal(tmp_path / "none")[0].problems[0]
