"""The settings of a core. A majority is never computed from them: the voters are in the log."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from emporium.replication._pieces import STEP_UNITS
from emporium.replication.incoming_rows import BATCH_ROWS

GROUP_SIZES: Final = (1, 3, 5)
DRIFT: Final = 1.01
"""Clocks may differ in speed by 1 %."""


@dataclass(frozen=True, slots=True)
class CoreSettings:
    """One replica's settings. Times in milliseconds. Raises ValueError, naming the field."""

    role: str
    replica: int
    members: tuple[int, ...]  # ids of the group's configured replicas, this one among them
    mode: str = "primary-backup"  # the group keeps the mode and edition that it was formed with
    edition: str = ""
    revision: str = ""  # of program and settings, shown to people
    heartbeat_interval_ms: float = 250.0
    failure_timeout_ms: float = 1000.0
    lease_ms: float = 400.0  # of a group that forms; 0: a group without lease holders
    leased_reads: bool = True  # the leader answers linearizable reads by its lease (PROTOCOL 1.11)
    data: str = ""  # the data set of a group that forms, as JSON text
    bootstrap_bytes: int = 64 * 1024  # a larger data set is beside the first entry, not in it
    part_bytes: int = 512 * 1024  # of a snapshot in one message
    command_bytes: int = 1024 * 1024  # a larger one is refused: each travels in one message
    batch_entries: int = 256  # at most so many entries in one message
    batch_bytes: int = 512 * 1024  # and so many bytes of commands
    apply_entries: int = 64  # in one step, at most, and so many rows: some 5 ms
    snapshot_entries: int = 1_000  # applied entries between two snapshots, at least
    snapshot_rows: int = 4_096  # or so many rows: a restart makes them again
    keep_entries: int = 2_000  # entries kept before a snapshot, for catch-up by suffix
    keep_characters: int = 16 * 1024 * 1024  # of their commands, in memory: one may be of 16 KB
    batch_rows: int = BATCH_ROWS  # of a fetched state, in memory before they are written
    pending_proposals: int = 1_024  # beyond it: overloaded
    pending_reads: int = 4_096
    steady_ms: float = 2_000.0  # how long a returning replica is steady before a failback
    join_only: bool = False  # it has lost a journal, and must not form a group from `data`
    spare_batch_ms: float = 0.0  # between appends to a follower that the majority does not need
    write_units: int = STEP_UNITS  # the disk work of one step for rows and snapshots (`_pieces`)

    def __post_init__(self) -> None:
        """Refuse settings that can't work."""
        if self.replica not in self.members:
            raise ValueError(f"replica: {self.replica} is not among members {self.members}")
        if len(set(self.members)) != len(self.members) or len(self.members) not in GROUP_SIZES:
            raise ValueError(f"members: 1, 3 or 5 distinct ids are allowed, got {self.members}")
        if self.heartbeat_interval_ms <= 0:
            raise ValueError("heartbeat_interval_ms: must be above 0")
        if self.heartbeat_interval_ms > self.failure_timeout_ms / 4:
            raise ValueError(
                f"heartbeat_interval_ms: {self.heartbeat_interval_ms:g} is more than a quarter of"
                f" failure_timeout_ms {self.failure_timeout_ms:g}"
            )
        if not 0 <= self.lease_ms <= self.failure_timeout_ms / 2:
            raise ValueError(
                f"lease_ms: {self.lease_ms:g} must be 0 or at most half of"
                f" failure_timeout_ms {self.failure_timeout_ms:g}"
            )
