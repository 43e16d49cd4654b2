"""Everything in an item file is either read or named."""

import io
import json
import re
from pathlib import Path

import pytest

import emporium
from emporium.cli.shared.console import Console
from emporium.cli.shared.shop_output import print_items
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import item_values
from emporium.core.ledger.tables import ITEM_COLUMNS
from emporium.editions.files import items_as_lines
from emporium.editions.item_files.columns.columns import FIELDS
from tests.unit.editions.test_item_decisions import error_of, ignoring, parsed, values

PACKAGE = Path(emporium.__file__).parent
TIME, STAMP = "2040-03-01T10:00:00+01:00", 2214205200000
CELLS = {"": "no", "N": "2", "TEXT": "x", "ITEM:UNITS": "hall:1", "TIME": TIME}


def rules(text, name, **options):
    """One attribute of every item."""
    return [item_values(item)[name] for item in parsed(text, **options).items]


def test_one_message_names_every_unused_column_that_has_values():
    """The file stops until each is mapped or ignored."""
    text = "sku,price,stock,Sold,Blank,,Size,Venue\na,1,9,4,,x,L,hall:1\nhall,1,9,0,,,,"
    message = error_of(text, skip_invalid=True)
    assert all(each in message for each in ("Sold", "column 6", "--column uses=Venue"))
    assert "Blank" not in message and "Size" not in message
    assert not ignoring(text, columns={"uses": "Venue"}).warnings


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("ID;Nome;Preço\n1;Pipa;24,50", "title"),
        ("sku,price,Order limit\na,1,2", "--column limit_per_customer='Order limit'"),
        ("sku,price,sale price,Sale opens date\na,2,1,\nb,2,,2040-01-01", "Sale opens date"),
        ("sku,price,Compare at price,On sale\na,1,,no", "--column on_sale='On sale'"),
        ("sku,price,On Sale\na,1,20%", "--column on_sale='On Sale'"),
        ("sku,title,price,Uses\na,Tea,1,Drink\nb,Mug,1,Tea", "Uses"),
        ("sku,price,Uses\n1,1,2\n2,1,1", "Uses"),
        ("Handle,Title,Variant Price,Vendor,Seats\na,A,1,V,4", "Seats"),
        ("Type,Name,Regular price,Sold individually?\nsimple,a,1,1", "Sold individually?"),
    ],
)
def test_a_file_with_a_doubtful_column_stops(text, named):
    """If it is ignored, it sets no rule."""
    assert all(each.on_sale and not each.attributes for each in ignoring(text).items)
    assert named in error_of(text)


@pytest.mark.parametrize(
    "text",
    [
        "Name,Size,Price,Currency,Status\nCoat,S,6,EUR,active\nCoat,M,7,EUR,active",
        "Handle,Name,Option 1 value,Price,Discount,Discount type\nc,Coat,S,6,1,fixed\nc,,M,7,,",
        "name,title,topic,price,stock,held,id\n17,Kite,t,1,1,0,'0017",
        "Handle,Title,Variant Price,Vendor,Image Src\na,A,1,V,a.png",
        "Type,Name,Regular price,Tags,Sold individually?\nsimple,a,1,x,0",
        "#,sku,price,Description,Image URL,Weight (kg),EAN,Brand,Cost,VAT %\n1,a,5,d,u,1,4,b,2,19",
        (
            "URL handle,Title,Option1 value,Price,Cost per item,Continue selling when out of stock,"
            "Weight value (grams),Included / Canada,Price / Canada,"
            "Care (product.metafields.custom.care)\na,A,S,5,2,CONTINUE,90,TRUE,5,Wash cold"
        ),
        (
            "Type,Name,Regular price,In stock?,Backorders allowed?,Visibility in catalog,"
            "Meta: _seo_title,Meta: _preorder\nsimple,a,1,1,notify,hidden,A,no"
        ),
        (
            "Reference Handle,Token,Item Name,Variation Name,SKU,Description,Categories,"
            "Reporting Category,Square Online Item Visibility,Item Type,Weight (lb),Pickup Enabled,"
            "Price,Online Sale Price,Archived,Sellable,Stockable,Skip Detail Screen in POS,"
            "Option Name 1,Option Value 1,Default Unit Cost,Default Vendor Name,Enabled Pier,"
            "Current Quantity Pier,New Quantity Pier,Stock Alert Count Pier,Price Pier,"
            "Modifier Set - Gift wrap,Tax - Sales (6%)\n#tee-s,T1,Tee,S,t,Soft,Wear,Wear,visible,"
            "Physical good,0.4,Y,20.00,,N,Y,Y,N,Size,S,8.00,Acme,Y,4,,2,20.00,N,Y"
        ),
    ],
)
def test_columns_that_a_rule_reads_or_that_an_export_always_has_are_accepted(text):
    """They need no option."""
    assert not parsed(text, stock=1).warnings


