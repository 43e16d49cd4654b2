"""`/v1/orders.csv` and an order's history.

Class names and docstrings are published in the OpenAPI document.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from flask import Blueprint
from msgspec import Struct

from emporium.contracts._reports import OrderHistory, ReadHistory
from emporium.contracts._spreadsheet import as_text
from emporium.contracts.csv_table import csv_lines
from emporium.contracts.events import OrderStatus
from emporium.contracts.limits import LINEARIZABLE
from emporium.contracts.order_requests import OrderMissing
from emporium.contracts.prices import format_price
from emporium.frontend.api import fields, responses
from emporium.frontend.api.answer_headers import NO_STORE
from emporium.frontend.api.representations import order_of, timestamp
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.routing.order_reader import OrderReader
from emporium.frontend.routing.permits import single_permit
from emporium.frontend.routing.reading import _LEADER_FIRST
from emporium.http import access, web
from emporium.http.loop_routes import async_route
from emporium.http.replies import Reply, json_reply
from emporium.ops import errors

CSV_ROUTE: Final = "/v1/orders.csv"
CSV_TYPE: Final = "text/csv; charset=utf-8"
COLUMNS: Final = (
    *("order", "placed_at", "state", "customer", "side"),
    *("item", "quantity", "price", "amount", "replaces", "replaced_by"),
)


class StateChange(Struct):
    """An order entered `state`."""

    state: OrderStatus
    at: responses.Timestamp


class _OrderHistory(Struct):
    """The states of an order, oldest first."""

    history: list[StateChange]


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """The routes."""
    routes = Blueprint("order_reports", __name__)
    limits, reader = dependencies.limits, dependencies.reader
    orders = OrderReader(dependencies.cluster, reader)

    @routes.get(CSV_ROUTE)
    @async_route
    async def export_orders() -> Reply:
        access.require(limits, access.READ)
        query = web.parameters("after", "customer")
        after, customer = fields.AFTER_ORDER.read(query), fields.CUSTOMER.read(query)
        async with single_permit():
            page = await orders.page(after, fields.MOST_ORDERS, LINEARIZABLE, customer)
        decimals = dependencies._price_decimals  # noqa: SLF001 - not a released name
        rows = [row for each in page.orders for row in _rows(order_of(each), decimals)]
        rest = str(page.orders[-1].number) if page.more else ""
        link = web.link_to_rest(CSV_ROUTE, after=rest, customer=customer)
        text = csv_lines(rows if after else [COLUMNS, *rows])
        return Reply(200, [("Content-Type", CSV_TYPE), *(NO_STORE | link).items()], text.encode())

    @routes.get("/v1/orders/<number>/history")
    @async_route
    async def show_history(number: str) -> Reply:
        access.require(limits, access.READ)
        web.parameters()
        wanted = fields.ORDER_NUMBER.parse(number)
        found = await reader.ask_async("order", ReadHistory(wanted), _LEADER_FIRST)
        if isinstance(found, OrderMissing):
            raise errors.NotFound(f"order {wanted} does not exist")
        if not isinstance(found, OrderHistory):
            raise errors.NotServing("unexpected response from the order replica")
        history = [StateChange(state, timestamp(stamp)) for state, stamp in found.states]
        return json_reply(_OrderHistory(history), 200, NO_STORE)

    return routes


def _rows(order: responses.Order, decimals: int) -> Iterator[tuple[object, ...]]:
    """A row for each line. Raises NotServing: a file with missing states would look complete."""
    if not order.state:
        raise errors.NotServing(f"the state of order {order.number} is unavailable")
    head = (
        order.number,
        order.committed_at,
        order.state,
        as_text(order.customer or ""),
        order.side,
    )
    links = [getattr(order, name) or "" for name in COLUMNS[-2:]]
    for line in order.lines:
        amounts = [
            format_price(each, decimals) for each in (line.price, line.price * line.quantity)
        ]
        yield (*head, as_text(line.item), line.quantity, *amounts, *links)
