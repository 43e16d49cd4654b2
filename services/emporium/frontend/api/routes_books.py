"""`/v1/ledger` and `/v1/audit`: every order, the newest first, and whether the books are right."""

from __future__ import annotations

from dataclasses import asdict

from flask import Blueprint, Response

from emporium.contracts.limits import LAST_NUMBER, LINEARIZABLE
from emporium.frontend.api import fields, responses
from emporium.frontend.api.answer_headers import NO_STORE
from emporium.frontend.api.routes_orders import order_of
from emporium.frontend.dependencies import FrontendDependencies
from emporium.frontend.monitor.audit import Audit
from emporium.http import web


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """The routes."""
    routes = Blueprint("books", __name__)
    orders_since = dependencies.reader.orders_since

    @routes.before_request
    def protect_private_orders() -> None:
        if dependencies.limits.orders_private:
            web.require_operator(dependencies.limits)

    @routes.get("/v1/ledger")
    def show_ledger() -> Response:
        query = web.parameters("before", "limit")
        limit, before = fields.ORDER_LIMIT.read(query), fields.BEFORE_ORDER.read(query)
        if not before:
            before = orders_since(LAST_NUMBER, LINEARIZABLE).watermark + 1
        first = max(1, before - limit)
        found = orders_since(first - 1, LINEARIZABLE).orders[: before - first]
        rest = first if first > 1 else None
        orders = [order_of(sale) for sale in reversed(found)]
        return web.answer(responses.LedgerPage(orders, rest), 200, NO_STORE)

    @routes.get("/v1/audit")
    def show_audit() -> Response:
        web.parameters()
        return web.answer(_document(dependencies.checks.auditor.audit()), 200, NO_STORE)

    return routes


def _document(audit: Audit) -> responses.Audit:
    items = [responses.AuditedItem(**asdict(each), good=each.good) for each in audit.items]
    replicas = [responses.AuditedReplica(**asdict(each)) for each in audit.replicas]
    return responses.Audit(items, replicas, audit.replicas_equal, audit.good)
