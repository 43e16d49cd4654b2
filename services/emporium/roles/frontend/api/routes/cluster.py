"""`/v1/cluster`: the cluster's state, its history and its event stream (`cluster_events.py`).

This module also serves `/v1/access`, which returns the role and name of the caller's token.
"""

from flask import Blueprint, Response

from emporium.core.http.web import audit, web
from emporium.core.http.web.access import caller, caller_token
from emporium.core.http.web.current import header
from emporium.core.http.web.loop_routes import async_route
from emporium.core.http.web.replies import Reply
from emporium.core.ops.errors import NotServing
from emporium.roles.frontend.api.bodies import cluster_document
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.bodies.responses import Access
from emporium.roles.frontend.dependencies import FrontendDependencies

RETRY_MS = 1_000
NEWEST_EVENT = 2**53
STREAM_HEADERS = {
    "Content-Type": "text/event-stream",
    **NO_STORE,
    "X-Accel-Buffering": "no",  # nginx would hold events back
}


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the cluster routes and `/v1/access`."""
    routes = Blueprint("cluster", __name__)

    @routes.before_app_request
    def require_named_store() -> None:
        # The web UI names the store of each order, because another store may have taken over the
        # address since the last attempt. The error is transient, because that store may return.
        if (wanted := header("Emporium-Store")) and wanted != dependencies.cluster.store_id():
            raise NotServing("this frontend does not serve the store named in Emporium-Store")

    @routes.get("/v1/cluster")
    def show() -> Response:
        web.parameters()
        return web.answer(cluster_document.cluster(dependencies), 200, NO_STORE)

    @routes.get("/v1/cluster/history")
    def show_history() -> Response:
        web.parameters()
        return web.answer(cluster_document.history(dependencies), 200, NO_STORE)

    @routes.get("/v1/access")
    def show_access() -> Response:
        web.parameters()
        token, name = caller_token(dependencies.limits), caller(dependencies.limits).name
        audit.denied()
        return web.answer(Access(token or None, name or None), 200, NO_STORE)

    @routes.get("/v1/cluster/events")
    @async_route
    async def watch() -> Reply:
        web.refuse_head()  # a HEAD response has no body to stream
        web.parameters()
        viewer = dependencies.feed.enter(_last_event())
        limits = dependencies.limits
        if limits.private and (named := limits.named) and (digest := caller(limits).digest):
            viewer.is_revoked = lambda: digest not in named.holders
        first = f"retry: {RETRY_MS}\n\n".encode() + viewer.new_events()
        return Reply(200, list(STREAM_HEADERS.items()), first, viewer)

    return routes


def _last_event() -> int | None:
    """The number of the last change that a reconnecting client received; None for a new client."""
    text = header("Last-Event-ID")
    return web.whole_number("Last-Event-ID", text, 0, NEWEST_EVENT) if text else None
