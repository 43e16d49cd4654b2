"""A client of the store over HTTP: `emporium.Client`.

It knows all frontends, stays with one, and goes on to the next when that one doesn't answer or
can't serve. A purchase keeps its request id over all tries, so that a retry never buys twice. Use
one client in each thread.

    StoreError
    └── NoAnswerError      no frontend answered within the deadline (reads and changes)
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from typing import Any, Literal
from urllib.parse import quote, urlencode

from emporium.client import responses
from emporium.client.frontends import (
    ANSWER_TIMEOUT_S,
    CONNECT_TIMEOUT_S,
    DEADLINE_S,
    MAX_RETRY_AFTER_S,
    PAUSE_S,
    FrontendPool,
)
from emporium.client.orders import BUY, Order
from emporium.client.responses import KEY_HEADER, HttpAnswer
from emporium.ops.random_ids import new_request_id

__all__ = [
    "ANSWER_TIMEOUT_S",
    "CONNECT_TIMEOUT_S",
    "DEADLINE_S",
    "KEY_HEADER",
    "MAX_RETRY_AFTER_S",
    "PAUSE_S",
    "Client",
    "HttpAnswer",
    "NoAnswerError",
    "PurchaseOutcome",
    "ReadItem",
    "ReadLevel",
    "Recorded",
    "Refused",
    "StoreError",
    "Unknown",
]

ReadLevel = Literal["linearizable", "primary", "local"]
"""Whose state a read shows: docs/API.md, "Read levels"."""


class StoreError(Exception):
    """The store gave no usable answer."""


class NoAnswerError(StoreError):
    """No frontend answered within the deadline; the text has the last reason."""


@dataclass(frozen=True, slots=True)
class Recorded:
    """A purchase that happened. `repeated`: the store had it already under this request id. `price`
    is that of one piece, in cents."""

    request_id: str
    number: int  # 0 where the answer has none (the bookstore's /buy), as the price
    item: str
    quantity: int
    side: str
    repeated: bool
    price: int = 0


@dataclass(frozen=True, slots=True)
class Refused:
    """A purchase that surely didn't happen: out_of_stock, unknown_item, conflict, malformed."""

    request_id: str
    reason: str


@dataclass(frozen=True, slots=True)
class Unknown:
    """A purchase without a definite answer within the deadline. It may have happened: to settle it,
    buy the same again under this request id."""

    request_id: str
    reason: str


PurchaseOutcome = Recorded | Refused | Unknown


@dataclass(frozen=True, slots=True)
class ReadItem:
    """An item as read. `price` is in cents; `cached`: it came from a copy, not from a catalog
    replica."""

    item: str
    title: str
    topic: str
    price: int
    stock: int
    commit_index: int
    cached: bool


Judge = Callable[[HttpAnswer, str], PurchaseOutcome | None]
"""What an answer says about the purchase of a request id; None: try again under it."""


