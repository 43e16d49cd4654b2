"""Item files with `uses` and sale windows."""

from dataclasses import replace

import pytest

from emporium import ReadItem
from emporium.admin.importing.import_plan import plan_import
from emporium.core.contracts.rules.extended import item_values
from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines, parse_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.drafts import ItemFile
from emporium.editions.item_files.options import ReadOptions
from emporium.local.errors import LocalError

TEN = "2030-05-04T10:00:00+02:00"
HALL = ReadItem("hall", "hall", "", 0, 9, 1, cached=False)
STORED = {
    "hall": HALL,
    "pass": replace(HALL, item="pass", uses={"hall": 1}, sale_ends_at="2030-01-01T00:00:00.000Z"),
}


def read(text: str, **options: object) -> ItemFile:
    """The items of a file."""
    return reader.parse(text, "file", ReadOptions(**options))


def test_a_used_item_may_come_later():
    """The normalized file has the same attributes."""
    items = read(f"SKU;Price;Uses;Sale starts at\n1;5;2:1 lunch:2;{TEN}\n2;1;;\nlunch;1;;").items
    assert item_values(items[0])["uses"] == (("2", 1), ("lunch", 2))
    assert item_values(items[0])["sale_starts_at"] == 1904112000000
    assert parse_items(items_as_lines(items)) == items


def test_a_variant_has_its_parent_s_uses():
    """Otherwise it would be sold beyond the hall's capacity."""
    text = "sku,parent sku,name,price,uses\np,,Pass,5,hall:1\np1,p,,,\nhall,,Hall,1,"
    assert item_values(read(text).items[0])["uses"] == (("hall", 1),)


@pytest.mark.parametrize(
    ("cells", "column"),
    [
        ("hall:x,,", "uses"),
        ("lunch:1,,", "uses"),
        ("a:1,,", "uses"),
        ("pass:1,,", "uses"),
        (",2030-05-04 10:00:00,", "sale_starts_at"),
        (f",{TEN},{TEN}", "sale_ends_at"),
    ],
)
def test_an_invalid_row_is_named_and_can_be_skipped(cells: str, column: str):
    """So are the rows that use its item."""
    rows = f"hall,1,,,\npass,1,hall:1,,\na,1,{cells}\nb,1,a:1,,"
    text = f"sku,price,uses,sale_starts_at,sale_ends_at\n{rows}"
    with pytest.raises(FileError, match=f"file:4: {column}: "):
        read(text)
    assert [each.item for each in read(text, skip_invalid=True).items] == ["hall", "pass"]


@pytest.mark.parametrize(
    ("text", "where"),
    [
        ("sku,price,Uses\na,1,hall:1\nb,1,lunch:1", "file:3: Uses"),
        ("sku,price,uses\na,1,pass:1", "file:2: uses"),
        ("sku,price,uses\na,1,\nhall,1,a:1", "file:3: uses"),
        (f"sku,sale_starts_at\npass,{TEN}", "file:2: sale_starts_at"),
    ],
)
def test_an_import_is_checked_together_with_the_store(text: str, where: str):
    """The plan fails, so nothing is written."""
    with pytest.raises(LocalError, match=where):
        plan_import(read(text, is_import=True), STORED, set_stock=False)


@pytest.mark.parametrize(("name", "values"), [("uses", [{"uses": None}]), ("Uses", [])])
def test_only_our_own_empty_column_removes_uses(name: str, values: list[object]):
    """Another shop's empty column must not detach tickets from their hall."""
    plan = plan_import(read(f"sku,price,{name}\npass,0,", is_import=True), STORED, set_stock=False)
    assert [each.values for each in plan.writes] == values


@pytest.mark.parametrize(
    ("name", "cell", "kinds"),
    [
        ("sale_starts_at", "2020-01-01T00:00:00Z", []),
        ("sale_starts_at", "2998-01-01T00:00:00Z", ["sale_closes"]),
        ("sale_ends_at", "2998-01-01T00:00:00Z", []),
        ("limit_per_customer", "3", []),
        ("on_sale", "false", ["sale_closes"]),
        *[(name, "", ["rule_removed"]) for name in ("sale_ends_at", "uses", "limit_per_customer")],
    ],
)
def test_every_changed_rule_is_previewed(name, cell, kinds):
    """Dropping a rule or closing a sale also has an effect."""
    ticket = replace(STORED["pass"], limit_per_customer=2, sale_ends_at="2999-01-01T00:00:00.000Z")
    file = read(f"sku,{name}\npass,{cell}", is_import=True)
    preview = plan_import(file, STORED | {"pass": ticket}, set_stock=False).preview
    assert [[*each.values] for each in preview.changes] == [[name]]
    assert [each.kind for each in preview.effects] == kinds
