"""Measurements that a replica reports to the frontends, for `/v1/cluster`."""

from collections.abc import Mapping
from typing import Any, Final

from emporium.core.replication.wire import Int64, Record

PERIOD_MS: Final = 250.0
"""The interval at which a replica checks its gauges for changes. It is short, because after a
failover the frontends need the new leader's gauges to assess the store's health."""
REFRESH_MS: Final = 1_000.0
"""The interval between reports while nothing changes. A frontend forgets a report after a few
intervals."""
COPYING_LEDGER: Final = "the order group is still copying the ledger"
"""The health `reason` while `LedgerCopy.unfinished` is true. CLI commands recognize it by its text,
which must therefore never change."""


class ReplicaGauges(Record, frozen=True):
    """A replica's disk space, and the offset of the wall clocks from cluster time. A
    `disk_size_bytes` of 0 means that the file system's space is unknown."""

    disk_free_bytes: Int64
    disk_size_bytes: Int64
    clock_offset_seconds: float


class VerifiedArchiveGauges(ReplicaGauges, frozen=True):
    """Adds the archive's lag, its current problem and the time of its last verification. The
    catalog's leader sends it instead of ReplicaGauges if the store has an archive."""

    archive_lag_seconds: float
    archive_lag_rows: Int64
    archive_problem: str
    archive_verified_at: Int64 | None


class CapacityGauges(Record, frozen=True):
    """The number of items that have too few units for their existing orders. A catalog replica
    sends it after its other gauges."""

    overfull_items: Int64


class LedgerCopy(Record, frozen=True):
    """Whether sales wait for the order group to copy the ledger, which it must do after a restore
    or after losing its data."""

    unfinished: bool


class ReplicaConfiguration(Record, frozen=True):
    """The ids of the voters at index `commit`, and of the peers that are connected to the replica.
    `failed_reloads` names the watched files that have changed but could not be reloaded."""

    commit: Int64
    voters: tuple[Int64, ...]
    connected: tuple[Int64, ...]
    caught_up: bool
    failed_reloads: tuple[str, ...]


class ReplicaCondition(Record, frozen=True):
    """The status fields from which a replica's health is diagnosed. `can_commit` is None unless the
    replica leads. `copying_peers` are the ids of the peers that are copying ledger rows from this
    replica. They send no reports of their own until they have finished."""

    halted: str = ""
    halted_reason: str = ""
    can_commit: bool | None = None
    stalled: bool = False
    unlinked: bool = False
    group_voters: Int64 = 0
    copying_peers: tuple[Int64, ...] = ()


class CatalogCondition(ReplicaCondition, frozen=True):
    """Adds the name of the replica or archived history that has orders which the catalog lacks. A
    catalog replica sends it instead of ReplicaCondition."""

    missing_orders: str = ""


_ARCHIVE_FIELDS: Final = [
    name for name in VerifiedArchiveGauges.__struct_fields__ if name.startswith("archive_")
]


def condition_fields(status: Mapping[str, Any]) -> dict[str, Any]:
    """The fields of `CatalogCondition` that a status has."""
    names = CatalogCondition.__struct_fields__
    return {name: status[name] for name in names if status.get(name) is not None}


def archive_fields(status: Mapping[str, Any]) -> dict[str, Any] | None:
    """The archive's gauges in a replica's status, if it has them."""
    return {name: status[name] for name in _ARCHIVE_FIELDS if name in status} or None


def catalog_fields(status: Mapping[str, Any]) -> dict[str, Any]:
    """The gauges in a status that only catalog replicas have."""
    names = status.keys() & CapacityGauges.__struct_fields__
    return (archive_fields(status) or {}) | {name: status[name] for name in names}
