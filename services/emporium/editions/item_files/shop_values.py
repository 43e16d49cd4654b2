"""Parses the values that Shopify's and WooCommerce's exports have in common."""

from __future__ import annotations

from typing import Final

from emporium.editions.item_files.amounts import readings
from emporium.editions.item_files.drafts import CellError, FileCell
from emporium.editions.item_files.sheet import Sheet, SheetRow

# Spreadsheets save true and false in the user's language. In WooCommerce's `Published` column, -1
# marks a draft, and 2 a product that is pending review.
_YES: Final = "1 true yes wahr vrai verdadero vero waar verdadeiro".split()
_NO: Final = "0 -1 2 false no falsch faux falso onwaar".split()


def is_published(cell: FileCell) -> bool:
    """Parse a `Published` cell as a boolean. An empty cell means yes. Raises CellError."""
    word = cell.text.lower().removesuffix(".0") or "true"
    if word not in _YES + _NO:
        raise CellError(cell, f"{cell.text[:40]!r} must be true, false, 1 or 0")
    return word in _YES


def without_backorders(sheet: Sheet, row: SheetRow) -> FileCell:
    """Return the row's stock cell. A negative stock, caused by backorders, is replaced by 0."""
    stock = sheet.field(row, "stock")
    if not (stock.text.startswith("-") and readings(stock.text[1:])):
        return stock
    if sheet.options.stock is None:
        sheet.report.warnings["negative stock is read as 0"].append(row.line)
    return stock.holding("0")
