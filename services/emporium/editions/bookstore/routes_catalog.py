"""The bookstore's routes at a catalog replica.

`query_by_topic` and `query_by_item` are public and linearizable at every replica; `update` is for
operators, and a follower forwards it to the leader; `shutdown` and `recover` simulate a crash
and a restart.
"""

import re
from typing import Final

from flask import Blueprint, Response, request

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    ItemChanged,
    ItemFound,
    ItemList,
    ItemMissing,
    QueryItem,
    QueryTopic,
    TakeConflict,
    TakeRefused,
)
from emporium.core.contracts.rules.limits import LONGEST_TOPIC, QUANTITY_LIMIT
from emporium.core.http.web import audit, replica_routes, request_ids, web
from emporium.core.http.web.nulls import without_nulls
from emporium.core.http.web.web import KEY_HEADER
from emporium.core.node.app import ReplicaDependencies
from emporium.core.ops import errors
from emporium.editions.activity import AS_IT_IS
from emporium.editions.bookstore.routes_common import book, item_number, titles
from emporium.editions.money import text_as_cents

RECOVER_MS: Final = 10_000.0
_STOCK: Final = re.compile(r"[+-]?[0-9]{1,7}")


def blueprint(dependencies: ReplicaDependencies) -> Blueprint:
    """Build the catalog's routes."""
    routes = Blueprint("bookstore", __name__)
    replica, limits = dependencies.replica, dependencies.limits
    routes.register_blueprint(replica_routes.fault_hooks(replica, limits, RECOVER_MS))
    _add_queries(routes, dependencies)
    _add_update(routes, dependencies)
    return routes


def _add_queries(routes: Blueprint, dependencies: ReplicaDependencies) -> None:
    @routes.get("/query_by_topic")
    def query_by_topic() -> Response:
        query = web.parameters("topic", "after")
        topic = web.words("topic", query.get("topic"), LONGEST_TOPIC)
        after = item_number(query["after"], "after") if "after" in query else ""
        wanted = QueryTopic(topic, "linearizable", after)
        found, timings = dependencies.replica.ask(wanted, dependencies.timeout_ms)
        if not isinstance(found, ItemList):
            raise errors.NotServing("unexpected response from the catalog replica")
        headers = replica_routes.timing_headers(timings)
        headers |= web.link_to_rest("/query_by_topic", topic=topic, after=found.next)
        return web.answer({"result": titles(found.items)}, 200, headers)

    @routes.get("/query_by_item")
    def query_by_item() -> Response:
        query = web.parameters("item_number")
        item = item_number(query.get("item_number"))
        found, timings = dependencies.replica.ask(
            QueryItem(item, "linearizable"), dependencies.timeout_ms
        )
        if isinstance(found, ItemMissing):
            raise errors.NotFound(f"there is no book {item}")
        if not isinstance(found, ItemFound):
            raise errors.NotServing("unexpected response from the catalog replica")
        headers = replica_routes.timing_headers(timings)
        return web.answer({"result": book(found.view)}, 200, headers)


def _add_update(routes: Blueprint, dependencies: ReplicaDependencies) -> None:
    @routes.route("/update", methods=["GET", "POST"])
    def update() -> Response:
        web.changes_something()
        web.require_operator(dependencies.limits)
        change = _change(_update_fields(), dependencies.limits)
        answer, timings = dependencies.replica.ask(
            change, dependencies.timeout_ms, change.request_id
        )
        headers = {**replica_routes.timing_headers(timings), KEY_HEADER: change.request_id}
        match answer:
            case ItemChanged():
                return web.answer({"result": "Success"}, 200, headers)
            case ItemMissing():
                raise errors.NotFound(f"there is no book {change.item}")
            case TakeRefused():
                audit.note("rejected")
                return web.answer({"result": "Failed"}, 200, headers)
            case TakeConflict():
                raise errors.Conflict
            case _:
                raise errors.OutcomeUnknown(change.request_id)


def _update_fields() -> dict[str, object]:
    """Read the fields of an `/update` request from its query string or its JSON body."""
    names = ("item_number", "cost", "stock", "request_id")
    if request.method == "GET":
        web.no_body()
    if not web.has_body():
        return dict(web.parameters(*names))
    web.parameters()
    return without_nulls(web.json_body(*names))


def _change(given: dict[str, object], limits: web.Limits) -> ChangeItem:
    """Parse the fields of `update` into a command. Raises BadRequest."""
    item = item_number(given.get("item_number"))
    cost, stock = (str(given.get(name, AS_IT_IS)) for name in ("cost", "stock"))
    price = restock = None
    if cost != AS_IT_IS:
        try:
            price = text_as_cents(cost)
        except ValueError as error:
            raise errors.BadRequest("cost", f"cost must be na or an amount: {error}") from None
    if stock != AS_IT_IS:
        if not _STOCK.fullmatch(stock) or abs(int(stock)) > QUANTITY_LIMIT:
            raise errors.BadRequest(
                "stock",
                f"stock must be na or an integer from -{QUANTITY_LIMIT} to {QUANTITY_LIMIT}",
            )
        restock = int(stock)
    if price is None and restock is None:
        raise errors.BadRequest("cost", "cost or stock is required")
    return ChangeItem(item, price, restock, request_ids.of_change(given, limits))
