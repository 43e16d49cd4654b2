"""The frontend routes of the `stocks` and `toys` editions (docs/teaching/editions.md).

Reads are linearizable.
"""

from flask import Blueprint, Response

from emporium.core.contracts.messages.catalog_requests import ItemFound, ItemList
from emporium.core.contracts.messages.order_requests import ReadOrder
from emporium.core.contracts.rules.limits import LINEARIZABLE, TEXT_LIMIT
from emporium.core.http.overload.request_queue import arrival_ms
from emporium.core.http.web import documents, request_ids, web
from emporium.core.http.web.loop_routes import async_route, queued_route
from emporium.core.http.web.replies import Reply
from emporium.core.ops import errors
from emporium.editions.market import replies
from emporium.editions.market import routes_requests as requests
from emporium.editions.market.dialects import ITEM, Dialect
from emporium.editions.market.routes_requests import reply
from emporium.roles.frontend.api.bodies.read_responses import read_answer
from emporium.roles.frontend.api.routes import purchasing
from emporium.roles.frontend.dependencies import FrontendDependencies

FORM = "market"
GROUP = "order"


def blueprint(dependencies: FrontendDependencies, forms: Dialect) -> Blueprint:
    """Build the frontend's routes for the dialect `forms`."""
    routes = Blueprint(FORM, __name__)
    _add_items(routes, dependencies, forms)
    _add_purchases(routes, dependencies, forms)
    _add_orders(routes, dependencies, forms)
    _add_invalidation(routes, dependencies, forms)

    @routes.get("/leader")
    def show_leader() -> Response:
        web.parameters()
        for row in dependencies.cluster.rows():
            if row["role"] == GROUP and row["leading"]:
                port = str(row["address"]).rpartition(":")[2]
                return reply((200, forms.leader(int(str(row["id"])), port)))
        raise errors.NotServing("the order group has no known leader")

    return routes


def _add_items(routes: Blueprint, dependencies: FrontendDependencies, forms: Dialect) -> None:
    def encoded(value: ItemFound | ItemList) -> bytes:
        if isinstance(value, ItemFound):
            return documents.encode(forms.item(value.view, value.traded))
        raise errors.NotServing("unexpected response from the catalog replica")

    @routes.get(f"/{forms.word}s")
    def get_item_by_parameter() -> Response:
        return get_item(requests.item_name(web.parameters(*requests.NAMES), forms.parameter))

    @routes.get(f"/{forms.word}s/<name>")
    def get_item_by_path(name: str) -> Response:
        web.parameters()
        return get_item(web.words("name", name, TEXT_LIMIT))

    def get_item(name: str) -> Response:
        started = dependencies.clock.now_ms()
        read = dependencies.reader.item(name)
        if read.answer is None:
            return reply(forms.missing[ITEM])
        return read_answer(dependencies, read, encoded, FORM, started)


def _add_purchases(routes: Blueprint, dependencies: FrontendDependencies, forms: Dialect) -> None:
    @routes.post("/orders")
    @routes.post("/orders/")
    @routes.post("/orders/<number_or_name>")
    @queued_route(purchasing.purchase_queue(dependencies))
    async def place_order(number_or_name: str | None = None) -> Reply:
        started = arrival_ms(dependencies.clock)
        purchase = requests.purchase_of(forms, dependencies.limits, number_or_name)
        outcome, headers = await purchasing.submit(dependencies, purchase, started)
        return replies.purchased(forms, purchase, outcome, headers | requests.key_header(purchase))


def _add_orders(routes: Blueprint, dependencies: FrontendDependencies, forms: Dialect) -> None:
    @routes.get("/orders")
    @routes.get("/orders/")
    @async_route
    async def get_order_by_parameter() -> Reply:
        query = web.parameters(*requests.NUMBERS, "request_id")
        return await get_order(query, query)

    @routes.get("/orders/<number_or_name>")
    @async_route
    async def get_order_by_path(number_or_name: str) -> Reply:
        return await get_order({"order_number": number_or_name}, web.parameters("request_id"))

    async def get_order(given: dict[str, str], query: dict[str, str]) -> Reply:
        wanted = ReadOrder(requests.order_number(given), LINEARIZABLE)
        shown = request_ids.given(query)
        answer = await dependencies.reader.ask_async(GROUP, wanted, LINEARIZABLE)
        return replies.order_found(forms, dependencies.limits, answer, shown)


def _add_invalidation(
    routes: Blueprint, dependencies: FrontendDependencies, forms: Dialect
) -> None:
    """Add the cache invalidation routes: the stock bazaar's `/rm`, and the toy stores'
    `/invalidate`."""

    def drop(name: str) -> Response:
        return reply((200, forms.dropped(name, dependencies.reader.drop_copies(name))))

    @routes.route("/rm", methods=["GET", "POST"])
    def drop_by_parameter() -> Response:
        web.changes_something()
        web.require_operator(dependencies.limits)
        return drop(requests.item_name(web.parameters(*requests.NAMES), forms.parameter))

    @routes.post("/invalidate")
    def drop_by_body() -> Response:
        web.require_operator(dependencies.limits)
        web.parameters()
        return drop(requests.item_name(requests.body_fields(*requests.NAMES), forms.body_field))

    @routes.post("/invalidate/<name>")
    def drop_by_path(name: str) -> Response:
        web.require_operator(dependencies.limits)
        web.parameters()
        return drop(web.words("name", name, TEXT_LIMIT))
