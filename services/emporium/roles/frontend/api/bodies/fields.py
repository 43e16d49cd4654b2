"""The request bodies and parameters of `/v1`. Validation and OpenAPI both derive from them."""

from dataclasses import replace
from typing import Annotated, Any, Final, Literal, TypeAlias

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from emporium.core.contracts.messages.catalog_requests import BUY, MOST_STOCK
from emporium.core.contracts.rules.attributes import (
    EDIT_ATTRIBUTES,
    EXTENDED_CART_ATTRIBUTES,
    ITEM_ATTRIBUTES,
)
from emporium.core.contracts.rules.limits import (
    ITEM_ID,
    LAST_NUMBER,
    LEVELS,
    LINEARIZABLE,
    LONGEST_TITLE,
    LONGEST_TOPIC,
    PRICE_LIMIT,
    QUANTITY_LIMIT,
    TEXT_LIMIT,
)
from emporium.core.contracts.rules.shop_limits import (
    MAX_CREATED_ITEMS,
    MAX_EDITED_ITEMS,
    MAX_HOLD_SECONDS,
    MAX_LINES,
)
from emporium.core.contracts.rules.text import NO_TEXT, PATTERN, RULE
from emporium.core.http.web import web
from emporium.core.http.web.validation import Parameter, string
from emporium.core.net.faults import MAXIMUM_DELAY_MS
from emporium.core.replication.settings import GROUP_SIZES
from emporium.roles.frontend.api.bodies.attribute_fields import with_fields
from emporium.roles.frontend.monitor.controls import GROUPS, OF_PROCESSES, OF_REPLICAS

MOST_PIECES: Final = 1_000
MOST_LISTED: Final = 1_000  # items per page; long strings can shorten a page
MOST_ORDERS: Final = 256
USUAL_ORDERS: Final = 50
MOST_CLIENTS: Final = 64
DELAY_MS: Final = 300
"""The default `ms` of an injected delay. It lies between the default heartbeat interval and the
default failure timeout."""
MOST_SCENARIOS: Final = 99
READING_MS: Final = 4_000
LONGEST_READING_MS: Final = 60_000
ITEM_PATTERN: Final = f"^{ITEM_ID.pattern}$"
REQUEST_ID_PATTERN: Final = f"^{web.ID_FORM.pattern}$"
_SPACES: Final = r" \xa0\u1680\u2000-\u200b\u202f\u205f\u3000\ufeff"
# Only new requests are held to this pattern, because stored titles may be blank.
_TITLE_PATTERN: Final = f"^[{_SPACES}]*[^{_SPACES}{NO_TEXT}][^{NO_TEXT}]*$"
_ITEM_RULE: Final = (
    "must be 1 to 64 characters from A-Z a-z 0-9 . _ -, starting with a letter or digit"
)

ItemId = Annotated[str, string(ITEM_PATTERN, _ITEM_RULE), Meta(title="ItemId")]
TopicName = Annotated[
    str,
    string(PATTERN, f"must be 1 to {LONGEST_TOPIC} characters, {RULE}"),
    Meta(title="TopicName", min_length=1, max_length=LONGEST_TOPIC),
]
Title = Annotated[
    str,
    string(_TITLE_PATTERN, f"must be 1 to {LONGEST_TITLE} characters, not only spaces, {RULE}"),
    Meta(min_length=1, max_length=LONGEST_TITLE),
]
ShortText = Annotated[
    str,
    string(PATTERN, f"must be at most {LONGEST_TOPIC} characters, {RULE}"),
    Meta(max_length=LONGEST_TOPIC),
]
Customer = Annotated[
    str,
    string(PATTERN, f"must be 1 to {TEXT_LIMIT} characters, {RULE}"),
    Meta(min_length=1, max_length=TEXT_LIMIT),
]
Price = Annotated[int, Meta(ge=0, le=PRICE_LIMIT)]
Stock = Annotated[int, Meta(ge=0, le=MOST_STOCK)]
Quantity = Annotated[int, Meta(ge=1, le=QUANTITY_LIMIT)]
Key = Annotated[str, string(REQUEST_ID_PATTERN, web.ID_RULE)]
ProcessName = Annotated[
    str,
    string("^(frontend|cache|catalog|order)-[0-9]{1,4}$", "must be a process name such as order-2"),
]
ReplicaId = Annotated[int, Meta(ge=0, le=max(GROUP_SIZES) - 1)]
# msgspec and the OpenAPI document read the literal, which a `type` statement would wrap.
Action: TypeAlias = Literal[OF_PROCESSES + OF_REPLICAS]  # type: ignore[valid-type]  # noqa: UP040


