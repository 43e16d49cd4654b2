"""`emporium export`: its columns, its encoding and its failures, on journals without processes."""

import codecs
import csv
import errno
import shutil
from unittest.mock import Mock

import pytest

from emporium.admin.inspect import tables
from emporium.cli.main import main
from emporium.contracts.activity import InitialItem
from emporium.core.ops.files import JOURNAL
from emporium.editions.files import parse_items
from emporium.local.folder import StoreFolder, write_json
from emporium.roles.catalog.items.data_sets import data_set
from tests.support import store_journals as journals
from tests.support.sampling import sampled


@pytest.fixture
def folder(tmp_path):
    """An empty data directory."""
    return StoreFolder(tmp_path / "data")


def export(folder):
    """The exit code, and every file in the target directory."""
    target = folder.root.parent / "out"
    code = main(["export", str(target), "--data", str(folder.root)])
    files = [path for path in target.rglob("*") if path.is_file()]
    return code, {str(path.relative_to(target)): path.read_bytes() for path in files}


def export_items(folder, items, **store):
    """The exported item file of a toy store with these items."""
    journals.write_journal(
        folder, "catalog-0", journals.first_entry("catalog", 400.0, data_set(items))
    )
    journals.write_journal(folder, "order-0", journals.first_entry("order", 0.0, ""))
    write_json(folder.store_file, {"edition": "toys", "catalog": 1, "order": 1, **store})
    code, files = export(folder)
    assert code == 0
    return files["catalog0/toys_db.csv"]


@pytest.mark.parametrize(
    ("like", "title", "topic", "columns"),
    sampled(
        [
            ("", "Tux", "toys", 5),
            ("raft-toy-store", "Tux", "toys", 3),
            ("003", "Tux", "toys", 3),
            ("003", 'Tux, "the" penguin', "toys", 5),
            ("004", "Tux", "birds", 5),
            ("", "Pingüino", "toys", 5),
        ],
        2,
    ),
)
def test_titles_and_topics_are_never_lost(folder, like, title, topic, columns):
    """A design's three columns are kept only where they imply title and topic."""
    content = export_items(folder, [InitialItem("Tux", 4, 950, topic, title)], like=like)
    assert list(csv.reader(content.decode("utf-8-sig").splitlines())) == [
        ["name", "price", "stock", "title", "topic"][:columns],
        ["Tux", "9.50", "4", title, topic][:columns],
    ]
    assert content.startswith(codecs.BOM_UTF8) != title.isascii()


def test_ids_survive_a_spreadsheet(folder):
    """A spreadsheet converts the plain ids in `name`, which programs read."""
    ids = ["0017", "90.750", "1E5", "1-2", "MAR1", "TRUE", "9780306406157", "7", "Tux"]
    items = tuple(InitialItem(each, 4, 950, "toys", each) for each in ids)
    header, *rows = csv.reader(export_items(folder, items).decode().splitlines())
    assert sorted(row[0] for row in rows) == sorted(ids)
    resaved = [header, *([cell if cell[0] in "'tT7" else "1" for cell in row] for row in rows)]
    found = parse_items("\n".join(map(",".join, resaved)))
    assert {(each.item, each.title) for each in found} == set(zip(ids, ids, strict=True))


def test_an_export_of_nothing_fails(folder):
    """Every journal is corrupt."""
    journals.write_store(folder, journals.logs_with(1))
    for path in folder.root.rglob(JOURNAL):
        path.write_bytes(b"not a database" * 100)
    assert export(folder) == (1, {})


@pytest.mark.parametrize(("corrupt", "intact"), [(0, 1), (1, 0)])
def test_a_partial_export_fails_and_writes_the_other_replicas(folder, capsys, corrupt, intact):
    """One journal is missing, and another has a corrupt row that is found while writing."""
    journals.write_store(folder, journals.logs_with(5))
    shutil.rmtree(folder.replica("catalog-1"))
    journals.bring_to_disk(folder, f"order-{corrupt}")
    journals.damage_row(folder, f"order-{corrupt}", 2)
    code, files = export(folder)
    assert code == 1
    assert {name.partition("/")[0] for name in files} == {
        "catalog0",
        "catalog2",
        f"order{intact}",
        "order2",
    }
    errors = capsys.readouterr().err
    assert "catalog-1" in errors
    assert f"order-{corrupt}" in errors


def test_a_failed_write_keeps_the_previous_export(folder, monkeypatch):
    """No truncated or temporary file remains."""
    journals.write_store(folder, journals.logs_with(2))
    _, before = export(folder)

    def disk_full(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(tables, "order_lines", disk_full)
    assert export(folder) == (1, before)


def test_the_current_file_is_named_if_replicas_differ(folder, capsys):
    """Replica 0 has missed a sale."""
    journals.write_store(folder, journals.logs_with(2))
    shutil.rmtree(folder.replica("catalog-0"))
    journals.write_journal(folder, "catalog-0", journals.logs_with(1).catalog)
    assert export(folder)[0] == 0
    (note,) = (line for line in capsys.readouterr().out.splitlines() if "sha256" not in line)
    assert "catalog1/catalog.csv" in note


def write_crashed_store(folder):
    """The catalog has acknowledged 5 sales, its replica 0 has 4, and the order group has 3."""
    journals.write_store(folder, journals.logs_with(3))
    for number, sales in enumerate((4, 5, 5)):
        shutil.rmtree(folder.replica(f"catalog-{number}"))
        journals.write_journal(folder, f"catalog-{number}", journals.logs_with(sales).catalog)


def orders_in(files):
    """The number of orders in each order replica's file."""
    return [files[f"order{number}/orders.csv"].count(b"\n") - 1 for number in range(3)]


def test_sales_that_no_order_replica_has_recorded_are_exported(folder):
    write_crashed_store(folder)
    code, files = export(folder)
    assert (code, orders_in(files)) == (0, [5, 5, 5])


def test_equal_ledgers_are_decoded_once(folder, monkeypatch):
    """Replica 1 has a shorter ledger, and no catalog replica completes it."""
    journals.write_store(folder, journals.logs_with(3))
    for name in "catalog-0", "catalog-1", "catalog-2", "order-1":
        shutil.rmtree(folder.replica(name))
    journals.write_journal(folder, "order-1", journals.logs_with(2).order)
    monkeypatch.setattr(tables, "OrderHistory", decoded := Mock(wraps=tables.OrderHistory))
    _, files = export(folder)
    assert (orders_in(files), decoded.call_count) == ([3, 2, 3], 2)
    assert files["order2/orders.csv"] == files["order0/orders.csv"]


def test_equal_catalogs_are_formatted_once(folder, monkeypatch):
    write_crashed_store(folder)
    monkeypatch.setattr(tables, "page_text", formatted := Mock(wraps=tables.page_text))
    _, files = export(folder)
    behind, first, second = (files[f"catalog{number}/catalog.csv"] for number in range(3))
    assert behind != first == second
    assert formatted.call_count == 2


def test_a_corrupt_catalog_row_fails_the_export_but_spares_the_recorded_orders(folder, capsys):
    write_crashed_store(folder)
    for name in ("catalog-1", "catalog-2"):
        journals.bring_to_disk(folder, name)
        journals.damage_row(folder, name, 2)
    code, files = export(folder)
    assert (code, orders_in(files)) == (1, [3, 3, 3])
    assert "catalog-1" in capsys.readouterr().err
