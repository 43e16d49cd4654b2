"""Builds the JSON documents of `/v1/cluster`, its history and its events. They have no secrets."""

from dataclasses import asdict
from datetime import UTC, datetime

from emporium.core.contracts.health.store_health import FrontendHealth
from emporium.core.contracts.messages.frontend_reports import HistoryChange, SalesSecond
from emporium.roles.frontend.dependencies import FrontendDependencies
from emporium.roles.frontend.monitor.health import assess
from emporium.roles.frontend.monitor.latencies import percentile
from emporium.roles.frontend.monitor.peers import FRONTEND
from emporium.roles.frontend.monitor.rows import replica_rows
from emporium.roles.frontend.monitor.sales_record import WINDOW_MS, Gap

Document = dict[str, object]


def cluster(dependencies: FrontendDependencies) -> Document:
    """Build the response of `/v1/cluster`: the cluster's state as this frontend sees it."""
    observer, client = dependencies.observer, dependencies.cluster
    leaders = {
        role: None if leader is None else {"id": leader.replica, "epoch": leader.epoch}
        for role, leader in client.leaders().items()
    }
    replicas, frontends = _replicas(dependencies), _frontends(dependencies)
    limits = dependencies.limits
    clients = dependencies.controls.clients() if limits.controls else None
    now = datetime.fromtimestamp(dependencies.clock.stamp_ms() / 1000, UTC)
    return {
        "store": client.store_id() or None,
        "replicas": replicas,
        "frontends": frontends,
        "leaders": leaders,
        "health": asdict(_health(dependencies, replicas, frontends)),
        "nominated": client.nominations(),
        "modes": dict(dependencies.modes),
        "feature_level": dependencies.upgrade.level(),
        "edition": dependencies.edition.name,
        "sides": list(dependencies.edition.sides),
        "currency": dependencies.currency,
        "price_decimals": dependencies.price_decimals,
        "request_timeout_ms": dependencies.limits.request_timeout_ms + client.extra_time_ms,
        "sales": {**observer.sales.figures(), "stopped_since": observer.stopped_since()},
        "checks": asdict(observer.checks()),
        "load": None if clients is None else {"clients": clients},
        "controls": {
            **dependencies.controls.describe(),
            **({} if limits.controls else {"actions": [], "kubectl": None}),
            "token": not limits.faults,
            "enabled": limits.controls,
        },
        "access": {
            "ordering_needs_token": limits.ordering_needs_token and not limits.faults,
            "orders_private": limits.orders_private and not limits.faults,
        },
        "seen_by": dependencies.about(),
        "at": now.isoformat(timespec="milliseconds").replace("+00:00", "Z"),
    }


def health(dependencies: FrontendDependencies) -> FrontendHealth:
    """Compute only the `health` field of `/v1/cluster`, for `/status` and the metrics."""
    return _health(dependencies, _replicas(dependencies), _frontends(dependencies))


def _health(
    dependencies: FrontendDependencies, replicas: list[Document], frontends: list[Document]
) -> FrontendHealth:
    rows = [*({**row, "role": FRONTEND} for row in frontends), *replicas]
    own = dependencies.observer.peers.own
    return assess(dependencies.cluster, dependencies.divergence(), dependencies.faults, own, rows)


def _replicas(dependencies: FrontendDependencies) -> list[Document]:
    rows = replica_rows(dependencies.cluster, dependencies.divergence(), dependencies.faults)
    return rows + _caches(dependencies)


def _caches(dependencies: FrontendDependencies) -> list[Document]:
    """Describe each cache process for the `replicas` list of `/v1/cluster`. A cache sends no
    heartbeats, and is healthy while it is connected."""
    return [
        {
            "role": "cache",
            "id": number,
            "address": address,
            "healthy": dependencies.cluster.connected("cache", number),
            "leading": False,
            "last_heartbeat_ms": None,
            "faults": dependencies.faults.of("cache", number),
        }
        for number, address in enumerate(dependencies.caches)
    ]


def _frontends(dependencies: FrontendDependencies) -> list[Document]:
    """Build the `frontends` list of `/v1/cluster`. It omits the frontends that an autoscaler
    manages while they are not running."""
    peers = dependencies.observer.peers
    reports = peers.reports(dependencies.clock.now_ms())
    viewers = {replica: report.viewers for replica, report in reports.items()}
    viewers[peers.own] = dependencies.feed.viewers
    return [
        {
            "id": number,
            "address": address,
            "healthy": number in viewers,
            "self": number == peers.own,
            "viewers": viewers.get(number, 0),
            "faults": dependencies.faults.of(FRONTEND, number),
        }
        for number, address in enumerate(peers.addresses)
        if number < peers.minimum or number in viewers
    ]


def history(dependencies: FrontendDependencies) -> Document:
    """Build the response of `/v1/cluster/history`: the cluster changes, sales statistics and write
    downtime of the last ten minutes."""
    observer, now = dependencies.observer, dependencies.clock.stamp_ms()
    part = observer.part(0)
    return {
        "from": max(part.began, now - WINDOW_MS) if part.began else now,
        "to": now,
        "changes": [change(each) for each in (*part.known, *part.changes)],
        "seconds": [second(each) for each in part.seconds],
        "gaps": [gap(each) for each in observer.gaps()],
    }


def change(each: HistoryChange) -> Document:
    """The JSON form of a change in the cluster history."""
    return {
        "number": each.number,
        "at": each.at,
        "what": each.what,
        "role": each.role,
        "id": each.replica,
        "epoch": each.epoch,
        "detail": each.detail or None,
    }


def second(each: SalesSecond) -> Document:
    """The JSON form of one second's sales statistics."""
    latencies = dict(each.latencies)
    return {
        "at": each.at,
        "purchases": each.purchases,
        "refused": each.refused,
        "unknown": each.unknown,
        "reads": each.reads,
        "p50_ms": percentile(latencies, 0.5),
        "p99_ms": percentile(latencies, 0.99),
    }


def gap(each: Gap) -> Document:
    """The JSON form of a period of write downtime."""
    return {"from": each.start, "to": each.end}
