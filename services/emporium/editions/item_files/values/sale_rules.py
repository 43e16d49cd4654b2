"""Parses the optional columns `on_sale` and `limit_per_customer`."""

from emporium.editions.item_files.columns.rule_columns import NO_VALUE
from emporium.editions.item_files.draft import FileCell
from emporium.editions.item_files.formats.shop_values import is_published
from emporium.editions.item_files.values import amounts
from emporium.editions.item_files.values.status import ACTIVE, INACTIVE, word_of


def on_sale_of(cell: FileCell) -> bool:
    """Parse whether an item can be bought. An empty cell means yes. Raises CellError."""
    if (status := word_of(cell.text)) in ACTIVE or status in INACTIVE:
        return status in ACTIVE
    return is_published(cell.holding(cell.text.strip()))


def limit_of(cell: FileCell, mark: str) -> int:
    """Parse a limit per customer. `mark` is the file's decimal mark, if known. Returns 0 if the
    item has no limit. Raises CellError."""
    if cell.text.strip().lower() in {*NO_VALUE, "unlimited"}:
        return 0
    return amounts.stock_of(cell, mark)
