"""Settings of the consensus core. Majorities never depend on them: the log defines the voters."""

from dataclasses import dataclass
from typing import Final

from emporium.core.replication.snapshots.incoming_rows import BATCH_ROWS
from emporium.core.replication.snapshots.pieces import STEP_UNITS

GROUP_SIZES: Final = (1, 3, 5)
DRIFT: Final = 1.01
"""The assumed maximum ratio between the speeds of two clocks: they differ by at most 1%."""


@dataclass(frozen=True, slots=True)
class CoreSettings:
    """The consensus settings of one replica, with times in ms. An invalid value raises a ValueError
    that names the field."""

    role: str
    replica: int
    members: tuple[int, ...]  # ids of the group's configured replicas, this one among them
    mode: str = "primary-backup"  # the group keeps the mode and edition that it was formed with
    edition: str = ""
    revision: str = ""  # identifies the program and its settings, for display
    heartbeat_interval_ms: float = 250.0
    failure_timeout_ms: float = 1000.0
    # The duration of the leases that the leader grants to caches; 0 for a group without caches. It
    # is recorded in the bootstrap entry when the group forms.
    lease_ms: float = 400.0
    leased_reads: bool = True  # the leader answers linearizable reads by its lease (PROTOCOL 1.11)
    data: str = ""  # the initial data set of a new group, as JSON text
    bootstrap_bytes: int = 64 * 1024  # a larger data set is not embedded in the bootstrap entry
    part_bytes: int = 512 * 1024  # maximum size of the snapshot text in one message
    command_bytes: int = 1024 * 1024  # maximum size of a command, which must fit in one message
    batch_entries: int = 256  # maximum number of entries per message
    batch_bytes: int = 512 * 1024  # maximum size of the entries in one message
    apply_entries: int = 64  # a step stops applying at this many entries or rows: about 5 ms
    adopted_rows: int = 6  # followers adopt an entry with this many rows (PROTOCOL 1.21)
    deferred_characters: int = 0  # a busy follower collects this much before it applies (1.22)
    snapshot_entries: int = 1_000  # minimum number of applied entries that makes a snapshot due
    # This many new ledger rows also make a snapshot due, because a restart has to recreate the rows
    # since the last snapshot by replaying the log.
    snapshot_rows: int = 4_096
    keep_entries: int = 2_000  # entries kept before a snapshot, so lagging peers can catch up
    keep_characters: int = 16 * 1024 * 1024  # memory limit for those entries; each may be 16 KB
    batch_rows: int = BATCH_ROWS  # rows that a state transfer buffers before writing them
    pending_proposals: int = 1_024  # further proposals are rejected as overloaded
    pending_reads: int = 4_096
    steady_ms: float = 2_000.0  # how long a returning replica must be healthy before a failback
    join_only: bool = False  # the replica has lost a journal, and must not form a group from `data`
    # How long a commit may take before the entries also go to the followers that the majority did
    # not need (PROTOCOL 1.16). With 0, every follower gets each entry at once.
    spare_after_ms: float = 0.0
    # Limits how much ledger and snapshot data one step of the core writes to disk. A unit is 2 KiB
    # of text, or one lookup key in the row table's database index (see `pieces.py`).
    write_units: int = STEP_UNITS
    # How long the other processes may need to find this replica's new address (PROTOCOL 2.8).
    address_wait_ms: float = 0.0

    def __post_init__(self) -> None:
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
