"""Converts ledger entries to the feed's response bodies.

Class names and docstrings are published in the OpenAPI document.
"""

from collections.abc import Iterator
from itertools import groupby
from typing import Annotated, Final, Literal

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from emporium.core.contracts.messages.events import CHANGED, ItemState, OrderChange, OrderStatus
from emporium.core.contracts.messages.shop_requests import FeedEntry, FeedPage
from emporium.core.contracts.rules.attributes import (
    EXTENDED_ORDER_ATTRIBUTES,
    EXTENDED_SHOWN_ITEM_ATTRIBUTES,
)
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.contracts.rules.used_items import as_ordered, used_lines
from emporium.roles.frontend.api.bodies.attribute_fields import filled, with_fields
from emporium.roles.frontend.api.bodies.representations import expiry, timestamp, total_of
from emporium.roles.frontend.api.bodies.responses import Cents, OrderLine, Timestamp
from emporium.roles.frontend.events.cursors import Cursor

TYPES: Final = (
    *("order.held", "order.confirmed", "order.cancelled", "order.expired", "order.replaced"),
    *("item.created", "item.changed"),
)


class UsedUnits(Struct):
    """The units of an item that an order's lines took through their `uses`."""

    item: str
    quantity: int


@with_fields(EXTENDED_ORDER_ATTRIBUTES, "response")
class EventOrder(Struct):
    """An order as the event left it, without its idempotency key. `lines` has the ordered items.
    An order with one line also has that line's `item`, `quantity` and `price`."""

    number: int
    lines: list[OrderLine]
    used: list[UsedUnits]
    total: int
    state: OrderStatus
    expires_at: Timestamp | None
    committed_at: Timestamp
    side: str
    customer: str | None
    item: str | UnsetType = UNSET
    quantity: int | UnsetType = UNSET
    price: Cents | UnsetType = UNSET


@with_fields(EXTENDED_SHOWN_ITEM_ATTRIBUTES, "response")
class EventItem(Struct):
    """An item as the event left it. `stock` and `held` are absolute values. `stock` and
    `capacity` are null if only `uses` limits the item."""

    item: str
    title: str
    topic: str
    price: Cents
    stock: int | None
    held: int
    on_sale: bool
    limit_per_customer: int | None


class Event(Struct):
    """A change to one `order` or `item`. `previous_state` is null for a new order, and `at` is
    null for the items that a store started with."""

    id: str
    type: Annotated[str, Meta(extra_json_schema={"enum": list(TYPES)})]
    at: Timestamp | None
    previous_state: Literal["held", "confirmed"] | UnsetType | None = UNSET
    order: EventOrder | UnsetType = UNSET
    item: EventItem | UnsetType = UNSET


class EventPage(Struct):
    """Consecutive events, oldest first. `next` is the `after` value for the next request."""

    events: list[Event]
    next: str


def has_events(page: FeedPage) -> bool:
    """Whether the response would contain events. A nonempty page can have no events: in a store
    that started without items, the ledger entry that lists the initial items produces none."""
    return any(isinstance(each.change, OrderChange) or each.change.items for each in page.entries)


def cursor_after(page: FeedPage) -> Cursor:
    """Return the cursor from which to read the events that follow `page`."""
    return Cursor(page.position, page.chain) if page.position else Cursor()


def encode(page: FeedPage) -> bytes:
    """Encode a page of ledger entries as the JSON body of `GET /v1/events`."""
    events = [
        event
        for _, row in groupby(page.entries, lambda entry: entry.position)
        for place, entry in enumerate(row)
        for event in _events(entry, place)
    ]
    return msgspec.json.encode(EventPage(events, str(cursor_after(page)))) + b"\n"


def type_of(change: OrderChange) -> str:
    """The type of an order's event. A replacement has its own type, because consumers refund an
    order that was cancelled."""
    return "order.replaced" if order_attributes(change).replaced_by else f"order.{change.state}"


def _events(entry: FeedEntry, place: int) -> Iterator[Event]:
    change, at = entry.change, timestamp(entry.stamp) if entry.stamp else None
    # The timestamp keeps event ids unique when a restored store reuses positions.
    prefix = f"{entry.position}.{entry.stamp:x}"
    if isinstance(change, OrderChange):
        previous = change.previous or None
        yield Event(f"{prefix}.{place}", type_of(change), at, previous, _order(change))
    else:
        kind = "item.changed" if change.action == CHANGED else "item.created"
        for index, item in enumerate(change.items):
            yield Event(f"{prefix}.{index}", kind, at, item=_item(item))


def _order(change: OrderChange) -> EventOrder:
    ordered = as_ordered(change).lines
    lines = [OrderLine(line.item, line.quantity, line.price) for line in ordered]
    order = EventOrder(
        number=change.number,
        lines=lines,
        used=[UsedUnits(line.item, line.quantity) for line in used_lines(change)],
        total=total_of(ordered),
        state=change.state,
        expires_at=expiry(change.state, change.expires_at),
        committed_at=timestamp(change.placed_at),
        side=change.side,
        customer=change.customer or None,
    )
    if len(lines) == 1:
        order.item, order.quantity, order.price = lines[0].item, lines[0].quantity, lines[0].price
    return filled(order, change)


def _item(item: ItemState) -> EventItem:
    base = (item.item, item.title, item.topic, item.price, item.stock, item.held)
    return filled(EventItem(*base, item.on_sale, item.limit_per_customer or None), item)
