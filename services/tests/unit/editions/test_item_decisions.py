"""The reader never decides silently what is sold, or at what price."""

import re
import shlex

import pytest

from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines, parse_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions


def parsed(text, **options):
    """The items and the report."""
    return reader.parse(text, "f", ReadOptions(**options))


def values(text, field, **options):
    """One field of every item."""
    return [getattr(item, field) for item in parsed(text, **options).items]


def error_of(text, **options):
    """The message of the error."""
    with pytest.raises(FileError) as caught:
        parsed(text, **options)
    return str(caught.value)


def ignoring(text, **options):
    """The file stops, and loads with the `--ignore-column` options that the error prints."""
    names = re.findall(r"--ignore-column ('.*?'|\S+)", error_of(text, **options))
    return parsed(text, ignored_columns=tuple(shlex.split(" ".join(names))), **options)


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("Price tax excluded;Unit price", "4.50;0"),
        ("Price per kg;Price", "45;4.50"),
        ("Grundpreis;VK-Preis;Einkaufspreis", "45,00;4,50;2,00"),
        ("cost;Retail EUR", "2;4.50"),
        ("Cost;Prix de vente", "2;4.50"),
        ("standard_price;list_price", "2;4.50"),
        ("supply_price;retail_price", "2;4.50"),
        ("Price;Compare-at price;MSRP;Wholesale price", "4.50;6;7;2"),
        ("Price;Retail Price;Sale Price", "4.50;0.00;0.00"),
        ("price", "4,50 TND"),
        ("price;special_price", "6;4.50"),
        ("price;sale_price", "4.50 USD;"),
        ("List price;Offer price", "6;4.50"),
        ("Price;Sale Price;On Sale", "4.50;3;No"),
        ("Price;Sale Price;On Sale", "6;4.50;Yes"),
        ("price;discountMode;discountValue", "6;PERCENT;25"),
        ("price;discountMode;discountValue", "6;AMOUNT;1.5"),
        ("price;discountPercentage", "5.14;12.5"),
        ("Price;Discount amount;Discount percent", "6,00;1,50;"),
        ("Price;Discount", "6;25%"),
        ("Price;Discount %;Discounted price", "6;25;4.50"),
        ("Price;Online Sale Price (EUR)", "6;4.50"),
        ("Price incl. VAT;Sale price incl. VAT", "6;4.50"),
        ("Precio;Precio de oferta", "6;4.50"),
    ],
)
def test_the_price_is_what_the_shop_charges(header, cells):
    """Costs, reference prices and prices per kilogram lose, and reductions apply once."""
    assert values(f"Name;{header}\nTea;{cells}", "price") == [450]


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("Price tax excluded;Unity;Unit price", "4.50;per kg;45.00"),
        ("Unit price;Total price", "4.50;9"),
        ("MRP;Discount %;Selling price", "6;25;4.50"),
        ("Price;Sell by;Retail barcode", "4.50;2031;4006381333931"),
    ],
)
def test_a_doubtful_amount_is_not_the_price(header, cells):
    """The user confirms that it is not charged."""
    assert [each.price for each in ignoring(f"Name;{header}\nTea;{cells}").items] == [450]


@pytest.mark.parametrize("options", [{}, {"is_import": True}])
@pytest.mark.parametrize("name", ["Cost", "cost (EUR)"])
def test_a_cost_is_the_price_only_on_request(name, options):
    """It is the only amount in the file."""
    text = f"sku,title,topic,{name},stock\nmug,Mug,home,3.10,20"
    assert "--column price=" in error_of(text, skip_invalid=True, **options)
    assert values(text, "price", columns={"price": name}, **options) == [310]


@pytest.mark.parametrize(
    ("header", "cells"),
    [
        ("Price tax excluded;Unit price", "4.50;45"),
        ("Price;Final price", "6;5"),
        ("Net price;Gross price", "5;6"),
        ("List price;Net price", "6;5"),
        ("Price;Sale price", "2;5"),
    ],
)
def test_several_plausible_prices_are_an_error_that_names_them(header, cells):
    """A choice resolves it."""
    text, names = f"Name;{header}\nTea;{cells}", header.split(";")
    assert all(name in error_of(text) for name in names)
    for name, cell in zip(names, cells.split(";"), strict=True):
        options = {"ignored_columns": tuple({"Sale price"} & {*names} - {name})}
        assert values(text, "price", columns={"price": name}, **options) == [float(cell) * 100]