class Purchase(Struct, forbid_unknown_fields=True):
    """A request to buy or sell an item."""

    item: ItemId
    quantity: Annotated[int, Meta(ge=1, le=MOST_PIECES)]
    side: str = BUY  # the edition decides which values are allowed


class CartLine(Struct, forbid_unknown_fields=True):
    """An item to buy. If `price` is given, it must equal the current unit price in cents."""

    item: ItemId
    quantity: Quantity
    price: Price | UnsetType = UNSET


@with_fields(EXTENDED_CART_ATTRIBUTES, kw_only=True)
class _CartOptions(Struct, forbid_unknown_fields=True, kw_only=True):
    customer: Customer | UnsetType = UNSET
    hold_seconds: Annotated[int, Meta(ge=1, le=MAX_HOLD_SECONDS)] | UnsetType = UNSET
    side: Literal["buy"] = "buy"


class Cart(_CartOptions):
    """A request to buy all lines or none, or to hold them for `hold_seconds`. Lines of the same
    item are summed, and the quantity limit applies to the sum."""

    lines: Annotated[list[CartLine], Meta(min_length=1, max_length=MAX_LINES)]


class SingleItemCart(_CartOptions):
    """A cart with one line. It must have `customer`, `hold_seconds`, `reference` or `replaces`."""

    item: ItemId
    quantity: Quantity


class Cancellation(Struct, forbid_unknown_fields=True):
    """Options for cancelling an order. With `if_state`, the order is cancelled only in that state.
    For example, with `held`, a confirmed order stays confirmed and the response is 409."""

    if_state: Literal["held", "confirmed"] | UnsetType = UNSET


@with_fields(ITEM_ATTRIBUTES)
class NewItem(Struct, forbid_unknown_fields=True):
    """An item to create, with its price in cents. It needs either a `stock` or a `capacity`, unless
    it has `uses`: it then has no limit of its own, which a change sets as the capacity 999000000.
    An item with a capacity and without `uses` needs no price, and is then not on sale. The
    title defaults to the id."""

    item: ItemId
    price: Price
    stock: Stock | UnsetType = UNSET
    title: Title | UnsetType = UNSET
    topic: ShortText = ""


class NewItems(Struct, forbid_unknown_fields=True):
    """Items to create atomically. Their ids must be unique."""

    items: Annotated[list[NewItem], Meta(min_length=1, max_length=MAX_CREATED_ITEMS)]


@with_fields(EDIT_ATTRIBUTES, "unset")
class ItemChange(Struct, forbid_unknown_fields=True):
    """New values for an item, with the price in cents. Either `restock` adds to the available stock
    (negative to reduce it) or `stock` replaces it. If the item has a capacity, `restock` changes
    the capacity, and `stock` is rejected. To remove a value, set `uses` to `{}`,
    `limit_per_customer` to 0, or `capacity` or a sale time to `""`. Null never removes a value: it
    is rejected in those fields unless the item has none."""

    price: Price | UnsetType = UNSET
    restock: Annotated[int, Meta(ge=-QUANTITY_LIMIT, le=QUANTITY_LIMIT)] | UnsetType = UNSET
    stock: Stock | UnsetType = UNSET
    title: Title | UnsetType = UNSET
    topic: ShortText | UnsetType = UNSET


