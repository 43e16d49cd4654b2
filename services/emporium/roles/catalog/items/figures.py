"""Computes the sales figures and the revision of an item, for the staff's reports."""

from emporium.core.contracts.messages.catalog_requests import ItemMissing
from emporium.core.contracts.messages.reports import FiguresReport, ItemFigures, OccupancyReport
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES
from emporium.core.ledger.json_text import dump
from emporium.roles.catalog.items.capacity import taken_by
from emporium.roles.catalog.items.inventory import Inventory, details_of, text_hash
from emporium.roles.catalog.items.item import Item


def revision_of(item: Item) -> str:
    """A hash of the values that staff have set, including the item's total supply of units.

    Each replica compares it with an edit's `if_revision` when it applies the edit's log entry, so
    every release must compute the same hash. Attributes at their default are omitted, so that a
    release can add an attribute without changing the hashes of existing items."""
    supply = item.initial + item.restocked + item.attributes.deducted_units
    # For an item with a capacity, hash the capacity instead of that sum. The store itself changes
    # such an item's `restocked` when an edit of another item's `uses` makes existing orders occupy
    # more or fewer of its units.
    if item.attributes.capacity is not None:
        supply = item.attributes.capacity
    values = {
        each.name: value
        for each in ITEM_ATTRIBUTES
        if (value := getattr(item, each.name)) != each.default
    }
    return f"{text_hash(dump([item.title, item.topic, item.price, supply, values])):032x}"


def figures_of(
    inventory: Inventory, names: tuple[str, ...], index: int, *, occupancy: bool = False
) -> FiguresReport | ItemMissing:
    """Report the units sold and the revision of each named item and of the items that it uses, at
    log index `index`. With `occupancy`, also report the units that orders occupy."""
    for name in names:
        if inventory.get(name) is None:
            return ItemMissing(name, index)
    used = [each for name in names for each in inventory.with_used(name)]
    items = [inventory[name] for name in dict.fromkeys([*names, *used])]
    figures = tuple(
        ItemFigures(
            details_of(item, index), item.bought - item.held, taken_by(item), revision_of(item)
        )
        for item in items
    )
    if occupancy:
        return OccupancyReport(figures, {i.item: inventory.occupied(i.item) for i in items})
    return FiguresReport(figures)
