"""The cache's HTTP adapter: `/v1/status`, and the routes of the edition."""

from dataclasses import dataclass

from flask import Flask, Response

from emporium.contracts.edition import Edition
from emporium.core.http.web import web
from emporium.core.http.web.application import make_app
from emporium.core.http.web.edition_routes import add_edition
from emporium.core.leases.client import CacheClient
from emporium.roles.cache.service import CacheService


@dataclass(frozen=True, slots=True)
class CacheDependencies:
    """The objects that the cache's routes use."""

    service: CacheService
    cache_client: CacheClient
    limits: web.Limits
    metrics: web.Counted | None = None


def create_app(dependencies: CacheDependencies, edition: Edition) -> Flask:
    """Create the cache's Flask app."""
    app = make_app(__name__, dependencies.limits, dependencies.metrics)
    add_edition(app, edition, "cache", dependencies)

    @app.get("/v1/status")
    def show_status() -> Response:
        """Return the lease state, the minimum commit index for cache fills, and the counters."""
        web.parameters()
        status = {"role": "cache", **dependencies.cache_client.status()}
        return web.answer(status, 200, {"Cache-Control": "no-store"})

    return app
