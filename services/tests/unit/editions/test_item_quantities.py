"""The capacity column, and warnings about values that would not have their intended effect."""

import pytest

from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.extended import item_values
from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines, parse_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from tests.unit.editions.test_item_decisions import error_of, ignoring

LATER = "2040-01-01T10:00:00Z"


def read(text, **options):
    """The file, as a new store reads it."""
    return reader.parse(text, "file", ReadOptions(**options))


@pytest.mark.parametrize(
    ("text", "options", "quantities"),
    [
        ('Capacity\na,1,"1,200"\nb,1,0\nc,1,sold out', {}, [(1200, 1200), (0, 0), (0, None)]),
        ("Seats\na,1,80", {"columns": {"capacity": "Seats"}}, [(80, 80)]),
        ("Capacity\na,1,80", {"columns": {"stock": "Capacity"}}, [(80, None)]),
        ("Capacity\na,1,500 ml", {"stock": 3}, [(3, None)]),
        ("Units,Capacity\na,1,,80\nb,1,5,\nc,1,9,9", {}, [(80, 80), (5, None), (9, 9)]),
        ("stock,capacity\na,1,,80\nb,1,5,\nTotal,,5,80", {}, [(80, 80), (5, None)]),
        ("stock,Capacity\na,1,5,64", {"columns": {"capacity": "Capacity"}}, [(64, 64)]),
    ],
)
def test_a_capacity_is_told_from_a_stock_and_from_a_volume(text, options, quantities):
    """The normalized file keeps the result."""
    items = read(f"sku,price,{text}", **options).items
    assert [(each.stock, item_values(each)["capacity"]) for each in items] == quantities
    assert parse_items(items_as_lines(items)) == items


@pytest.mark.parametrize("rows", ["5,64\nb,1,,128", "5,\nb,1,,500 ml", "5,\nb,1,0,0"])
def test_a_capacity_that_may_be_a_size_stops_the_file(rows):
    """The stock is another number."""
    assert [each.stock for each in ignoring(f"sku,price,stock,Capacity\na,1,{rows}").items] == [
        5,
        0,
    ]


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
def test_a_rule_of_only_the_first_variant_stops_the_file(title, rule, value):
    """It may be meant for the whole product."""
    header = f"Handle,{title},Option1 Value,SKU,Price,Qty,{rule}"
    text = f"{header}\nf,Fair,Fri,a,1,1,{value}\nf,,Sat,b,1,1,"
    assert error_of(text).startswith(f"f:3: {rule}: ")
    assert [item_values(each)[rule] > 0 for each in read(f"{text}none").items] == [True, False]


