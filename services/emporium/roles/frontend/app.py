"""Builds the frontend's Flask app from the `/v1` routes, the edition's routes and the web UI."""

from flask import Flask, Response, request

from emporium.core.http.web import documents, forwarded_prefix, web
from emporium.core.http.web.application import make_app
from emporium.core.http.web.edition_routes import add_edition
from emporium.core.http.web.loop_routes import LOOP_ROUTES, LoopRoutes
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.openapi import document as openapi
from emporium.roles.frontend.api.routes import (
    availability,
    clock,
    cluster,
    controls,
    events,
    item_export,
    item_preview,
    items,
    ledger,
    order_reports,
    orders,
    resume_sales,
    sales,
    upgrade,
)
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.ui import routes_page


def create_app(dependencies: FrontendDependencies) -> Flask:
    """Create the app and register its routes."""
    known = dependencies.response_cache
    app = make_app(__name__, dependencies.limits, dependencies.metrics, known)
    for part in (items, orders, cluster, controls, ledger):
        app.register_blueprint(part.blueprint(dependencies))
    for part in (
        events,
        upgrade,
        sales,
        item_export,
        item_preview,
        order_reports,
        availability,
        clock,
        resume_sales,
        routes_page,
    ):
        app.register_blueprint(part.blueprint(dependencies))
    add_edition(app, dependencies.edition, "frontend", dependencies)
    app.wsgi_app = forwarded_prefix.PrefixedLinks(app.wsgi_app)  # type: ignore[method-assign]
    description = openapi.document(dependencies.edition)
    if not dependencies.limits.controls:
        description = openapi.without_controls(description)
    if dependencies.limits.private:
        description = openapi.with_required_tokens(description)
    document = documents.encode(description)

    @app.get("/v1/openapi.json")
    def show_document() -> Response:
        web.parameters()
        if prefix := forwarded_prefix.prefix_of(request.environ):
            return web.answer({**description, "servers": [{"url": prefix}]}, 200, NO_STORE)
        return web.raw_answer(document)

    app.extensions[LOOP_ROUTES] = LoopRoutes(app, dependencies.limits, known)
    return app
