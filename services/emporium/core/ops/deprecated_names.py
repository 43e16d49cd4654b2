"""The table of deprecated field, event and metric names (docs/reference/deprecated.md).

Aliases are added when a response is written. All other code uses only the current names.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

Aliases = Mapping[str, tuple[str, ...]]
"""Maps a deprecated field to its replacement. An alias of several flags is true if any is true."""

_LEAVING: Final = ("transferring", "shutting_down")
_LEADERSHIP: Final[Aliases] = {
    "reigning": ("leading",),
    "hears_majority": ("reaches_majority",),
    "leaving": _LEAVING,
}
_REPLICA: Final[Aliases] = {
    **_LEADERSHIP,
    "primary": ("leader",),
    "released": ("visible_index",),
    "queue": ("waiting_events",),
    "refused_requests": ("dropped_events",),
    "lost_operations": ("lost_activity_lines",),
}
_CACHE: Final[Aliases] = {"floor": ("minimum_index",), "key_floors": ("key_minimum_indexes",)}
_CACHE_COUNTERS: Final = (
    *("hits", "misses", "fills", "fills_refused"),
    *("invalidated", "grants", "sessions", "lapses"),
)
_CACHE_FIELDS: Final = ("lease", "session", "granter", "epoch", "copies", *_CACHE_COUNTERS)

FIELDS: Final[Mapping[str, Aliases]] = {
    "cluster": {"reigns": ("leaders",)},
    "cluster replica": {**_LEADERSHIP, "reign": ("leader",)},
    "digest": {"books": ("items",)},
    "process report": {"reigning": ("leading",)},
    "catalog": _REPLICA,
    "order": {**_REPLICA, "ledger_trouble": ("ledger_mismatch",)},
    "cache": _CACHE,
    "frontend": {
        "catalog_primary": ("catalog_leader",),
        "order_primary": ("order_leader",),
        **{f"holder_{name}": (name,) for name in _CACHE_FIELDS},
        **{f"holder_{name}": current for name, current in _CACHE.items()},
    },
}
"""The aliases of each kind of document. A status document's kind is its role."""

CHANGES: Final = {"leader": "reign", **dict.fromkeys(_LEAVING, "leaving")}
"""Maps a value of a cluster event's `what` field to its deprecated value."""

_REPLICA_GAUGES: Final = ("id", "replica", "refused_connections", "dropped_frames")
GAUGES: Final[Mapping[str, tuple[str, ...]]] = {
    "catalog": _REPLICA_GAUGES,
    "order": _REPLICA_GAUGES,
    "cache": ("replica", "granter", *_CACHE_COUNTERS),
    "frontend": ("replica", "catalog_epoch", "order_epoch"),
}
"""Current status fields with a deprecated gauge. Each numeric alias in `FIELDS` also has one."""

HISTOGRAMS: Final = {"emporium_journal_sync_seconds": "emporium_sync_seconds"}
"""Maps a histogram to its deprecated name."""

EVENTS: Final = {"emporium_leadership_changes": "reign_open"}
"""Maps a counter to its deprecated `event` label in `emporium_events_total`. Events that were
renamed within that metric have no alias, because a sum would count them twice."""

CREATED: Final = frozenset(
    {
        *("emporium_requests", "emporium_request_seconds", "emporium_events"),
        *("emporium_step_seconds", "emporium_step_events", "emporium_sync_seconds"),
    }
)
"""The metrics that have a deprecated `_created` series."""


def with_aliases(kind: str, document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of the document with an alias for each renamed field that it contains."""
    result = dict(document)
    for alias, fields in FIELDS.get(kind, {}).items():
        if values := [document[field] for field in fields if field in document]:
            result[alias] = values[0] if len(values) == 1 else any(values)
    return result


def status_with_aliases(status: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of a process's status with the aliases of its role."""
    return with_aliases(status.get("role", ""), status)


def cluster_with_aliases(cluster: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of the cluster document with its aliases and those of its replicas."""
    replicas = [with_aliases("cluster replica", row) for row in cluster["replicas"]]
    return with_aliases("cluster", {**cluster, "replicas": replicas})
