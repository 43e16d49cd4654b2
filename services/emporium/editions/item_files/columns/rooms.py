"""Decides which items of a file or a store a cell may name as a used item."""

from collections.abc import Collection

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES, is_room


class Rooms:
    """Two sets of ids. `usable` is what `uses` may mean, including goods. The `shared` items
    exist only to be used."""

    def __init__(self, items: Collection[InitialItem]) -> None:
        rules = {each.item: each.attributes or NO_ITEM_ATTRIBUTES for each in items}
        used = {name for each in rules.values() for name, _ in each.uses}
        tickets = {name for name, each in rules.items() if each.uses}
        rooms = {name for name, each in rules.items() if is_room(each.capacity, each.uses)}
        free = [each for each in items if not each.price]
        self.shared = {each.item for each in free if not each.on_sale} - tickets | used & rooms
        self.usable = self.shared | rooms | used & rules.keys()
