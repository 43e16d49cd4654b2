"""The capacity column, and warnings about values that would not have their intended effect."""

import pytest

from emporium.contracts._rules.extended import item_values
from emporium.editions.files import FileError, items_as_lines, parse_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.drafts import ReadOptions

LATER = "2040-01-01T10:00:00Z"


def read(text, **options):
    """The file, as a new store reads it."""
    return reader.parse(text, "file", ReadOptions(**{"capacities": True} | options))


@pytest.mark.parametrize(
    ("text", "options", "quantities"),
    [
        ('Capacity\na,1,"1,200"\nb,1,0\nc,1,sold out', {}, [(1200, 1200), (0, 0), (0, None)]),
        ("Capacity\na,1,80", {"capacities": False}, [(80, None)]),
        ("Seats\na,1,80", {"columns": {"capacity": "Seats"}}, [(80, 80)]),
        ("Seats\na,1,80", {"columns": {"capacity": "Seats"}, "capacities": False}, [(80, None)]),
        ("Capacity\na,1,80", {"columns": {"stock": "Capacity"}}, [(80, None)]),
        ("Capacity\na,1,500 ml", {"stock": 3}, [(3, None)]),
        ("Units,Capacity\na,1,,80\nb,1,5,\nc,1,9,9", {}, [(80, 80), (5, None), (9, 9)]),
        ("stock,capacity\na,1,,80\nb,1,5,\nTotal,,5,80", {}, [(80, 80), (5, None)]),
        ("stock,capacity\na,1,5,64\nb,1,,128", {}, [(5, None), (0, None)]),
        ("stock,Capacity\na,1,5,\nb,1,,500 ml", {}, [(5, None), (0, None)]),
        ("stock,Capacity\na,1,5,\nb,1,0,0", {}, [(5, None), (0, None)]),
        ("stock,Capacity\na,1,5,64", {"columns": {"capacity": "Capacity"}}, [(64, 64)]),
    ],
)
def test_a_capacity_is_told_from_a_stock_and_from_a_volume(text, options, quantities):
    """The normalized file keeps the result."""
    items = read(f"sku,price,{text}", **options).items
    assert [(each.stock, item_values(each)["capacity"]) for each in items] == quantities
    assert parse_items(items_as_lines(items)) == items


def test_variants_do_not_each_get_the_capacity_of_their_parent():
    """Together they would oversell it."""
    found = read("sku,title,parent,price,capacity\np,Gig,,,90\na,A,p,1,\nb,B,p,1,")
    assert [(each.stock, each.attributes) for each in found.items] == [(0, None)] * 2


@pytest.mark.parametrize(
    ("hall", "ticket", "warns"),
    [
        (f"{LATER},", "true,,", True),
        (f",{LATER}", "true,,", True),
        (f"{LATER},", f"true,{LATER},", False),
        (f"{LATER},", "false,,", False),
        (",", "true,,", False),
    ],
)
def test_the_window_of_a_used_item_names_the_items_that_ignore_it(hall, ticket, warns):
    """It limits only direct orders."""
    header = "sku,price,stock,uses,on_sale,sale_starts_at,sale_ends_at"
    found = read(f"{header}\ndome,1,5,,false,{hall}\nstars,1,5,dome:1,{ticket}")
    assert ["stars" in each for each in found.warnings] == [True] * warns


@pytest.mark.parametrize("title", ["Title", "Name"])
@pytest.mark.parametrize(("rule", "value"), [("sale_starts_at", LATER), ("limit_per_customer", 2)])
def test_a_rule_of_only_the_first_variant_has_a_warning(title, rule, value):
    """It may be meant for the whole product."""
    header = f"Handle,{title},Option1 Value,SKU,Price,Qty,{rule}"
    found = read(f"{header}\nf,Fair,Fri,a,1,1,{value}\nf,,Sat,b,1,1,\nf,,Sun,c,1,1,{value}")
    assert [lines for cause, lines in found.warnings.items() if rule in cause] == [[3]]


@pytest.mark.parametrize(
    ("name", "warns"),
    [
        ("price_paise", True),
        ("Price x100", True),
        ("Preis (Rappen)", True),
        ("Price per dozen", True),
        ("Unit_Price (€)", False),
        ("Price tax excluded", False),
        ("Prix de vente TTC", False),
        ("Retail EUR", False),
    ],
)
def test_an_unknown_word_in_the_price_s_name_has_a_warning(name, warns):
    """Choosing the column confirms it."""
    text = f"sku,{name},stock\na,4500,1"
    assert len(read(text).warnings) == warns
    assert not read(text, columns={"price": name}).warnings


def test_no_error_advises_to_overwrite_the_counted_rows():
    """--stock N applies to every row."""
    with pytest.raises(FileError) as error:
        read("sku,price,qty\na,1,7\nb,1,some")
    assert "--stock" not in str(error.value)
