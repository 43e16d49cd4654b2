"""An import does not undo sales silently."""

import json
from contextlib import nullcontext
from dataclasses import asdict, replace
from urllib.parse import unquote

import pytest

from emporium import ReadItem, RejectedError, StoreError
from emporium.admin.importing.item_import import ItemImport
from emporium.cli.commands.shop import import_items
from emporium.cli.main import main
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions


class FakeStore:
    """The items a, b and c, which started with 5 units. The audit has one item on each page."""

    def __init__(self):
        self.stored = {each: ReadItem(each, each, "", 1, 5, 1, cached=False) for each in "abc"}
        self.before_write = lambda: None
        self.has_audit, self.level = True, 8

    def set(self, item, **values):
        self.stored[item] = replace(self.stored[item], **values)

    def items(self):
        return self.stored.values()

    def get(self, path, _deadline_s=None):
        if path == "/v1/cluster":
            return {"feature_level": self.level}
        if path.startswith("/v1/sales"):
            figures = {"revision": "r", "taken": None}
            items = map(self.stored.get, unquote(path).partition("=")[2].split(","))
            return {
                "items": [
                    {"item": asdict(x), "sold": 5 - x.stock - x.held, **figures} for x in items
                ]
            }
        if not self.has_audit:
            raise StoreError("timed out")
        item, cursor = {"": "aa", "a": "bb", "b": ("c", None)}[path.partition("after=")[2]]
        return {
            "items": [
                {"item": item, "first": 4, "restocked": 1, "stock": 5, "bought": 0, "sold": 0}
            ],
            "next": cursor,
        }

    def change_items(self, changes):
        self.before_write()
        changes = list(changes)
        stocks = {
            each["item"]: each.get(
                "stock", self.stored[each["item"]].stock + each.get("restock", 0)
            )
            for each in changes
        }
        if min(stocks.values()) < 0:
            raise RejectedError("no stock", "out_of_stock")
        for item, stock in stocks.items():
            self.set(item, stock=stock)
        return [self.stored[item] for item in stocks]


@pytest.mark.parametrize("dry_run", [[], ["--dry-run"]])
@pytest.mark.parametrize(("has_audit", "raised"), [(True, [[2]]), (False, [[2], [3]])])
def test_warnings_precede_the_first_write(
    dry_run, has_audit, raised, tmp_path, capsys, monkeypatch
):
    """A hold is not a sale. Without an audit, any item may have sales."""
    store, path, errors = FakeStore(), tmp_path / "old.csv", []
    store.set("a", stock=4)
    store.set("b", stock=4, held=1)
    store.has_audit = has_audit
    store.before_write = lambda: errors.append(capsys.readouterr().err)
    monkeypatch.setattr(import_items, "operator_of", lambda *_: nullcontext(store))
    path.write_text("sku,stock,on_sale\na,5,\nb,9,\nc,5,false\n")
    assert main(["import", str(path), "--set-stock", "--json", "--yes", *dry_run]) == 0
    out, rest = capsys.readouterr()
    warnings = [each for each in json.loads(out)["warnings"] if each["lines"]]
    assert sorted(each["lines"] for each in warnings) == [*raised, [4]]
    assert all(each["text"] in (rest if dry_run else errors[0]) for each in warnings[:-1])


def test_a_conflict_does_not_undo_the_sales_during_an_import():
    """The units of b are sold before the import can remove them."""
    store = FakeStore()
    file = reader.parse("sku,stock\na,5\nb,3\nc,9", "file", ReadOptions(is_import=True))
    job = ItemImport(store, file, set_stock=True)
    plan = job.plan()
    for item in "abc":
        store.set(item, stock=1)
    job.apply(plan, print)
    assert [each.stock for each in store.items()] == [1, 0, 5]


@pytest.mark.parametrize(
    "text", ["uses\na,2,\nb,2,a:1", "Capacity\na,2,\nhall,2,30", "stock\na,2,1"]
)
def test_an_unfinalized_store_gets_no_part_of_a_file_with_newer_fields(
    text, tmp_path, capsys, monkeypatch
):
    """It would accept the first batch and reject the second."""
    store, path = FakeStore(), tmp_path / "new.csv"
    store.before_write, store.level = pytest.fail, 4
    monkeypatch.setattr(import_items, "operator_of", lambda *_: nullcontext(store))
    path.write_text(f"sku,price,{text}")
    assert main(["import", str(path), *["--set-stock"] * ("stock" in text)]) == 1
    assert "finalize" in capsys.readouterr().err
