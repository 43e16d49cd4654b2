"""An item in the catalog's memory."""

from operator import attrgetter
from typing import Any, Final

import msgspec
from msgspec import Struct

from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.rules.attribute_kinds import EXTENDED_LEVEL
from emporium.core.contracts.rules.attributes import (
    ITEM_ATTRIBUTES,
    NO_ITEM_ATTRIBUTES,
    ItemAttributes,
)
from emporium.core.contracts.rules.extended import extended
from emporium.core.replication.feature_levels import unsupported

_DEFAULT_DETAILS: Final = (0, True, 0)  # held, on_sale, limit_per_customer


class Item(Struct, gc=False):
    """An item and its stock totals. `price` is in cents. `attributes` has the extended attributes
    (feature level 5 and above), and is the object NO_ITEM_ATTRIBUTES if none is set."""

    item: str
    title: str
    topic: str
    price: int
    initial: int
    restocked: int
    sold_back: int
    bought: int
    stock: int
    hash: int = 0
    place: int = 0  # position in the inventory
    held: int = 0
    on_sale: bool = True
    limit_per_customer: int = 0
    attributes: ItemAttributes = NO_ITEM_ATTRIBUTES

    def row(self) -> list[Any]:
        """Return the item's fields as a row of a snapshot. The fields from `held` on are omitted if
        all have their defaults, which gives the row format used below feature level 3."""
        details: tuple[object, ...] = (self.held, self.on_sale, self.limit_per_customer)
        if self.attributes is not NO_ITEM_ATTRIBUTES:
            details += (msgspec.to_builtins(self.attributes),)
        return [
            self.item,
            self.title,
            self.topic,
            self.price,
            self.initial,
            self.restocked,
            self.sold_back,
            self.bought,
            self.stock,
            *(() if details == _DEFAULT_DETAILS else details),
        ]

    def state(self) -> ItemState:
        """Return the item's current values as the record that a ledger event stores."""
        details = (self.held, self.on_sale, self.limit_per_customer)
        state = ItemState(self.item, self.title, self.topic, self.price, self.stock, *details)
        return extended(state, self.attributes)


# Expose each extended attribute as a property of `Item`, so that the column encoder
# (`ledger/columns.py`) can read it by name like any other field.
for _attribute in ITEM_ATTRIBUTES:
    if _attribute.level >= EXTENDED_LEVEL:
        setattr(Item, _attribute.name, property(attrgetter(f"attributes.{_attribute.name}")))


def stored_attributes(plain: object) -> ItemAttributes:
    """Decode an item's extended attributes from a snapshot or data set. Raises Unsupported."""
    try:
        return NO_ITEM_ATTRIBUTES if plain == {} else msgspec.convert(plain, ItemAttributes)
    except msgspec.ValidationError:
        raise unsupported.unknown("item attributes", plain) from None
