"""Validates and applies edits of an item's stock or capacity."""

from collections.abc import Container, Iterable

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import MOST_STOCK, OUT_OF_STOCK, STOCK_LIMIT
from emporium.core.contracts.messages.shop_requests import (
    INVALID_ITEM,
    ExplainedRejection,
    ItemEdit,
    Rejection,
)
from emporium.core.contracts.rules.extended import attributes_of, editing
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.items.item import Item


def supply_rejection(
    inventory: Inventory, edit: ItemEdit, position: int = 0, moving: Container[str] = ()
) -> Rejection | None:
    """The rejection of an edit's stock, restock or capacity, or None if it is valid. The item must
    exist. `position` is the edit's place in its batch, and `moving` names the items, such as halls,
    into or out of which that batch moves existing orders (`moving_rooms`)."""
    name, item = edit.item, inventory[edit.item]
    capacity = _capacity_after(item, edit)
    if capacity is not None and edit.stock is not None:
        rule = (
            f"cannot be set, because {name} has a capacity of {capacity}; set its capacity instead"
        )
        return ExplainedRejection(INVALID_ITEM, position, field="stock", rule=rule)
    is_removed = capacity is None and item.attributes.capacity is not None
    if is_removed and (name in inventory.overfull or name in inventory.moved or name in moving):
        rule = f"cannot be removed while {name} is overfull, or orders have moved into or out of it"
        return ExplainedRejection(INVALID_ITEM, position, field="capacity", rule=rule)
    before = item.stock if capacity is None else capacity
    units = before + (edit.restock or 0) if edit.stock is None else edit.stock
    if units < 0:
        return Rejection(OUT_OF_STOCK, position, before)
    if units > max(MOST_STOCK - item.held, before):
        return Rejection(STOCK_LIMIT, position, MOST_STOCK)
    return None


def moving_rooms(inventory: Inventory, edits: Iterable[ItemEdit]) -> set[str]:
    """The used items, such as halls, into or out of which these edits move existing orders. An edit
    moves orders if it changes the `uses` of an item that has already been ordered."""
    return {
        used
        for edit in edits
        if "uses" in getattr(edit, "names", ())
        and (item := inventory.get(edit.item))
        and item.bought
        for used, _ in {*item.attributes.uses} ^ {*attributes_of(edit).uses}
    }


def apply_edit(inventory: Inventory, edit: ItemEdit) -> None:
    """Apply an operator's edit. If the item has a capacity, `restock` changes the capacity instead
    of the stock. The caller must then call `Capacity.adjust`, which recomputes the stock."""
    item = inventory[edit.item]
    if edit.restock and (capacity := _capacity_after(item, edit)) is not None:
        inventory.edit(item, editing(ItemEdit(edit.item), {"capacity": capacity + edit.restock}))
        edit = replace(edit, restock=None)
    inventory.edit(item, edit)


def _capacity_after(item: Item, edit: ItemEdit) -> int | None:
    is_set = "capacity" in getattr(edit, "names", ())
    return attributes_of(edit if is_set else item).capacity
