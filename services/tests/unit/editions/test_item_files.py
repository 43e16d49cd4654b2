"""Item files as people type them and spreadsheets save them."""

import re

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from emporium.contracts.activity import InitialItem
from emporium.contracts.csv_table import Table
from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines, parse_items, read_items
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions
from tests.support.item_tables import item_lines

KITE = InitialItem("Kite", 4, 950, "items", "Kite")
HEADER = "name,price,stock\n"


def parsed(text, **options):
    """The items and the report."""
    return reader.parse(text, "f", ReadOptions(**options))


@pytest.mark.parametrize(
    "text",
    [
        "Name,PRICE,Stock\nKite,9.50,4",
        "Qty,Unit_Price (€),Product\n4,9.5,Kite",
        "name,price,stock,volume,cost\nKite,9.50,4,0,3",
        "sep=;\nname;price;stock\nKite;9,50;4",
        "name\tprice\tstock\nKite\t9,50 €\t4",
        "name | price | stock\nKite\u00a0 | $9.50 | 4.0",
        '"name","price","stock"\n"Kite","9,50","4"',
        '"Price list,,\n,,\nname,price,stock\n,,\nKite,9.50,4,\n,,',
        ",name,price,stock\n0,Kite,9.5000000000000018,4",
        'name,"unit\nprice",stock,description\nKite,9.50,4,"two\nlines"',
        HEADER + "Kite,9.50,4\n" + HEADER + "Total,,4\n\nPrices include tax",
        HEADER + "Kite,9.50,4\nTotal,9.50,4",
        "Stock #,Description,Price,Stock ($),On hand\nKite,Kite,9.50,38,4",
        "Ticket,Price (incl. VAT),Sale price,Quantity,In stock\nKite,9.50,,4,yes",
        HEADER + "Kite,9.50,4\nTOTAL ITEMS,,4\nCounted in May",
        "Toys\ninit;Kite;4;9,50;items;Kite;;\n;;;",
        '"init","Kite","4","9,50","items","Kite",""',
        pytest.param(f"name,price,stock,photo\nKite,9.50,4,{'x' * 200_000}", id="long cell"),
    ],
)
def test_every_form_gives_the_same_item(text):
    """Separators, quoting, column names and decoration change nothing."""
    assert parse_items(text) == (KITE,)


@pytest.mark.parametrize(
    "price",
    ["1,299.00", "1.299,00", "1 299,00 zł", "CHF 1'299.00", "US$1,299", "1\u202f299", "1299,-"],
)
def test_formatted_prices(price):
    """Thousands separators and currencies are removed."""
    assert parse_items(f"name;price;stock\nAtlas;{price};1")[0].price == 129_900


def test_other_numbers_or_the_user_choose_the_decimal_mark():
    """1.250 has two readings."""
    text = "name;price;stock\nAtlas;1.250;1.000\n"
    for found, price, stock in (
        (parsed(text + "Kite;9,50;4"), 125_000, 1000),
        (parsed(text + "Kite;9.50;4"), 125, 1),
        (parsed(text, decimal_mark=","), 125_000, 1000),
    ):
        assert (found.items[0].price, found.items[0].stock) == (price, stock)


@pytest.mark.parametrize(
    ("text", "position"),
    [
        ("init,1,3,1,299.00,art,Atlas", "1: cost"),
        ("init,1,3,12,50,travel,Alps", "1: cost"),
        ("init,1,3,12,50 €,travel,Alps", "1: cost"),
        ('init,1,3,12,50,travel,"Alps, north"', "1: cost"),
        ("init,1,1,000,9.50,travel,Alps", "1: stock"),
        (HEADER + 'Atlas,"1,299",4', "2: price"),
        (HEADER + 'Atlas,"1,299",4\nKite,9.50,4\nBall,"9,50",4', "2: price"),
        (HEADER + "Atlas,1.299,4\nKite,9.50,4", "2: price"),
        (HEADER + "Kite,9,1.000", "2: stock"),
        (HEADER + "Kite,9,50,4", "2: price"),
        ("name,price,stock,\nKite,9,50,4", "2: price"),
        ("name,price,stock,notes\nBall,1.25,3,\nKite,9,50,4,", "3: price"),
        (HEADER + "Kite, red,9.50,4", "2: column 4"),
        (HEADER + "Kite,$9.50,4\nBall,€3,4", "3: price"),
        *((HEADER + f"Kite,{bad},4", "2: price") for bad in ("", "5k", "50¢", "(5)", "9 50", "5%")),
        (HEADER + "Kite,9.50,4\nTotal Recall,,4", "3: price"),
        (HEADER + "Kite,9.50,4\nBall", "3: price"),
        (HEADER + "Kite,9.50,4\n,3.00,2", "3: name"),
        (HEADER + "Red Kite,9.50,4\nred kite,3,2", "3: name"),
        ("sku,price\n9.78316E+12,5", "2: sku"),
        ('name,price,notes\nKite,9.50,"open\nBall,3,\n', "2: "),
        ("name,Price EUR,Price USD\nKite,9,10", "1: price"),
        ("name,price,stock,notes\nAtlas,1,299.00,3\nKite,9.50,4", "2: price"),
        ("name,price,quantity,available\nGA,25,100,40", "1: stock"),
        ("name,cost,MRP\nTea,3,5", "1: price"),
        ("name,price,currency_code\nTea,3,USD\nCup,300,JPY", "3: currency_code"),
        ("name,Price (¢)\nKite,950", "1: "),
        (HEADER + "Kite,10,4\n\nYoyo;2;3", "4: price"),
        ("init 1 3 10 x Dune\ninit,2,3,10,x,Emma", "1: operation"),
        ("name,Price (cents)\nKite,950", "1: "),
    ],
)
def test_a_doubtful_value_is_an_error_at_its_line_and_column(text, position):
    """No price is guessed, and no row is dropped."""
    with pytest.raises(FileError, match=f"^f:{re.escape(position)}"):
        parsed(text)


