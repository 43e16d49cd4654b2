"""An import writes only what the file states and the store lacks."""

from dataclasses import replace

import pytest

from emporium import ReadItem
from emporium.admin.importing import import_plan
from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines, parse_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from emporium.local.errors import LocalError

KITE = ReadItem(
    "k", "Kite ", "", 500, 7, 1, cached=False, held=3, on_sale=False, limit_per_customer=2
)
SHOPIFY = "Handle,Title,Variant SKU,Variant Price\n"
WOO = "ID,Type,SKU,Name,Regular price\n"


def writes(text, stored=KITE, *, set_stock=False):
    """The requests for this file, by item."""
    file = reader.parse(text, "file", ReadOptions(is_import=True))
    plan = import_plan.plan_import(file, {stored.item: stored}, set_stock=set_stock)
    return {each.item: each.request() for each in plan.writes}


@pytest.mark.parametrize(
    ("text", "changes"),
    [
        ("sku,price,stock\nk,5,99", {}),
        ("name,price\nk,5", {}),
        ("sku,title,topic,price,on_sale\nk,,,5,", {}),
        ("sku,price\nk,0", {"price": 0}),
        ("sku,title\nk,k", {"title": "k"}),
        ("sku;ON_SALE\nk;Yes", {"on_sale": True}),
        ("sku,price,Limit per customer\nk,5,", {"limit_per_customer": None}),
        ("init,k,99,5,toys,Box kite", {"topic": "toys", "title": "Box kite"}),
    ],
)
def test_defaults_overwrite_nothing(text, changes):
    """Neither does the file's stock."""
    assert writes(text) == ({"k": {"item": "k", **changes}} if changes else {})


@pytest.mark.parametrize(
    ("cells", "changes"),
    [
        ("10,", {}),
        ("7,3", {}),
        (",", {}),
        ("12,", {"restock": 2}),
        ("1,", {"restock": -7}),
        ("5000003,", {"stock": 5_000_000}),
    ],
)
def test_held_units_count_toward_the_stock(cells, changes):
    """Otherwise they would be sold twice."""
    found = writes(f"sku,price,stock,held\nk,5,{cells}\nnew,1,1,0", set_stock=True)
    assert found.get("k") == ({"item": "k", **changes} if changes else None)


@pytest.mark.parametrize(
    ("item", "text", "created"),
    [
        ("kite", SHOPIFY + "kite,Kite,K-1,5", []),
        ("K-1", SHOPIFY + "ball,Ball,K-1,5\nkite,Kite,K-1,5", ["ball"]),
        ("44", WOO + "44,simple,K-1,Kite,5", []),
        ("44", WOO + "44,simple,B-1,Ball,5", ["B-1"]),
    ],
)
def test_a_product_keeps_its_id_when_skus_change(item, text, created):
    """An unrelated item with the same number is left alone."""
    assert list(writes(text, replace(KITE, item=item, title="Kite"))) == created


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("sku,stock\nk,1\nnew,1", "file:3"),
        ("sku,price\nk,1", "--set-stock"),
        ("sku,stock,on_sale\nk,1,soon", "file:2: on_sale"),
        ("sku,stock,limit_per_customer\nk,1,-2", "file:2: limit_per_customer"),
        ("sku,stock,price\na,1,1\nb,1,1", "limit"),
    ],
)
def test_a_file_that_cannot_be_imported_completely_has_no_plan(text, cause, monkeypatch):
    """The error locates the cause."""
    monkeypatch.setattr(import_plan, "MAX_ITEMS", 2)
    with pytest.raises((FileError, LocalError), match=cause):
        writes(text, set_stock=True)


def test_the_normalized_file_keeps_sale_rules():
    """`up --items` hands this file to the catalog."""
    items = parse_items('sku,title,price,on_sale,limit_per_customer\na,"=A, B",1,no,\nb,B,1,,2')
    assert [(each.on_sale, each.limit_per_customer) for each in items] == [(False, 0), (True, 2)]
    assert parse_items(items_as_lines(items)) == items


