"""The messages with which a replica reports an unexpected error to the frontends.

The error's text stays in the replica's log, because it may quote a customer's data.
"""

from __future__ import annotations

from typing import Final

from emporium.contracts._messages.failures import Unavailable
from emporium.replication.wire import Int64, Record

REQUEST_FAILED: Final = Unavailable("an internal error occurred; see the replica's log")
"""HTTP 500. It is not a record of its own, so that earlier releases can read it."""
ENTRY_VERSION: Final = 10
"""The first message version that knows `EntryFailed`."""
CANNOT_APPLY: Final = "cannot apply log entry"
"""Commands recognize a replica's exit by this text in its log, so it must never change."""
PROCEDURE: Final = 'see "An entry that cannot be applied" in docs/operating/recovery.md'


class EntryFailed(Record, frozen=True):
    """The last message of a replica whose `apply` has raised an `error` of this type."""

    index: Int64
    error: str

    def __str__(self) -> str:
        return f"{CANNOT_APPLY} {self.index} ({self.error})"