@pytest.mark.parametrize("field", ITEM_ATTRIBUTES, ids=lambda each: each.name)
def test_every_displayed_name_is_read_back(field):
    """The label, the header of a command's table, and that of an export."""
    cell = "yes" if field.default is False else CELLS[field.kind.metavar]
    stock = cell if field.name == "capacity" else 1
    rows = f"\na,{stock},1,{cell},A\nhall,1,1,,H"
    items = parsed(f"sku,stock,price,{field.name},title{rows}").items
    assert item_values(items[0])[field.name] != field.default
    print_items(Console(table := io.StringIO()), items)
    for header in (
        ",".join(
            re.split(r"\s{2,}", table.getvalue().splitlines()[0].replace("occupied", "").strip())
        ),
        f"Id,Stock,Price (€),{field.label},Title",
    ):
        assert parsed(header + rows).items == items
    assert parsed(items_as_lines(items)).items == items
    assert field.name in ITEM_COLUMNS


def test_a_limit_can_be_written_as_a_float():
    """Programs do that in a column with empty cells."""
    assert values("sku,price,Limit\na,1,4.0\nb,1,", "limit_per_customer") == [4, 0]


def test_the_chart_has_the_declared_names():
    """The schema is generated."""
    schema = json.loads((PACKAGE.parents[1] / "charts/emporium/values.schema.json").read_bytes())
    assert schema["definitions"]["itemField"]["enum"] == list(FIELDS)


@pytest.mark.parametrize(
    "text",
    [
        "sku,name,option,price,{}\nG,Gala,,4,{}\nA,,Adult,,\nC,,Child,,",
        "Type,SKU,Parent,Regular price,Name,{}\nvariable,G,,,G,{}\nvariation,A,G,4\nvariation,,G,4",
    ],
)
def test_variants_have_the_rules_of_their_parent(text):
    """Also in a shop's export."""
    for name, cell, value in (("limit_per_customer", 2, 2), ("sale_ends_at", TIME, STAMP)):
        assert rules(text.format(name, cell), name) == [value] * 2


def test_a_time_under_the_field_s_name_is_the_sale_window():
    """Under another name beside a discount, the user decides."""
    text = "sku,price,discount %,sale_starts_at\nreg,10,,{}\nstud,10,50,{}"
    assert rules(text.format(TIME, ""), "sale_starts_at") == [STAMP, 0]
    assert rules(text.format(TIME, TIME), "sale_starts_at") == [STAMP, STAMP]
    assert rules(text.format("", TIME), "sale_starts_at") == [0, STAMP]
    assert "sale_starts_at" in error_of(text.format("", TIME), apply_discounts=True)
    labelled = text.replace("sale_starts_at", "Sale starts")  # other shops' name for a discount
    assert "--column sale_starts_at=" in error_of(labelled.format(TIME, TIME))


@pytest.mark.parametrize("cell", ["Hall", "Hall x2", "1 hall"])
def test_an_id_of_the_file_in_uses_is_not_prose(cell):
    """The ticket would be sold without its capacity."""
    assert error_of(f"sku,price,uses\nearly,1,{cell}\nhall,1,").startswith("f:2: uses")


@pytest.mark.parametrize("header", ["Item,Qty,Price", "Product,Stock,Fee", "Item,Price,Limit"])
def test_a_second_header_with_other_columns_cannot_be_skipped(header):
    """Its rows would be read by the first header."""
    text = "Item,Price,Qty\na,10,200\n\n{}\nb,300,15"
    assert error_of(text.format(header), skip_invalid=True).startswith("f:4: ")
    assert values(text.format("Product,PRICE,Stock"), "stock", skip_invalid=True) == [200, 15]


def test_prices_are_rounded_on_request():
    """Half up, with a warning for the changed rows."""
    text = "sku,price,stock,sale price\na,11.8881,1,\nb,2.50,1,\nc,0.125,1,0.125"
    assert "--round-prices" in error_of(text)
    assert values(text, "price", round_prices=True) == [1189, 250, 13]
    assert list(parsed(text, round_prices=True).warnings.values()) == [[2, 4]]


def test_reading_stops_at_the_row_limit(monkeypatch):
    """The unclosed quotation mark after it is never reached."""
    monkeypatch.setattr("emporium.editions.item_files.formats.sheet.MAX_ROWS", 3)
    assert len(parsed("sku,price\na,1\n\nb,1").items) == 2
    assert error_of('sku,price\na,1\nb,1\nc,1\n"d,1\n').startswith("f:4: ")
