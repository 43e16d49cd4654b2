"""Faults of links and disks, which an operator injects through a frontend."""

from __future__ import annotations

from typing import Final

from emporium.replication.wire import Int64, Record

DISK_FAULTS_VERSION: Final = 6
"""The first message version that knows `SlowDisk` and `DiskAndLinkFaults`."""
MAX_DISK_DELAY_MS: Final = 2_000
"""A replica may finish several delayed writes before it reads the request that heals it."""


class StreamFault(Record, frozen=True):
    """Messages to `to` (role-id, or * for all) are dropped, or come later."""

    to: str
    cut: bool
    delay_ms: float


class ChangeFaults(Record, frozen=True):
    """A replica adds these rules for what it sends; none at all: it removes every rule and its disk
    delay. Answer: FaultsInForce."""

    rules: tuple[StreamFault, ...]


class FaultsInForce(Record, frozen=True):
    """The rules of a replica, which it reports to the frontends while there are any."""

    role: str
    replica: Int64
    rules: tuple[StreamFault, ...]


class SlowDisk(Record, frozen=True):
    """Add `delay_ms` to each durable write of a replica. Answer: DiskAndLinkFaults."""

    delay_ms: float


class DiskAndLinkFaults(FaultsInForce, frozen=True):
    """Replaces FaultsInForce on streams of DISK_FAULTS_VERSION or newer. A replica that sends it
    therefore accepts SlowDisk."""

    disk_delay_ms: float
