"""Measurements that a replica reports to the frontends, for `/v1/cluster`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from emporium.replication.wire import Int64, Record

GAUGES_VERSION: Final = 8
"""The first message version that knows `ReplicaGauges`. It can be sent at any feature level."""
PERIOD_MS: Final = 2_000.0


class ReplicaGauges(Record, frozen=True):
    """The fields of the replica's status with these names. A `disk_size_bytes` of 0 means that the
    file system's space is unknown."""

    disk_free_bytes: Int64
    disk_size_bytes: Int64
    clock_offset_seconds: float


class ArchiveGauges(ReplicaGauges, frozen=True):
    """Replaces ReplicaGauges at the catalog's leader, if the store has an archive."""

    archive_lag_seconds: float
    archive_lag_rows: Int64
    archive_problem: str


def archive_fields(status: Mapping[str, Any]) -> dict[str, Any] | None:
    """The archive's part of a replica's status, if it has one."""
    return {name: value for name, value in status.items() if name.startswith("archive_")} or None
