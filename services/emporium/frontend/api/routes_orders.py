"""`/v1/orders` and `/v1/purchases`: purchases, orders, and the outcome of a request id."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

from flask import Blueprint, Response, request
from msgspec import UNSET, structs

from emporium.contracts.catalog_requests import UNKNOWN_ITEM, Sale
from emporium.contracts.limits import LINEARIZABLE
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
from emporium.frontend.api import fields, responses
from emporium.frontend.api.answer_headers import NO_STORE, write_headers
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.routing.purchasing import PurchaseOutcome
from emporium.http import request_ids, validation, web
from emporium.http.web import KEY_HEADER
from emporium.ops import errors

ORDER = "order"
ROUTE = "/v1/orders"
FIELDS = validation.field_names(fields.Purchase)
PLACED = ("201 CREATED", "200 OK")  # a new order, and one that is repeated


def shown(sale: Sale) -> dict[str, object]:
    """An order as `/v1` shows it, the price of one piece in cents."""
    return structs.asdict(order_of(sale))


def order_of(sale: Sale) -> responses.Order:
    """The response body for a sale."""
    committed = datetime.fromtimestamp(sale.stamp / 1000, UTC)
    at = committed.isoformat(timespec="milliseconds").replace("+00:00", "Z")
    return responses.Order(
        sale.number, sale.item, sale.quantity, sale.side, sale.price, sale.request_id, at
    )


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
        wanted = fields.ORDER_NUMBER.parse(number)
        level = fields.READ.read(query)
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
        after = fields.AFTER_ORDER.read(query)
        level = fields.READ.read(query)
        page = dependencies.reader.orders_since(after, level)
        orders = [order_of(sale) for sale in page.orders]
        return web.answer(responses.OrderPage(orders, page.watermark), 200, NO_STORE)

    @routes.get("/v1/purchases/<request_id>")
    def find_purchase(request_id: str) -> Response:
        web.parameters()
        wanted = fields.KEY_IN_PATH.parse(request_id)
        found = dependencies.reader.ask(ORDER, FindPurchase(wanted), LINEARIZABLE)
        if not isinstance(found, PurchaseFound):
            raise errors.NotServing("unexpected response from the order replica")
        state = responses.PurchaseState(
            wanted, found.state, found.number or UNSET, found.reason or UNSET
        )
        return web.answer(state, 200, NO_STORE)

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
    body = validation.convert(document, fields.Purchase)
    side = web.choice("side", body.side, allowed)
    return Purchase(body.item, body.quantity, side, request_id, forwarded=False)
