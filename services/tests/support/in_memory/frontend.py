"""Frontends over a store in memory."""

from dataclasses import dataclass
from functools import cache
from unittest.mock import patch

import pytest
from flask.testing import FlaskClient

from emporium.contracts.edition import COURSE
from emporium.core.http.overload.rates import PurchaseRate
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.http.web import web
from emporium.core.http.web.feeds import Feed
from emporium.core.ops.clock import ManualClock
from emporium.editions import find_edition
from emporium.roles.frontend.api.openapi import document as openapi
from emporium.roles.frontend.api.routes.cluster_events import Live
from emporium.roles.frontend.api.routes.response_cache import ResponseCache
from emporium.roles.frontend.app import create_app
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.monitor.audit import Auditor
from emporium.roles.frontend.monitor.checks import Checks
from emporium.roles.frontend.monitor.controls import Controls
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.observer import ClusterObserver, NoPeers
from emporium.roles.frontend.monitor.peers import Peers
from emporium.roles.frontend.monitor.sales_meter import SalesMeter
from emporium.roles.frontend.monitor.shared_history import HEARING_MS
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.copies import Copies, NoCopies
from emporium.roles.frontend.routing.purchasing import Writer
from emporium.roles.frontend.routing.reading import Reader
from emporium.roles.frontend.routing.view import ClusterView
from emporium.roles.frontend.wsgi import _loop_lines
from tests.support.contract import CheckedClient
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeConnections, FakeSupervisor
from tests.support.in_memory.loop_server import DispatchedClient

TOKEN = "an-operators-token"
ADDRESSES = {
    "catalog": ("h:8001", "h:8002", "h:8003"),
    "order": ("h:8011", "h:8012", "h:8013"),
}
SILENCE_MS = 600_000.0  # one heartbeat lasts for a whole test
PATIENT_MS = 30_000.0  # no test that gets its answer waits so long
MAX_WAITING = 8
in_vain = pytest.mark.parametrize("shop", [500.0], indirect=True, ids=["in vain"])
"""For tests in which nothing comes before the deadline: a near one."""
OPERATOR = {"Authorization": f"Bearer {TOKEN}"}


@dataclass
class Frontend:
    """A frontend's app over a fake connection manager."""

    client: FlaskClient
    connections: FakeConnections
    store: FakeStore
    cluster: ClusterClient
    live: Live
    writer: Writer
    checks: Checks
    clock: ManualClock  # of the history and the checks


class _Client(CheckedClient, DispatchedClient):
    pass


@cache
def _document(edition, dialect):
    """Building the OpenAPI document takes longer than most tests."""
    return openapi.document(find_edition(edition, dialect=dialect))


def make_frontend(
    copies: Copies | None = None,
    *,
    store: FakeStore | None = None,
    timeout_ms: float = PATIENT_MS,
    attempt_ms: float = 100.0,
    faults: bool = False,
    private: bool = False,
    waiters: int = 4,
    purchases: int = 0,
    hosts: frozenset[str] | None = None,
    response_cache: ResponseCache | None = None,
    edition: str = "bookstore",
    dialect: str = COURSE,
    supervised: bool = False,
    leader_only: frozenset[str] = frozenset(),
    body_bytes=2_048,
    has_older_peers=lambda: False,
    currency: str = "",
    **limits,
) -> Frontend:
    """A frontend that has heard everybody once."""
    store = store or FakeStore()
    connections = FakeConnections(store)
    cluster = ClusterClient(
        ClusterView(ADDRESSES, SILENCE_MS, leader_only=leader_only), connections
    )
    permits = RequestPermits(waiters).line()
    feed = Feed(1)
    clock = ManualClock()
    peers = Peers(0, ("h:8000",), 1e9)
    writes, reads, lists = _loop_lines(PATIENT_MS, MAX_WAITING)
    reader = Reader(cluster, copies or NoCopies(), permits, timeout_ms, attempt_ms, reads, lists)
    checks = Checks(reader, Auditor(cluster, clock), clock)
    observer = ClusterObserver(
        *(cluster, SalesMeter(clock), peers, NoPeers(), lambda: checks.verdict, clock), caches=1
    )
    faults_in_force = FaultWatch(observer.observe, 1e9)
    connections.on_message(faults_in_force.received)
    parts = FrontendDependencies(
        limits=web.Limits(
            body_bytes, TOKEN, faults, PurchaseRate(purchases), hosts, private, **limits
        ),
        edition=find_edition(edition, dialect=dialect),
        currency=currency,
        cluster=cluster,
        reader=reader,
        writer=Writer(
            cluster,
            permits,
            timeout_ms,
            observer.meter,
            checks.acknowledged,
            writes,
            has_older_peers=has_older_peers,
        ),
        feed=feed,
        observer=observer,
        faults=faults_in_force,
        controls=Controls(cluster, FakeSupervisor() if supervised else None),
        checks=checks,
        about=lambda: {"role": "frontend", "id": 0},
        caches=("h:8031",),
        response_cache=response_cache or ResponseCache(),
        has_older_peers=has_older_peers,
    )
    connections.heartbeat_all()
    clock.advance(HEARING_MS)
    live = Live(parts)
    live.gather()
    document = _document(edition, dialect)
    with patch.object(openapi, "document", lambda _: document):
        app = create_app(parts)
    app.config["EDITION"] = edition
    # Only the course dialect has a document.
    app.test_client_class = _Client if dialect == COURSE else DispatchedClient
    return Frontend(
        *(app.test_client(), connections, store, cluster, live, parts.writer, checks, clock)
    )
