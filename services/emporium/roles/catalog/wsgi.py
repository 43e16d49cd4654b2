"""Builds a catalog replica and its WSGI app from the settings, in the worker process."""

from collections.abc import Callable, Sequence
from functools import partial

from flask import Flask

from emporium.contracts.activity import InitialItem
from emporium.contracts.edition import Edition
from emporium.core.contracts.messages.archive import StoreInfo
from emporium.core.node import archive_route
from emporium.core.node.app import create_app, dependencies_of
from emporium.core.node.replica import build_replica
from emporium.core.ops.config.settings import AS_THE_EDITION, CatalogSettings
from emporium.core.replication.feature_levels import levels
from emporium.roles.catalog.idempotency.overflow import BRIEF_MS
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.items.restocker import RestockPlan
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState


def build(
    settings: CatalogSettings,
    edition: Edition,
    items: Callable[[], Sequence[InitialItem]] | None = None,
) -> Flask:
    """Start the replica, and return its app. `items` supplies the items of a new group in place of
    the edition's. Raises SettingsError, FatalError."""
    service = partial(
        CatalogService,
        sides=edition.sides,
        refusal_bytes=settings.refusals_mib << 20,
        restock=restock_plan(settings, edition),
        max_batched=settings.pending_proposals,
        brief_refusal_ms=BRIEF_MS + settings.request_timeout_ms,
        archived=_store_info(settings) if settings.archive else None,
        follow_clocks=settings.clock_reset == "auto",
    )

    def data() -> str:
        initial = items() if items else edition.items
        return data_set(initial, sells_within_stock=edition.sells_within_stock, level=levels.NEWEST)

    replica = build_replica(settings, edition, CatalogState, service, data)
    dependencies = dependencies_of(settings, replica)
    app = create_app(dependencies, edition)
    if settings.archive:
        app.register_blueprint(archive_route.blueprint(dependencies))
    return app


def _store_info(own: CatalogSettings) -> StoreInfo:
    replicas = {role: len(own.public(role)) for role in own.modes}
    settings = {"PRIVATE": "true"} if own.private else {}
    return StoreInfo(
        own.edition, own.dialect, own.price_decimals, replicas, own.modes, settings=settings
    )


def restock_plan(settings: CatalogSettings, edition: Edition) -> RestockPlan | None:
    """Return the configuration of the automatic restock, or None if it is off. The interval
    defaults to the edition's."""
    interval_ms = settings.restock_interval_ms
    if interval_ms == AS_THE_EDITION:
        interval_ms = edition.restock_interval_ms
    if not interval_ms:
        return None
    return RestockPlan(settings.restock_below, settings.restock_level, interval_ms)
