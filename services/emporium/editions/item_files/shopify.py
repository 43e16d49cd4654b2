"""Shopify's product export, with the column names of its older and newer templates.

Rows with the same handle belong to one product. Only the first has the title, type and status;
each further row is a variant or an additional image.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

from emporium.editions.item_files.columns import Synonyms
from emporium.editions.item_files.decoration import item_rows
from emporium.editions.item_files.drafts import Draft
from emporium.editions.item_files.ids import id_of
from emporium.editions.item_files.sheet import Sheet, SheetRow
from emporium.editions.item_files.shop_values import is_published, without_backorders

_HANDLE: Final = ("handle", "urlhandle")
_COLUMNS: Final[Synonyms] = {
    "id": ("variantsku", "sku"),
    "title": ("title",),
    "price": ("variantprice", "price"),
    "stock": ("variantinventoryqty", "inventoryquantity"),
    "topic": ("type", "customproducttype", "productcategory"),
}


def recognizes(sheet: Sheet) -> bool:
    """Whether the header is Shopify's."""
    keys = sheet.keys.keys()
    return bool(keys & _HANDLE and keys & {"option1value", "variantprice"})


def drafts(sheet: Sheet) -> Iterator[Draft]:
    """One item for each variant of a published product. Raises CellError."""
    sheet.find_columns("Shopify export", _COLUMNS)
    report = sheet.report
    sku = report.columns.get("id")
    report.columns["id"] = f"{sku}, or handle and options" if sku else "handle and options"
    products: dict[str, SheetRow] = {}
    for row in sorted(sheet.rows, key=lambda each: not sheet.field(each, "title").text):
        products.setdefault(sheet.column(row, *_HANDLE).text, row)
    products.pop("", None)
    skus = Counter(sheet.field(row, "id").text for row in sheet.rows)
    for row in item_rows(sheet):
        handle = sheet.column(row, *_HANDLE)
        product = products.get(handle.text, row)
        item, price = sheet.field(row, "id"), sheet.field(row, "price")
        values = (sheet.column(row, f"option{number}value").text for number in (1, 2, 3))
        options = [value for value in values if value not in {"", "Default Title"}]
        if product is not row and not (options or item.text or price.text):
            report.skipped["image row"].append(row.line)
            continue
        if not _is_published(sheet, product):
            report.skipped["not published"].append(row.line)
            continue
        title, topic = sheet.field(product, "title"), sheet.field(product, "topic")
        title = title if title.text else handle
        if item.text and skus[item.text] > 1:
            report.warnings["the SKU is not unique, so it is not the id"].append(row.line)
        names = (" ".join([handle.text or title.text, *options]), item.text)
        if not item.text or skus[item.text] > 1:
            item = handle.holding(names[0])
        if options:
            title = title.holding(f"{title.text} - {' / '.join(options)}")
        draft = Draft(id_of(item), without_backorders(sheet, row), price, topic, title)
        yield sheet.completed(row, draft, *names)


def _is_published(sheet: Sheet, product: SheetRow) -> bool:
    status = sheet.column(product, "status").text.lower()
    published = sheet.column(product, "published", "publishedononlinestore")
    return status not in {"draft", "archived"} and is_published(published)
