"""Applies an order's event to the stock and the open holds."""

from __future__ import annotations

from collections.abc import Iterable

from emporium.catalog.holds import Holds
from emporium.catalog.inventory import Inventory
from emporium.contracts._transitions import stock_effect
from emporium.contracts.catalog_requests import BUY
from emporium.contracts.events import EXPIRED, HELD, OrderChange


def move_stock(inventory: Inventory, holds: Holds, change: OrderChange) -> int:
    """Returns what each unit has added to the available stock. Raises BrokenInventory."""
    bought, sold_back, held = stock_effect(change.previous, change.state, change.side)
    if held > 0:
        holds.add(change.number, change.expires_at)
    elif held < 0:
        holds.remove(change.number)
    for line in change.lines:
        item, units = inventory[line.item], line.quantity
        if sold_back:
            inventory.sell_back(item, sold_back * units)
        else:
            inventory.allocate(item, bought * units, held * units)
    return sold_back - bought


def release_holds(
    inventory: Inventory, holds: Holds, expired: Iterable[OrderChange]
) -> dict[str, int]:
    """`move_stock` for the expiry of many holds, once per item. Returns the units by item."""
    returned: dict[str, int] = {}
    for hold in expired:
        holds.remove(hold.number)
        for line in hold.lines:
            returned[line.item] = returned.get(line.item, 0) + line.quantity
    bought, _, held = stock_effect(HELD, EXPIRED, BUY)
    for item, units in returned.items():
        inventory.allocate(inventory[item], bought * units, held * units)
    return returned
