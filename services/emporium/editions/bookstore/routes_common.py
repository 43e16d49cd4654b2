"""Request parsing and response formats that the bookstore's roles share."""

from collections.abc import Iterable, Mapping
from typing import Final

from flask import Response

from emporium.core.contracts.messages.catalog_requests import BUY, ItemView
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.rules.limits import ITEM_ID
from emporium.core.http.web import request_ids, web
from emporium.editions.bookstore import replies
from emporium.editions.money import cents_as_text

SUCCESS, FAILED = "Success", "Failed"
_ITEM_RULE: Final = "must be a book's item number, such as 1"


def book(view: ItemView) -> dict[str, object]:
    """Format a book for the response of `/lookup`."""
    return {
        "cost": cents_as_text(view.price),
        "item_number": view.item,
        "stock": view.stock,
        "title": view.title,
        "type": view.topic,
    }


def titles(views: Iterable[ItemView]) -> list[dict[str, object]]:
    """Format books for the response of `/search`."""
    return [{"item_number": view.item, "title": view.title} for view in views]


def item_number(value: object, field: str = "item_number") -> str:
    """Validate a book's item number from a request. Raises BadRequest."""
    return web.formed(field, value, ITEM_ID, _ITEM_RULE)


def purchase_of(number: object, query: Mapping[str, str], limits: web.Limits) -> Purchase:
    """Build the request to buy one book, with the caller's idempotency key or a new key. Raises
    BadRequest, TooMany."""
    item = item_number(number)
    request_id = request_ids.of_purchase(query, limits)
    return Purchase(item, 1, BUY, request_id, forwarded=False)


def unknown(request_id: str) -> Response:
    """The 503 response for a purchase whose outcome is unknown."""
    return replies.unknown(request_id).to_flask()
