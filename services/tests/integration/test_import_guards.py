"""An import asks, warns or stops before it undoes sales or drops an edit."""

import csv
import io
import json
import re
from contextlib import nullcontext

import pytest

from emporium.admin._importing.item_export import exported_pages
from emporium.cli._commands.shop import import_items
from emporium.frontend.monitor.audit import FRESH_MS
from emporium.replication import levels
from tests.integration.test_season import WiredStore
from tests.support.wired_frontend import WiredFrontend

pytestmark = pytest.mark.acceptance
GOODS = "sku,title,price,stock\ngig,Gig 12 May,1,10\nmug,Mug,10,10\ntea,日本,10,40"
ROOMS = "sku,price,capacity\nbig,1,100\nsmall,1,40"
TICKETS = "sku,price,stock,uses\njazz,20,500,big:1\nrock,20,500,small:1"


class Shop:
    """Runs `import` against a store in this process."""

    def __init__(self, level, path, run, monkeypatch):
        store = WiredStore()
        store.wired = self.wired = WiredFrontend(level=level)
        self.client, self.path, self.run, self.patch = store.client, path, run, monkeypatch
        monkeypatch.setattr(import_items, "operator_of", lambda *_: nullcontext(self.client))

    def load(self, text, options="--set-stock", code=0):
        """The output. A failed import must write nothing."""
        self.wired.wait(FRESH_MS)
        before = list(self.client.items())
        self.path.write_text(text)
        output = self.run("import", self.path, *options.split(), code=code)
        assert not code or list(self.client.items()) == before
        return output

    def declined(self, text, options="--set-stock", code=2):
        """Standard error on a terminal where nobody agrees."""
        with self.patch.context() as patch:
            patch.setattr("sys.stdin", io.StringIO("no\n"))
            for stream in ("stdin", "stdout", "stderr"):
                patch.setattr(f"sys.{stream}.isatty", lambda: True)
            return self.load(text, options, code).err

    def warned(self, text):
        """The ids of the rows with a warning."""
        warnings = json.loads(self.load(text, "--set-stock --json").out)["warnings"]
        return {text.splitlines()[n - 1].split(",")[0] for x in warnings for n in x["lines"]}

    def export(self, **edits):
        text = "".join(page for page, _ in exported_pages(self.client))
        rows = csv.DictReader(text[1:].splitlines())
        writer = csv.DictWriter(out := io.StringIO(), rows.fieldnames)
        writer.writeheader()
        writer.writerows(row | edits.get(row["id"], {}) for row in rows)
        return out.getvalue()


@pytest.fixture
def shop(request, tmp_path, run, monkeypatch):
    """Everything except tea has sales. The parameter is the feature level."""
    shop = Shop(getattr(request, "param", levels.NEWEST), tmp_path / "file", run, monkeypatch)
    with shop.client:
        for text in (GOODS, ROOMS, TICKETS):
            shop.load(text)
        assert shop.client.place_order({"gig": 10, "mug": 3, "jazz": 15, "rock": 15}).number
        yield shop


@pytest.mark.parametrize(
    ("shop", "file", "options", "shown"),
    [
        (7, {"gig": {"stock": 10}}, "--set-stock", "gig 10 0 10 20"),
        (7, "sku,title,price,capacity\nmug,Mug,10,350", "", "mug 3 7 347 350"),
        (7, "sku,capacity\ntea,350", "", "tea 0 40 350 350"),
        (7, "sku,capacity\nbig,120", "", "big 15 85 105 120"),
        (7, "sku,uses\njazz,small:1", "", "big 15 85 100 100"),
        (7, "sku,uses\njazz,small:1\nrock,big:1", "", "small 15 25 25 40"),
        (6, "sku,capacity\nbig,80", "--set-stock --column stock=capacity", "big 15 85 80 95"),
        (7, "sku,price,stock\ntea,4.10,30", "--set-stock", "tea 10.00 4.10"),
        (7, {"gig": {"price": 100}}, "", "gig 1.00 100.00"),
    ],
    indirect=["shop"],
)
def test_a_risky_change_is_shown_and_needs_consent(shop, file, options, shown):
    """A script sees the same numbers, and continues."""
    text = file if isinstance(file, str) else shop.export(**file)
    asked, loaded = shop.declined(text, options), shop.load(text, f"{options} --json")
    assert all(shown in " ".join(each.split()) for each in (asked, loaded.err))
    assert json.loads(loaded.out)["updated"] and json.loads(loaded.out)["warnings"]
    shop.declined(text, options, code=0)


@pytest.mark.parametrize("shop", [6], indirect=True)
def test_a_capacity_does_not_become_the_free_seats_of_an_older_store(shop):
    """Without sales, both numbers are the same."""
    for options, code in (("", 0), ("--set-stock", 1)):
        output = shop.load("sku,Capacity\nbig,80", options, code)
        assert "finalize" in output and "--set-stock" not in output
    shop.load("sku,Capacity\ntea,80")
    assert shop.client.lookup("tea").stock == 80


