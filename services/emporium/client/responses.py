"""Distinguishes the store's own response to a request from any other response.

A status code proves nothing: a gateway that has lost its route also responds 404, perhaps after it
has delivered the purchase. The rule is in docs/selling/retries.md, "Settling an idempotency key".
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import unquote

from emporium.client._redaction import without_keys
from emporium.client.orders import BUY
from emporium.core.contracts.messages.no_route import NO_ROUTE

KEY_HEADER: Final = "Idempotency-Key"
PROBLEM_TYPE: Final = "urn:emporium:problem:"
SUCCESS: Final = (HTTPStatus.OK, HTTPStatus.CREATED)
MALFORMED_STATUSES: Final = (400, 403, 413, 415)
REJECTIONS: Final = {
    "not-found": 404,
    "out-of-stock": 409,
    "price-changed": 409,
    "customer-limit": 409,
    "customer-required": 409,
    "not-on-sale": 409,
    "hold-limit": 409,
    "order-state": 409,
    "conflict": 422,
}
"""The problem types that are a final outcome for an idempotency key, with their HTTP statuses."""

Shape = Mapping[str, type]
ITEM: Final[Shape] = {"item": str, "title": str, "topic": str, "price": int}
ORDER: Final[Shape] = {
    "number": int,
    "request_id": str,
    "item": str,
    "quantity": int,
    "side": str,
    "price": int,
}
CART: Final[Shape] = {"number": int, "side": str, "total": int, "state": str}
LINE: Final[Shape] = {"item": str, "quantity": int, "price": int}
EDITION_ERROR: Final[Shape] = {"code": int, "message": str}
DOCUMENTS: Final[Mapping[str, Shape]] = {
    "/v1/audit": {"items": list, "replicas": list},
    "/v1/cluster": {"edition": str},
    "/v1/cluster/history": {"changes": list},
    "/v1/openapi.json": {"openapi": str},
}


@dataclass(frozen=True, slots=True)
class HttpAnswer:
    """An HTTP response. `content` is its JSON body, {"csv": text} for a CSV body, or else {}."""

    status: int
    content: Any
    headers: Mapping[str, str]

    @property
    def cached(self) -> bool:
        """Whether the response came from a cache, without involving a catalog replica."""
        return _is_cached(self.headers)

    @property
    def body(self) -> dict[str, Any]:
        """The content when it is a JSON object, otherwise {}."""
        return self.content if isinstance(self.content, dict) else {}


def _is_cached(headers: Mapping[str, str]) -> bool:
    """Detect a cache hit from Cache-Status (RFC 9211) or, without it, from Server-Timing."""
    status = headers.get("Cache-Status", "")
    if status:
        return "hit" in status
    tiers = [part.split(";")[0].strip() for part in headers.get("Server-Timing", "").split(",")]
    return tiers != [""] and "catalog" not in tiers


def problem_of(answer: HttpAnswer) -> str:
    """The type of the store's problem document, such as `not-found`; empty for anything else."""
    kind = str(answer.body.get("type"))
    own = kind.startswith(PROBLEM_TYPE) and answer.body.get("status") == answer.status
    return kind.removeprefix(PROBLEM_TYPE) if own else ""


def detail_of(answer: HttpAnswer) -> str:
    """Return the message of an error response in the format of `/v1` or of an edition, or an empty
    string for any other response."""
    if problem_of(answer):
        return str(answer.body.get("detail", ""))
    error = answer.body.get("error")
    return str(answer.body["error"]["message"]) if _has_shape(error, EDITION_ERROR) else ""


def describe(answer: HttpAnswer) -> str:
    """Summarize a response for an error message, in one line that begins with its HTTP status."""
    if HTTPStatus.MULTIPLE_CHOICES <= answer.status < HTTPStatus.BAD_REQUEST:
        return f"{answer.status} redirect to {without_keys(answer.headers.get('Location', ''))!r}"
    content = (
        without_keys(str(answer.content))[:200] if answer.content else "without a JSON document"
    )
    return f"{answer.status} {detail_of(answer) if problem_of(answer) else content}"


def is_order(answer: HttpAnswer, request_id: str, purchase: Mapping[str, Any]) -> bool:
    """Whether the response to `POST /v1/orders` is the order for this key and request body."""
    expected = {"side": BUY, **purchase, "request_id": request_id}
    return (
        answer.status in SUCCESS
        and _is_any_order(answer.content)
        and _has_shape(answer.content, ORDER)
        and all(answer.body.get(name) == value for name, value in expected.items())
    )


def is_cart(answer: HttpAnswer, request_id: str, cart: Mapping[str, Any]) -> bool:
    """Like `is_order`, for a request with `lines`. The store sums repeated items."""
    return (
        answer.status in SUCCESS
        and _is_any_order(answer.content)
        and answer.body.get("request_id") == request_id
        and _quantities(answer.body["lines"]) == _quantities(cart["lines"])
    )


