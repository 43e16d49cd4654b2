"""What the clients of each design expect. It is stated here independently of the store's dialects,
so that a changed response fails a test."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Final

BAZAAR, RAFT_TOYS, TOYS = "002", "003", "004"


@dataclass(frozen=True, slots=True, kw_only=True)
class Formats:
    """A design's requests and responses. A parser may raise LookupError, TypeError and
    ValueError."""

    item: str  # the prefix of the tests' item names
    lookup: str  # the paths, without the final name or number
    order: str
    invalidate: tuple[str, str]  # with its method
    rejected: int  # the HTTP status of a response whose body has the error code 404
    order_body: Callable[[str, int, str], dict[str, Any]]  # from name, quantity and side
    stock_in: Callable[[Any], int]
    number_in: Callable[[Any], int]
    order_in: Callable[[Any], tuple[str, int, str]]  # name, quantity and side


_TOYS: Final = Formats(
    item="TestToy",
    lookup="/products/",
    order="/orders/",
    invalidate=("POST", "/invalidate/"),
    rejected=200,
    order_body=lambda name, quantity, _side: {"name": name, "quantity": quantity},
    stock_in=lambda body: body["quantity"],
    number_in=int,
    order_in=lambda body: (body["name"], body["quantity"], "buy"),
)
FORMATS: Final = {
    BAZAAR: Formats(
        item="TestStock",
        lookup="/stocks?stock_name=",
        order="/orders?order_no=",
        invalidate=("GET", "/rm?stock_name="),
        rejected=404,
        order_body=lambda name, quantity, side: {
            "stock_name": name,
            "quantity": quantity,
            "trade_type": side.capitalize(),
        },
        stock_in=lambda body: body["quantity"],
        number_in=lambda body: body["order_no"],
        order_in=lambda body: (
            body["data"]["stock_name"],
            int(body["data"]["quantity"]),
            body["data"]["trade_type"].lower(),
        ),
    ),
    TOYS: _TOYS,
    RAFT_TOYS: replace(
        _TOYS,
        stock_in=lambda body: body["data"]["stock"],
        number_in=lambda body: body["data"]["order_number"],
        order_in=lambda body: _TOYS.order_in(body["data"]),
    ),
}
