"""Builds a replica's HTTP app from the routes common to both groups and the edition's routes."""

from dataclasses import dataclass

from flask import Flask

from emporium.contracts.edition import Edition
from emporium.core.http.web import audit, replica_routes, web
from emporium.core.http.web.application import make_app
from emporium.core.http.web.edition_routes import add_edition
from emporium.core.http.web.replica_routes import Replica
from emporium.core.node.replica import ReplicaHandle
from emporium.core.ops.config.settings import ReplicaSettings


@dataclass(frozen=True, slots=True)
class ReplicaDependencies:
    """The dependencies of a replica's routes. `timeout_ms` is the request timeout."""

    role: str
    replica: Replica
    limits: web.Limits
    timeout_ms: float = 5_000.0
    metrics: web.Counted | None = None


def dependencies_of(settings: ReplicaSettings, replica: ReplicaHandle) -> ReplicaDependencies:
    """Build the route dependencies of a running replica, and start its audit log."""
    limits = web.start_limits(settings)
    audit.start(limits, settings)
    timeout_ms = float(settings.request_timeout_ms + settings.store_delay_ms)
    return ReplicaDependencies(settings.role, replica, limits, timeout_ms, replica.metrics)


def create_app(dependencies: ReplicaDependencies, edition: Edition) -> Flask:
    """Create the Flask app."""
    own = dependencies
    app = make_app(__name__, own.limits, own.metrics)
    app.register_blueprint(replica_routes.blueprint(own.replica, own.limits, own.timeout_ms))
    add_edition(app, edition, own.role, own)
    return app
