"""The responses of the `stocks` and `toys` editions. They need no Flask context."""

from collections.abc import Mapping
from typing import Final

from emporium.core.contracts.messages.order_requests import (
    OrderFound,
    OrderMissing,
    OrderRecorded,
    Purchase,
    PurchaseConflict,
    PurchaseRefused,
)
from emporium.core.http.web import access, request_ids, web
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.ops import errors
from emporium.editions.market import dialects
from emporium.editions.market.dialects import ORDER, Dialect, with_lines

HTML: Final = ("Content-Type", "text/html; charset=utf-8")


def reply(dialect_reply: dialects.Reply, headers: Mapping[str, str] | None = None) -> Reply:
    """Convert a dialect's status and value to an uncacheable JSON response."""
    status, value = dialect_reply
    return json_reply(value, status, {"Cache-Control": "no-store", **(headers or {})})


def purchased(
    forms: Dialect, purchase: Purchase, outcome: object, headers: Mapping[str, str]
) -> Reply:
    """The response to a purchase. Raises Conflict, OutcomeUnknown."""
    match outcome:
        case OrderRecorded(sale=sale):
            placed = forms.placed(sale.number)
            if isinstance(placed, str):
                return Reply(200, [HTML, *headers.items()], placed.encode())
            return reply((200, placed), headers)
        case PurchaseRefused(reason=reason):
            return reply(forms.rejection(reason), headers)
        case PurchaseConflict():
            raise errors.Conflict
        case _:
            raise errors.OutcomeUnknown(purchase.request_id)


def order_found(forms: Dialect, limits: web.Limits, answer: object, shown: str) -> Reply:
    """The response to an order lookup. `shown` is the idempotency key that the caller presented.
    Raises NotServing, Unauthorized."""
    if shown and limits.orders_private:
        access.reject_invalid_token(limits)
    match answer:
        case OrderFound(sale=sale) if request_ids.may_read(limits, shown, sale.request_id):
            return reply((200, with_lines(forms.order(sale), sale)))
        case OrderFound() | OrderMissing():
            return reply(forms.missing[ORDER])
        case _:
            raise errors.NotServing("unexpected response from the order replica")
