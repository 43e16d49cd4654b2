"""The outcomes of order writes.

Each `of_` function returns None if the response does not tell the outcome, so the client retries.
"""

import dataclasses
from collections.abc import Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final, Literal, NoReturn, cast

from emporium.client import responses
from emporium.client._paths import path_to
from emporium.client._pickling import loads_old_pickles
from emporium.client._types import OrderState, Reason, RefusedState
from emporium.client._unwrap import Placed, mark_as_requested
from emporium.client.errors import NoAnswerError, RejectedError
from emporium.client.orders import CANCELLED, CONFIRMED, Order, order_from
from emporium.client.responses import HttpAnswer

MALFORMED: Final = "malformed"
REASONS = {404: "unknown_item", 409: "out_of_stock", 422: "conflict"}


@loads_old_pickles
@dataclass(frozen=True, slots=True)
class Recorded(Placed):
    """A successful `buy`. It is like an `Order` without lines. `repeated` is true if an earlier
    attempt placed the order, and `price` is the unit price in cents."""

    request_id: str = field(repr=False)
    number: int  # like `price`, 0 if the response omits it (the bookstore's /buy)
    item: str
    quantity: int
    side: str
    repeated: bool
    price: int = 0
    state: OrderState = CONFIRMED  # a retry can find it cancelled


@loads_old_pickles
@dataclass(frozen=True, slots=True)
class Refused:
    """A rejected write, which changed nothing and is false. If `confirm` finds the order cancelled,
    however, an earlier attempt may have confirmed it before the cancellation.

    `detail` is the message. If a cart's line is the cause, `line` is its position from 0, and
    `item` is its item or an item that it uses. Some reasons set further fields:

    - `out_of_stock` sets `available`, for a cart.
    - `price_changed` sets `price`.
    - `customer_limit` and `hold_limit` set `limit`.
    - `order_state` sets `state`, and `replaced_by` if the order was replaced.
    - `not_on_sale` sets the sale times, if the sale window is the cause.

    The other reasons are `customer_required`, `line_limit`, `unknown_item`, `unknown_order`,
    `conflict`, `stock_limit` (only from `purchase`), `malformed`, `unauthorized` and
    `feature_not_enabled`. The last three give `Unknown` instead if an earlier call with your key
    may have bought. A different request with the same key can still buy after them."""

    request_id: str = field(repr=False)
    reason: Reason
    detail: str = field(default="", compare=False)
    line: int | None = field(default=None, compare=False)
    item: str = field(default="", compare=False)
    available: int | None = field(default=None, compare=False)
    price: int | None = field(default=None, compare=False)
    limit: int | None = field(default=None, compare=False)
    state: RefusedState = field(default="", compare=False)
    replaced_by: int | None = field(default=None, compare=False)
    sale_starts_at: str | None = field(default=None, compare=False)
    sale_ends_at: str | None = field(default=None, compare=False)

    def __bool__(self) -> Literal[False]:
        return False

    def unwrap(self) -> NoReturn:
        """Raises RejectedError."""
        raise RejectedError(self.detail or self.reason, self.reason, self.item)


@loads_old_pickles
@dataclass(frozen=True, slots=True)
class Unknown:
    """A write that may have succeeded. To find out, repeat the call with this `request_id`.
    `reason` describes the last attempt. This is the only outcome whose `repr` shows the key.
    Testing its truth raises NoAnswerError.

    `status` is the HTTP status if the store rejected that attempt as invalid, and otherwise 0. If
    it is set, stop repeating: correct the cause in `reason`, or look up the key with `purchase`."""

    request_id: str
    reason: str
    status: int = field(default=0, compare=False, repr=False, kw_only=True)

    def __bool__(self) -> NoReturn:  # noqa: PLE0304
        self.unwrap()

    def unwrap(self) -> NoReturn:
        """Raises NoAnswerError, which has the key."""
        error = NoAnswerError(f"the write may or may not have succeeded: {self.reason}")
        error.request_id, error.status = self.request_id, self.status
        raise error


PurchaseOutcome = Recorded | Refused | Unknown
OrderOutcome = Order | Refused | Unknown


def of_purchase(
    request: Mapping[str, Any], answer: HttpAnswer, key: str
) -> Recorded | Refused | None:
    """The outcome of `POST /v1/orders` with `item` and `quantity`."""
    if responses.is_order(answer, key, request):
        return recorded(answer.body, repeated=answer.status == HTTPStatus.OK)
    return refused(answer, key) if responses.rejects_key(answer, key) else None


def of_cart(request: Mapping[str, Any], answer: HttpAnswer, key: str) -> Order | Refused | None:
    """The outcome of `POST /v1/orders` with `lines`."""
    if responses.is_cart(answer, key, request):
        return order_from(answer.body, Order, repeated=answer.status == HTTPStatus.OK)
    return refused(answer, key) if responses.rejects_key(answer, key) else None


def of_transition(number: int, state: str, answer: HttpAnswer, key: str) -> Order | Refused | None:
    """The outcome of a request to move an order to `state`."""
    if not responses.is_about(answer, path_to("/v1/orders/{}", number)):
        return None
    if answer.status == HTTPStatus.OK:
        if answer.body.get("state") != state:
            return None
        repeated = state == CANCELLED and answer.headers.get("Emporium-Changed") == "false"
        mark_as_requested(order := order_from(answer.body, Order, repeated=repeated))
        return order
    if key and answer.body.get("request_id", key) != key:
        return None
    if responses.problem_of(answer) == "not-found":
        return Refused(key, "unknown_order", responses.detail_of(answer))
    return refused(answer, key) if responses.problem_of(answer) == "order-state" else None


def recorded(fields: Mapping[str, Any], *, repeated: bool) -> Recorded:
    """Build the outcome of a successful `buy` from the order's JSON object."""
    order, price = order_from(fields), fields.get("price") or 0
    return Recorded(
        order.request_id,
        order.number,
        order.item,
        order.quantity,
        order.side,
        repeated,
        price,
        order.state,
    )


def refused(answer: HttpAnswer, key: str) -> Refused:
    """Build a `Refused` from the store's error response (an RFC 9457 problem document)."""
    reason = responses.problem_of(answer).replace("-", "_")
    if answer.status in responses.MALFORMED_STATUSES:
        reason = MALFORMED
    elif answer.status == HTTPStatus.NOT_FOUND:
        reason = answer.body.get("reason", REASONS[answer.status])
    names = [each.name for each in dataclasses.fields(Refused)[3:]]
    members = {name: answer.body[name] for name in names if answer.body.get(name) is not None}
    return Refused(key, cast("Reason", reason), responses.detail_of(answer), **members)
