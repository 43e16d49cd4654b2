"""The records of the ledger from feature level 3 on (PROTOCOL 6.1)."""

from typing import ClassVar, Final, Literal

from msgspec import Struct

from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.contracts.rules.attribute_kinds import level_of
from emporium.core.contracts.rules.attributes import (
    NO_ITEM_ATTRIBUTES,
    ItemAttributes,
    OrderAttributes,
)
from emporium.core.contracts.rules.transitions import transition
from emporium.core.replication.wire import Int64, Record

EVENTS_LEVEL: Final = 3
"""The feature level that adds events, carts, holds, and creating and editing items at run time."""

OrderStatus = Literal["held", "confirmed", "cancelled", "expired"]
HELD: Final = "held"
CONFIRMED: Final = "confirmed"
CANCELLED: Final = "cancelled"
EXPIRED: Final = "expired"
RELEASED: Final = (CANCELLED, EXPIRED)
"""The final states, in which an order's units are back in stock."""

ItemAction = Literal["baseline", "created", "changed"]
BASELINE: Final = "baseline"
CREATED: Final = "created"
CHANGED: Final = "changed"


class Part(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """An element of a record, encoded without a class name."""


class Line(Part, frozen=True):
    """One item of an order, with its unit price in cents. `customer_units` is the item's total
    quantity in all held and confirmed orders of the customer, just after this order was placed, was
    cancelled or expired."""

    item: str
    quantity: Int64
    price: Int64
    customer_units: Int64 = 0


class ItemState(Part, frozen=True):
    """An item at one position of the ledger. `limit_per_customer` is 0 without a limit."""

    item: str
    title: str
    topic: str
    price: Int64
    stock: Int64
    held: Int64 = 0
    on_sale: bool = True
    limit_per_customer: Int64 = 0


class ExtendedItemState(ItemState, frozen=True):
    """An ItemState with extended attributes."""

    attributes: ItemAttributes = NO_ITEM_ATTRIBUTES


class OrderChange(Record, frozen=True):
    """Order `number` entered `state`. `previous` is empty for a new order, `customer` is empty for
    an anonymous one, and `expires_at` is 0 unless it began as a hold."""

    number: Int64
    state: OrderStatus
    previous: Literal["", "held", "confirmed"]
    side: Literal["buy", "sell"]
    customer: str
    placed_at: Int64
    expires_at: Int64
    lines: tuple[Line, ...]

    @property
    def sign(self) -> int:
        """How the event changes the units in held and confirmed orders: 1 for a new order, -1 for a
        cancellation or an expiry, and 0 for the confirmation of a hold."""
        return transition(self.previous, self.state).ordered


class ExtendedOrderChange(OrderChange, frozen=True, tag="_ExtendedOrderChange"):
    """An OrderChange with extended attributes."""

    attributes: OrderAttributes

    @property
    def min_level(self) -> int:  # type: ignore[override]
        """The feature level that the attributes require."""
        return level_of(self.attributes)


class ItemBatch(Record, frozen=True):
    """An event with the values of items after they were created or changed. With the action
    `baseline`, it lists the items that existed before the first event, each with its stock before
    any sale."""

    action: ItemAction
    items: tuple[ItemState, ...]


class ExtendedItemBatch(ItemBatch, frozen=True, tag="_ExtendedItemBatch"):
    """An ItemBatch whose items have extended attributes."""

    items: tuple[ExtendedItemState, ...]

    @property
    def min_level(self) -> int:  # type: ignore[override]
        """The feature level that the attributes require."""
        return max(level_of(each.attributes) for each in self.items)


class ExpiredBatch(Record, frozen=True, tag="_ExpiredBatch"):
    """The holds `orders`, in ascending order, expired together and returned these `units` of each
    item. `customer_units` corrects the `Line.customer_units` of earlier rows that still included
    these holds. Each correction is (row number, item, new total) (PROTOCOL 6.3)."""

    min_level: ClassVar[int] = 5
    orders: tuple[Int64, ...]
    units: tuple[tuple[str, Int64], ...]
    customer_units: tuple[tuple[Int64, str, Int64], ...]


AnyChange = OrderChange | ItemBatch | ExtendedOrderChange | ExtendedItemBatch
RowChange = AnyChange | ExpiredBatch | ClockShifted


class LedgerEvent(Record, frozen=True):
    """One row of the ledger. `number` is its sequence number, and `orders` counts the orders up to
    and including it. `request_id` is the client's idempotency key, or a key that the store has
    derived (`ledger/event_keys.py`). `fingerprint` identifies the request, and is empty for a plain
    purchase and for a row with a derived key."""

    number: Int64
    request_id: str
    orders: Int64
    stamp: Int64
    fingerprint: str
    change: RowChange
    chain: str
