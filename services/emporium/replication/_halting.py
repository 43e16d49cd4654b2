"""Why a replica stops taking part in its group, and how a leader makes it check (PROTOCOL 1.17)."""

from __future__ import annotations

from typing import Final

from emporium.replication.states import InvariantError
from emporium.replication.wire import Int64, Record

UNTRUSTED_JOURNAL: Final = "untrusted_journal"
"""The journal may lack a vote or an acknowledged entry. A leader can replace it."""
CONFLICTING_HISTORY: Final = "conflicting_history"
"""The journal has committed entries that the group lacks. Only an operator can replace it."""


class Halt(InvariantError):
    """The replica must neither vote nor change its journal. `kind` is one of the words above."""

    def __init__(self, kind: str, reason: str) -> None:
        super().__init__(reason)
        self.kind = kind


def conflict(what: str) -> Halt:
    """The error for a committed entry or row that the group's present history lacks."""
    return Halt(CONFLICTING_HISTORY, f"{what} is committed here, but the group has lost it")


class CheckMatch(Record, frozen=True):
    """The leader of `epoch` doubts the acknowledgement of entry `index` by `incarnation`. The
    leader's log ends at `last_index`, and has `chain` at `index` (empty: it has no such entry)."""

    min_version = 11

    epoch: Int64
    incarnation: str
    index: Int64
    chain: str
    last_index: Int64
