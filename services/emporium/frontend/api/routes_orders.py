"""`/v1/orders` and `/v1/purchases`: purchases, orders, and the outcome of a request id."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

from flask import Blueprint, Response, request

from emporium.contracts.catalog_requests import BUY, UNKNOWN_ITEM, Sale
from emporium.contracts.limits import LAST_NUMBER, LINEARIZABLE
from emporium.contracts.order_requests import (
    FindPurchase,
    OrderFound,
    OrderMissing,
    OrderRecorded,
    Purchase,
    PurchaseConflict,
    PurchaseFound,
    PurchaseRefused,
    ReadOrder,
)
from emporium.frontend.api import fields
from emporium.frontend.api.answer_headers import NO_STORE, write_headers
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.routing.purchasing import PurchaseOutcome
from emporium.http import request_ids, web
from emporium.http.web import KEY_HEADER
from emporium.ops import errors

ORDER = "order"
ROUTE = "/v1/orders"
FIELDS = ("item", "quantity", "side")
PLACED = ("201 CREATED", "200 OK")  # a new order, and one that is repeated


def shown(sale: Sale) -> dict[str, object]:
    """An order as `/v1` shows it, the price of one piece in cents."""
    committed = datetime.fromtimestamp(sale.stamp / 1000, UTC)
    return {
        "number": sale.number,
        "item": sale.item,
        "quantity": sale.quantity,
        "side": sale.side,
        "price": sale.price,
        "request_id": sale.request_id,
        "committed_at": committed.isoformat(timespec="milliseconds").replace("+00:00", "Z"),
    }


def recorded(outcome: PurchaseOutcome, purchase: Purchase) -> OrderRecorded:
    """The order of a purchase. Raises NotFound, OutOfStock, Conflict where there is none."""
    key = purchase.request_id
    match outcome:
        case OrderRecorded():
            return outcome
        case PurchaseConflict():
            raise errors.Conflict().settling(key)
        case PurchaseRefused(reason=reason) if reason == UNKNOWN_ITEM:
            raise errors.NotFound(f"there is no item {purchase.item}").settling(key)
        case PurchaseRefused(reason=reason):
            detail = f"item {purchase.item}: {reason.replace('_', ' ')}"
            raise errors.OutOfStock(detail).settling(key)


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """The routes."""
    routes = Blueprint("orders", __name__)

    @routes.post(ROUTE)
    def place_order() -> Response:
        started = dependencies.clock.now_ms()
        web.parameters()
        request_id = id_of(request.headers.get(KEY_HEADER))
        purchase = purchase_of(request_id, web.json_body(*FIELDS), dependencies.edition.sides)
        web.allow_purchase(dependencies.limits, purchase.request_id)
        document, repeated, headers = place(dependencies, purchase, started)
        return web.answer(document, PLACED[repeated], headers)

    @routes.get("/v1/orders/<number>")
    def get_order(number: str) -> Response:
        query = web.parameters("request_id", "read")
        wanted = fields.order_number(number)
        level = fields.read_level(query.get("read"))
        shown_id = request_ids.given(query)
        answer = dependencies.reader.ask(ORDER, ReadOrder(wanted, level), level)
        if isinstance(answer, OrderFound) and request_ids.may_read(
            dependencies.limits, shown_id, answer.sale.request_id
        ):
            return web.answer(shown(answer.sale), 200, NO_STORE)
        if isinstance(answer, OrderFound | OrderMissing):
            raise errors.NotFound(f"order {wanted} does not exist or requires its idempotency key")
        raise errors.NotServing("unexpected response from the order replica")

    @routes.get("/v1/orders")
    def list_orders() -> Response:
        web.require_operator(dependencies.limits)
        query = web.parameters("after", "read")
        after = web.whole_number("after", query.get("after", "0"), 0, LAST_NUMBER)
        level = fields.read_level(query.get("read"))
        page = dependencies.reader.orders_since(after, level)
        orders = [shown(sale) for sale in page.orders]
        return web.answer({"orders": orders, "watermark": page.watermark}, 200, NO_STORE)

    @routes.get("/v1/purchases/<request_id>")
    def find_purchase(request_id: str) -> Response:
        web.parameters()
        wanted = web.request_id("request_id", request_id)
        found = dependencies.reader.ask(ORDER, FindPurchase(wanted), LINEARIZABLE)
        if not isinstance(found, PurchaseFound):
            raise errors.NotServing("unexpected response from the order replica")
        return web.answer(_found(found, wanted), 200, NO_STORE)

    return routes


def place(
    dependencies: FrontendDependencies, purchase: Purchase, started: float
) -> tuple[dict[str, object], bool, dict[str, str]]:
    """Buy: the order as it is shown, whether it existed before, and the headers of the answer.
    Raises as `Writer.purchase` and `recorded` do."""
    outcome, timings = dependencies.writer.purchase(purchase)
    order = recorded(outcome, purchase)
    headers = write_headers(timings, dependencies.clock.now_ms() - started)
    headers["Location"] = f"{ROUTE}/{order.sale.number}"
    return shown(order.sale), order.repeated, headers


def id_of(key: str | None) -> str:
    """The request id in the header of a purchase. Raises BadRequest."""
    if key is None:
        raise errors.BadRequest(KEY_HEADER, f"{KEY_HEADER} is required and {web.ID_RULE}")
    return web.request_id(KEY_HEADER, key)


def purchase_of(request_id: str, document: dict[str, Any], allowed: tuple[str, ...]) -> Purchase:
    """The purchase that a JSON document with FIELDS asks for; `allowed` are its sides. Raises
    BadRequest."""
    for name in ("item", "quantity"):
        if name not in document:
            raise errors.BadRequest(name, f"{name} is missing")
    item = fields.item(document["item"])
    quantity = web.json_number("quantity", document["quantity"], 1, fields.MOST_PIECES)
    side = web.choice("side", document.get("side", BUY), allowed)
    return Purchase(item, quantity, side, request_id, forwarded=False)


def _found(found: PurchaseFound, request_id: str) -> dict[str, object]:
    document: dict[str, object] = {"request_id": request_id, "state": found.state}
    if found.number:
        document["number"] = found.number
    if found.reason:
        document["reason"] = found.reason
    return document
