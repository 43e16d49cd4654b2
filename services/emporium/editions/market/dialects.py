"""Defines the response formats of the `stocks` and `toys` editions, one `Dialect` per format.

The formats are data, so that routes do not branch on the dialect's name. `course` is the format in
docs/teaching/editions.md. The other dialects match the programs of the course designs 002 (stocks),
003 and 004 (toys). All dialects accept the same requests.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final

from emporium.contracts.edition import COURSE
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    OUT_OF_STOCK,
    SELL,
    STOCK_LIMIT,
    UNKNOWN_ITEM,
    ItemView,
    Order,
    Sale,
)

Reply = tuple[int, Any]
"""An HTTP status and a JSON value."""
ITEM, ORDER = "item", "order"


def refusal(code: int, message: str, status: int = 0, **more: object) -> Reply:
    """An error response in the format of both editions. The HTTP `status` defaults to `code`."""
    return status or code, {"error": {"code": code, "message": message, **more}}


def money(cents: int) -> float:
    """Convert cents to a JSON number in the currency's main unit."""
    return cents / 100


@dataclass(frozen=True, slots=True, kw_only=True)
class Dialect:
    """A dialect's response formats. `leader` formats the response to a leader query, and `ping` the
    response to a liveness check. Both take an order replica's id and public port."""

    word: str  # what an item is called
    # Requests may name an item with `name` or `stock_name`. If a query string has neither, the
    # error says "<parameter> is required".
    parameter: str = "name"
    # If a request body has neither, the error says "<body_field> is required".
    body_field: str = "name"
    sides: tuple[str, ...] = (BUY,)
    sells_within_stock: bool = False  # whether a customer may sell at most the current stock
    logs_frontend_cache: bool = False  # whether frontends keep an activity log of their cache
    internal_routes: bool = False  # whether replicas serve /buy_qty and /set_leader
    item: Callable[[ItemView, int], object]
    """Formats an item, given the number of units that customers have traded."""
    placed: Callable[[int], object]
    """Formats a successful purchase, given the order number. A string is sent as text/html."""
    order: Callable[[Sale], object]
    missed: Callable[[Sale], object]
    """Formats an order for `/orders_since`, which the designs' recovering replicas call."""
    refused: Mapping[str, Reply]
    """The response to a rejected purchase, by reason."""
    missing: Mapping[str, Reply]
    """The response for an unknown ITEM or ORDER."""
    malformed: Mapping[str, Reply] = field(default_factory=dict)
    """Responses that replace the default error for a malformed field, by field name."""
    leader: Callable[[int, str], object] = lambda replica, _port: {"leader": replica}
    ping: Callable[[int, str], object] = lambda replica, port: {
        "alive order server": replica,
        "port": port,
    }
    dropped: Callable[[str, bool], object]
    """Formats a cache invalidation, given the item's name and whether it was cached."""

    def rejection(self, reason: str) -> Reply:
        """The response to a rejected write. Course clients know only the reasons in `refused`, so
        any other reason is reported as insufficient stock."""
        return self.refused.get(reason, self.refused[OUT_OF_STOCK])


def with_lines(document: Any, sale: Sale) -> Any:
    """Add `lines` to the document of a multi-line order. Its other fields describe the first
    line."""
    if isinstance(sale, Order) and len(sale.lines) > 1:
        document.get("data", document)["lines"] = [
            {"name": line.item, "price": money(line.price), "quantity": line.quantity}
            for line in sale.lines
        ]
    return document


# --- stocks ---


def _stock_order(sale: Sale) -> object:
    order = {"number": sale.number, "name": sale.item, "type": sale.side, "quantity": sale.quantity}
    return {"data": order}


def _missing(word: str, status: int = 0) -> dict[str, Reply]:
    return {
        ITEM: refusal(404, f"{word} not found", status),
        ORDER: refusal(404, "order not found", status),
    }


def _refused(word: str, enough: str = "not enough stock", status: int = 0) -> dict[str, Reply]:
    return {
        UNKNOWN_ITEM: refusal(404, f"{word} not found", status),
        OUT_OF_STOCK: refusal(404, enough, status),
        STOCK_LIMIT: refusal(404, "too much stock", status),
    }


