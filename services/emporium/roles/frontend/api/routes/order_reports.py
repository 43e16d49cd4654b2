"""Serves the CSV export of orders (`/v1/orders.csv`) and an order's state history.

Class names and docstrings are published in the OpenAPI document.
"""

from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, Literal

from flask import Blueprint
from msgspec import Struct

from emporium.contracts.csv_table import csv_lines
from emporium.core.contracts.messages.catalog_requests import Sale
from emporium.core.contracts.messages.events import OrderStatus
from emporium.core.contracts.messages.reports import ItemFigures
from emporium.core.contracts.rules.plain_purchases import as_order
from emporium.core.contracts.rules.prices import format_price
from emporium.core.contracts.rules.spreadsheet import as_text
from emporium.core.http.web import access, audit, web
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.http.web.validation import Parameter
from emporium.core.ops import errors
from emporium.core.ops.coroutines import overlapped
from emporium.roles.frontend.api.bodies import fields, responses
from emporium.roles.frontend.api.bodies.representations import order_of, timestamp
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.routes.item_export import pages
from emporium.roles.frontend.api.routes.order_lists import (
    AT,
    FILTERS,
    Listed,
    OrderLister,
    start_of,
)
from emporium.roles.frontend.api.routes.sales import read_figures
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.events import cursors
from emporium.roles.frontend.routing.order_reader import OrderReader
from emporium.roles.frontend.routing.permits import single_permit

CSV_ROUTE: Final = "/v1/orders.csv"
CSV_TYPE: Final = "text/csv; charset=utf-8"
COLUMNS: Final = (
    *("order", "placed_at", "state", "customer", "side"),
    *("item", "quantity", "price", "amount", "replaces", "replaced_by"),
    *("confirmed_at", "cancelled_at", "reference"),
)
TITLES: Final = Parameter[str](
    "titles",
    "query",
    Literal["true", "false"],
    "Add the column `title`, with each item's current title",
    "false",
)
LIMIT: Final = replace(
    fields.ORDER_LIMIT, description="Return one page of at most this many orders", default=None
)


class StateChange(Struct):
    """An order entered `state`."""

    state: OrderStatus
    at: responses.Timestamp


class OrderHistory(Struct):
    """The states of an order, oldest first."""

    history: list[StateChange]


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the CSV export and order history routes."""
    routes = Blueprint("order_reports", __name__)
    limits, reader = dependencies.limits, dependencies.reader
    orders = OrderReader(dependencies.cluster, reader)

    async def read_page(
        lister: OrderLister, at: str, after: int, *, limit: int, titled: bool
    ) -> tuple[Listed, Callable[[], bytes]]:
        """A page, and a function that formats its rows. Revoking the token ends a download that is
        in progress."""
        position = cursors.Cursor.parse(at)
        with access.required_throughout(limits, access.READ):
            async with single_permit():
                page = await lister.with_times(position, after, limit or fields.MOST_ORDERS)
                titles = await _titles(dependencies, page.orders) if titled else {}
        audit.export_orders(limits, [order.number for order in page.orders])
        return page, partial(_csv_of, page, titles, dependencies.price_decimals)

    @routes.get(CSV_ROUTE)
    @async_route
    async def export_orders() -> Reply:
        access.require(limits, access.READ)
        query = web.parameters("after", *FILTERS, AT.name, LIMIT.name, TITLES.name)
        (at, after), limit = start_of(query, fields.AFTER_ORDER), LIMIT.read(query)
        lister, titled = OrderLister(dependencies, query), TITLES.read(query) == "true"
        read = partial(read_page, lister, limit=limit, titled=titled)
        first, first_rows = await read(str(at), after)

        async def chunks(at: str, after: int) -> AsyncIterator[bytes]:
            """The further pages. The order leader reads each while its predecessor is formatted."""
            page, rows = await read(at, after)
            while page.next:
                (page, rows), chunk = await overlapped(read(page.at, page.next), rows)
                yield chunk
            with access.required_throughout(limits, access.READ):
                chunk = rows()
            yield chunk

        header = (*COLUMNS, "title") if titled else COLUMNS
        body = first_rows() if after else csv_lines([header]).encode() + first_rows()
        reply = Reply(200, [("Content-Type", CSV_TYPE), *NO_STORE.items()], body)
        if first.next and limit:
            rest = {**query, "after": str(first.next), AT.name: first.at}
            reply.headers += web.link_to_rest(CSV_ROUTE, **rest).items()
        elif first.next:
            reply.more = partial(anext, chunks(first.at, first.next), None)
        return reply

    @routes.get("/v1/orders/<number>/history")
    @async_route
    async def show_history(number: str) -> Reply:
        access.require(limits, access.READ)
        web.parameters()
        wanted = fields.ORDER_NUMBER.parse(number)
        if (found := await orders.history(wanted)) is None:
            raise errors.NotFound(f"order {wanted} does not exist")
        history = [StateChange(state, timestamp(stamp)) for state, stamp in found.states]
        return json_reply(OrderHistory(history), 200, NO_STORE)

    return routes


def _csv_of(page: Listed, titles: dict[str, str], decimals: int) -> bytes:
    rows = [
        row
        for order, times in zip(page.orders, _times(page), strict=True)
        for row in _rows(order_of(order), times, titles, decimals)
    ]
    return csv_lines(rows).encode()


def _times(page: Listed) -> list[list[str]]:
    """Format each order's `confirmed_at` and `cancelled_at` cells. A cell is empty if the event has
    not happened, and "unknown" if the store's feature level does not provide these times."""
    cells = [["" if each is None else timestamp(each) for each in pair] for pair in page.times]
    return cells or [["unknown", "unknown"]] * len(page.orders)


async def _titles(dependencies: FrontendDependencies, orders: Sequence[Sale]) -> dict[str, str]:
    """The cell with the title of each ordered item."""
    titles = {}
    for names in pages(sorted({line.item for each in orders for line in as_order(each).lines})):
        found, _ = await read_figures(dependencies, names, {})
        for name, each in found.items():
            titles[name] = as_text((each.view if isinstance(each, ItemFigures) else each).title)
    return titles


def _rows(
    order: responses.Order, times: list[str], titles: dict[str, str], decimals: int
) -> Iterator[tuple[object, ...]]:
    """A CSV row for each line of the order. It ends with the item's title if there are `titles`."""
    head = (
        order.number,
        order.committed_at,
        order.state,
        as_text(order.customer or ""),
        order.side,
    )
    links = [getattr(order, name) or "" for name in ("replaces", "replaced_by")]
    tail = (*links, *times, as_text(getattr(order, "reference", "") or ""))
    for line in order.lines:
        amounts = [
            format_price(each, decimals) for each in (line.price, line.price * line.quantity)
        ]
        row = (*head, as_text(line.item), line.quantity, *amounts, *tail)
        yield (*row, titles[line.item]) if titles else row
