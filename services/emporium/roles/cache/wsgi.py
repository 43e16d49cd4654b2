"""Builds and starts the components of a cache process, in the WSGI worker."""

import threading
from collections.abc import Callable

from flask import Flask

from emporium.contracts.edition import Edition
from emporium.core.http.process.health import Health, HealthServer
from emporium.core.http.web import audit, web
from emporium.core.leases.client import CacheClient
from emporium.core.leases.holder import LeaseHolder
from emporium.core.net import absences, outgoing
from emporium.core.net.connection_manager import (
    ConnectionManager,
    build_connections,
    credentials_from,
)
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Answered, Ask, Peer
from emporium.core.net.internal_server import InternalServer
from emporium.core.net.streams import Stream
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.settings import CacheSettings
from emporium.core.ops.lifecycle import PROCESS
from emporium.core.ops.random_ids import new_suffix
from emporium.core.ops.telemetry import tracing
from emporium.core.ops.telemetry.activity_log import open_log
from emporium.core.ops.telemetry.metrics import Metrics
from emporium.core.replication.messages import Invalidate
from emporium.roles.cache.app import CacheDependencies, create_app
from emporium.roles.cache.service import CacheService


def build(settings: CacheSettings, edition: Edition) -> Flask:
    """Start the cache, and return its Flask app. Raises SettingsError, FatalError."""
    activity = open_log(settings.output_dir, settings.role, settings.replica, edition.activity_line)
    faults = FaultTable(settings.name)
    connections = build_connections(settings, faults)
    name = f"{settings.name}-{new_suffix()}"
    holder = LeaseHolder(name, copies=settings.cache_items, lease_ms=float(settings.lease_ms))

    def invalidated(message: Invalidate) -> None:
        service.invalidated(message)

    cache_client = CacheClient(holder, connections, float(settings.failure_timeout_ms), invalidated)
    service = CacheService(cache_client, activity.write)
    server = _server(settings, service, faults)
    metrics = Metrics(settings.role, settings.replica)
    _serve_health(settings, cache_client, metrics, _readiness(connections))
    PROCESS.on_leave(cache_client.close)
    for end in (activity.close, connections.close, server.close):
        PROCESS.on_stop(end)
    server.start()
    cache_client.start()
    connections.start()
    limits = web.start_limits(settings)
    audit.start(limits, settings)
    return create_app(CacheDependencies(service, cache_client, limits, metrics), edition)


def _server(settings: CacheSettings, service: CacheService, faults: FaultTable) -> InternalServer:
    """Build the internal server for frontends. It responds from memory, in each stream's thread."""
    answer_to = _answering(service)

    def on_record(stream: Stream, record: object) -> None:
        if isinstance(record, Ask):
            started = SYSTEM.now_ms()
            answer = answer_to(record)
            took_ms = round(SYSTEM.now_ms() - started, 3)
            stream.send(Answered(record.id, answer, (), took_ms))

    return InternalServer(
        Peer(settings.role, settings.replica),
        (settings.host, settings.internal_port),
        credentials_from(settings),
        faults,
        on_record,
        _ignore_change,
    )


def _answering(service: CacheService) -> Callable[[Ask], object]:
    """Return a request handler that records a span for each traced request."""
    tracer = tracing.tracer()

    def answer(ask: Ask) -> object:
        if tracer is None or not tracing.sampled(ask.trace_id):
            return service.answer(ask.payload)
        with tracer.span(f"cache/{type(ask.payload).__name__}", "server", ask.trace_id) as span:
            found = service.answer(ask.payload)
            span.set_attributes(tracing.prefixed({"answer": type(found).__name__}))
            return found

    return answer


def _ignore_change(stream: Stream, *, up: bool) -> None:
    """Ignore a frontend's connection or disconnection: the cache keeps no state per frontend."""
    del stream, up


def _readiness(connections: ConnectionManager) -> Callable[[], str]:
    """Return a function that says why the cache is not ready. Like a frontend, a cache that has
    once reached the catalog stays ready during an outage."""
    reached = threading.Event()
    connections.on_connect(lambda role, _: reached.set() if role == "catalog" else None)
    catalog = {str(Peer("catalog", replica)) for replica in connections.addresses["catalog"]}

    def unready() -> str:
        if PROCESS.shutting_down:
            return "shutting down"
        if not reached.is_set() and catalog & absences.current().keys():
            return absences.explained("waiting for the catalog")
        return ""

    return unready


def _serve_health(
    settings: CacheSettings, cache_client: CacheClient, metrics: Metrics, unready: Callable[[], str]
) -> None:
    def status() -> dict[str, object]:
        found: dict[str, object] = {
            "role": settings.role,
            "replica": settings.replica,
            "up": True,
            "serving": not unready(),
            "unsendable_messages": outgoing.PROCESS.unsendable,
        }
        return {**found, **cache_client.status()}

    metrics.show(status)
    health = HealthServer(
        settings.host,
        settings.health_port,
        Health(status, unready, cache_client.ticker.age_ms),
        metrics,
        web.own_names(settings),
    )
    health.start()
    PROCESS.on_stop(health.stop)
