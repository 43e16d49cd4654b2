"""Checks that a request sets an item's units in only one way: stock, restock or capacity."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from emporium.contracts._messages.events import ItemState
from emporium.contracts._messages.shop_requests import ItemEdit
from emporium.contracts._rules.extended import attributes_of

NOT_WITH_CAPACITY: Final = "cannot be combined with capacity"


def supply_problems(item: ItemState | ItemEdit) -> Iterator[tuple[str, str]]:
    """Yield the field and the violated constraint for each error in a new item or an edit."""
    capacity = attributes_of(item).capacity
    if isinstance(item, ItemState):
        if capacity not in (None, item.stock):
            yield "stock", "must equal the capacity"
    elif item.stock is not None and item.restock is not None:
        yield "stock", "cannot be combined with restock"
    elif capacity is not None and (item.stock, item.restock) != (None, None):
        yield "restock" if item.stock is None else "stock", NOT_WITH_CAPACITY