class Client(FrontendPool):
    """One client of the store. Calls take at most `deadline_s`, which each can set for itself."""

    # --- purchases ---

    def buy(
        self,
        item: str,
        quantity: int = 1,
        side: str = BUY,
        request_id: str = "",
        deadline_s: float | None = None,
    ) -> PurchaseOutcome:
        """Buy, or sell (`side="sell"`), with retries under one request id. Without one a new id is
        made; the outcome has it. A given one may have bought before, so `malformed` doesn't settle
        it."""
        body = {"item": item, "quantity": quantity, "side": side}
        judge = partial(_judge_order, body)
        return self._purchase("POST", "/v1/orders", body, judge, request_id, deadline_s)

    def _purchase(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | None,
        judge: Judge,
        request_id: str,
        deadline_s: float | None,
    ) -> PurchaseOutcome:
        is_open = bool(request_id)  # it may have bought before; only an answer about it decides
        request_id = request_id or new_request_id()

        def settle(answer: HttpAnswer | None) -> PurchaseOutcome | None:
            nonlocal is_open
            is_open = is_open or not self._had_no_effect
            if answer is None:
                return None
            if not responses.is_invalid(answer):
                return judge(answer, request_id.strip())
            if is_open:
                return Unknown(request_id, responses.describe(answer))
            return Refused(request_id, MALFORMED)

        outcome: PurchaseOutcome | None
        with self._within(deadline_s):
            outcome, reason = self._repeat(settle, method, path, request_id, body)
        return Unknown(request_id, reason) if outcome is None else outcome

    def purchase(self, request_id: str, deadline_s: float | None = None) -> PurchaseOutcome:
        """What the store knows of a request id. `Unknown`: no decision is known yet, and a purchase
        under way may still happen. Raises StoreError."""
        with self._within(deadline_s):
            unroutable = "/" in request_id or not request_id
            found = self._answer_to(f"/v1/purchases/{quote(request_id)}", any_route=unroutable).body
            if found.get("state") == "refused":
                return Refused(request_id, str(found.get("reason")))
            if found.get("state") != "recorded":
                return Unknown(request_id, str(found.get("detail", "no decision is known")))
            order, _ = self._read(f"/v1/orders/{found['number']}?request_id={quote(request_id)}")
        if order["request_id"] != request_id:
            raise StoreError(f"order {order['number']} does not belong to {request_id}")
        return _recorded(order, repeated=True)

    # --- reads ---

    def lookup(
        self, item: str, read: ReadLevel = "linearizable", deadline_s: float | None = None
    ) -> ReadItem:
        """One item. Raises StoreError (no such item), and NoAnswerError."""
        with self._within(deadline_s):
            fields, cached = self._read(f"/v1/items/{quote(item)}?read={read}")
        return _item(fields, cached=cached)

    def items(
        self, topic: str = "", read: ReadLevel = "linearizable", deadline_s: float | None = None
    ) -> list[ReadItem]:
        """All items, or those of a topic, page by page. Raises StoreError."""
        query = {"read": read} | ({"topic": topic} if topic else {})
        found: list[ReadItem] = []
        with self._within(deadline_s):
            while True:
                page, cached = self._read(f"/v1/items?{urlencode(query)}")
                found += [_item(each, cached=cached) for each in page["items"]]
                if not page["next"]:
                    return found
                if page["next"] == query.get("after"):
                    raise StoreError("/v1/items: received the same page twice")
                query["after"] = page["next"]

    def order(
        self, number: int, deadline_s: float | None = None, request_id: str = ""
    ) -> Order | None:
        """The order of that number; None when the store says there is none. A private order needs
        its `request_id` or the operator token. Raises StoreError."""
        query = f"?request_id={quote(request_id)}" if request_id else ""
        with self._within(deadline_s):
            answer = self._answer_to(f"/v1/orders/{number}{query}")
        if answer.status == HTTPStatus.OK:
            return _order(answer.body)
        if responses.problem_of(answer) == "not-found" or answer.body.get("field") == "number":
            return None
        raise StoreError(f"order {number}: {responses.describe(answer)}")

    def orders(self, deadline_s: float | None = None) -> list[Order]:
        """All orders, page by page, as an operator. Raises StoreError."""
        found: list[Order] = []
        with self._within(deadline_s):
            while True:
                after = found[-1].number if found else 0
                page, _ = self._read(f"/v1/orders?after={after}")
                if not page["orders"]:
                    return found
                found += [_order(each) for each in page["orders"]]
                if found[-1].number <= after:
                    raise StoreError("/v1/orders: received the same page twice")

    def get(self, path: str, deadline_s: float | None = None) -> dict[str, Any]:
        """The JSON object at a route, or the store's 4xx error document about it, with retries
        after 5xx. Raises StoreError for any other response."""
        with self._within(deadline_s):
            return self._answer_to(path, any_route=True).body

    def _read(self, path: str) -> tuple[dict[str, Any], bool]:
        """The object at a path, and whether it came from a copy. Raises StoreError."""
        answer = self._answer_to(path)
        if answer.status != HTTPStatus.OK:
            raise StoreError(f"{path}: {responses.describe(answer)}")
        return answer.body, answer.cached

    def _answer_to(self, path: str, *, any_route: bool = False) -> HttpAnswer:
        """The store's own response. Raises NoAnswerError, and StoreError as soon as every frontend
        has sent something else that is not a transient failure."""
        unexpected: set[int] = set()

        def take(answer: HttpAnswer | None) -> HttpAnswer | None:
            if answer is None or _is_transient(answer):
                return None
            if responses.is_about(answer, path, any_route=any_route):
                return answer
            unexpected.add(self._current)
            if len(unexpected) == len(self._frontends):
                raise StoreError(f"{path}: unexpected response: {responses.describe(answer)}")
            return None

        answer, reason = self._repeat(take, "GET", path)
        if answer is None:
            raise NoAnswerError(f"the request to {path} timed out; last attempt: {reason}")
        return answer

    # --- an operator's change ---

    def change(
        self,
        item: str,
        price: int | None = None,
        restock: int | None = None,
        request_id: str = "",
        deadline_s: float | None = None,
    ) -> dict[str, Any]:
        """Change an item as an operator (price in cents), with retries under one request id.
        Returns the item after the change. Raises StoreError if the store rejects it, and
        NoAnswerError, whose text has the request id, if the outcome is unknown."""
        changes = {"price": price, "restock": restock}
        body = {name: value for name, value in changes.items() if value is not None}
        path, key = f"/v1/items/{quote(item)}", request_id or new_request_id()
        is_open = bool(request_id)

        def take(answer: HttpAnswer | None) -> HttpAnswer | None:
            nonlocal is_open
            is_open = is_open or not self._had_no_effect
            if answer is None or _is_transient(answer):
                return None
            if responses.is_invalid(answer):
                return answer
            named = answer.headers.get(KEY_HEADER, answer.body.get("request_id"))
            if answer.status == HTTPStatus.OK:  # a GET has the same body, but not the key
                return answer if named == key and responses.is_about(answer, path) else None
            decided = answer.status in REASONS and responses.is_about(answer, path)
            return answer if not is_open or (decided and named in (key, None)) else None

        with self._within(deadline_s):
            answer, reason = self._repeat(take, "PATCH", path, key, body)
        if answer is None and not is_open:
            raise NoAnswerError(f"item {item} was not changed: {reason}")
        if answer is None or (is_open and responses.is_invalid(answer)):
            raise NoAnswerError(
                f"item {item} may or may not have been changed (idempotency key {key}): {reason}"
            )
        if answer.status != HTTPStatus.OK:
            raise StoreError(f"item {item} was not changed: {responses.detail_of(answer)}")
        return answer.body


