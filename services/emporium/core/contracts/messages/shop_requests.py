"""Requests, responses and commands for carts, holds, item writes and the event feed."""

from typing import ClassVar, Final, Literal

from emporium.core.contracts.messages.catalog_requests import (
    REASONS,
    AnyOrder,
    ExtendedItemDetails,
    ItemDetails,
    Take,
    TakeRefused,
)
from emporium.core.contracts.messages.events import (
    EVENTS_LEVEL,
    AnyChange,
    ExtendedItemState,
    ItemState,
    OrderStatus,
    Part,
)
from emporium.core.contracts.messages.order_requests import PurchaseRefused
from emporium.core.contracts.rules.attribute_kinds import level_of
from emporium.core.contracts.rules.attributes import (
    NO_ITEM_ATTRIBUTES,
    NO_ORDER_ATTRIBUTES,
    ItemAttributes,
    OrderAttributes,
)
from emporium.core.contracts.rules.item_rules import ITEM_CHANGED
from emporium.core.replication.wire import Int64, Record

PRICE_CHANGED: Final = "price_changed"
CUSTOMER_LIMIT: Final = "customer_limit"
CUSTOMER_REQUIRED: Final = "customer_required"
NOT_ON_SALE: Final = "not_on_sale"
HOLD_LIMIT: Final = "hold_limit"
ITEM_EXISTS: Final = "item_exists"
ITEM_LIMIT: Final = "item_limit"
UNKNOWN_ORDER: Final = "unknown_order"
ORDER_STATE: Final = "order_state"
LINE_LIMIT: Final = "line_limit"
INVALID_ITEM: Final = "invalid_item"
ALL_REASONS: Final = (
    *REASONS,
    *(PRICE_CHANGED, CUSTOMER_LIMIT, CUSTOMER_REQUIRED, NOT_ON_SALE, HOLD_LIMIT),
    *(ITEM_EXISTS, ITEM_LIMIT),
    *(UNKNOWN_ORDER, ORDER_STATE, LINE_LIMIT, INVALID_ITEM),
    ITEM_CHANGED,
)
"""Snapshots store a reason as its index in this tuple, so add new reasons only at the end."""
TOO_EARLY, TOO_LATE = 1, 2
"""The `Rejection.value` for NOT_ON_SALE, if the order came before or after the sale window."""
ORDER_STATES: Final[tuple[OrderStatus, ...]] = ("held", "confirmed", "cancelled", "expired")
"""The `Rejection.value` for ORDER_STATE is the index of the order's state in this tuple."""
ANY_PRICE: Final = -1
BATCH_LEVEL: Final = 4
"""The feature level of `OrderBatch`."""


class ShopRecord(Record, frozen=True):
    """A request or command that needs feature level 3, from which the ledger stores events."""

    min_level: ClassVar[int] = EVENTS_LEVEL


class Rejection(Record, frozen=True):
    """The request changed nothing, and a retry with its key gets the same rejection. `line` is the
    position, from 0, of the offending line or item in the request, or -1. `value` is the available
    stock, the current price, or the limit that was reached, depending on `reason`."""

    reason: str
    line: Int64 = -1
    value: Int64 = 0


class ExplainedRejection(Rejection, frozen=True, tag="_ExplainedRejection"):
    """A rejection with the details that feature level 5 added. If the cause is an item that the
    ordered item uses, such as a ticket's hall, `item` names it, and `value` is its stock or limit.
    For an invalid item, `field` names the field and `rule` the constraint that it violates."""

    item: str = ""
    sale_starts_at: Int64 = 0
    sale_ends_at: Int64 = 0
    replaced_by: Int64 = 0
    field: str = ""
    rule: str = ""


class ExplainedTakeRefused(TakeRefused, frozen=True, tag="_ExplainedTakeRefused"):
    """A TakeRefused with the rejection's details."""

    rejection: ExplainedRejection


class ExplainedPurchaseRefused(PurchaseRefused, frozen=True, tag="_ExplainedPurchaseRefused"):
    """A PurchaseRefused with the rejection's details."""

    rejection: ExplainedRejection


