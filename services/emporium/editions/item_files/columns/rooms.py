"""Decides which items of a file or a store are rooms."""

from __future__ import annotations

from collections.abc import Collection

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES


class Rooms:
    """Three sets of ids. `usable` is what `uses` may mean, including goods. `rooms` exist to be
    used, and those in `seated` have a capacity."""

    def __init__(self, items: Collection[InitialItem]) -> None:
        rules = {each.item: each.attributes or NO_ITEM_ATTRIBUTES for each in items}
        used = {name for each in rules.values() for name, _ in each.uses}
        tickets = {name for name, each in rules.items() if each.uses}
        sized = {name for name, each in rules.items() if each.capacity is not None} - tickets
        free = [each for each in items if not each.price]
        self.rooms = {each.item for each in free if not each.on_sale} - tickets | used & sized
        self.seated = sized & {*used, *(each.item for each in free)}
        self.usable = self.rooms | sized | used & rules.keys()
