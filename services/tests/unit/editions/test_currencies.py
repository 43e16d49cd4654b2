"""A file's prices must be in the store's currency."""

import pytest

from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions


def price(text: str, currency: str, **options: object) -> int:
    """The first price, as a store with this currency reads it."""
    return reader.parse(text, "file", ReadOptions(currency=currency, **options)).items[0].price


@pytest.mark.parametrize(
    "form", ["sku,price\na,5 {}", "sku,Price ({})\na,5", "sku,price,currency\na,5,{}"]
)
@pytest.mark.parametrize(
    ("name", "same", "other"),
    [
        ("$", ["USD", "CAD", "MXN", "US$", "$", "", "pts"], ["€", "GBP", "R$"]),
        ("USD", ["$", "US$", "usd"], ["CAD", "C$", "£"]),
        ("A$", ["$", "AUD", "AU$"], ["USD", "NZ$"]),
        ("€", ["EUR", "Euro"], ["$", "CHF", "Fr."]),
        ("¥", ["JPY", "CNY", "円", "元"], ["$", "₩"]),
        ("kr", ["SEK", "DKK", "kr."], ["€"]),
        ("INR", ["₹", "Rs."], ["$", "PKR"]),
        ("KWD", ["KWD", "KD"], ["BHD"]),
    ],
)
def test_a_name_must_be_able_to_mean_the_currency_of_the_store(form, name, same, other):
    """A sign stands for several currencies. A store without a known currency accepts any."""
    assert {price(form.format(name), each) for each in same} == {500}
    for each in other:
        with pytest.raises(FileError, match="file:2"):
            price(form.format(name), each)


@pytest.mark.parametrize(
    "text",
    [
        "sku,price,currency\na,$5,CAD",
        "sku,price (CAD)\na,$5",
        "sku,price\na,$5\nb,C$5",
        "sku,price,sale price\na,$9,€5",
        "sku,price,discount amount\na,9,€4",
        "init,1,3,€5,art,Atlas",
    ],
)
def test_every_part_of_a_price_counts(text):
    """A dollar sign does not hide another dollar."""
    with pytest.raises(FileError, match="file:"):
        price(text, "USD")


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("sku,price,cost (CNY)\na,5,20", {}),
        ("sku,Price FR\na,5", {}),
        ("sku,price,currency\na,5,CNY", {"ignored_columns": ("currency",)}),
        ("sku,Price EUR,cost,currency\na,5,20,CNY", {"columns": {"price": "Price EUR"}}),
    ],
)
def test_only_the_charged_price_counts(text, options):
    """A supplier may bill in another currency, and FR is a country."""
    assert price(text, "€", **options) == 500


def test_a_delivery_has_no_currency():
    """It changes no price."""
    text = "sku,qty,price,currency\na,1,¥5,CNY"
    assert price(text, "€", is_import=True, stock_use="add") == 0


@pytest.mark.parametrize(
    ("name", "store", "is_doubtful"),
    [("INR", "S/", True), ("Yen", "$", True), ("Ksh", "KSh", False), ("INR", "", False)],
)
def test_a_name_that_cannot_be_compared_gets_a_warning(name, store, is_doubtful):
    """The name or the store's sign is unknown, so the two may be the same currency."""
    found = reader.parse(f"sku,price,currency\na,5,{name}", "file", ReadOptions(currency=store))
    assert any(name in each for each in found.warnings) == is_doubtful