@pytest.mark.parametrize("other", ["Cost", "Price per kg"])
def test_an_unknown_column_may_have_the_price(other):
    """The other amounts are not charged."""
    text = f"Name;{other};Myyntihinta\nTea;2;5"
    assert "Myyntihinta" in error_of(text)
    assert values(text, "price", columns={"price": "Myyntihinta"}) == [500]


@pytest.mark.parametrize(
    "rows",
    [
        "special_price,special_price_to_date\nA,10,,\nB,8,6,2031-01-01",
        "Discount percent,Discount from (yyyy-mm-dd)\nA,10,,2031-01-01\nB,8,25,2031-01-01",
    ],
)
def test_the_user_decides_whether_a_dated_reduction_applies(rows):
    """The result never depends on the date."""
    text = f"name,price,{rows}"
    assert error_of(text).startswith("f:3: ")
    assert values(text, "price", apply_discounts=True) == [1000, 600]
    assert [each.price for each in ignoring(text).items] == [1000, 800]


def test_a_chosen_sale_price_falls_back_to_the_regular_price():
    """Only some items are reduced."""
    text = "name,price,special_price\nA,10,\nB,8,6"
    assert values(text, "price", columns={"price": "special_price"}) == [1000, 600]


@pytest.mark.parametrize("cell", ["101%", "$11", "-5%"])
def test_an_impossible_discount_is_an_error(cell):
    """It would make the price negative, or raise it."""
    assert error_of(f"name,price,discount\nA,10,{cell}").startswith("f:2: discount")


@pytest.mark.parametrize(
    ("column", "active", "inactive"),
    [
        ("Status", "active", "draft"),
        ("Product Status", "published", "Archived"),
        ("Active (0/1)", "1", "0"),
        ("product_online", "1", "2"),
        ("Archived", "N", "Y"),
        ("Published", "1", "'-1"),
        ("is_hidden", "", "TRUE"),
        ("Product Visible?", "Y", "N"),
        ("Available for sale [Main]", "Y", "N"),
        ("Online Item Visibility", "visible", "hidden"),
        ("Lifecycle", "Active", "Discontinued"),
        ("is_published", "t", "f"),
        ("Hide", "", "yes"),
        ("Publicado", "1", "0"),
        ("Disponible", "oui", "non"),
        ("Status", "On sale", "Cancelled"),
    ],
)
def test_an_inactive_row_is_not_sold(column, active, inactive):
    """It needs no valid price, and an import learns its id."""
    text = f"sku,price,stock,{column}\na,1,1,{active}\nb,,1,{inactive}"
    found = parsed(text)
    assert [item.item for item in found.items] == ["a"]
    assert found.inactive == {"b": 3}
    assert column in "".join(found.skipped)
    assert not found.warnings


@pytest.mark.parametrize(
    ("text", "sold"),
    [
        ("sku,price,Product status,Variant status\na,1,active,active\nb,1,active,draft", ["a"]),
        ("sku,price,State\na,1,active\nb,1,draft", ["a"]),
        ("sku,price,Published\na,1,1984", ["a"]),
        ("sku,price,Format\na,1,Online\nb,1,Offline", ["a", "b"]),
        ("sku,price,Type\na,1,Product\nb,1,Video", ["a", "b"]),
        ("sku,name,price,Parent\na,Kite,9,\nb,Reel,1,a", ["a", "b"]),
    ],
)
def test_what_only_resembles_a_status_or_a_parent(text, sold):
    """The values decide together with the name."""
    assert values(text, "item") == sold


def test_the_user_can_overrule_a_status_column():
    """It is ignored, or it becomes `on_sale`, also for a product's further variants."""
    text = "Handle,Title,Option1 Value,Variant Price,Status\na,A,S,1,active\nb,B,S,1,draft\nb,,M,1,"
    assert values(text, "on_sale", ignored_columns=("status",)) == [True] * 3
    assert values(text, "on_sale", columns={"on_sale": "Status"}) == [True, False, False]
    assert "Stats" in error_of(text, ignored_columns=("Stats",))


def test_an_import_can_consist_of_inactive_rows():
    """A new store cannot."""
    text = "sku,price,status\na,1,archived"
    assert parsed(text, is_import=True).inactive == {"a": 2}
    assert "status" in error_of(text)


