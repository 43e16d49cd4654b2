"""Reads Shopify's product export, with the column names of its older and newer templates.

Rows with the same handle (Shopify's URL name for a product) belong to one product. Only its first
row has the title, type and status; each further row is a variant or an additional image.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from emporium.editions.item_files.columns.columns import SYNONYMS, Synonyms
from emporium.editions.item_files.draft import Draft
from emporium.editions.item_files.formats.decoration import item_rows
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.formats.shop_values import without_backorders
from emporium.editions.item_files.values.ids import id_of
from emporium.editions.item_files.values.offers import Offers, without_entities

_HANDLE: Final = ("handle", "urlhandle")
_COLUMNS: Final[Synonyms] = {
    "id": ("variantsku", "sku"),
    "title": ("title",),
    "price": ("variantprice", "price"),
    "stock": ("variantinventoryqty", "inventoryquantity", *SYNONYMS["stock"]),
    "topic": ("type", "customproducttype", "productcategory", *SYNONYMS["topic"]),
}


def recognizes(sheet: Sheet) -> bool:
    """Whether the header is Shopify's. Other shops' exports also have handle and option columns,
    but their title column has another name, such as "Name"."""
    keys = sheet.keys.keys()
    has_other_title = "title" not in keys and keys & set(" ".join(SYNONYMS["title"][:3]).split())
    return bool(keys & _HANDLE and keys & {"option1value", "variantprice"} and not has_other_title)


def drafts(sheet: Sheet) -> Iterator[Draft]:
    """Yield an unvalidated item for each variant of a published product. Invalid rows are recorded
    in `sheet.report`. Raises CellError if the table as a whole is invalid."""
    sheet.find_columns("Shopify export", _COLUMNS)
    report = sheet.report
    sku = report.columns.get("id")
    report.columns["id"] = f"{sku}, or handle and options" if sku else "handle and options"
    products: dict[str, SheetRow] = {}
    for row in sorted(sheet.rows, key=lambda each: not sheet.field(each, "title").text):
        products.setdefault(sheet.column(row, *_HANDLE).text, row)
    products.pop("", None)
    skus = Counter(sheet.field(row, "id").text for row in sheet.rows)
    offers = Offers(sheet)

    def draft_of(row: SheetRow) -> Draft | None:
        handle = sheet.column(row, *_HANDLE)
        product = products.get(handle.text, row)
        item, price = sheet.field(row, "id"), sheet.field(row, "price")
        values = (sheet.column(row, f"option{number}value").text for number in (1, 2, 3))
        options = [value for value in values if value not in {"", "Default Title"}]
        if product is not row and not (options or item.text or price.text):
            report.skipped["image row"].append(row.line)
            return None
        title, topic = sheet.field(product, "title"), sheet.field(product, "topic")
        title = title if title.text else handle
        names = (" ".join([handle.text or title.text, *options]), item.text)
        if not item.text or skus[item.text] > 1:
            item = handle.holding(names[0])
        if offers.skips(SheetRow(row.line, product.cells), product, item.text, *names):
            return None
        if names[1] and skus[names[1]] > 1:
            report.warnings["the SKU is not unique, so it is not the id"].append(row.line)
        text = f"{title.text} - {' / '.join(options)}" if options else title.text
        title = title.holding(without_entities(text))
        draft = Draft(
            id_of(item, report.names), without_backorders(sheet, row), price, topic, title
        )
        offers.check_rules(row, product)
        return offers.completed(row, product, draft, *names)

    return offers.drafts(item_rows(sheet), draft_of)
