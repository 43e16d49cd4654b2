"""The query with which frontends compare the replicas of a group."""

from __future__ import annotations

from typing import Final

from emporium.core.replication.wire import Int64, Record

MESSAGE_VERSION: Final = 4
"""The first message version with these records. They can be used at any feature level."""


class AskCheckpoints(Record, frozen=True):
    """Ask any replica for a CheckpointReport. Responding is cheap, however large the state is."""


class CheckpointReport(Record, frozen=True):
    """A replica's recent state digests. `digests` pairs applied indexes with state digests, ending
    with the current state. Only the order leader sets `ledger_mismatch`, and only the catalog sets
    its number of `items`."""

    group: str
    digests: tuple[tuple[Int64, str], ...]
    ledger_mismatch: bool = False
    items: Int64 = 0