@pytest.mark.parametrize(
    ("column", "cell"),
    [
        ("Member price", "4"),
        ("Discount", "10"),
        ("Discount rate", "0.25"),
        ("Surcharge", "2"),
        ("Availability", "on request"),
        ("Notes", "discontinued"),
        ("Visibility in catalog", "hidden"),
        ("Enabled Main Street", "N"),
        ("Sold", "2020-01-02"),
        ("Reduced price", "4"),
        ("Last sale price", "4"),
        ("Sale price excl. VAT", "4"),
        ("Published", "2040-03-01"),
        ("State", "Oregon"),
        ("Availability", "recalled"),
        ("Purchase cap", "2"),
        ("Available from", "2040-03-01T10:00Z"),
        ("Wholesale minimum", "12"),
        ("Max (product.metafields.custom.max_per_customer)", "2"),
        ("Meta: _price_usd", "4"),
    ],
)
def test_an_unclear_column_stops_the_file(column, cell):
    """With the printed option, the item is sold at its price."""
    found = ignoring(f"name,price,stock,{column}\nTea,5,1,{cell}")
    assert [item.price for item in found.items] == [500]


@pytest.mark.parametrize(
    "rows",
    [
        "inventory\nA,1,InStock\nB,1,OutOfStock",
        "availability\nA,1,in_stock\nB,1,out of stock",
        "In stock?\nA,1,1\nB,1,backorder",
        "qty,is_in_stock\nA,1,9,1\nB,1,9,0",
        "qty,Sold out\nA,1,9,0\nB,1,9,1",
    ],
)
def test_a_sold_out_item_gets_no_stock(rows):
    """Not even from --stock."""
    assert values(f"name,price,{rows}", "stock", stock=5) == [5, 0]


def test_errors_say_what_to_do_about_words():
    """The stock has an option, and an unknown currency is named."""
    assert "--stock" in error_of("name,price,inventory\nA,1,InStock")
    assert "currency" in error_of("name,price\nA,49 XYZ")


@pytest.mark.parametrize(
    "text",
    [
        "name,optionValues,sku,price\nCoat,S,C-S,6\n,M,C-M,7",
        "Product Title,Variant Title,Variant SKU,Variant Price\nCoat,S,C-S,6\nCoat,M,C-M,7",
        "Handle,SKU,Name,Option 1 value,Price\ncoat,1,Coat,S,6\ncoat,2,,M,7",
        "id,title,item_group_id,color,size,price\n1,Coat,9,red,S,6\n2,Coat,9,red,M,7",
        "Name,Size,Price\nCoat,S,6\nCoat,M,7",
        "Name,Size,Price\nCoat,S,6\n,M,7",
        "name,variant_option_1_name,variant_option_1_value,price\nCoat,Size,S,6\nCoat,Size,M,7",
        "Item Type,Product ID,Name,Price\nProduct,9,Coat,6\nSKU,1,S,\nSKU,2,M,7",
        "Item number,Title,Variation details,Price\n1,Coat,S;M,6\n1,Coat,S,6\n1,Coat,M,7",
        (
            "handleId,fieldType,name,sku,price,surcharge,discountMode,discountValue,visible,"
            "productOptionDescription1\nc,Product,Coat,,12,,PERCENT,50,true,S;M;L\n"
            "c,Variant,,C,,,,,true,S\nc,Variant,,C,,2,,,true,#fff:M\nc,Variant,,C,,,,,false,L"
        ),
        (
            "Item,Name,SKU,Options,Price\nProduct,Coat,C,,6\nVariant,,C-S,Name=Size|Value=S,\n"
            "Variant,,C-M,Name=Size|Value=M,7\nImage,,,,"
        ),
        (
            "sku,product_type,name,price\nC,configurable,Coat,6\n"
            "1,simple,Coat - S,6\n2,simple,Coat - M,7"
        ),
        "Title,SKU,Option Value 1,Price,Visible\nCoat,1,S,6,Yes\n,2,M,7,\nHat,3,S,1,No\n,4,M,1,",
    ],
)
def test_variants_get_distinct_titles(text):
    """A parent is not sold, and its variants inherit its title, price and status."""
    found = parsed(text).items
    assert [(item.title, item.price) for item in found] == [("Coat - S", 600), ("Coat - M", 700)]


def test_a_variant_does_not_take_the_price_of_its_sibling():
    """Only a parent row has the price of the whole product."""
    assert error_of("name,optionValues,sku,price\nCoat,S,1,6\n,M,2,").startswith("f:3: price")


def test_better_titles_do_not_change_ids():
    """These are the ids of release 92a41824, by which an import finds the items."""
    text = "Name,Variation,Option 1 value,Price\nCoat,,S,1\nTee,Red,,1\nA &amp; B,,,1"
    assert values(text, "item") == ["Coat", "tee-red", "a-amp-b-744a68ecc9"]
    assert values(text, "title") == ["Coat - S", "Tee - Red", "A & B"]


