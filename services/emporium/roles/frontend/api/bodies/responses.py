"""The response bodies of `/v1`, apart from the cluster's state (`cluster_responses.py`).

Class names, docstrings and descriptions are published in the OpenAPI document.
"""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from emporium.core.contracts.messages.events import OrderStatus
from emporium.core.contracts.rules.attributes import (
    EXTENDED_ORDER_ATTRIBUTES,
    EXTENDED_SHOWN_ITEM_ATTRIBUTES,
)
from emporium.core.http.web.documents import SCOPE
from emporium.roles.frontend.api.bodies.attribute_fields import with_fields
from emporium.roles.frontend.api.bodies.fields import Action, ReplicaId

Cents = Annotated[int, Meta(ge=0, description="The unit price in cents")]
Timestamp = Annotated[str, Meta(extra_json_schema={"format": "date-time"})]
RoomFlag = Annotated[
    bool, Meta(description="Whether an item with a capacity has no `uses`; absent without one")
]
Conclusion = Annotated[bool | None, Meta(description="null if the comparison was inconclusive")]


@with_fields(EXTENDED_SHOWN_ITEM_ATTRIBUTES, "response")
class Item(Struct):
    """An item, as of the catalog's log index `commit_index`. `stock` can be bought now, and
    excludes the `held` units. It and `capacity` are null if only `uses` limits the item."""

    item: str
    title: str
    topic: str
    price: Cents
    stock: Annotated[int, Meta(ge=0)] | None
    commit_index: int
    held: Annotated[int, Meta(ge=0)]
    on_sale: bool
    limit_per_customer: int | None
    is_room: RoomFlag | UnsetType = UNSET


class WrittenItems(Struct):
    """The items that a batch request created or edited, with their values after the write."""

    items: list[Item]


class ItemList(Struct):
    """A page of items. `next` is the `after` value for the next page, or null on the last page."""

    items: list[Item]
    topic: str | None
    commit_index: int
    next: str | None


class OrderLine(Struct):
    """One item of an order."""

    item: str
    quantity: int
    price: Cents


@with_fields(EXTENDED_ORDER_ATTRIBUTES, "response")
class Order(Struct):
    """An order. `item`, `quantity` and `price` repeat its only line; with several lines they are
    "", the sum of the quantities, and 0. `request_id` is its idempotency key. A caller who may not
    see the key or the customer gets "" as `request_id` and null as `customer`."""

    number: int
    item: str
    quantity: int
    side: str
    price: Cents
    request_id: str
    committed_at: Timestamp
    lines: list[OrderLine]
    total: Annotated[int, Meta(ge=0, description="The sum of all lines in cents")]
    customer: str | None
    expires_at: Timestamp | None
    state: OrderStatus


class OrderPage(Struct):
    """A page of orders, oldest first. `watermark` is the highest order number. `next` is the
    `after` value for the next page at the same instant, or null. It is not an order number."""

    orders: list[Order]
    watermark: int
    next: int | None
    at: str | UnsetType = UNSET


class LedgerPage(Struct):
    """A page of orders, newest first. `next` is the `before` value for the next page, or null."""

    orders: list[Order]
    next: int | None
    at: str | UnsetType = UNSET


class PurchaseState(Struct):
    """The outcome of an idempotency key, with the order `number` or the rejection's `reason`."""

    request_id: str
    state: Annotated[str, Meta(extra_json_schema={"enum": ["recorded", "refused", "unknown"]})]
    number: int | UnsetType = UNSET
    reason: str | UnsetType = UNSET


class AuditedItem(Struct, gc=False):
    """An item's stock movements. `good` means that first + restocked + sold - bought = stock.
    `first` is the initial stock. `bought` counts the units that customers bought, including the
    `held` units, and `sold` counts the units that customers sold to the store. If the item has a
    capacity, `good` also requires that stock = max(0, capacity - occupied). For such an item,
    `restocked` includes the stock corrections made when a change of `uses` moved existing orders to
    or from this item."""

    item: str
    first: int
    restocked: int
    bought: int
    sold: int
    stock: int
    good: bool
    held: int
    capacity: int | UnsetType = UNSET
    occupied: int | UnsetType = UNSET


class AuditedReplica(Struct):
    """A replica's state digest at a log index; both are null if it did not respond. `equal` says
    whether the other replicas have the same digest at that index."""

    role: str
    id: int
    index: int | None
    digest: str | None
    equal: Conclusion


class Audit(Struct):
    """The result of comparing the replicas with each other, and the stock with the orders. It
    covers all `item_count` items, even if `items` lists only one page of them. `next` is null on
    the last page."""

    items: list[AuditedItem]
    replicas: list[AuditedReplica]
    replicas_equal: Conclusion
    good: Conclusion
    item_count: int
    next: str | None


class Fault(Struct):
    """An accepted action. `done` is false if this frontend is about to kill or pause itself."""

    action: Action
    done: bool


class LeaderOfGroup(Struct):
    """A group's leader and its epoch."""

    role: str
    id: ReplicaId
    epoch: int


class UpgradeStatus(Struct):
    """The store's feature level, the newest level of this release, and the processes that prevent
    an upgrade to that level. `feature_level` is null if no catalog replica is reachable."""

    feature_level: int | None
    supported_feature_level: int
    outdated: tuple[str, ...]
    unreachable: tuple[str, ...]


class Scenario(Struct):
    """A guided failure scenario. It is `playable` in a store that was started with `emporium up`
    and has the replicas that it needs. Otherwise `reason` says what it requires."""

    number: int
    name: str
    teaches: str
    playable: bool
    reason: str


class Played(Struct):
    """The scenario that has started."""

    number: int


class Access(Struct):
    """The role of the caller's `token` (read, sell, manage or operator) and its `name`. Both are
    null without a valid token. A shared token is named after its role."""

    token: str | None
    name: str | None = None


class Problem(Struct):
    """An error (RFC 9457). `definite` is true if this request certainly had no effect. It says
    nothing about earlier attempts with the same idempotency key."""

    type: str
    title: str
    status: int
    detail: str
    definite: bool
    scope: Annotated[str, Meta(extra_json_schema={"const": SCOPE})]
    field: str | UnsetType = UNSET
    request_id: str | UnsetType = UNSET
    hint: int | UnsetType = UNSET
    epoch: int | UnsetType = UNSET
    reason: str | UnsetType = UNSET
    line: Annotated[int, Meta(description="The rejected line or item, from 0")] | UnsetType = UNSET
    item: str | UnsetType = UNSET
    available: int | UnsetType = UNSET
    price: Cents | UnsetType = UNSET
    limit: int | UnsetType = UNSET
    state: OrderStatus | UnsetType = UNSET
    replaced_by: int | UnsetType = UNSET
    sale_starts_at: Timestamp | UnsetType = UNSET
    sale_ends_at: Timestamp | UnsetType = UNSET