# --- writes to the order group ---


class CartLine(Part, frozen=True):
    """A requested item. `price` is the unit price that the customer expects."""

    item: str
    quantity: Int64
    price: Int64 = ANY_PRICE


class PlaceOrder(ShopRecord, frozen=True):
    """Buy all lines or none, or hold them if `hold_seconds` is above 0. Responses: OrderResult,
    Rejection, PurchaseConflict."""

    request_id: str
    lines: tuple[CartLine, ...]
    customer: str = ""
    hold_seconds: Int64 = 0
    forwarded: bool = False


class ExtendedPlaceOrder(PlaceOrder, frozen=True, tag="_ExtendedPlaceOrder"):
    """A PlaceOrder with extended attributes."""

    attributes: OrderAttributes = NO_ORDER_ATTRIBUTES

    @property
    def min_level(self) -> int:  # type: ignore[override]
        """The feature level that the attributes require."""
        return level_of(self.attributes)


class SettleOrder(ShopRecord, frozen=True):
    """Confirm or cancel an order. The caller has checked access. A retry is harmless, because an
    order never enters a state twice. `request_id` is therefore not an idempotency key here, and
    only identifies the request in errors. Responses: OrderMissing, or OrderResult, whose order is
    in another state if the change is impossible."""

    request_id: str
    number: Int64
    state: Literal["confirmed", "cancelled"]
    forwarded: bool = False


class ConditionalSettle(SettleOrder, frozen=True, tag="_ConditionalSettle"):
    """A SettleOrder that changes the order only if its current state is `if_state`."""

    min_level: ClassVar[int] = 5
    if_state: Literal["held", "confirmed"] = "held"


class KeyedConfirmation(SettleOrder, frozen=True):
    """A confirmation that proves ownership. The response is OrderMissing unless the order's
    idempotency key is `order_key` and, with `carts_only`, the order is a cart."""

    min_level: ClassVar[int] = 6
    order_key: str = ""
    carts_only: bool = False


class OrderResult(Record, frozen=True):
    """An order in its current state. `sequence` and `chain` are the number and hash of the ledger
    row that set this state. `repeated` is true if the request changed nothing."""

    order: AnyOrder
    repeated: bool
    sequence: Int64
    chain: str


# --- reads from the order group ---


class ListOrders(ShopRecord, frozen=True):
    """Read up to `limit` orders with numbers above `after`, optionally of one customer. Their
    states are linearizable unless `read` is `local`. Response: OrderList."""

    after: Int64
    limit: Int64
    read: str
    customer: str = ""
    forwarded: bool = False


class OrderList(Record, frozen=True):
    """Orders by ascending number. A page of large orders may have fewer orders than requested, so
    only `more` tells whether another page follows. `watermark` is the number of the store's newest
    order."""

    orders: tuple[AnyOrder, ...]
    more: bool
    watermark: Int64


class ReadFeed(ShopRecord, frozen=True):
    """Read the feed after the cursor (`position`, `chain`), linearizably. Position 0 is the start.
    Responses: FeedPage, CursorInvalid."""

    position: Int64
    chain: str
    forwarded: bool = False


class FeedEntry(Part, frozen=True):
    """One ledger row in the event feed, without its idempotency key. `stamp` is 0 for the rows that
    list a new store's initial items. Holds that expired together have an entry each, at the same
    position."""

    position: Int64
    stamp: Int64
    change: AnyChange


class FeedPage(Record, frozen=True):
    """Consecutive entries and the cursor after them. `length` is the feed's last position."""

    entries: tuple[FeedEntry, ...]
    position: Int64
    chain: str
    length: Int64


class CursorInvalid(Record, frozen=True):
    """The cursor belongs to another history, such as the one before a restore."""


class AwaitFeed(ShopRecord, frozen=True):
    """Wait up to `wait_ms` until this replica's feed no longer ends at `length`. Response:
    LedgerLength, which may be stale."""

    length: Int64
    wait_ms: Int64


