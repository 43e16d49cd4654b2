"""A table with one item in each row, as kept in a spreadsheet."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from emporium.editions.item_files.decoration import item_rows
from emporium.editions.item_files.drafts import CellError, Draft
from emporium.editions.item_files.ids import id_of
from emporium.editions.item_files.sheet import Sheet, SheetRow

_VARIANT: Final = ("variationname", "variantname", "variation", "variant")


def drafts(sheet: Sheet) -> Iterator[Draft]:
    """The items of the table. Raises CellError."""
    sheet.find_columns("table")
    return (sheet.completed(row, _draft(sheet, row)) for row in item_rows(sheet))


def _draft(sheet: Sheet, row: SheetRow) -> Draft:
    item, stock, price, topic, title = (
        sheet.field(row, field) for field in ("id", "stock", "price", "topic", "title")
    )
    for field, cell in (("price", price), ("stock", stock)):
        if sheet.fields.get(field, 0) >= len(row.cells):
            counts = f"{len(row.cells)} of {len(sheet.header)}"
            raise CellError(cell, f"the value is missing: the row has only {counts} values")
    variant = sheet.column(row, *_VARIANT).text
    if title.text and variant not in {"", "Regular", "Default", title.text}:
        title = title.holding(f"{title.text} - {variant}")
    if item.text.strip().lower() in {"", "-", "n/a"} and title.column:
        item = title = title.holding(title.text.strip())
    return Draft(id_of(item), stock, price, topic, title if title.text else item)
