"""Reads WooCommerce's product export.

A `variable` row is the parent of `variation` rows, which name it by SKU or as `id:N` and inherit
its categories.
"""

import re
from collections.abc import Iterator
from typing import Final

from emporium.editions.item_files.columns.columns import SYNONYMS, Synonyms
from emporium.editions.item_files.draft import Draft, FileCell
from emporium.editions.item_files.formats.decoration import item_rows
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.formats.shop_values import without_backorders
from emporium.editions.item_files.values.ids import id_of
from emporium.editions.item_files.values.offers import Offers, without_entities

# Other names of the stock column. "In stock?" is omitted, because it is a boolean in WooCommerce.
_QUANTITY: Final = "quantity qty stockquantity"
_COLUMNS: Final[Synonyms] = {
    "id": ("sku", "id"),
    "title": ("name", *SYNONYMS["title"][:3]),
    "price": ("regularprice",),
    "stock": ("stock", _QUANTITY),
    "topic": ("categories",),
}
_NOT_SOLD: Final = {
    "variable": "parent product",
    "grouped": "parent product",
    "external": "external product",
}


def recognizes(sheet: Sheet) -> bool:
    """Whether the columns and product types are WooCommerce's."""
    types = {"simple", "variation", *_NOT_SOLD}
    if not {"regularprice", "type"} <= sheet.keys.keys():
        return False
    found = {_type(sheet, row) for row in sheet.rows}
    return bool(found & (types if "published" in sheet.keys else {"simple", "variation"}))


def drafts(sheet: Sheet) -> Iterator[Draft]:
    """Yield an unvalidated item for each published simple product and variation. Invalid rows are
    recorded in `sheet.report`. Raises CellError if the table as a whole is invalid."""
    sheet.find_columns("WooCommerce export", _COLUMNS)
    parents = {sheet.column(row, "sku").text: row for row in sheet.rows}
    parents |= {f"id:{sheet.column(row, 'id').text}": row for row in sheet.rows}
    parents.pop("", None)
    offers = Offers(sheet, zero_is_free=True)

    def draft_of(row: SheetRow) -> Draft | None:
        parent = parents.get(sheet.column(row, "parent").text, row)
        if cause := _NOT_SOLD.get(_type(sheet, row)):
            sheet.report.skipped[cause].append(row.line)
            return None
        title = _title(sheet, row, parent)
        names = (sheet.field(row, "id"), sheet.column(row, "id"))
        item = next((cell for cell in names if cell.text), title)
        if offers.skips(row, parent, item.text):
            return None
        price, topic = sheet.field(row, "price"), _topic(sheet, row, parent)
        draft = offers.completed(
            row, parent, Draft(item, _stock(sheet, row), price, topic, title), names[1].text
        )
        if not draft.price.text:
            sheet.report.skipped["no price"].append(row.line)
            return None
        return offers.with_rules_of(parent, draft)._replace(item=id_of(item, sheet.report.names))

    return offers.drafts(item_rows(sheet), draft_of)


def _type(sheet: Sheet, row: SheetRow) -> str:
    """The product type: the first word of a value such as "simple, downloadable, virtual"."""
    return re.split(r"\W", sheet.column(row, "type").text.lower())[0]


def _stock(sheet: Sheet, row: SheetRow) -> FileCell:
    """The row's own stock. It is empty for a variation that shares its parent's stock, because
    giving that stock to each variation would oversell."""
    stock = without_backorders(sheet, row)
    return stock.holding("") if stock.text == "parent" else stock


def _title(sheet: Sheet, row: SheetRow, parent: SheetRow) -> FileCell:
    """Return the row's title. A variation without its own name gets its parent's name, followed by
    its attribute values, such as its size."""
    title, inherited = sheet.field(row, "title"), sheet.field(parent, "title").text
    if parent is not row and title.text in {"", inherited}:
        keys = sorted(key for key in sheet.keys if re.fullmatch(r"attribute\d+values", key))
        values = ", ".join(filter(None, (sheet.column(row, key).text for key in keys)))
        return title.holding(_plain(f"{inherited} - {values}" if values else inherited))
    return title.holding(_plain(title.text))


def _topic(sheet: Sheet, row: SheetRow, parent: SheetRow) -> FileCell:
    """Return the row's first category, or its parent's if it has none, as the item's topic."""
    topic = sheet.field(row if sheet.field(row, "topic").text else parent, "topic")
    return topic.holding(_plain(re.split(r"(?<!\\),", topic.text)[0]))


def _plain(text: str) -> str:
    """Unescape the commas and HTML entities in `text`."""
    return without_entities(text.replace("\\,", ","))