def test_harmless_changes_need_no_consent(shop):
    """They free no unit of an item with orders."""
    shop.declined("sku,stock\ntea,50\njazz,5", code=0)
    shop.declined("sku,capacity\nbig,80\nmug,10", code=0)
    shop.declined("sku,price\ntea,11", "", code=0)
    shop.declined(shop.export(tea={"price": 12}), code=0)


def test_an_old_size_of_an_overfull_room_needs_consent(shop):
    """No seat is free yet, but refunded seats would sell again."""
    shop.client.change("small", capacity=10)
    shop.declined("sku,capacity\nsmall,15")


@pytest.mark.parametrize("uses", ["", "tea:1", "big:1"])
def test_only_an_edit_takes_seats_from_sold_tickets(shop, uses):
    """A file without records may predate the room."""
    shop.client.change("jazz", uses={"big": 1, "small": 1})
    assert "jazz" in shop.load(f"sku,uses\njazz,{uses}", "--yes", code=1).err
    shop.load(shop.export(jazz={"uses": uses}))
    assert shop.client.lookup("small").occupied == 15


def test_conflicts_do_not_advise_what_oversells(shop):
    """That is an outdated count, half of a swap, or last year's id with a new title."""
    text = shop.export(mug={"stock": 5})
    shop.client.buy("mug", 7)
    for each in (text, "name,title,topic,price,stock,id\ngig2,Gig 2,,1,10,gig"):
        assert not re.search(r"\b(repeat|delete|empty)\b", shop.load(each, code=1).err)


def test_a_new_title_is_applied_and_warns_of_orders(shop):
    """It may look like a date. Lost letters stop the import."""
    assert "UTF-8" in shop.load(shop.export(tea={"title": "??"}), code=1).err
    titles = {"gig": "13 May", "mug": "Cup", "tea": "Tea"}
    text = shop.export(**{name: {"title": title} for name, title in titles.items()})
    assert shop.warned(text) == {"gig", "mug"}
    assert {name: shop.client.lookup(name).title for name in titles} == titles
    assert shop.warned(shop.export(tea={"title": "03:00:00 PM"})) == {"tea"}


def test_a_number_can_be_the_new_id_of_a_row(shop):
    """A time of day is a spreadsheet's work."""
    assert "gig" in shop.load(shop.export(gig={"id": "03:00:00 PM"}), code=1).err
    shop.load(shop.export(gig={"id": "2041", "stock": 5}))
    assert shop.client.lookup("2041").stock == 5


def test_an_undone_stock_edit_has_a_warning(shop):
    """The cell looks unedited. Sales and moves alone are no reason to warn."""
    corrected = shop.export()
    shop.load(shop.export(tea={"stock": 400}))
    shop.client.place_order({"mug": 1, "jazz": 1}, hold_seconds=60)
    shop.client.buy("mug", 1)
    assert shop.warned(corrected) == {"tea"}


def test_a_copied_room_with_an_edited_stock_is_a_conflict(shop):
    """It would get the original's size."""
    assert "attic" in shop.load(shop.export(big={"id": "attic", "stock": 30}), code=1).err
    shop.load(shop.export(big={"id": "attic", "stock": 30, "capacity": 30}))
    assert shop.client.lookup("attic").capacity == 30


@pytest.mark.parametrize("stock", [40, 25])
def test_an_unread_capacity_of_a_room_stops_the_import(shop, stock):
    """The advised option resizes the room."""
    text = f"sku,price,stock,capacity\nsmall,1,{stock},20"
    shop.load(text, re.search(r"--column capacity=\w+", shop.load(text, "", code=1).err)[0])
    assert shop.client.lookup("small").capacity == 20


def test_an_import_never_removes_a_capacity(shop):
    """The store can reject that after other writes."""
    assert "edit-item" in shop.load(shop.export(big={"capacity": ""}), "--dry-run", code=1).err


def test_skipping_rows_cannot_apply_half_a_swap(shop):
    """It would free a room that the other half fills."""
    text = shop.export(jazz={"uses": "small:1"}, rock={"uses": "big:1", "price": "x"})
    assert "'x'" in shop.load(text, "--skip-invalid", code=1).err


def test_the_stock_of_a_deducted_item_can_be_skipped(shop):
    """The rest of its row is skipped too."""
    shop.load("sku,uses\ngig,tea:1", "--deduct")
    text = "sku,price,stock\ntea,9,35\nmug,10,5"
    assert "--skip-invalid" in shop.load(text, code=1).err
    shop.load(text, "--set-stock --skip-invalid")
    tea, mug = map(shop.client.lookup, ("tea", "mug"))
    assert (tea.price, tea.stock, mug.stock) == (1000, 30, 5)