def _quantities(lines: Iterable[Mapping[str, Any]]) -> Counter[str]:
    quantities: Counter[str] = Counter()
    for line in lines:
        quantities[line["item"]] += line["quantity"]
    return quantities


def has_items(answer: HttpAnswer, path: str, request: Mapping[str, Any]) -> bool:
    """Whether the response lists exactly the items that `request` created or edited."""
    if path != "/v1/items":
        return is_about(answer, path)
    written: Any = answer.body.get("items") if "items" in request else [answer.body]
    requested = [each.get("item") for each in request.get("items", [request])]
    return _is_list_of(written, ITEM) and [each["item"] for each in written] == requested


def rejects_key(answer: HttpAnswer, request_id: str) -> bool:
    """Whether the store has finally rejected the request with this idempotency key, which proves
    that no earlier attempt succeeded."""
    return (
        did_nothing(answer)
        and REJECTIONS.get(problem_of(answer)) == answer.status
        and answer.body.get("request_id") == request_id
    )


def did_nothing(answer: HttpAnswer) -> bool:
    """Whether the store says that this one attempt had no effect."""
    return bool(problem_of(answer)) and answer.body.get("definite") is True


def is_invalid(answer: HttpAnswer) -> bool:
    """Whether the store rejects the request's form or credentials, so that a retry is useless."""
    unsupported = problem_of(answer) == "feature-not-enabled"
    return did_nothing(answer) and (answer.status in (*MALFORMED_STATUSES, 401) or unsupported)


def settles(answer: HttpAnswer, path: str, request_id: str, purchase: Mapping[str, Any]) -> bool:
    """Whether the response is the store's decision about a purchase, in `/v1` or in an edition."""
    if path.startswith("/v1/"):
        return is_order(answer, request_id, purchase) or rejects_key(answer, request_id)
    decided = answer.status in (HTTPStatus.OK, HTTPStatus.NOT_FOUND)
    readable = detail_of(answer) if "error" in answer.body else answer.content
    return decided and bool(readable) and answer.headers.get(KEY_HEADER) == request_id


def is_about(answer: HttpAnswer, path: str, *, any_route: bool = False) -> bool:
    """Whether the response is the store's document at this path, or its 4xx error about it.
    The store's "no such path" error is accepted only if `any_route` is set."""
    no_route = not any_route and detail_of(answer).startswith(NO_ROUTE)
    if answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR or no_route:
        return False
    if problem_of(answer):
        return True
    # The bodies of an edition's routes have no known shape, so only these headers show that such a
    # response comes from the store.
    marked = "X-Request-Id" in answer.headers or "Cache-Status" in answer.headers
    if answer.status != HTTPStatus.OK or "error" in answer.body:
        return marked and bool(detail_of(answer)) and not path.startswith("/v1/")
    fits = _fits_route(answer.body, path.partition("?")[0])
    return marked and bool(answer.content) if fits is None else fits


def _fits_route(body: Mapping[str, Any], route: str) -> bool | None:
    """Whether `body` has the shape that `route` returns, or None if that shape is not known
    here."""
    match unquote(route).split("/")[1:]:
        case ["v1", "items"]:
            return "next" in body and _is_list_of(body.get("items"), ITEM)
        case ["v1", "availability"]:
            return _is_list_of(body.get("items"), {"item": str, "available": int, "price": int})
        case ["v1", "items", item]:
            return _has_shape(body, ITEM) and body["item"] == item
        case ["v1", "orders" | "ledger"]:
            orders = body.get("orders")
            return "next" in body and isinstance(orders, list) and all(map(_is_any_order, orders))
        case ["v1", "events"]:
            is_page = _has_shape(body, {"events": list, "next": str})
            return is_page and all(map(_is_event, body["events"]))
        case ["v1", "orders", number]:
            return _is_any_order(body) and str(body["number"]) == number.lstrip("0")
        case ["v1", "purchases", request_id]:
            shape: Shape = {"number": int} if body.get("state") == "recorded" else {"state": str}
            return _has_shape(body, shape) and body.get("request_id") == request_id
        case _:
            return _has_shape(body, DOCUMENTS[route]) if route in DOCUMENTS else None


def _is_any_order(value: Any) -> bool:
    return _has_shape(value, CART) and _is_list_of(value.get("lines"), LINE)


def _is_event(value: Any) -> bool:
    if not _has_shape(value, {"type": str}) or "id" not in value:
        return False
    order, item = value.get("order"), value.get("item")
    return (not order or _is_any_order(order)) and (not item or _has_shape(item, ITEM))


def _has_shape(value: object, shape: Shape) -> bool:
    return isinstance(value, dict) and all(type(value.get(name)) is shape[name] for name in shape)


def _is_list_of(value: object, shape: Shape) -> bool:
    return isinstance(value, list) and all(_has_shape(each, shape) for each in value)
