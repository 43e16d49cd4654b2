"""The paths, request fields and response fields with which customers use each edition.

Editions that are not in `SHOPS` use `/v1`. These include the bookstore, whose own `/buy` returns no
order number. The course designs (`up --like`) use different names for the same response fields.
`read_answer` accepts all of them, so a caller only needs to know the edition.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

from emporium.client.responses import HttpAnswer


@dataclass(frozen=True, slots=True)
class Shop:
    """An edition's routes: GET {items}NAME, POST {orders} and GET {orders}/NUMBER. `name` and
    `side` are the field names in a purchase. If `side` is empty, customers can only buy."""

    items: str
    orders: str
    name: str
    side: str = ""


V1 = Shop("/v1/items/", "/v1/orders", "item")
SHOPS = {
    "stocks": Shop("/stocks/", "/orders", "name", "type"),
    "toys": Shop("/products/", "/orders", "name"),
}


def shop_of(edition: str) -> Shop:
    """The routes of an edition, by default those of `/v1`."""
    return SHOPS.get(edition, V1)


FIELDS = {
    "number": ("number", "order_number", "transaction_number", "order_no"),
    "name": ("name", "item", "stock_name"),
    "side": ("type", "side", "trade_type"),
    "quantity": ("quantity", "stock"),
}
"""Each field's canonical name, and the names that it has in the editions' responses."""


def read_answer(answer: HttpAnswer) -> tuple[int, dict[str, Any]]:
    """A response's status, and its fields under their canonical names. An error code in the body
    overrides the HTTP status. A body that is a bare value is the number of a new order."""
    content = answer.content
    if not isinstance(content, Mapping):
        return answer.status, {"number": content}
    error = content.get("error")
    if isinstance(error, Mapping):
        return int(error.get("code", answer.status)), {}
    data = content.get("data", content)
    if not isinstance(data, Mapping) or answer.status >= HTTPStatus.BAD_REQUEST:
        return answer.status, {}
    found = {ours: data[name] for ours, names in FIELDS.items() for name in names if name in data}
    return answer.status, found
