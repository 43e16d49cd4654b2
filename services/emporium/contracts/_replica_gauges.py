"""Measurements that a replica reports to the frontends, for `/v1/cluster`."""

from __future__ import annotations

from typing import Final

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
