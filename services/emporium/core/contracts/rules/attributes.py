"""The optional attributes of items and orders. docs/internals/extending.md shows how to add one.

Never rename, remove or retype a released attribute, or change its default. Stored records omit the
values that are at their default, so a new default would change their meaning.
"""

from typing import Annotated, Final

from emporium.core.contracts.rules.attribute_kinds import (
    About,
    Attributes,
    Balance,
    Balances,
    Count,
    Flag,
    Label,
    Number,
    Occupancy,
    Size,
    Switch,
    Tag,
    Time,
    Total,
    Uses,
    declared,
    extended_only,
)

EARLIER_SALES_LEVEL: Final = 6
"""The feature level from which a used item, such as a hall, tracks the tickets that were ordered
before the hall was added to their `uses`."""
OCCUPANCY_LEVEL: Final = 7
"""The feature level from which an item can have a `capacity`."""


class ItemAttributes(Attributes, frozen=True):
    """The attributes that an operator or the store sets on an item, besides its id, title, topic,
    price and stock."""

    on_sale: Annotated[Flag, About("whether the item can be bought", level=3)] = True
    limit_per_customer: Annotated[Count, About("maximum units per customer", level=3)] = 0
    uses: Annotated[
        Uses, About("the units of other items that each unit takes", level=5, ticket_label="Room")
    ] = ()
    sale_starts_at: Annotated[Time, About("when the sale starts", level=5, label="Sale starts")] = 0
    sale_ends_at: Annotated[Time, About("when the sale ends", level=5, label="Sale ends")] = 0
    deduct_earlier_sales: Annotated[
        Switch,
        About(
            "whether the item's stock also covers orders placed before other items used it", level=6
        ),
    ] = False
    uncounted_units: Annotated[
        Total, About("units that earlier orders need, but have not taken", level=6, given=False)
    ] = 0
    deducted_units: Annotated[
        Total, About("units that left the stock for earlier orders", level=6, given=False)
    ] = 0
    balances: Annotated[
        Balances, About("see `catalog/items/capacity.py`", level=6, given=False, shown=False)
    ] = ()
    if_revision: Annotated[
        Label, About("change the item only at this `revision` of /v1/sales", level=6, shown=False)
    ] = ""
    capacity: Annotated[
        Size,
        About(
            "the total units, such as a room's seats, instead of a stock",
            level=7,
            ticket_label="Own limit",
        ),
    ] = None
    occupied: Annotated[  # never stored: see `extended.shown_attributes`
        Occupancy, About("the held and confirmed units of a capacity", level=7, given=False)
    ] = None
    forgotten_balance: Annotated[
        Balance, About("see `catalog/items/capacity.py`", level=7, given=False, shown=False)
    ] = 0


class OrderAttributes(Attributes, frozen=True):
    """The attributes that a client sets on a cart, or that the store sets on an order."""

    customer: Annotated[Label, About("the customer's id", level=3)] = ""
    replaces: Annotated[Number, About("the order that this one replaces", level=5)] = 0
    replaces_request_id: Annotated[
        Label, About("the idempotency key of the replaced order", level=5, shown=False)
    ] = ""
    replaced_by: Annotated[Number, About("the order that replaced it", level=5, given=False)] = 0
    used: tuple[tuple[int, int, int], ...] = ()  # only in the ledger: see `used_items.py`
    require_on_sale: Annotated[
        Switch,
        About(
            "whether the lines that a replacement keeps need `on_sale`, as after a hold's expiry",
            level=7,
            shown=False,
        ),
    ] = False
    keep_deadline: Annotated[
        Switch,
        About("whether the replaced hold must be open, and is not extended", level=7, shown=False),
    ] = False
    reference: Annotated[Tag, About("your own opaque id for the order", level=8)] = ""


EDIT_ATTRIBUTES: Final = tuple(each for each in declared(ItemAttributes) if each.given)
SHOWN_ITEM_ATTRIBUTES: Final = tuple(each for each in declared(ItemAttributes) if each.shown)
ITEM_ATTRIBUTES: Final = tuple(each for each in EDIT_ATTRIBUTES if each.shown)
"""The attributes that an operator sets. EDIT_ATTRIBUTES adds an edit's precondition
(`if_revision`), and SHOWN_ITEM_ATTRIBUTES adds the counts that the store maintains."""
ITEM_KINDS: Final = {each.name: each.kind for each in ITEM_ATTRIBUTES}
REMOVALS: Final = {name: x.removal for name, x in ITEM_KINDS.items() if x.removal is not None}
"""The attributes that a change can remove, with the JSON value that removes each."""
ORDER_ATTRIBUTES: Final = tuple(each for each in declared(OrderAttributes) if each.shown)
CART_ATTRIBUTES: Final = tuple(each for each in declared(OrderAttributes) if each.given)
EXTENDED_ITEM_ATTRIBUTES: Final = extended_only(ITEM_ATTRIBUTES)
EXTENDED_SHOWN_ITEM_ATTRIBUTES: Final = extended_only(SHOWN_ITEM_ATTRIBUTES)
EXTENDED_ORDER_ATTRIBUTES: Final = extended_only(ORDER_ATTRIBUTES)
EXTENDED_CART_ATTRIBUTES: Final = extended_only(CART_ATTRIBUTES)
NO_ITEM_ATTRIBUTES: Final = ItemAttributes()
NO_ORDER_ATTRIBUTES: Final = OrderAttributes()


def is_room(capacity: int | None, uses: object) -> bool:
    """Whether an item with these attributes is a room: it has a capacity, and uses no other item.
    The capacity of a ticket is its own limit. An item with a stock is goods, even if it is free."""
    return capacity is not None and not uses
