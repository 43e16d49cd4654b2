"""The bookstore's `buy` route, which every order replica accepts."""

from flask import Blueprint, Response

from emporium.core.contracts.messages.order_requests import (
    OrderRecorded,
    PurchaseConflict,
    PurchaseRefused,
)
from emporium.core.http.web import public_keys, replica_routes, web
from emporium.core.http.web.web import KEY_HEADER
from emporium.core.node.app import ReplicaDependencies
from emporium.core.ops import errors
from emporium.editions.bookstore import routes_common as common


def blueprint(dependencies: ReplicaDependencies) -> Blueprint:
    """Build the order replica's routes."""
    routes = Blueprint("buy", __name__)

    @routes.get("/buy")
    def buy() -> Response:
        web.changes_something()
        query = web.parameters("item_number", "request_id")
        purchase = common.purchase_of(query.get("item_number"), query, dependencies.limits)
        try:
            answer, timings = dependencies.replica.ask(
                purchase, dependencies.timeout_ms, purchase.request_id
            )
        except errors.OutcomeUnknown:
            return common.unknown(purchase.request_id)
        public_keys.note_outcome(dependencies.limits, answer)
        headers = replica_routes.timing_headers(timings)
        headers[KEY_HEADER] = purchase.request_id
        match answer:
            case OrderRecorded():
                return web.answer({"result": common.SUCCESS}, 200, headers)
            case PurchaseRefused():
                return web.answer({"result": common.FAILED}, 200, headers)
            case PurchaseConflict():
                raise errors.Conflict
            case _:
                return common.unknown(purchase.request_id)

    return routes
