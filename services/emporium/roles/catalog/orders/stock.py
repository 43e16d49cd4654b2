"""Applies an order's event to the stock and the open holds."""

from emporium.core.contracts.messages.events import ExpiredBatch, OrderChange
from emporium.core.contracts.rules.transitions import stock_effect
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.orders.holds import Holds


def move_stock(inventory: Inventory, holds: Holds, change: OrderChange, shift: int = 0) -> int:
    """Apply the event, and return the change in available stock per unit: -1, 0 or 1. The event
    gives a hold's deadline in cluster time, but `holds` uses log time: the clock that stamps log
    entries, which clock resets do not affect. `shift` is cluster time minus log time at the event's
    ledger row. Raises BrokenInventory."""
    bought, sold_back, held = stock_effect(change.previous, change.state, change.side)
    if held > 0:
        holds.add(change.number, change.expires_at - shift)
    elif held < 0:
        holds.remove(change.number)
    for line in change.lines:
        item, units = inventory[line.item], line.quantity
        if sold_back:
            inventory.sell_back(item, sold_back * units)
        else:
            inventory.allocate(item, bought * units, held * units)
    return sold_back - bought


def return_stock(inventory: Inventory, holds: Holds, batch: ExpiredBatch) -> None:
    """End the holds that expired together in `batch`, and return their units to the stock."""
    for number in batch.orders:
        holds.remove(number)
    for item, units in batch.units:
        inventory.allocate(inventory[item], -units, -units)