class BatchedItemChange(ItemChange, kw_only=True):
    """An ItemChange with the id of its item."""

    item: ItemId


class ItemChanges(Struct, forbid_unknown_fields=True):
    """Changes to apply atomically, at most one per item."""

    items: Annotated[list[BatchedItemChange], Meta(min_length=1, max_length=MAX_EDITED_ITEMS)]


class FaultRequest(Struct, forbid_unknown_fields=True):
    """A fault to inject or remove. `target` is required, except that `heal` defaults to all
    replicas. `from` is the other end of a `cut` or `delay`, and defaults to all processes. `ms` is
    the latency that `delay` adds to each message, or `slow-disk` to each write (at most 2,000)."""

    action: Action
    target: ProcessName | UnsetType = UNSET
    peer: ProcessName | UnsetType = msgspec.field(name="from", default=UNSET)
    ms: Annotated[int, Meta(ge=1, le=int(MAXIMUM_DELAY_MS))] = DELAY_MS


class ChosenLeader(Struct, forbid_unknown_fields=True):
    """The replica that is to become the leader."""

    id: ReplicaId


class Load(Struct, forbid_unknown_fields=True):
    """The number of simulated clients; 0 stops the load."""

    clients: Annotated[int, Meta(ge=0, le=MOST_CLIENTS)]


def _integer(low: int, high: int) -> Any:
    return Annotated[int, Meta(ge=low, le=high)]


ITEM: Final = Parameter[str]("item", "path", ItemId, "The item id")
TOPIC: Final = Parameter[str](
    "topic", "query", TopicName, "The topic, matched exactly; all topics by default"
)
SEARCH: Final = Parameter[str](
    "q",
    "query",
    ShortText,
    "Words that must all occur in the id, title or topic, ignoring case and accents",
)
CUSTOMER: Final = Parameter[str]("customer", "query", Customer, "Return this customer's orders")
READ: Final = Parameter[str](
    "read", "query", Literal[LEVELS], "The read consistency level", LINEARIZABLE
)
AFTER_ITEM: Final = Parameter[str](
    "after", "query", ItemId, "The `next` value of the previous page"
)
ITEM_LIMIT: Final = Parameter[int](
    "limit", "query", _integer(1, MOST_LISTED), "The maximum number of items"
)
KEY: Final = Parameter[str](web.KEY_HEADER, "header", Key, "The idempotency key")
KEY_IN_PATH: Final = replace(KEY, name="request_id", location="path")
KEY_IN_QUERY: Final = replace(KEY, name="request_id", location="query")
ORDER_NUMBER: Final = Parameter[int]("number", "path", _integer(1, LAST_NUMBER), "The order number")
AFTER_ORDER: Final = Parameter[int](
    "after", "query", _integer(0, LAST_NUMBER), "A page's `next`, or an order number", 0
)
BEFORE_ORDER: Final = Parameter[int](
    "before", "query", _integer(0, LAST_NUMBER), "A page's `next`, or an order number; 0 for none"
)
ORDER_LIMIT: Final = Parameter[int](
    "limit", "query", _integer(1, MOST_ORDERS), "The maximum number of orders", USUAL_ORDERS
)
ORDER_LIST_LIMIT: Final = replace(ORDER_LIMIT, default=MOST_ORDERS)
ROLE: Final = Parameter[str]("role", "path", Literal[GROUPS], "The replica group")
SCENARIO: Final = Parameter[int](
    "number", "path", _integer(1, MOST_SCENARIOS), "The scenario number"
)
STEP_DURATION: Final = Parameter[int](
    "reading_ms", "query", _integer(0, LONGEST_READING_MS), "The minimum time per step", READING_MS
)


def item(value: object, field: str = "item") -> str:
    """Validate an item id for an edition's route. Raises BadRequest, which names `field`."""
    return web.formed(field, value, ITEM_ID, _ITEM_RULE)
