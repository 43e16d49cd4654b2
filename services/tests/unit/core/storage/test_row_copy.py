"""Copies of a table's rows, from one file to another."""

import contextlib
import sqlite3
from pathlib import Path

import pytest

from emporium.core.ledger.sales import keys_of_rows
from emporium.core.replication.messages import CopiedRows
from emporium.core.storage import row_copy
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.row_copy import RowCopy, RowSource
from emporium.core.storage.row_table import row_checksum
from emporium.lab.bench.large_stores.sold_store import write_sold_store
from emporium.local.folder import StoreFolder

SALES, COPIED, GROUP = 300, 290, "a group"
DAMAGES = {
    "a changed row": "UPDATE rows SET text = replace(text, 'buy', 'bug') WHERE number = 70",
    "a missing row": "DELETE FROM rows WHERE number = 70",
    "another history": """UPDATE rows SET text = replace(text, 'buy', 'bug'),
        checksum = checksum_of(number, replace(text, 'buy', 'bug')) WHERE number = 65""",
    "a changed key": "UPDATE row_keys SET hash = hash + 1 WHERE number = 70",
}


@pytest.fixture(autouse=True)
def _small_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(row_copy, "PART_ROWS", 64)
    monkeypatch.setattr(row_copy, "PART_KEYS", 100)


@pytest.fixture
def table(tmp_path: Path) -> Path:
    """A table of sales."""
    folder = StoreFolder(tmp_path / "data")
    write_sold_store(folder, SALES, lambda _: None)
    return folder.replica("catalog-0") / RESTORED_ROWS


def content(path: Path, last: int) -> tuple[list[object], list[object]]:
    """The rows up to that number, and their index."""
    with contextlib.closing(sqlite3.connect(path)) as connection:
        rows = "SELECT * FROM rows WHERE number <= ? ORDER BY number"
        keys = "SELECT * FROM row_keys WHERE number <= ? ORDER BY hash, number"
        return (
            connection.execute(rows, (last,)).fetchall(),
            connection.execute(keys, (last,)).fetchall(),
        )


def copy_all(copy: RowCopy, source: RowSource) -> int:
    """Copy what is missing. Returns the number of parts."""
    parts = 0
    while (ask := copy.ask()) is not None:
        copy.take(source.part(ask))
        copy.write()
        parts += 1
    copy.check()
    return parts


def test_a_table_is_copied_part_by_part(table: Path, tmp_path: Path) -> None:
    """All rows that are asked for, and their index. Rows that come meanwhile aren't copied."""
    with contextlib.closing(RowCopy(tmp_path / "copy", keys_of_rows, GROUP, COPIED)) as copy:
        assert copy_all(copy, RowSource(table, lambda: GROUP, lambda: SALES)) == 5 + 4
    assert content(tmp_path / "copy", SALES) == content(table, COPIED)


def test_long_rows_come_in_smaller_parts(
    table: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A message has a bound."""
    monkeypatch.setattr(row_copy, "PART_BYTES", 20_000)
    with contextlib.closing(RowCopy(tmp_path / "copy", keys_of_rows, GROUP, SALES)) as copy:
        assert copy_all(copy, RowSource(table, lambda: GROUP, lambda: SALES)) > 5 + 4
    assert content(tmp_path / "copy", SALES) == content(table, SALES)


@pytest.mark.parametrize("damage", DAMAGES)
def test_rows_that_arent_whole_come_from_another_source(
    damage: str, table: Path, tmp_path: Path
) -> None:
    """Nothing of such a part stays."""
    broken = tmp_path / "broken"
    broken.write_bytes(table.read_bytes())
    with contextlib.closing(sqlite3.connect(broken)) as connection:
        connection.create_function("checksum_of", 2, row_checksum)
        connection.execute("PRAGMA ignore_check_constraints = ON")
        connection.execute(DAMAGES[damage])
        connection.commit()
    with contextlib.closing(RowCopy(tmp_path / "copy", keys_of_rows, GROUP, SALES)) as copy:
        with pytest.raises(ValueError, match=r"row|sale 64"):
            copy_all(copy, RowSource(broken, lambda: GROUP, lambda: SALES))
        copy.go_back()
        copy_all(copy, RowSource(table, lambda: GROUP, lambda: SALES))
    assert content(tmp_path / "copy", SALES) == content(table, SALES)


def test_a_source_without_the_rows_is_refused(table: Path, tmp_path: Path) -> None:
    """It lags, its journal can't be read, or it sends something else."""
    with contextlib.closing(RowCopy(tmp_path / "copy", keys_of_rows, GROUP, SALES)) as copy:
        ask = copy.ask()
        assert ask is not None
        behind = RowSource(table, lambda: GROUP, lambda: SALES - 1).part(ask)
        gone = RowSource(tmp_path / "gone", lambda: GROUP, lambda: SALES).part(ask)
        other = RowSource(table, lambda: "another group", lambda: SALES).part(ask)
        nothing = CopiedRows(GROUP, SALES, b"no database" * 999)
        for answer in (behind, gone, other, None, nothing):
            with pytest.raises(ValueError, match=r"300|read|group"):
                copy.take(answer)
        assert copy.ask() == ask


def test_an_index_without_all_keys_is_no_copy(table: Path, tmp_path: Path) -> None:
    """A purchase would be done twice."""
    with contextlib.closing(sqlite3.connect(table)) as connection:
        connection.execute("DELETE FROM row_keys WHERE number = 200")
        connection.commit()
    with (
        contextlib.closing(RowCopy(tmp_path / "copy", keys_of_rows, GROUP, SALES)) as copy,
        pytest.raises(ValueError, match=r"299\D+300"),
    ):
        copy_all(copy, RowSource(table, lambda: GROUP, lambda: SALES))
