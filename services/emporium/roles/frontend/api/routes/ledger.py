"""`/v1/ledger` lists orders, newest first. `/v1/audit` checks the replicas and the stock."""

from flask import Blueprint, Response

from emporium.core.http.web import access, audit, web
from emporium.core.ops.coroutines import blocking
from emporium.roles.frontend.api.bodies import fields, responses
from emporium.roles.frontend.api.bodies.audit_response import AuditResponses
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.routes.order_access import Viewer, has_customer_data
from emporium.roles.frontend.api.routes.order_lists import (
    AT,
    FILTERS,
    Listed,
    OrderLister,
    start_of,
)
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.events.cursors import Cursor
from emporium.roles.frontend.routing.permits import single_permit


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the ledger and audit routes."""
    routes = Blueprint("books", __name__)
    audits = AuditResponses(dependencies)

    @blocking
    async def newest(lister: OrderLister, at: Cursor, before: int, limit: int) -> Listed:
        async with single_permit():
            return await lister.newest(at, before, limit)

    @routes.before_request
    def protect_private_orders() -> None:
        if dependencies.limits.orders_private:
            access.require(dependencies.limits, access.READ)

    @routes.get("/v1/ledger")
    def show_ledger() -> Response:
        query = web.parameters("before", "limit", AT.name, *FILTERS)
        limit, start = fields.ORDER_LIMIT.read(query), start_of(query, fields.BEFORE_ORDER)
        lister = OrderLister(dependencies, query)
        if query.keys() & FILTERS:
            access.require(dependencies.limits, access.READ)
        page = newest(lister, *start, limit)
        viewer = Viewer.current(dependencies.limits)
        orders = [viewer.view(sale) for sale in page.orders]
        if any(has_customer_data(order) for order in orders):
            audit.export_orders(dependencies.limits, [order.number for order in orders])
        if plain := dependencies.has_older_peers():
            page = page._replace(at="")  # their ledger would reject it
        return web.answer(responses.LedgerPage(orders, *page.rest(plain=plain)), 200, NO_STORE)

    @routes.get("/v1/audit")
    def show_audit() -> Response:
        query = web.parameters("after", "limit")
        after, limit = fields.AFTER_ITEM.read(query), fields.ITEM_LIMIT.read(query)
        return audits.response(after or "", limit or 0)

    return routes
