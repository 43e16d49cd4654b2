"""Product exports of Shopify and WooCommerce."""

from dataclasses import astuple

import pytest

from emporium.core.ops.text_files import FileError
from emporium.editions.item_files import reader
from emporium.editions.item_files.options import ReadOptions

SHOPIFY_ROWS = """
kite,Box Kite,Outdoor,active,Red,S,,2,9.50,12,a.jpg
kite,,,,Red,L,'0042,-1,11,12,
kite,,,,,,,,,,b.jpg
ball,Ball,,active,Default Title,,B,5,3,,
bat,Bat,,active,Default Title,,B,5,4,,
top,Top,,draft,Wood,,,5,3,,
top,,,,Tin,,,5,3,,
"""
SHOPIFY = (
    "Handle,Title,Type,Status,Option1 Value,Option2 Value,Variant SKU,Variant Inventory Qty,"
    "Variant Price,Variant Compare At Price,Image Src"
)
NEWER_SHOPIFY = (
    "URL handle,Title,Type,Status,Option1 value,Option2 value,SKU,Inventory quantity,"
    "Price,Compare-at price,Product image URL"
)
WOOCOMMERCE = """\
ID,Type,SKU,Name,Published,In stock?,Stock,Sale price,Regular price,Categories,Parent,\
Attribute 1 value(s),Date sale price ends
2,variation,k-red,Kite - Red,1,1,3,"8,50",10,,id:1,Red,{ends}
1,variable,,Kite,1,1,9,,,"Sun\\, wind &amp; sea, Sale",,"Red, Blue",
3,variation,,Kite,1,1,parent,,10,,id:1,Blue,
4,"simple, virtual",song,'=1+1,1,1,'-2,,1,Music,,,
5,simple,draft,Draft,'-1,1,1,,1,,,,
6,external,link,Link,1,1,,,1,,,,
7,simple,ask,On request,1,1,,,,,,,
"""


def skipped_lines(found):
    """All skipped lines, whatever the cause."""
    return sorted(line for lines in found.skipped.values() for line in lines)


@pytest.mark.parametrize("header", [SHOPIFY, NEWER_SHOPIFY])
def test_shopify_gives_one_item_for_each_published_variant(header):
    """Variants inherit title, type and status from the product's first row."""
    found = reader.parse(header + SHOPIFY_ROWS, "f", ReadOptions())
    assert [astuple(each)[:5] for each in found.items] == [
        ("kite-red-s", 2, 950, "Outdoor", "Box Kite - Red / S"),
        ("0042", 0, 1100, "Outdoor", "Box Kite - Red / L"),
        ("ball", 5, 300, "items", "Ball"),
        ("bat", 5, 400, "items", "Bat"),
    ]
    assert skipped_lines(found) == [4, 7, 8]


def test_a_shopify_variant_without_a_price_is_an_error():
    """It is not mistaken for an image row."""
    with pytest.raises(FileError, match="f:9: Variant Price"):
        reader.parse(SHOPIFY + SHOPIFY_ROWS + "kite,,,,Blue,S,,2,,,", "f", ReadOptions())


def test_woocommerce_gives_what_the_shop_sells_at_the_price_it_charges():
    """Stock that variations share is not given to each of them."""
    found = reader.parse(WOOCOMMERCE.format(ends=""), "f", ReadOptions())
    assert [astuple(each)[:5] for each in found.items] == [
        ("k-red", 3, 850, "Sun, wind & sea", "Kite - Red"),
        ("3", 0, 1000, "Sun, wind & sea", "Kite - Blue"),
        ("song", 0, 100, "Music", "=1+1"),
    ]
    assert skipped_lines(found) == [3, 6, 7, 8]


def test_the_user_decides_whether_a_scheduled_sale_applies():
    """The reader does not consult the date."""
    text = WOOCOMMERCE.format(ends="2030-01-31 23:59:59")
    with pytest.raises(FileError, match="f:2: Sale price"):
        reader.parse(text, "f", ReadOptions())
    for options, first in (
        ({"apply_discounts": True}, 850),
        ({"ignored_columns": ("Sale price",)}, 1000),
    ):
        found = reader.parse(text, "f", ReadOptions(**options))
        assert [item.price for item in found.items] == [first, 1000, 100]


def test_an_unknown_publication_state_is_an_error():
    """The product is neither sold nor dropped on a guess."""
    with pytest.raises(FileError, match="f:9: Published"):
        reader.parse(WOOCOMMERCE.format(ends="") + "8,simple,a,A,n/a,1,1,,1", "f", ReadOptions())
