"""Formats items and orders as CSV files, with which people can compare replicas.

An edition names the files and their columns. Equal states give equal bytes.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache, partial
from operator import attrgetter
from typing import Any, Final

from emporium.contracts.csv_table import Table, csv_lines
from emporium.core.contracts.messages.audit_requests import ColumnCopy
from emporium.core.contracts.messages.catalog_requests import ItemView, Order, Sale
from emporium.core.contracts.messages.events import CONFIRMED, OrderChange
from emporium.core.contracts.rules import attributes
from emporium.core.contracts.rules.extended import item_values
from emporium.core.contracts.rules.prices import format_price
from emporium.core.contracts.rules.spreadsheet import as_text, unescaped, without_formulas

_price_cell: Final = lru_cache(1_024)(format_price)


def for_spreadsheet(text: str) -> str:
    """Insert an apostrophe wherever a spreadsheet could see the start of a formula. Text that
    already looks escaped gets an additional apostrophe, so that `from_spreadsheet` always restores
    the original text."""
    return without_formulas(text)


def from_spreadsheet(cell: str) -> str:
    """The inverse of `for_spreadsheet`."""
    return unescaped(cell)


_ITEM_FORMATS: Final[Mapping[str, Callable[[Any], object]]] = {
    "item": str,
    "title": as_text,
    "topic": as_text,
    "price": format_price,
    "stock": int,
    "held": int,
    **{each.name: each.kind.cell for each in attributes.ITEM_ATTRIBUTES},
}


def _item_column(attribute: str) -> Callable[[ItemView], object]:
    if any(each.name == attribute for each in attributes.EXTENDED_ITEM_ATTRIBUTES):
        return lambda view: _ITEM_FORMATS[attribute](item_values(view)[attribute])
    return lambda view: _ITEM_FORMATS[attribute](getattr(view, attribute))


ITEM_ATTRIBUTES: Final = {"name" if each == "item" else each: each for each in _ITEM_FORMATS}
"""The attribute of `ItemDetails` that each column shows."""
ITEM_COLUMNS: Final = {name: _item_column(each) for name, each in ITEM_ATTRIBUTES.items()} | {
    "id": lambda view: as_text(view.item)
}
ORDER_COLUMNS: Final[Mapping[str, Callable[[Sale], object]]] = {
    "order_no": attrgetter("number"),
    "name": attrgetter("item"),
    "quantity": attrgetter("quantity"),
    "price": lambda sale: format_price(sale.price),
    "type": attrgetter("side"),
}


def item_pages(items: ColumnCopy, decimals: int = 2) -> Iterator[str]:
    """Format items as CSV rows, and yield the text page by page. Each page of `items` has one list
    of values per attribute, instead of one record per item."""
    formats = dict(_ITEM_FORMATS)
    formats["price"] = partial(format_price, decimals=decimals)
    for columns in items.decoded():
        named = zip(items.names, columns, strict=True)
        cells = [map(formats[name], values) for name, values in named]
        yield csv_lines(zip(*cells, strict=True))


def order_lines(table: Table, orders: Iterable[Sale], decimals: int = 2) -> str:
    """Format each line of each confirmed order as a CSV row with the table's columns."""
    sales: list[Sale] = []
    for order in orders:
        if not isinstance(order, Order):
            sales.append(order)
        elif order.state == CONFIRMED:
            sales += sales_of(order)
    known = {**ORDER_COLUMNS, "price": lambda sale: _price_cell(sale.price, decimals)}
    columns = [map(known[name], sales) for name in table.columns]
    return csv_lines(zip(*columns, strict=True))


def sales_of(order: Order | OrderChange, *more: Order | OrderChange) -> list[Sale]:
    """Convert each line of the orders to a `Sale` with only the fields that CSV files show."""
    return [
        Sale(each.number, "", line.item, line.quantity, each.side, line.price, 0, "")
        for each in (order, *more)
        for line in each.lines
    ]
