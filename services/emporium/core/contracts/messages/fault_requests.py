"""Faults of links and disks, which an operator injects through a frontend."""

from typing import Final

from emporium.core.replication.wire import Int64, Record

MAX_DISK_DELAY_MS: Final = 2_000
"""The longest delay that `SlowDisk` may add to a write. It is bounded because a replica may finish
several delayed writes before it reads the request that removes the fault."""


class InvalidFaultError(ValueError):
    """A fault rule has an invalid value in `field`."""

    def __init__(self, field: str, problem: str) -> None:
        super().__init__(f"{field}: {problem}")
        self.field = field


class StreamFault(Record, frozen=True):
    """Drops (`cut`) or delays the messages to the process `to`, which is ROLE-ID, or * for all."""

    to: str
    cut: bool
    delay_ms: float


class ChangeFaults(Record, frozen=True):
    """Add these faults to a replica's outgoing messages. Empty `rules` remove all of its link
    faults and its disk delay. Response: DiskAndLinkFaults."""

    rules: tuple[StreamFault, ...]


class SlowDisk(Record, frozen=True):
    """Add `delay_ms` to each durable write of a replica. Response: DiskAndLinkFaults."""

    delay_ms: float


class DiskAndLinkFaults(Record, frozen=True):
    """A replica's link faults and its disk delay, which it reports to the frontends while there are
    any."""

    role: str
    replica: Int64
    rules: tuple[StreamFault, ...]
    disk_delay_ms: float
