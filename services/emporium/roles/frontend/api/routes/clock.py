"""`/v1/cluster/clock`: preview and perform a reset of cluster time.

Class names and docstrings are published in the OpenAPI document.
"""

from http import HTTPStatus

from flask import Blueprint, Response
from msgspec import Struct

from emporium.core.contracts.messages.clock import ClockReport, ClocksDiffer, ResetClock
from emporium.core.http.web import web
from emporium.core.ops import errors
from emporium.core.replication.settings import DRIFT
from emporium.roles.frontend.api.bodies.representations import timestamp
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.bodies.responses import Timestamp
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.routing.sale_clock import MAX_AGE_MS


class AffectedSales(Struct):
    """The items whose sale windows a reset opens or closes: their number, and the first 20 ids."""

    count: int
    items: tuple[str, ...]


class ClockReset(Struct):
    """The effect of setting cluster time to the machines' clocks. `offset_seconds` is `after` minus
    `before`, and 0 if they are less than a second apart."""

    before: Timestamp
    after: Timestamp
    offset_seconds: float
    open_holds: int
    opening: AffectedSales
    closing: AffectedSales


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the clock routes, which require the operator token."""
    routes = Blueprint("clock", __name__)

    @routes.before_request
    def check_request() -> None:
        web.require_operator(dependencies.limits)
        web.parameters()

    @routes.get("/v1/cluster/clock")
    def preview_clock_reset() -> Response:
        return _ask(dependencies, ResetClock(dry_run=True))

    @routes.post("/v1/cluster/clock")
    def reset_clock() -> Response:
        web.no_body()
        response = _ask(dependencies, ResetClock(dry_run=False))
        # Wait until every frontend's cached reading of the old time has expired (PROTOCOL 6.13).
        dependencies.clock.sleep_ms(MAX_AGE_MS * DRIFT)
        return response

    return routes


def _ask(dependencies: FrontendDependencies, request: ResetClock) -> Response:
    try:
        found, _ = dependencies.writer.submit("catalog", request, "", in_turn=False)
    except errors.OutcomeUnknown:
        raise errors.TimedOut("the catalog did not respond in time; it is safe to retry") from None
    if isinstance(found, ClocksDiffer):
        clocks = ", ".join(f"catalog-{n} has {timestamp(clock)}" for n, clock in found.clocks)
        raise errors.ClocksDisagree(f"no majority of the catalog's clocks agrees: {clocks}")
    if not isinstance(found, ClockReport):
        raise errors.NotServing(f"unexpected {type(found).__name__} from the catalog replica")
    body = ClockReset(
        timestamp(found.before),
        timestamp(found.after),
        (found.after - found.before) / 1000,
        found.open_holds,
        AffectedSales(found.opening_count, found.opening),
        AffectedSales(found.closing_count, found.closing),
    )
    return web.answer(body, HTTPStatus.OK, NO_STORE)
