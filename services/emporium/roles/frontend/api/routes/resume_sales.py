"""`/v1/cluster/resume-sales`: resumes sales that stopped because committed orders are missing.

GET is a dry run. Class names and docstrings are published in the OpenAPI document.
"""

import contextlib
from http import HTTPStatus
from typing import Final

from flask import Blueprint, Response
from msgspec import Struct

from emporium.core.contracts.messages.missing_orders import AbandonedSources, ResumeSales
from emporium.core.http.web import web
from emporium.core.ops import errors
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.dependencies import FrontendDependencies

_TIMEOUT_MS: Final = 4_000.0


class MissingOrders(Struct):
    """The replicas and archived histories that have committed changes which the store lacks."""

    sources: tuple[str, ...]


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the routes, which require the operator token."""
    routes = Blueprint("missing_orders", __name__)

    @routes.before_request
    def check_request() -> None:
        web.require_operator(dependencies.limits)
        web.parameters()

    @routes.get("/v1/cluster/resume-sales")
    def preview_resume_sales() -> Response:
        return _ask(dependencies, ResumeSales(dry_run=True))

    @routes.post("/v1/cluster/resume-sales")
    def resume_sales() -> Response:
        web.no_body()
        return _ask(dependencies, ResumeSales(dry_run=False))

    return routes


def _ask(dependencies: FrontendDependencies, request: ResumeSales) -> Response:
    cluster, found = dependencies.cluster, None
    if leader := cluster.direct_leader("catalog"):
        deadline = cluster.now_ms() + _TIMEOUT_MS
        with contextlib.suppress(errors.Misdirected):
            found, _ = cluster.call("catalog", leader.replica, request, deadline)
    if not isinstance(found, AbandonedSources):
        raise errors.NotServing("the catalog group has no leader")
    return web.answer(MissingOrders(found.sources), HTTPStatus.OK, NO_STORE)
