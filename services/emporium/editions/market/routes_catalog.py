"""The catalog routes of the `stocks` and `toys` editions."""

from flask import Blueprint, Response

from emporium.core.contracts.messages.catalog_requests import (
    ChangeItem,
    ItemChanged,
    ItemFound,
    ItemMissing,
    QueryItem,
    TakeConflict,
    TakeRefused,
)
from emporium.core.contracts.rules.limits import LINEARIZABLE, TEXT_LIMIT
from emporium.core.http.web import audit, replica_routes, request_ids, web
from emporium.core.http.web.web import KEY_HEADER
from emporium.core.node.app import ReplicaDependencies
from emporium.core.ops import errors
from emporium.editions.market import routes_requests as requests
from emporium.editions.market.dialects import ITEM, Dialect
from emporium.editions.market.routes_requests import reply


def blueprint(dependencies: ReplicaDependencies, forms: Dialect) -> Blueprint:
    """Build the catalog's routes for the dialect `forms`."""
    routes = Blueprint("market", __name__)
    requests.add_messages(routes)

    @routes.get("/query")
    def get_item_by_parameter() -> Response:
        return get_item(requests.item_name(web.parameters(*requests.NAMES), forms.parameter))

    @routes.get("/query/<name>")
    def get_item_by_path(name: str) -> Response:
        web.parameters()
        return get_item(web.words("name", name, TEXT_LIMIT))

    def get_item(name: str, more: dict[str, str] | None = None) -> Response:
        query = QueryItem(name, LINEARIZABLE)
        found, timings = dependencies.replica.ask(query, dependencies.timeout_ms)
        headers = replica_routes.timing_headers(timings) | (more or {})
        if isinstance(found, ItemFound):
            return reply((200, forms.item(found.view, found.traded)), headers)
        if isinstance(found, ItemMissing):
            return reply(forms.missing[ITEM], headers)
        raise errors.NotServing("unexpected response from the catalog replica")

    @routes.post("/restock")
    def restock() -> Response:
        return change_stock(1)

    if forms.internal_routes:

        @routes.post("/buy_qty")
        def deduct_stock() -> Response:
            return change_stock(-1)

    def change_stock(sign: int) -> Response:
        web.require_operator(dependencies.limits)
        query = web.parameters("request_id")
        given = requests.body_fields(*requests.NAMES, "quantity")
        item, quantity = requests.item_name(given, forms.body_field), requests.quantity_of(given)
        key = request_ids.of_change(query, dependencies.limits)
        change = ChangeItem(item, None, sign * quantity, key)
        result, _ = dependencies.replica.ask(change, dependencies.timeout_ms, key)
        match result:
            case ItemChanged() | ItemMissing():
                audit.note("ok" if isinstance(result, ItemChanged) else "rejected")
                try:
                    return get_item(item, {KEY_HEADER: key})
                except errors.ServiceError as error:
                    # Only the read after the write failed. The stock may have changed, so the
                    # client must not get an error that says that the request had no effect.
                    raise errors.OutcomeUnknown(key) from error
            case TakeRefused(reason=reason):
                audit.note("rejected")
                return reply(forms.rejection(reason), {KEY_HEADER: key})
            case TakeConflict():
                raise errors.Conflict
            case _:
                raise errors.OutcomeUnknown(key)

    return routes