# --- requests to the catalog ---


class CreateItems(ShopRecord, frozen=True):
    """Create all items or none. Responses: ItemsWritten, Rejection, TakeConflict."""

    request_id: str
    items: tuple[ItemState, ...]


class ExtendedCreateItems(CreateItems, frozen=True, tag="_ExtendedCreateItems"):
    """A CreateItems whose items have extended attributes."""

    items: tuple[ExtendedItemState, ...]

    @property
    def min_level(self) -> int:  # type: ignore[override]
        """The feature level that the attributes require."""
        return max([level_of(each.attributes) for each in self.items], default=EVENTS_LEVEL)


class ItemEdit(Part, frozen=True):
    """New values for an item; None keeps a value. `restock` adds to the available stock, and
    `stock` replaces it. A `limit_per_customer` of 0 removes the limit."""

    item: str
    title: str | None = None
    topic: str | None = None
    price: Int64 | None = None
    restock: Int64 | None = None
    stock: Int64 | None = None
    on_sale: bool | None = None
    limit_per_customer: Int64 | None = None


class ExtendedItemEdit(ItemEdit, frozen=True):
    """An ItemEdit that sets extended attributes."""

    attributes: ItemAttributes = NO_ITEM_ATTRIBUTES
    # The attributes that the edit sets. `attributes` alone cannot distinguish an unchanged
    # attribute from one that is reset to its default.
    names: tuple[str, ...] = ()


class EditItems(ShopRecord, frozen=True):
    """Change all items or none. Responses: ItemsWritten, Rejection, TakeConflict."""

    request_id: str
    items: tuple[ItemEdit, ...]


class ExtendedEditItems(EditItems, frozen=True, tag="_ExtendedEditItems"):
    """An EditItems that sets extended attributes."""

    items: tuple[ExtendedItemEdit, ...]

    @property
    def min_level(self) -> int:  # type: ignore[override]
        """The feature level that the attributes require."""
        needed = [level_of(each.attributes, each.names) for each in self.items]
        return max(needed, default=EVENTS_LEVEL)


_ItemWrite = CreateItems | EditItems | ExtendedCreateItems | ExtendedEditItems


class ForwardItems(ShopRecord, frozen=True):
    """An item write that a follower forwards. The receiver does not forward it again."""

    write: _ItemWrite


class ItemsWritten(Record, frozen=True):
    """The items as the request left them. `repeated` is true for a retry."""

    items: tuple[ItemDetails | ExtendedItemDetails, ...]
    repeated: bool


class SearchItems(ShopRecord, frozen=True):
    """Like QueryTopic, for items whose id, title or topic contain every word of `text`, ignoring
    case and accents. Response: ItemList."""

    text: str
    topic: str
    read: str
    after: str = ""
    limit: Int64 = 0


class SubmitOrder(ShopRecord, frozen=True):
    """A write in the catalog's log, and the message with which 0.8.0 pushes it. As with TakeStock,
    the outcome is TakeFenced if its group or epoch is outdated, or its deadline has passed."""

    number: Int64
    request: PlaceOrder | SettleOrder | ExtendedPlaceOrder | ConditionalSettle | KeyedConfirmation
    order_group: str
    order_epoch: Int64
    deadline_stamp: Int64


# --- commands in the catalog's log ---


class OrderCommand(ShopRecord, frozen=True):
    """The log command for SubmitOrder."""

    submitted: SubmitOrder
    stamp: Int64


class OrderBatch(Record, frozen=True):
    """Commands that one log entry applies in sequence. Its outcome is a tuple of their outcomes."""

    min_level: ClassVar[int] = BATCH_LEVEL
    commands: tuple[Take | OrderCommand, ...]


class ItemCommand(ShopRecord, frozen=True):
    """The log command for CreateItems or EditItems."""

    request: _ItemWrite
    stamp: Int64


class ExpireHolds(ShopRecord, frozen=True):
    """Expire a bounded number of the holds that are due at `stamp`."""

    stamp: Int64
