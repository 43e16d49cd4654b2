"""Request parsing and responses that all roles of the `stocks` and `toys` editions share."""

import re
from collections.abc import Mapping
from typing import Any, Final

from flask import Blueprint, Response

from emporium.core.contracts.messages.catalog_requests import BUY
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.rules.limits import LAST_NUMBER, QUANTITY_LIMIT, TEXT_LIMIT
from emporium.core.http.web import request_ids, web
from emporium.core.http.web.nulls import without_nulls
from emporium.core.http.web.web import JSON, KEY_HEADER
from emporium.core.ops import errors
from emporium.editions.market import replies
from emporium.editions.market.dialects import Dialect, Reply

FORM: Final = "application/x-www-form-urlencoded"
NAMES: Final = ("name", "stock_name")
TYPES: Final = ("type", "trade_type")
NUMBERS: Final = ("order_number", "order_no")
MESSAGES: Final = (
    "set_leader,buy_qty,replicate_order,sync,append_entries,commit_entries,truncate_log"
)
"""The HTTP routes that the course designs use between replicas."""
LONGEST_NUMBER: Final = 18  # digits to parse; more than any order number has
_INTEGER: Final = re.compile(r"-?[0-9]+")


# --- requests ---


def body_fields(*known: str) -> Mapping[str, Any]:
    """Parse the request body as a JSON object or a form. JSON is also accepted without a
    Content-Type or with a form's Content-Type, because some programs send it that way. Raises
    BadRequest, and the errors for HTTP 413 and 415."""
    content = web.body(JSON, FORM, "")
    if not content.lstrip().startswith(b"{") and web.has_type(FORM):
        try:
            return web.form_fields(content, *known)
        except errors.BadRequest as error:
            if error.field != "query":
                raise
            text = "the body must be a JSON object or a form"
            raise errors.BadRequest("body", text) from None
    return without_nulls(web.json_fields(content, *known))


def one_of(given: Mapping[str, Any], names: tuple[str, ...]) -> tuple[str, Any]:
    """The name and value of a field that has several accepted `names`. The value is None if the
    field is absent. Raises BadRequest if two of the names have different values."""
    found = [name for name in names if name in given]
    if len({str(given[name]) for name in found}) > 1:
        raise errors.BadRequest(found[1], f"{' and '.join(found)} must be equal")
    return (found[0], given[found[0]]) if found else (names[0], None)


def item_name(given: Mapping[str, Any], usual: str) -> str:
    """Parse an item's name. The request may use any field in `NAMES`. Raises BadRequest. If the
    name is missing, the error asks for `usual`, the field that this dialect normally uses."""
    field, value = one_of(given, NAMES)
    if value is None:
        raise errors.BadRequest(usual, f"{usual} is required")
    return web.words(field, value, TEXT_LIMIT)


def quantity_of(given: Mapping[str, Any]) -> int:
    """Parse `quantity`, given as a number or a string of digits. Raises BadRequest."""
    return positive_integer(given, "quantity", QUANTITY_LIMIT)


def positive_integer(given: Mapping[str, Any], field: str, limit: int) -> int:
    """Parse a required integer from 1 to `limit`, given as a number or a string. Raises
    BadRequest."""
    value = given.get(field)
    if value is None:
        raise errors.BadRequest(field, f"{field} is required")
    read = web.whole_number if isinstance(value, str) else web.json_number
    return read(field, value, 1, limit)


def order_number(given: Mapping[str, Any]) -> int:
    """Parse an order number. Zero and negative numbers are accepted, and large numbers are capped
    at `LAST_NUMBER`. Raises BadRequest."""
    field, value = one_of(given, NUMBERS)
    if not value:
        raise errors.BadRequest(field, f"{field} is required")
    if not _INTEGER.fullmatch(value):
        raise errors.BadRequest(field, f"{field} must be an integer")
    return min(int(value[:LONGEST_NUMBER]), LAST_NUMBER)


def purchase_of(forms: Dialect, limits: web.Limits, in_path: str | None = None) -> Purchase:
    """The purchase that the request asks for. Raises BadRequest, TooMany, and the errors for 413
    and 415."""
    query = web.parameters("request_id")
    given = body_fields(*NAMES, *TYPES, "quantity")
    item = item_name(given, forms.body_field)
    if in_path not in (None, item):
        raise errors.BadRequest("name", "the path and the body must name the same item")
    field, side = one_of(given, TYPES)
    side = BUY if side is None else web.choice(field, str(side).lower(), forms.sides)
    quantity = quantity_of(given)
    return Purchase(item, quantity, side, request_ids.of_purchase(query, limits), forwarded=False)


# --- responses of Flask routes ---


def reply(told: Reply, headers: Mapping[str, str] | None = None) -> Response:
    """Convert a dialect's `Reply` to an uncacheable JSON response."""
    return replies.reply(told, headers).to_flask()


def purchased(
    forms: Dialect, purchase: Purchase, outcome: object, headers: Mapping[str, str]
) -> Response:
    """The response to a purchase. Raises Conflict, OutcomeUnknown."""
    return replies.purchased(forms, purchase, outcome, headers).to_flask()


def order_found(forms: Dialect, limits: web.Limits, answer: object, shown: str) -> Response:
    """The response to an order lookup. `shown` is the idempotency key that the caller presented.
    Raises NotServing, Unauthorized."""
    return replies.order_found(forms, limits, answer, shown).to_flask()


def key_header(purchase: Purchase) -> dict[str, str]:
    """The response header with the purchase's idempotency key."""
    return {KEY_HEADER: purchase.request_id}


def add_messages(routes: Blueprint) -> None:
    """Respond to the course designs' replica-to-replica routes with a 404 and an explanation."""

    @routes.route(f"/<any({MESSAGES}):message>", methods=["GET", "POST"])
    def explain(message: str) -> Response:
        raise errors.NotFound(
            f"{message} is an internal message between replicas, not a route;"
            " see docs/internals/protocols.md"
        )