STOCKS: Final = Dialect(
    word="stock",
    parameter="stock_name",
    sides=(BUY, SELL),
    item=lambda view, _traded: {
        "data": {"name": view.item, "price": money(view.price), "quantity": view.stock}
    },
    placed=lambda number: {"data": {"transaction_number": number}},
    order=_stock_order,
    missed=lambda sale: {
        "name": sale.item,
        "price": money(sale.price),
        "quantity": sale.quantity,
        "type": sale.side,
    },
    refused=_refused("stock"),
    missing=_missing("stock"),
    dropped=lambda name, found: {
        "stock_name": name,
        "message": "removed successfully" if found else "there was no copy",
    },
)


def _trade_failed(message: str) -> Reply:
    return 404, {"order_no": -1, "message": message}


STOCKS_002: Final = replace(
    STOCKS,
    body_field="stock_name",
    sells_within_stock=True,
    item=lambda view, traded: {
        "stock_name": view.item,
        "price": money(view.price),
        "trade_volume": traded,
        "quantity": view.stock,
    },
    placed=lambda number: {"order_no": number},
    order=lambda sale: {
        "data": {
            "order_no": sale.number,
            "stock_name": sale.item,
            "trade_type": sale.side.capitalize(),
            "quantity": str(sale.quantity),
        }
    },
    refused={
        UNKNOWN_ITEM: _trade_failed("Stock not found!"),
        OUT_OF_STOCK: _trade_failed("Trade failed!"),
        STOCK_LIMIT: _trade_failed("Trade failed!"),
    },
    missing={ITEM: refusal(404, "Stock not found"), ORDER: refusal(404, "Order not found")},
    leader=lambda _replica, port: {"leader": port},
    # Course design 002 numbers its replicas from 1.
    ping=lambda replica, port: {"alive order server": replica + 1, "port": port},
    dropped=lambda name, found: (
        {"stock_name": name, "message": "removed successfully"}
        if found
        else {"message": "this stock isn't exist in cache"}
    ),
)

# --- toys ---

_REMOVED: Final = "Removed item from front end cache"

TOYS: Final = replace(
    STOCKS,
    word="product",
    parameter="name",
    sides=(BUY,),
    placed=lambda number: {"data": {"order_number": number}},
    order=lambda sale: {
        "data": {"number": sale.number, "name": sale.item, "quantity": sale.quantity}
    },
    missed=lambda sale: {
        "name": sale.item,
        "price": money(sale.price),
        "quantity": sale.quantity,
    },
    refused=_refused("product"),
    missing=_missing("product"),
    dropped=lambda name, found: {
        "data": _REMOVED if found else f"there was no copy of {name}",
        "dropped": found,
    },
)

TOYS_003: Final = replace(
    TOYS,
    logs_frontend_cache=True,
    internal_routes=True,
    item=lambda view, _traded: {
        "data": {"name": view.item, "price": money(view.price), "stock": view.stock}
    },
    refused=_refused("product", status=200),
    missing=_missing("product", 200) | {ORDER: refusal(404, "Order Number Not Found", 200)},
    dropped=lambda _name, _found: {"data": _REMOVED},
)

TOYS_004: Final = replace(
    TOYS,
    item=lambda view, _traded: {
        "name": view.item,
        "price": money(view.price),
        "quantity": view.stock,
    },
    placed=str,
    order=lambda sale: {"number": sale.number, "name": sale.item, "quantity": sale.quantity},
    refused=_refused("product", "product out of stock", 200),
    missing=_missing("product", 200) | {ORDER: refusal(404, "order_id does not exist", 200)},
    malformed={"order_number": refusal(404, "invalid order_id", 200)},
)

DIALECTS: Final[Mapping[tuple[str, str], Dialect]] = {
    ("stocks", COURSE): STOCKS,
    ("stocks", "002"): STOCKS_002,
    ("toys", COURSE): TOYS,
    ("toys", "003"): TOYS_003,
    ("toys", "004"): TOYS_004,
}
"""The dialects, keyed by edition and dialect name."""
