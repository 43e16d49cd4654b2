"""Halts a replica whose journal was rolled back or conflicts with its group (PROTOCOL 1.17)."""

from typing import Final

from emporium.core.replication.states import InvariantError
from emporium.core.replication.wire import Int64, Record

UNTRUSTED_JOURNAL: Final = "untrusted_journal"
"""The kind of halt in which the journal may lack a vote or an acknowledged entry. Once the replica
hears from a leader, it can quarantine the journal and rejoin with a new identity (incarnation)."""
CONFLICTING_HISTORY: Final = "conflicting_history"
"""The kind of halt in which the journal has committed entries that the group lacks. It may be their
only copy, so only an operator can decide to discard it."""


class Halt(InvariantError):
    """Raised when the replica must stop voting and changing its journal. `kind` is
    `UNTRUSTED_JOURNAL` or `CONFLICTING_HISTORY`."""

    def __init__(self, kind: str, reason: str) -> None:
        super().__init__(reason)
        self.kind = kind


def conflict(what: str) -> Halt:
    """Build the Halt for an entry or row (`what`) that is committed here but lost by the group."""
    return Halt(CONFLICTING_HISTORY, f"{what} is committed here, but the group has lost it")


class CheckMatch(Record, frozen=True):
    """Asks a follower that acknowledged entry `index` to check that both its own log and the
    leader's log still have that entry.

    The leader of `epoch` sends this message. `incarnation` identifies the follower's journal. The
    leader's log ends at `last_index`. `chain` is the leader's chain hash at `index`, or empty if it
    has no such entry.
    """

    epoch: Int64
    incarnation: str
    index: Int64
    chain: str
    last_index: Int64
