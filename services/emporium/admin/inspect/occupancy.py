"""Recounts the occupied units of items with a capacity from the orders, to verify their stock."""

from collections import Counter
from collections.abc import Iterator

from emporium.core.contracts.rules.item_rules import first_problem
from emporium.core.contracts.rules.used_items import as_ordered
from emporium.core.ledger.live_orders import live_changes
from emporium.roles.catalog.state_machine import CatalogState


def miscounted(catalog: CatalogState) -> Iterator[str]:
    """Describe each item whose stock is not its capacity minus the units that orders occupy.

    If any item has a capacity, this reads the whole ledger. Nothing is checked while an item is
    invalid, for example in its `uses`; `rules.broken_rules` reports that.
    """
    items = {item.item: item.attributes for item in catalog.inventory.all()}
    sizes = {name: each.capacity for name, each in items.items() if each.capacity is not None}
    if not sizes or first_problem(items):
        return
    occupied: Counter[str] = Counter()
    for order, sign in live_changes(catalog.ledger, catalog.holds):
        for line in as_ordered(order).lines:
            for name, units in ((line.item, 1), *items[line.item].uses):
                occupied[name] += sign * units * line.quantity
    for name, size in sizes.items():
        free, stock = size - occupied[name], catalog.inventory[name].stock
        if (stock, items[name].uncounted_units) != (max(free, 0), max(-free, 0)):
            yield (
                f"item {name} is miscounted: orders occupy {occupied[name]:,} of its {size:,}"
                f" units, and its stock is {stock:,}. Close its sale, and report this as a bug."
            )
