"""The bookstore's frontend routes: search, lookup and buy (course designs 000 and 001).

Responses have the format shown in those designs' client logs: `item_number` and `cost` are strings,
`stock` is a number, and a purchase returns "Success" or "Failed". Cases that the logs do not show
follow `/v1`: a malformed request or an unknown book gets a problem document. A purchase with an
unknown outcome gets a 503 with "Unknown" and its idempotency key.
"""

from flask import Blueprint, Response

from emporium.core.contracts.messages.catalog_requests import ItemFound, ItemList
from emporium.core.contracts.messages.order_requests import OrderRecorded, PurchaseConflict
from emporium.core.http.overload.request_queue import arrival_ms
from emporium.core.http.web import documents, web
from emporium.core.http.web.loop_routes import queued_route
from emporium.core.http.web.replies import Reply, json_reply
from emporium.core.ops import errors
from emporium.editions.bookstore import replies
from emporium.editions.bookstore import routes_common as common
from emporium.roles.frontend.api.bodies import fields
from emporium.roles.frontend.api.bodies.read_responses import read_answer
from emporium.roles.frontend.api.routes import purchasing
from emporium.roles.frontend.dependencies import FrontendDependencies

FORM = "bookstore"


def encoded(value: ItemFound | ItemList) -> bytes:
    """Encode the response body of `lookup` or `search`."""
    if isinstance(value, ItemFound):
        return documents.encode({"result": common.book(value.view)})
    return documents.encode({"result": common.titles(value.items)})


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the frontend's routes."""
    routes = Blueprint(FORM, __name__)

    @routes.get("/search")
    def search_by_parameter() -> Response:
        return search(_wanted("topic", "topic")[0])

    @routes.get("/search/<rest:topic>")
    def search_by_path(topic: str) -> Response:
        # The designs use + for a space even in the path, so a literal plus sign is %2B.
        web.parameters()
        return search(web.path_after("/search/", "topic", topic))

    def search(topic: str) -> Response:
        started = dependencies.clock.now_ms()
        wanted = fields.TOPIC.parse(topic)
        read = dependencies.reader.topic(wanted)
        return read_answer(dependencies, read, encoded, FORM, started, {"topic": wanted})

    @routes.get("/lookup")
    def look_up_by_parameter() -> Response:
        return look_up(_wanted("item_number", "item_number")[0])

    @routes.get("/lookup/<number>")
    def look_up_by_path(number: str) -> Response:
        web.parameters()
        return look_up(number)

    def look_up(number: str) -> Response:
        started = dependencies.clock.now_ms()
        wanted = fields.item(number, "item_number")
        read = dependencies.reader.item(wanted)
        if read.answer is None:
            raise errors.NotFound(f"there is no book {wanted}")
        return read_answer(dependencies, read, encoded, FORM, started)

    _add_buy(routes, dependencies)
    return routes


def _add_buy(routes: Blueprint, dependencies: FrontendDependencies) -> None:
    limits, queue = dependencies.limits, purchasing.purchase_queue(dependencies)

    @routes.get("/buy")
    @queued_route(queue)
    async def buy_by_parameter() -> Reply:
        web.changes_something(limits)
        number, rest = _wanted("item_number", "item_number", "request_id")
        return await buy(number, rest)

    @routes.get("/buy/<number>")
    @queued_route(queue)
    async def buy_by_path(number: str) -> Reply:
        web.changes_something(limits)
        return await buy(number, web.parameters("request_id"))

    async def buy(number: str, query: dict[str, str]) -> Reply:
        started = arrival_ms(dependencies.clock)
        web.no_body()
        wanted = common.purchase_of(number, query, limits)
        try:
            outcome, headers = await purchasing.submit(dependencies, wanted, started, in_turn=True)
        except errors.OutcomeUnknown:
            return replies.unknown(wanted.request_id)
        if isinstance(outcome, PurchaseConflict):
            raise errors.Conflict
        bought = isinstance(outcome, OrderRecorded)
        headers[web.KEY_HEADER] = wanted.request_id
        return json_reply({"result": common.SUCCESS if bought else common.FAILED}, 200, headers)


def _wanted(name: str, *known: str) -> tuple[str, dict[str, str]]:
    """Return the required parameter `name`, and all query parameters. Raises BadRequest."""
    query = web.parameters(*known)
    if name not in query:
        raise errors.BadRequest(name, f"{name} is required")
    return query[name], query
