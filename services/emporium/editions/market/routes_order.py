"""The order replica routes of the `stocks` and `toys` editions, as in the course designs."""

from collections.abc import Callable
from typing import Final

from flask import Blueprint, Response, request

from emporium.core.contracts.messages.catalog_requests import Order, Sale
from emporium.core.contracts.messages.order_requests import OrderPage, OrdersSince, ReadOrder
from emporium.core.contracts.rules.limits import LAST_NUMBER, LINEARIZABLE
from emporium.core.http.web import access, public_keys, replica_routes, request_ids, web
from emporium.core.node.app import ReplicaDependencies
from emporium.core.ops import errors
from emporium.editions.market import routes_requests as requests
from emporium.editions.market.dialects import Dialect, with_lines
from emporium.editions.market.routes_requests import reply

PAGE_ORDERS: Final = 256
PAGE_LINES: Final = 20_000  # bounds the memory of one response


def blueprint(dependencies: ReplicaDependencies, forms: Dialect) -> Blueprint:
    """Build the order replica's routes for the dialect `forms`."""
    routes = Blueprint("market", __name__)
    requests.add_messages(routes)
    _add_health(routes, dependencies, forms)
    _add_orders(routes, dependencies, forms)
    if forms.internal_routes:
        _add_nomination(routes, dependencies)

    @routes.post("/order")
    def place_order() -> Response:
        purchase = requests.purchase_of(forms, dependencies.limits)
        outcome, timings = dependencies.replica.ask(
            purchase, dependencies.timeout_ms, purchase.request_id
        )
        public_keys.note_outcome(dependencies.limits, outcome)
        headers = replica_routes.timing_headers(timings) | requests.key_header(purchase)
        return requests.purchased(forms, purchase, outcome, headers)

    return routes


def _add_nomination(routes: Blueprint, dependencies: ReplicaDependencies) -> None:
    """Add `/set_leader` of course design 003, which numbers replicas from 1. The `current_term`
    field is ignored: it is a counter in that design's frontend, unrelated to the group's epochs."""

    @routes.post("/set_leader")
    def nominate() -> Response:
        web.require_operator(dependencies.limits)
        web.parameters()
        given = requests.body_fields("leader_id", "current_term")
        status = dependencies.replica.status()
        if not status.get("voters"):
            raise errors.NotServing("this replica has not joined a group")
        highest = max(replica for replica, _ in status["voters"])
        leader = requests.positive_integer(given, "leader_id", highest + 1)
        dependencies.replica.nominate(leader - 1, status["epoch"])
        return Response("OK", 200, content_type="text/plain; charset=utf-8")


def _add_health(routes: Blueprint, dependencies: ReplicaDependencies, forms: Dialect) -> None:
    def serving_replica() -> int:
        web.parameters()
        status = dependencies.replica.status()
        if not status.get("serving"):
            raise errors.NotServing("this replica is not serving requests")
        return int(status["replica"])

    @routes.get("/health_check")
    def check_health() -> Response:
        serving_replica()
        return Response("OK", 200, content_type="text/plain; charset=utf-8")

    @routes.get("/ping")
    def ping() -> Response:
        return reply((200, forms.ping(serving_replica(), request.environ["SERVER_PORT"])))


def _fill_page(read: Callable[[int], OrderPage], after: int) -> tuple[list[Sale], bool]:
    """The orders after number `after`, and whether more follow.

    The replica returns fewer orders per page if they have many lines. A client may mistake a short
    page for the last page, so several of the replica's pages are combined.
    """
    orders: list[Sale] = []
    lines, more = 0, True
    while more and len(orders) < PAGE_ORDERS and lines < PAGE_LINES:
        page = read(orders[-1].number if orders else after)
        orders += page.orders[: PAGE_ORDERS - len(orders)]
        lines += sum(len(each.lines) for each in page.orders if isinstance(each, Order))
        more = bool(page.orders) and orders[-1].number < page.watermark
    return orders, more


def _add_orders(routes: Blueprint, dependencies: ReplicaDependencies, forms: Dialect) -> None:
    def orders_since(number: int) -> OrderPage:
        wanted = OrdersSince(number, LINEARIZABLE)
        page, _ = dependencies.replica.ask(wanted, dependencies.timeout_ms)
        if not isinstance(page, OrderPage):
            raise errors.NotServing("unexpected response from the order replica")
        return page

    @routes.get("/latest_order_no")
    def show_latest() -> Response:
        web.parameters()
        return reply((200, {"latest_order_no": orders_since(LAST_NUMBER).watermark}))

    @routes.get("/orders_since")
    def list_by_parameter() -> Response:
        return list_orders(web.parameters(*requests.NUMBERS))

    @routes.get("/orders_since/<number>")
    def list_by_path(number: str) -> Response:
        web.parameters()
        return list_orders({"order_number": number})

    def list_orders(given: dict[str, str]) -> Response:
        if dependencies.limits.orders_private:
            access.require(dependencies.limits, access.READ)
        orders, more = _fill_page(orders_since, requests.order_number(given))
        listed = {str(sale.number): with_lines(forms.missed(sale), sale) for sale in orders}
        link = {"Link": f'</orders_since/{orders[-1].number}>; rel="next"'} if more else {}
        return reply((200, listed), link)

    @routes.get("/query/<number>")
    def get_order(number: str) -> Response:
        shown = request_ids.given(web.parameters("request_id"))
        wanted = ReadOrder(requests.order_number({"order_number": number}), LINEARIZABLE)
        answer, _ = dependencies.replica.ask(wanted, dependencies.timeout_ms)
        return requests.order_found(forms, dependencies.limits, answer, shown)
