"""`/v1/cluster/upgrade` and `/v1/cluster/finalize`: read and raise the feature level."""

from http import HTTPStatus

from flask import Blueprint, Response

from emporium.core.contracts.messages.missing_orders import ORDERS_MISSING
from emporium.core.http.web import web
from emporium.core.ops.errors import UpgradeBlocked
from emporium.core.replication.feature_levels import levels
from emporium.roles.frontend.api.bodies.response_headers import NO_STORE
from emporium.roles.frontend.api.bodies.responses import UpgradeStatus
from emporium.roles.frontend.dependencies import FrontendDependencies


def blueprint(dependencies: FrontendDependencies) -> Blueprint:
    """Build the upgrade routes, which require the operator token."""
    routes = Blueprint("upgrade", __name__)
    upgrade = dependencies.upgrade

    @routes.before_request
    def check_request() -> None:
        web.require_operator(dependencies.limits)
        web.parameters()

    @routes.get("/v1/cluster/upgrade")
    def show_upgrade() -> Response:
        found = upgrade.blockers()
        status = UpgradeStatus(upgrade.level(), levels.NEWEST, found.outdated, found.unreachable)
        return web.answer(status, HTTPStatus.OK, NO_STORE)

    @routes.post("/v1/cluster/finalize")
    def finalize_upgrade() -> Response:
        web.no_body()
        if dependencies.faults.lacks_orders() and upgrade.level() != levels.NEWEST:
            # Raising the level can append ledger rows, which is not allowed while committed orders
            # are missing.
            raise UpgradeBlocked(ORDERS_MISSING.reason)
        upgrade.finalize()
        return show_upgrade()

    return routes
