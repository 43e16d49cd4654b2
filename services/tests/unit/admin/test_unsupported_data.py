"""Offline commands neither skip data of a newer release nor treat it as corrupt."""

import contextlib
import json
import shutil
import sqlite3
from dataclasses import replace

import pytest

from emporium.admin.backup.store_backup import read_store_backup, write_store_backup
from emporium.cli.commands.maintenance.group import ACCEPT
from emporium.cli.main import main
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.feature_levels.unsupported import TITLE
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.backup import digest_of_body
from emporium.core.storage.data_folder import INTACT, DataFolder
from emporium.core.storage.journal_rows import checksum
from emporium.core.storage.row_copy import RowCopy, RowSource
from emporium.core.storage.row_table import row_checksum
from emporium.local.folder import StoreFolder
from tests.support.store_journals import (
    bring_to_disk,
    extend,
    logs_with,
    write_journal,
    write_store,
)

NAME = "order-0"
ENTRIES = {"command": ("command", '["Reserve"]'), "kind": ("joint", "{}")}
UPDATES = {
    "snapshot key": "UPDATE documents SET text = replace(text, 'pieces', 'units')",
    "document field": "UPDATE documents SET text = replace(text, '[]]', '[],7]')",
    "document": "INSERT INTO documents VALUES ('holds', '[]', '')",
    "row field": "UPDATE rows SET text = replace(text, ']', ',7]') WHERE number = 2",
}


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    """A stopped store with three sales, and a snapshot in one journal."""
    folder = StoreFolder(tmp_path_factory.mktemp("unsupported") / "data")
    write_store(folder, logs_with(3))
    bring_to_disk(folder, NAME)
    return folder.root


@pytest.fixture
def folder(template, tmp_path):
    """A private copy of the store."""
    return StoreFolder(shutil.copytree(template, tmp_path / "data"))


def update(folder, statement):
    """Change the journal and keep its checksums valid."""
    with contextlib.closing(sqlite3.connect(folder.replica(NAME) / JOURNAL)) as connection:
        connection.create_function("of_document", 2, checksum)
        connection.create_function("of_row", 2, row_checksum)
        connection.execute(statement)
        connection.execute("UPDATE documents SET checksum = of_document(name, text)")
        connection.execute("UPDATE rows SET checksum = of_row(number, text)")
        connection.commit()


def journals(folder):
    """The contents of all journals, by path."""
    return {path: path.read_bytes() for path in folder.root.rglob(JOURNAL)}


def expect_rejection(folder, run, *words):
    """Check that a command reports unsupported data and changes no journal."""
    before = journals(folder)
    output = run(*words, data=folder.root, code=1)
    assert TITLE in output
    assert "corrupt" not in output
    assert journals(folder) == before


@pytest.mark.parametrize("case", [*ENTRIES, *UPDATES])
def test_every_reader_of_a_journal_fails(case, folder, tmp_path, run):
    """One journal with newer data is enough, even if a majority is readable."""
    if case in ENTRIES:
        entries = logs_with(3).order
        extend(entries, *ENTRIES[case])
        shutil.rmtree(folder.replica(NAME))
        write_journal(folder, NAME, entries)
    else:
        update(folder, UPDATES[case])
    expect_rejection(folder, run, "verify", "--all")
    expect_rejection(folder, run, "export", tmp_path / "tables")
    expect_rejection(folder, run, "backup", tmp_path / "backup")
    assert not (tmp_path / "backup").exists()
    for lost in ("order-1", "order-2"):
        shutil.rmtree(folder.replica(lost))
    expect_rejection(folder, run, "group", "force-new", "order", ACCEPT)


def test_a_journal_with_an_unknown_document_field_is_not_quarantined(folder):
    """It opens again once the document can be decoded."""
    update(folder, UPDATES["document field"])
    before = journals(folder)
    with pytest.raises(Unsupported):
        DataFolder(folder.replica(NAME)).open()
    assert journals(folder) == before
    update(folder, "UPDATE documents SET text = replace(text, '[],7]', '[]]')")
    with contextlib.closing(DataFolder(folder.replica(NAME))) as directory:
        assert directory.open().outcome == INTACT


def test_a_bulk_copy_stops_at_an_unknown_row_layout(folder, tmp_path):
    """The rows have valid checksums."""
    update(folder, "UPDATE rows SET text = replace(text, ']', ',7]')")
    source = RowSource(folder.replica(NAME) / JOURNAL, lambda: "group", lambda: 3)
    with contextlib.closing(RowCopy(tmp_path / "copy", keys_of_rows, "group", 3)) as copy:
        copy.take(source.part(copy.ask()))
        with pytest.raises(Unsupported):
            copy.write()


@pytest.mark.parametrize("case", ["order", "catalog", "rows", "header"])
def test_restore_fails_before_it_replaces_a_journal(case, folder, tmp_path, run):
    """The backup has valid checksums."""
    original, newer = tmp_path / "original", tmp_path / "newer"
    assert main(["backup", str(original), "--data", str(folder.root)]) == 0
    backup = read_store_backup(original, lambda _: None)
    if case == "header":
        lines = original.read_text().splitlines(keepends=True)
        header = json.loads(lines[1])
        header["body"]["holds"] = 1
        lines[1] = json.dumps(header | {"checksum": digest_of_body(header["body"])}) + "\n"
        newer.write_text("".join(lines))
    elif case == "rows":
        rows = [row[:-1] + ",7]" for row in backup.row_texts("order")]
        write_store_backup(newer, replace(backup, row_texts=lambda _: rows), lambda _: None)
    else:
        part = replace(backup.part(case), head=backup.part(case).head[:-1] + ',"coupons":1}')
        write_store_backup(newer, replace(backup, **{case: part}), lambda _: None)
    expect_rejection(folder, run, "restore", newer, "--yes")