@pytest.mark.parametrize(
    ("name", "stops"),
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
def test_an_unknown_word_in_the_price_s_name_stops_the_file(name, stops):
    """Choosing the column confirms it."""
    text = f"sku,{name},stock\na,4500,1"
    assert "--column price=" in error_of(text) if stops else read(text).items
    assert not read(text, columns={"price": name}).warnings


def test_no_error_advises_to_overwrite_the_counted_rows():
    """--stock N applies to every row."""
    with pytest.raises(FileError) as error:
        read("sku,price,qty\na,1,7\nb,1,some")
    assert "--stock" not in str(error.value)


@pytest.mark.parametrize("options", [{}, {"is_import": True}])
def test_an_oversold_row_does_not_rule_out_the_stock_column(options):
    """Its own stock is 0."""
    found = read("SKU,Price,In stock [Kiosk]\ncola,3,24\ngum,1,-2", **options)
    assert [each.stock for each in found.items] == [24, 0]


@pytest.mark.parametrize("name", ["Available (not editable)", "In stock [Depot]", "Sold"])
@pytest.mark.parametrize("units", [1, 7])
def test_a_count_of_zero_or_one_is_no_status(name, units):
    """The column means the same whatever its numbers are."""
    text = f"SKU,Stock,{name}\nmug,4,{units}\ncap,3,0"
    found = ignoring(text, is_import=True, stock_use="set")
    assert [(each.stock, each.on_sale) for each in found.items] == [(4, True), (3, True)]


@pytest.mark.parametrize("use", ["", "set"])
@pytest.mark.parametrize("header", ["Line", "Quantity"])
def test_a_delivery_note_is_no_price_list(use, header):
    """The message names the options that get past it."""
    text = f"SKU,{header},Qty Shipped,Unit Price\nmug,24,24,2.10"
    with pytest.raises(FileError, match=r"Qty Shipped.*--add-stock.*--ignore-column"):
        read(text, is_import=True, stock_use=use)
    assert read(text, is_import=True, stock_use="add").items[0].stock == 24
    assert read(text, is_import=True, ignored_columns=("Qty Shipped",)).items[0].price == 210


def test_a_catalog_may_list_its_last_delivery():
    """It has a stock and a price of its own."""
    assert ignoring("sku,price,Stock,Received\na,1,5,9", is_import=True).items[0].stock == 5


@pytest.mark.parametrize(
    ("name", "item"), [("Acme Part #", "mug"), ("Customer SKU", "mug"), ("Vendor SKU", "Cup")]
)
def test_a_delivery_finds_its_ids_by_the_end_of_a_name(name, item):
    """The supplier's own number is not the store's id."""
    text = f"{name},Description,Quantity\nmug,Cup,24"
    assert read(text, is_import=True, stock_use="add").items[0].item == item


@pytest.mark.parametrize("header", ["stock,uses", "capacity,uses", "Seats left,uses"])
def test_a_ticket_needs_no_number_of_its_own(header):
    """An import leaves the number of an existing item alone."""
    found = read(f"id,price,{header}\nsenior,8,,hall", is_import=True)
    assert (found.items[0].stock, found.items[0].attributes.capacity) == (NO_OWN_LIMIT,) * 2
    assert not {"stock", "capacity"} & {*found.sources[0].given}


def test_rooms_and_tickets_load_without_a_warning_and_are_written_back():
    """The written file does not show the number that stands for no limit."""
    rows = "a,8,,20,hall\nb,8,,20,hall\nsenior,8,,,hall\nchild,4,,Unlimited,hall\nhall,,,40,"
    found = read(f"id,price,stock,capacity,uses\n{rows}")
    assert [each.stock for each in found.items] == [20, 20, NO_OWN_LIMIT, NO_OWN_LIMIT, 40]
    assert (found.items[-1].price, found.items[-1].on_sale) == (0, False)
    assert not found.warnings
    assert str(NO_OWN_LIMIT) not in items_as_lines(found.items)
    assert parse_items(items_as_lines(found.items)) == found.items


@pytest.mark.parametrize(
    ("rows", "options", "stock"),
    [
        ("a,,1,,hall", {"stock": 3}, 3),
        ("a,,1,sold out,hall", {}, 0),
        ("p,,1,90,hall\na,p,,,", {}, 0),
    ],
)
def test_a_ticket_keeps_a_limit_that_is_stated_elsewhere(rows, options, stock):
    """Variants would otherwise exceed their parent's number."""
    text = f"sku,parent,price,stock,uses,title\n{rows}".replace("hall", "hall,T")
    (item,) = read(text, is_import=True, **options).items
    assert (item.stock, item.attributes.capacity) == (stock, None)


def test_only_an_import_can_be_unlimited_without_uses():
    """The existing item may have them."""
    text = "id,price,capacity\na,1,unlimited"
    assert "capacity" in read(text, is_import=True).sources[0].given
    with pytest.raises(FileError, match="2: capacity"):
        read(text)


@pytest.mark.parametrize(
    ("text", "given"),
    [
        ("id,capacity\nhall,40", {"capacity"}),
        ("id,price,capacity,on_sale\nhall,,40,", {"capacity"}),
        ("id,price,capacity,on_sale\nhall,,40,no", {"capacity", "on_sale"}),
    ],
)
def test_a_room_needs_no_price(text, given):
    """An existing item keeps its price, and stays open or closed."""
    found = read(text, is_import=True)
    assert (found.items[0].price, found.items[0].on_sale) == (0, False)
    assert {*found.sources[0].given} == given
    assert not found.warnings


@pytest.mark.parametrize(
    ("row", "column"),
    [
        ("a,,,40,yes,", "price"),
        ("a,,,40,,hall", "price"),
        ("a,,40,,no,", "price"),
        ("a,1,35,40,,hall", "capacity"),
        ("a,1,,4O,,hall", "capacity"),
    ],
)
def test_a_row_beside_rooms_is_invalid_if_its_price_or_number_is_unclear(row, column):
    """It does not rule out the other rows' capacities."""
    text = f"id,price,stock,capacity,on_sale,uses\n{row}\nhall,,,40,,\nb,1,,,,hall"
    found = read(text, skip_invalid=True)
    assert found.invalid[2].cell.column == column
    assert found.items[0].attributes.capacity == 40


def test_a_price_of_zero_has_a_warning_only_if_a_new_store_sells_at_it():
    """An import has its preview."""
    text = "id,price,stock,on_sale\na,0,1,yes\nb,0,1,no"
    assert list(read(text).warnings.values()) == [[2]]
    assert not read(text, is_import=True).warnings


def test_an_export_with_equal_titles_has_no_warning():
    """The store already has them."""
    header = "id,title,topic,price,stock,held,on_sale,uses,capacity,exported"
    rows = "a,Gig,t,5.00,,2,true,hall:1,,was-1\nb,Gig,t,5.00,9,0,true,hall:1,9,was-2"
    found = read(f"{header}\n{rows}", is_import=True)
    assert [each.attributes.capacity for each in found.items] == [NO_OWN_LIMIT, 9]
    assert not found.warnings


def test_a_totals_row_counts_negative_stock():
    """Otherwise it would be sold as an item."""
    found = read("SKU,Price,In stock [Kiosk]\ncola,3,24\ngum,1,-2\nTotal,4,22")
    assert [each.item for each in found.items] == ["cola", "gum"]


def test_a_dash_does_not_remove_an_exported_capacity():
    """It is an empty cell."""
    found = read("id,price,stock,capacity,exported\na,1,5,-,was-1", is_import=True)
    assert "capacity" not in found.sources[0].given