def test_a_handle_does_not_make_a_shopify_export():
    """The other columns keep their meaning."""
    found = parsed("Handle,SKU,Name,Category,Option 1 value,Price,In stock\nk,1,Kite,Toys,,2,12")
    assert [(each.title, each.topic, each.stock) for each in found.items] == [("Kite", "Toys", 12)]
    assert found.kind == "table"


def test_entities_in_our_own_files_stay_text():
    """The catalog reads what `up` has written."""
    items = parse_items("sku,name,price,on_sale\nk,&amp;amp; &trade;,1,no")
    assert items[0].title == "&amp; ™"
    assert parse_items(items_as_lines(items)) == items


@pytest.mark.parametrize(
    "text",
    [
        "name,price,stock\nBREAD,,\nRye,6,4\nCake,variable,\nTart,4,50,2\nRye,1,1\nBun,1,1",
        "#\ninit,a\ninit,Rye,4,6,t,x\nsell,1,1,1,t,x\ninit,b,1,x,t,x\ninit,,1\ninit,Bun,1,1,t,x",
        (
            "Handle,Title,Variant SKU,Variant Price,Published\na,A,,,\nr,R,Rye,6,\nb,B,,1,?\n"
            "c,C,1E+9,1,\nd,D,,x,\ne,E,Bun,1,"
        ),
    ],
    ids=["table", "init lines", "shop"],
)
def test_one_run_reports_all_invalid_rows(text):
    """With the option, the same report comes with the other items."""
    found = parsed(text, skip_invalid=True)
    assert [item.item for item in found.items] == ["Rye", "Bun"]
    for report in (error_of(text), "\n".join(found.summary())):
        assert [line for line in range(1, 8) if f"f:{line}: " in report] == [2, 4, 5, 6]
    assert "--skip-invalid" in error_of(text)
    assert len(parsed(text, skip_invalid=True, is_import=True).sources) == 2


@pytest.mark.full
def test_a_long_report_is_bounded_and_accounts_for_every_row():
    """A rare cause is not hidden behind a frequent cause."""
    rows = "".join(f"n{number},{'x' if number % 2 else 1},1\n" for number in range(9000))
    report = error_of(f"name,price,stock\n{rows}last,1,many")
    assert len(report) < 30_000
    assert "4,501" in report
    assert "f:9002: stock" in report


@pytest.mark.parametrize(
    "text", ["name,price\nA,x", "name,price\nA,$1\nB,€1", 'name,price\nA,1\n"B,1\nC,1\n']
)
def test_some_faults_cannot_be_skipped(text):
    """No valid row, two currencies, or a quotation mark that swallows rows."""
    assert error_of(text, skip_invalid=True)


def test_an_unclear_sale_price_applies_on_request():
    """A reduced price can also be a concession."""
    text = "ticket,price,reduced price\nA,10,\nB,8,6"
    assert values(text, "price", apply_discounts=True) == [1000, 600]
    assert values(text, "price", columns={"price": "reduced price"}) == [1000, 600]


def test_fractions_up_to_one_are_not_percentages():
    """0.25 beside 1 could mean 25% beside 100%."""
    assert "discount rate" in error_of("name,price,discount rate\nA,10,0.25\nB,10,1")


def test_one_sold_unit_is_not_sold_out():
    """The column holds counts, even with a placeholder among them."""
    found = ignoring("name,price,stock,Sold\nA,5,9,1\nB,5,9,-\nC,5,9,12")
    assert [item.stock for item in found.items] == [9, 9, 9]


def test_text_that_only_starts_like_an_entity_stays():
    """HTML has an entity &not, which needs no semicolon."""
    assert values("sku,name,price\na,Pens &notes; ink,1", "title") == ["Pens &notes; ink"]


@pytest.mark.parametrize(
    ("text", "prices"),
    [
        ("name,price,stock,active\nA,1,1,1\nB,2,1,0\nC,4,50,7,1", {"A": 100}),
        ("name,price,stock,discount\nA,2,1,50%\nC,4,50,7,10%", {"A": 100}),
        ("sku,name,option,price,stock\nA,Hat,,1,1\nC,Coat,,4,50,7\nS,,S,,1", {"A": 100}),
    ],
    ids=["status", "discount", "parent"],
)
def test_a_skipped_row_with_shifted_values_affects_no_other(text, prices):
    """Its values are in the wrong columns."""
    assert {each.item: each.price for each in parsed(text, skip_invalid=True).items} == prices


def test_a_row_added_to_an_export_needs_only_a_name():
    """The last column exists only to protect some ids."""
    text = "name,title,topic,price,stock,id\n17,Kite,t,1,1,'0017\nK-2,Reel,t,1,1,\n,Bag,t,1,1,"
    assert values(text, "item") == ["0017", "K-2", "Bag"]
