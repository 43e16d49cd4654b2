"""The query with which frontends compare the replicas of a group."""

from emporium.core.replication.wire import Int64, Record


class AskCheckpoints(Record, frozen=True):
    """Ask any replica for a CheckpointReport. Responding is cheap, however large the state is."""


class CheckpointReport(Record, frozen=True):
    """A replica's recent state digests. `digests` pairs applied indexes with state digests, ending
    with the current state. Only the order leader sets `ledger_mismatch`."""

    group: str
    digests: tuple[tuple[Int64, str], ...]
    ledger_mismatch: bool = False
    items: Int64 = 0  # unused, but part of the released encoding
