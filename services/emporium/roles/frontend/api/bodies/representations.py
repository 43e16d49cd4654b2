"""Converts items and orders to their `/v1` response bodies."""

from collections.abc import Iterable
from functools import lru_cache

from emporium.core.contracts.messages.catalog_requests import ItemDetails, ItemView, Sale
from emporium.core.contracts.messages.events import EXPIRED, HELD, Line
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.attributes import ItemAttributes, is_room
from emporium.core.contracts.rules.extended import extension
from emporium.core.contracts.rules.plain_purchases import as_order
from emporium.roles.frontend.api.bodies import responses
from emporium.roles.frontend.api.bodies.attribute_fields import filled


@lru_cache(64)  # orders that were committed in one batch have the same timestamp
def timestamp(stamp_ms: int) -> str:
    """A cluster time in RFC 3339 format."""
    return time_text(stamp_ms)


def expiry(state: str, expires_at: int) -> str | None:
    """Format an order's expiry time. Returns None unless the order is held or has expired."""
    return timestamp(expires_at) if state in (HELD, EXPIRED) else None


def lines_of(lines: Iterable[Line]) -> list[responses.OrderLine]:
    """Convert an order's lines to the `lines` field of its response body."""
    return [responses.OrderLine(line.item, line.quantity, line.price) for line in lines]


def total_of(lines: Iterable[Line]) -> int:
    """An order's `total` in cents."""
    return sum([line.quantity * line.price for line in lines])


def item_of(view: ItemView) -> responses.Item:
    """The response body for an item."""
    base = (view.item, view.title, view.topic, view.price, view.stock, view.commit_index)
    if isinstance(view, ItemDetails):
        item = responses.Item(*base, view.held, view.on_sale, view.limit_per_customer or None)
        rules = extension(view)
        if isinstance(rules, ItemAttributes) and rules.capacity is not None:
            item.is_room = is_room(rules.capacity, rules.uses)
        return filled(item, view)
    return responses.Item(*base, held=0, on_sale=True, limit_per_customer=None)


def order_of(sale: Sale) -> responses.Order:
    """The response body for an order, including the secret fields that `order_access.Viewer` hides.
    A bare `Sale` is shown as confirmed, so read its state first (`OrderReader.current`)."""
    order = as_order(sale)
    lines = order.lines
    # Clients of earlier releases expect `item`, `quantity` and `price` in every order of a list, so
    # an order with several lines gets summary values.
    summary = lines[0] if len(lines) == 1 else Line("", sum(line.quantity for line in lines), 0)
    body = responses.Order(
        number=sale.number,
        item=summary.item,
        quantity=summary.quantity,
        side=sale.side,
        price=summary.price,
        request_id=sale.request_id,
        committed_at=timestamp(sale.stamp),
        lines=lines_of(lines),
        total=total_of(lines),
        customer=order.customer or None,
        expires_at=expiry(order.state, order.expires_at),
        state=order.state,
    )
    return filled(body, order)
