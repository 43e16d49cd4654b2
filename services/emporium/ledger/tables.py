"""The files in which a person compares the items and the orders of replicas: CSV with a header.

An edition names the files and their columns. Equal states give equal bytes.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Final

from emporium.contracts.catalog_requests import ItemView, Sale
from emporium.contracts.csv_table import Table, csv_lines
from emporium.contracts.prices import format_price

_FORMULA: Final = re.compile(r"'*\s*[=+@-]")


def for_spreadsheet(text: str) -> str:
    """The text, behind an apostrophe if a spreadsheet would evaluate it as a formula. Text that
    already looks escaped gets another one, so that `from_spreadsheet` restores every text."""
    return f"'{text}" if _FORMULA.match(text) else text


def from_spreadsheet(cell: str) -> str:
    """The inverse of `for_spreadsheet`."""
    return cell[1:] if cell.startswith("'") and _FORMULA.match(cell) else cell


ITEM_COLUMNS: Final[Mapping[str, Callable[[ItemView], object]]] = {
    "name": lambda view: view.item,
    "title": lambda view: for_spreadsheet(view.title),
    "topic": lambda view: for_spreadsheet(view.topic),
    "price": lambda view: format_price(view.price),
    "stock": lambda view: view.stock,
}
ORDER_COLUMNS: Final[Mapping[str, Callable[[Sale], object]]] = {
    "order_no": lambda sale: sale.number,
    "name": lambda sale: sale.item,
    "quantity": lambda sale: sale.quantity,
    "price": lambda sale: format_price(sale.price),
    "type": lambda sale: sale.side,
}


def item_lines(table: Table, items: Iterable[ItemView]) -> str:
    """A line for each item."""
    columns = [ITEM_COLUMNS[name] for name in table.columns]
    return csv_lines([column(item) for column in columns] for item in items)


def order_lines(table: Table, orders: Iterable[Sale]) -> str:
    """A line for each order."""
    columns = [ORDER_COLUMNS[name] for name in table.columns]
    return csv_lines([column(order) for column in columns] for order in orders)
