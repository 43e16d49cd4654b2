"""The optional attributes of items and orders. docs/EXTENDING.md shows how to add one.

Never rename, remove or retype a released attribute, or change its default: records omit defaults.
"""

from __future__ import annotations

from typing import Annotated, Final

from emporium.contracts._attribute_kinds import (
    About,
    Attributes,
    Count,
    Flag,
    Label,
    declared,
    later,
)


class ItemAttributes(Attributes, frozen=True):
    """What an operator may set on an item, besides its texts, price and stock."""

    on_sale: Annotated[Flag, About("whether it can be bought", level=3)] = True
    limit_per_customer: Annotated[Count, About("maximum units per customer", level=3)] = 0


class OrderAttributes(Attributes, frozen=True):
    """What a client may attach to a cart. It stays with the order."""

    customer: Annotated[Label, About("the customer's id", level=3)] = ""


ITEM_ATTRIBUTES: Final = declared(ItemAttributes)
ORDER_ATTRIBUTES: Final = declared(OrderAttributes)
LATER_ITEM_ATTRIBUTES: Final = later(ItemAttributes)
LATER_ORDER_ATTRIBUTES: Final = later(OrderAttributes)
NO_ITEM_ATTRIBUTES: Final = ItemAttributes()
NO_ORDER_ATTRIBUTES: Final = OrderAttributes()
