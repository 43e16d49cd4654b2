"""Parses the values that Shopify's and WooCommerce's exports have in common."""

from emporium.editions.item_files.draft import FileCell
from emporium.editions.item_files.drafts import CellError
from emporium.editions.item_files.formats.sheet import Sheet, SheetRow
from emporium.editions.item_files.values.amounts import readings
from emporium.editions.item_files.values.status import truth_of


def is_published(cell: FileCell) -> bool:
    """Parse a `Published` cell as a boolean. An empty cell means yes. Raises CellError."""
    word = cell.text.removesuffix(".0") or "true"
    # In WooCommerce, -1 marks a draft, and 2 a product that is pending review.
    if (truth := word not in {"-1", "2"} and truth_of(word)) is None:
        raise CellError(cell, f"{cell.text[:40]!r} must be true, false, 1 or 0")
    return truth


def without_backorders(sheet: Sheet, row: SheetRow) -> FileCell:
    """Return the row's stock cell. A negative stock, caused by backorders, is replaced by 0."""
    stock = sheet.field(row, "stock")
    if not (stock.text.startswith("-") and readings(stock.text[1:])):
        return stock
    if sheet.options.stock is None:
        sheet.report.warnings["negative stock is read as 0"].append(row.line)
    return stock.holding("0")
