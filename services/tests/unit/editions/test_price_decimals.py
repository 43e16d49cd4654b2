"""Item files in currencies with 0 or 3 decimal places."""

import pytest

from emporium.contracts.activity import InitialItem
from emporium.core.ops.text_files import FileError
from emporium.editions.files import items_as_lines
from emporium.editions.item_files import reader
from emporium.editions.item_files.drafts import ItemFile
from emporium.editions.item_files.options import ReadOptions

SETTING = "--price-decimals"


def read(text: str, decimals: int) -> ItemFile:
    """The file as a store with these decimal places reads it."""
    return reader.parse(text, "file", ReadOptions(price_decimals=decimals))


@pytest.mark.parametrize(
    ("decimals", "cells", "prices"),
    [
        (0, ["¥12000", "12,000", "12.000", "100000000"], [12000, 12000, 12000, 10**8]),
        (0, ["12000.00", "₩1,500"], [12000, 1500]),
        (3, ["1.250", "KWD 0.005", "2", "1.5"], [1250, 5, 2000, 1500]),
        (3, ["1.250", "0,500"], [1_250_000, 500]),
    ],
)
def test_prices_are_stored_in_minor_units(decimals: int, cells: list[str], prices: list[int]):
    """The normalized file that the replicas read has the same prices."""
    rows = [f"i{number};{cell};1\n" for number, cell in enumerate(cells)]
    found = read("sku;price;stock\n" + "".join(rows), decimals)
    assert [each.price for each in found.items] == prices
    assert not found.warnings
    for items in (found.items, (InitialItem("a", 1, prices[0], "t", "A", on_sale=False),)):
        assert read(items_as_lines(items, decimals), decimals).items == items


@pytest.mark.parametrize(
    ("decimals", "cell"), [(0, "12.5"), (0, "100000001"), (3, "1.2505"), (3, "1,250")]
)
def test_a_price_is_never_rounded_or_guessed(decimals: int, cell: str):
    """The error names the line and the column."""
    with pytest.raises(FileError, match="file:2: price"):
        read(f"sku;price\na;{cell}\n", decimals)


def test_reductions_use_the_same_unit():
    """A percentage is rounded to a whole yen."""
    text = "sku,price,sale price,discount %\na,1005,,10\nb,1000,900,\n"
    assert [each.price for each in read(text, 0).items] == [905, 900]
    with pytest.raises(FileError, match="file:2"):
        read("sku,price,sale price\na,1000,1100\n", 0)


@pytest.mark.parametrize(
    ("text", "decimals"),
    [
        ("sku,price\na,¥12000", 0),
        ("sku,price\na,12000円", 0),
        ("sku,price\na,₩12000", 0),
        ("sku,Price (JPY)\na,12000", 0),
        ("sku,price_krw\na,12000", 0),
        ("sku,price,currency\na,$12000,clp", 0),
        ("sku,price\na,2 KWD", 3),
        ("init,1,3,¥500,art,Atlas", 0),
        ("sku,price\na,¥12.00", 2),
        ("sku,price\na,€12", 2),
    ],
)
def test_another_currency_gets_a_warning(text: str, decimals: int):
    """Only a store with the currency's decimal places gets none."""
    for store in (0, 2, 3):
        warned = SETTING in "".join(read(text, store).warnings)
        assert warned == (store != decimals)


def test_a_rejection_names_the_setting():
    """The currency is the likely cause of the invalid prices."""
    with pytest.raises(FileError, match=f"{SETTING} 3"):
        read("sku,price\na,0.125 KWD\n", 2)