@pytest.mark.parametrize(
    ("rest", "topic", "title"),
    [
        ('"food, drink",Soups', "food, drink", "Soups"),
        ('travel,"Rome, ""slowly"""', "travel", 'Rome, "slowly"'),
        ('travel,Rome, "slowly"', "travel", 'Rome, "slowly"'),
        ('music,"Heroes" live', "music", '"Heroes" live'),
        ("travel,Alps,,", "travel", "Alps"),
        ("1984,Orwell, a life", "1984", "Orwell, a life"),
        ('677,"Notes, part 1"', "677", "Notes, part 1"),
    ],
)
def test_topics_and_titles_of_init_lines(rest, topic, title):
    """Quotes around a whole field are removed; others are text."""
    assert parse_items(f"init,1,3,10,{rest}") == (InitialItem("1", 3, 1000, topic, title),)


@pytest.mark.parametrize("end", ["\r\n", "\r"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_encodings_and_line_ends(tmp_path, encoding, end):
    """A byte order mark decides the encoding."""
    (tmp_path / "f").write_bytes(f"\ufeffname;price{end}Café;2,50 €{end}".encode(encoding))
    [item] = read_items(tmp_path / "f")
    assert (item.title, item.price) == ("Café", 250)


@pytest.mark.parametrize(
    ("title", "encoding", "line"),
    [
        ("Käse", "cp1252", 3),
        ("łódź", "cp1250", 3),
        ("Книга", "cp1251", 3),
        ("ペン", "cp932", 3),
        ("Käse", "mac-roman", 3),
        ("Kite", "utf-16-le", 1),
        ("Kite", "utf-32-be", 1),
    ],
)
def test_another_encoding_must_be_named(tmp_path, title, encoding, line):
    """The error has the line, and offers the option only where it exists."""
    (path := tmp_path / "f").write_bytes(f"name,price\r\nBall,1\r\n{title},5".encode(encoding))
    with pytest.raises(FileError, match=f"f:{line}: .*CSV UTF-8.*--encoding"):
        reader.read(path, ReadOptions(encoding="utf-8"))
    with pytest.raises(FileError, match=f"f:{line}: (?!.*--encoding)"):
        read_items(path)
    assert reader.read(path, ReadOptions(encoding=encoding)).items[1].title == title


@pytest.mark.parametrize("encoding", ["cp1252", "latin-1", "cp1251", "mac-roman"])
def test_utf_8_is_not_read_in_a_single_byte_encoding(tmp_path, encoding):
    """ASCII is the same in both, and a byte order mark overrides the option."""
    path, options = tmp_path / "f", ReadOptions(encoding=encoding)
    path.write_text("price,name\n3,Café", "utf-8")
    with pytest.raises(FileError, match="--encoding"):
        reader.read(path, options)
    for title, written in (("Cafe", "utf-8"), ("Café", "utf-8-sig"), ("Cafe»", encoding)):
        path.write_text(f"price,name\n3,{title}", written)
        assert reader.read(path, options).items[0].title == title


@pytest.mark.parametrize(
    ("data", "encoding"),
    [
        ("name,price\nKite,5".encode("utf-32"), "utf-8"),
        (b"\xef\xbb\xbfname,price\nK\xe4se,5", "utf-8"),
        (b"name,price\n\x81,5", "cp1252"),
    ],
)
def test_the_error_offers_no_encoding_that_cannot_help(tmp_path, data, encoding):
    """A byte order mark overrides the option, and a user who has named an encoding knows it."""
    (path := tmp_path / "f").write_bytes(data)
    with pytest.raises(FileError, match=r"CSV UTF-8(?!.*--encoding)"):
        reader.read(path, ReadOptions(encoding=encoding))


@pytest.mark.parametrize(
    ("data", "encoding"),
    [
        ("name,price\nKite,5".encode("utf-32"), "utf-8"),
        ("name,price\nKite,5".encode("utf-16") + b"x", "utf-8"),
        (b"name,price\n\x81,5", "cp1252"),
    ],
)
def test_bytes_that_do_not_fit_the_mark_or_the_option_are_rejected(tmp_path, data, encoding):
    """The mark of UTF-32 starts with that of UTF-16."""
    (tmp_path / "f").write_bytes(data)
    with pytest.raises(FileError, match=r"f:\d: .*CSV UTF-8"):
        reader.read(tmp_path / "f", ReadOptions(encoding=encoding))


def test_derived_ids_do_not_depend_on_other_rows():
    """Similar names get distinct ids, and the name becomes the title."""
    names = ["Teddy Bear", "C++ Primer", "C# Primer", "凧", "本", "long " * 30 + "a"]
    together = parse_items("name,price\n" + "".join(f"{name},1\n" for name in names))
    assert together == tuple(parse_items(f"name,price\n{name},1")[0] for name in names)
    assert [item.title for item in together] == names
    assert together[0].item == "teddy-bear"


def test_a_chosen_column_wins_and_is_reported():
    """A name that the file lacks is an error."""
    text = "Ref,name,price,Retail EUR,qty\nK1,Kite,3,9.50,4"
    found = parsed(text, columns={"price": "retail eur", "id": "Ref"})
    assert found.items == (InitialItem("K1", 4, 950, "items", "Kite"),)
    assert found.columns == {"id": "Ref", "title": "name", "price": "Retail EUR", "stock": "qty"}
    with pytest.raises(FileError, match="Retail USD"):
        parsed(text, columns={"price": "Retail USD"})


def test_missing_stock_is_zero_with_a_warning_unless_it_is_given():
    """The option applies to every item."""
    text = HEADER + "Kite,9.50,4\nBall,2,"
    assert [item.stock for item in parsed(text).items] == [4, 0]
    assert list(parsed(text).warnings.values()) == [[3]]
    assert [item.stock for item in parsed(text, stock=7).items] == [7, 7]
    assert not parsed(text, stock=7).warnings


def test_only_a_row_that_adds_up_is_a_totals_row():
    """A company can be called Total."""
    text = HEADER + "Shell,10,100\nEni,20,100\n"
    assert list(parsed(text + "Total,15,200").skipped.values()) == [[4]]
    for label in ("Toys Total", "Total général", "Gesamtsumme", "Ergebnis"):
        assert len(parsed(f"{text}{label},30,200").items) == 2
    assert list(parsed(text + "Bundle,30,200").warnings.values()) == [[4]]
    assert parsed(text + "Total,55,200").items[-1].item == "Total"
    assert parsed(text + "Total,55,100").items[-1].item == "Total"


def test_ordinary_tables_that_resemble_something_else():
    """A type column is not WooCommerce's, and a margin note is not a shifted value."""
    found = parsed("Type,Name,Regular price,Qty,,\nExternal,HDD,50,4,,-\nInternal,SSD,Free,3,,")
    assert [(item.price, item.stock) for item in found.items] == [(5000, 4), (0, 3)]


def test_a_variation_column_tells_items_of_one_name_apart():
    """Point-of-sale exports have one."""
    found = parsed("Item Name,Variation Name,Price\nTee,Small,5\nTee,Large,6\nCap,Regular,3")
    assert [item.title for item in found.items] == ["Tee - Small", "Tee - Large", "Cap"]


TEXTS = st.text("a10 ,;\"'=+-@.é€#", min_size=1, max_size=8).filter(lambda t: t == t.strip())


@pytest.mark.full
@given(TEXTS, TEXTS, st.sampled_from([0, 100, 950, 12_000]))
@example("299.00", "art,Atlas", 100)
@example("'=1", "=1+1", 100)
def test_written_items_read_back_unchanged(topic, title, price):
    """As init lines and as an exported table."""
    items = (InitialItem("Total", 3, price, topic, title),)
    table = Table("f", ("name", "price", "stock", "title", "topic"))
    assert parse_items(items_as_lines(items)) == items
    assert parse_items(table.header + item_lines(table, items)) == items


@pytest.mark.parametrize("title", ["=1+1", "+1", "-1", "@A1"])
def test_an_exported_formula_is_text(title):
    """The apostrophe keeps a spreadsheet from evaluating it."""
    item = InitialItem("1", 1, 1, title, title)
    assert item_lines(Table("f", ("title", "topic")), [item]) == f"'{title},'{title}\n"
