"""An import asks, warns or stops before it undoes sales or drops an edit."""

import json
import re

import pytest

from emporium.core.contracts.rules.attributes import OCCUPANCY_LEVEL
from emporium.core.replication.feature_levels import levels
from tests.support.in_memory.staff_desk import Desk

pytestmark = pytest.mark.full
GOODS = "sku,title,price,stock\ngig,Gig 12 May,1,10\nmug,Mug,10,10\ntea,日本,10,40"
ROOMS = "sku,price,capacity\nbig,1,100\nsmall,1,40"
TICKETS = "sku,price,stock,uses\njazz,20,500,big:1\nrock,20,500,small:1"


class Shop(Desk):
    """Runs `import` against a store in this process."""

    def declined(self, text, options="--set-stock", code=2):
        """The output on a terminal where nobody agrees."""
        with self.terminal("no"):
            return self.load(text, options, code)

    def warned(self, text):
        """The ids of the rows with a warning."""
        warnings = json.loads(self.load(text, "--set-stock --json --yes").out)["warnings"]
        return {text.splitlines()[n - 1].split(",")[0] for x in warnings for n in x["lines"]}


@pytest.fixture
def shop(request, tmp_path, run, monkeypatch):
    """Everything except tea has sales. The parameter is the feature level."""
    level = getattr(request, "param", levels.NEWEST)
    shop = Shop(tmp_path / "file", run, monkeypatch, level)
    with shop.client:
        rooms = ROOMS if level >= OCCUPANCY_LEVEL else ROOMS.replace("capacity", "stock")
        for text in (GOODS, rooms, TICKETS):
            shop.load(text)
        assert shop.client.place_order({"gig": 10, "mug": 3, "jazz": 15, "rock": 15}).number
        yield shop


@pytest.mark.parametrize(
    ("shop", "file", "options", "shown", "warns"),
    [
        (7, "sku,stock\ngig,10", "--set-stock", "stock 0 -> 10", True),
        (7, {"gig": {"stock": 10}}, "--set-stock", "stock 0 -> 10", False),
        (7, "sku,title,price,capacity\nmug,Mug,10,350", "", "mug 7 -> 347", True),
        (7, "sku,capacity\ntea,350", "", "tea 40 -> 350", True),
        (7, "sku,capacity\nbig,120", "", "big 85 -> 105", False),
        (7, "sku,uses\njazz,small:1", "", "jazz 85 -> 10", True),
        (7, "sku,uses\njazz,small:1\nrock,big:1", "", "rock 25 -> 85", False),
        (6, "sku,capacity\nbig,90", "--set-stock --column stock=capacity", "85 -> 90", True),
        (7, "sku,price,stock\ntea,4.10,30", "--set-stock", "10.00 -> 4.10", False),
        (7, {"gig": {"price": 100}}, "", "1.00 -> 100.00", True),
        (7, "sku,qty\nmug,5", "--add-stock", "stock 7 -> 12", False),
    ],
    indirect=["shop"],
)
def test_every_import_is_shown_and_needs_consent(shop, file, options, shown, warns):
    """A script stops only at a warning. Without changes, nobody is asked."""
    text = file if isinstance(file, str) else shop.export(**file)
    asked, loaded = shop.declined(text, options), shop.load(text, options, code=2 * warns)
    if warns:
        loaded = shop.load(text, f"{options} --yes")
    for output in (asked, loaded):
        assert shown in " ".join(output.out.split())
    effects = [line for line in loaded.err.splitlines() if line.startswith("warning")]
    assert bool(effects) == warns
    shop.declined(text, options, code=1 if "--add-stock" in options else 0)


@pytest.mark.parametrize("shop", [6], indirect=True)
def test_a_capacity_does_not_become_the_free_seats_of_an_older_store(shop):
    """The import asks to finalize, unless the column is named as the stock."""
    for options in ("", "--set-stock"):
        assert "finalize" in shop.load("sku,Capacity\nbig,80\ntea,80", options, 1)
    assert shop.client.lookup("tea").stock == 40
    shop.load("sku,Capacity\ntea,80", "--set-stock --column stock=Capacity")
    assert shop.client.lookup("tea").stock == 80


@pytest.mark.parametrize("uses", ["", "tea:1", "big:1"])
def test_only_an_edit_takes_seats_from_sold_tickets(shop, uses):
    """A file without records may predate the room."""
    shop.client.change("jazz", uses={"big": 1, "small": 1})
    assert "jazz" in shop.load(f"sku,uses\njazz,{uses}", "--yes", code=1).err
    shop.load(shop.export(jazz={"uses": uses}), "--yes")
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


@pytest.mark.parametrize("new_id", ["gigs", "2041", "03:00:00 PM"])
def test_the_id_of_an_exported_row_cannot_change(shop, new_id):
    """Both items would sell. Without its record, the row is a new item."""
    assert "gig," in shop.load(shop.export(gig={"id": new_id}), code=1).err
    loaded = shop.load(shop.export(gig={"id": new_id, "exported": ""}), "--json")
    assert json.loads(loaded.out)["created"] == 1


@pytest.mark.parametrize(("title", "encoding"), [("Długopis", "cp1250"), ("Şeker", "cp1254")])
def test_an_export_in_another_encoding_keeps_its_titles(shop, title, encoding):
    """It stops the import. With its encoding, only the edited cell applies."""
    shop.client.change("tea", title="Tea")
    shop.client.change("mug", title=title)
    shop.path.write_text(shop.export(mug={"price": 11}), encoding)
    assert "--encoding cp1252" in shop.run("import", shop.path, code=1).err
    assert shop.client.lookup("mug").price != 1100
    shop.run("import", shop.path, "--encoding", encoding)
    mug = shop.client.lookup("mug")
    assert (mug.title, mug.price) == (title, 1100)


def test_a_restock_since_the_export_has_a_warning(shop):
    """Sales and moves alone are no reason to warn."""
    outdated = shop.export()
    shop.client.change("tea", restock=360)
    shop.client.place_order({"mug": 1, "jazz": 1}, hold_seconds=60)
    shop.client.buy("mug", 1)
    assert shop.warned(outdated) == {"tea"}


def test_a_copied_room_with_an_edited_stock_is_a_conflict(shop):
    """It would get the original's size."""
    original = re.search("(?m)^big,.*", shop.export())[0]
    assert (
        "attic" in shop.load(shop.export(big={"id": "attic", "stock": 30}) + original, code=1).err
    )
    shop.load(shop.export(big={"id": "attic", "stock": 30, "capacity": 30}) + original)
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
    shop.load("sku,uses\ngig,tea:1", "")
    text = "sku,price,stock\ntea,9,35\nmug,10,5"
    assert "--skip-invalid" in shop.load(text, code=1).err
    shop.load(text, "--set-stock --skip-invalid")
    tea, mug = map(shop.client.lookup, ("tea", "mug"))
    assert (tea.price, tea.stock, mug.stock) == (1000, 30, 5)