def warned(text, stored, **options):
    """The lines of the file that have a warning."""
    file = reader.parse(text, "file", ReadOptions(is_import=True))
    plan = import_plan.plan_import(file, {stored.item: stored}, **options)
    return [line for lines in plan.warnings.values() for line in lines]


@pytest.mark.parametrize(
    ("stored", "resaved"),
    [
        ("0017", "17"),
        ("90.750", "90.75"),
        ("90.750", "90750"),
        ("90.750", '"90,75"'),
        ("1E5", "100000"),
        ("1-2", "01/02/26"),
        ("1-2", "2-Jan"),
        ("2026-1-2", "2026-01-02"),
        ("MAR1", "1-Mar"),
        ("true", "TRUE"),
        ("12345678901234567", "12345678901234500"),
        ("9780306406157", "9.78031E+12"),
    ],
)
def test_an_id_that_a_spreadsheet_has_converted_stops_the_import(stored, resaved):
    """The item would exist twice, each time with its whole stock."""
    with pytest.raises((FileError, LocalError), match="file:2"):
        writes(f"name,title,price\n{resaved},Kite,5", replace(KITE, item=stored))


@pytest.mark.parametrize(
    ("stored", "rows"),
    [
        ("0017", "17,Kite,5\n0017,Kite,5"),
        ("0017", "18,Kite,5"),
        ("1.1", "1.10,Ball,5"),
        ("1-2", "1-3,Kite,5"),
        ("1-2", "01-02-03,Ball,5"),
        ("1-2-3", "3-2-1,Kite,5"),
        ("9780306406157", "9780306406164,Kite,5"),
    ],
)
def test_a_similar_id_can_be_added(stored, rows):
    """Listing both ids shows that they are different items."""
    assert len(writes(f"name,title,price\n{rows}", replace(KITE, item=stored))) == 1


def effects(text, stored):
    """The kinds of the import's effects."""
    file = reader.parse(text, "file", ReadOptions(is_import=True))
    plan = import_plan.plan_import(file, {stored.item: stored}, set_stock=False)
    return [each.kind for each in plan.preview.effects]


@pytest.mark.parametrize(
    ("is_open", "cell", "kinds"),
    [(True, "no", ["sale_closes"]), (True, "", []), (False, "yes", ["sale_opens"])],
)
def test_closing_or_opening_a_sale_is_an_effect(is_open, cell, kinds):
    """An old export can predate the opening."""
    assert effects(f"sku,on_sale\nk,{cell}", replace(KITE, on_sale=is_open)) == kinds


def test_statuses_under_an_unknown_name_still_skip_their_rows():
    """Otherwise a draft would be sold."""
    assert [*writes("sku,price,Phase\na,5,active\nb,5,draft")] == ["a"]


def test_a_product_that_became_a_draft_is_closed():
    """A draft that the store lacks is not created."""
    text, stored = "sku,price,status\nk,5,draft\nnew,5,draft", replace(KITE, on_sale=True)
    assert writes(text, stored) == {"k": {"item": "k", "on_sale": False}}
    assert effects(text, stored) == ["sale_closes"]
    assert writes(text) == {}


def test_an_active_product_does_not_reopen_a_closed_sale():
    """The operator may have closed it."""
    text = "sku,price,status\nk,5,active"
    assert (writes(text), warned(text, KITE, set_stock=False)) == ({}, [2])


@pytest.mark.parametrize(
    ("stock", "set_stock", "has_sales", "lines"),
    [(11, True, True, [2]), (11, True, False, []), (11, False, True, []), (9, True, True, [])],
)
def test_raising_the_stock_after_sales_has_a_warning(stock, set_stock, has_sales, lines):
    """The file can predate the sales."""
    options = {"set_stock": set_stock, "supply": lambda item: item.stock + item.held + has_sales}
    assert warned(f"sku,stock\nk,{stock}", KITE, **options) == lines