def _is_transient(answer: HttpAnswer) -> bool:
    busy = (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS)
    return answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR or answer.status in busy


def _item(fields: Mapping[str, Any], *, cached: bool) -> ReadItem:
    try:
        return ReadItem(
            str(fields["item"]),
            str(fields["title"]),
            str(fields["topic"]),
            int(fields["price"]),
            int(fields["stock"]),
            int(fields.get("commit_index", -1)),
            cached,
        )
    except (KeyError, TypeError, ValueError) as error:
        raise StoreError(f"invalid item in the response {fields}: {error}") from error


def _order(fields: Mapping[str, Any]) -> Order:
    return Order(
        int(fields["number"]),
        str(fields["request_id"]),
        str(fields["item"]),
        int(fields["quantity"]),
        str(fields["side"]),
    )


def _recorded(fields: Mapping[str, Any], *, repeated: bool) -> Recorded:
    order = _order(fields)
    return Recorded(
        order.request_id,
        order.number,
        order.item,
        order.quantity,
        order.side,
        repeated,
        int(fields["price"]),
    )


MALFORMED = "malformed"
REASONS = {404: "unknown_item", 409: "out_of_stock", 422: "conflict"}


def _judge_order(
    purchase: Mapping[str, Any], answer: HttpAnswer, request_id: str
) -> PurchaseOutcome | None:
    """The meaning of an answer of `POST /v1/orders`."""
    if responses.is_order(answer, request_id, purchase):
        return _recorded(answer.body, repeated=answer.status == HTTPStatus.OK)
    if responses.is_rejection(answer, request_id, purchase["item"]):
        return Refused(request_id, REASONS[answer.status])
    return None
