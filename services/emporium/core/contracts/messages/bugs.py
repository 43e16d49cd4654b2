"""The messages with which a replica reports an unexpected error to the frontends.

The error's text stays in the replica's log file, because it may quote a customer's data.
"""

from typing import Final

from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.replication.wire import Int64, Record

REQUEST_FAILED: Final = Unavailable("an internal error occurred; see the replica's log")
"""The response to a request whose handler raised an unexpected error (HTTP 500)."""
CANNOT_APPLY: Final = "cannot apply log entry"
"""CLI commands search a replica's log file for this text to learn why it exited, so it must never
change."""
PROCEDURE: Final = 'see "An entry that cannot be applied" in docs/operating/recovery.md'


class EntryFailed(Record, frozen=True):
    """Sent by a replica just before it exits, because applying log entry `index` raised an
    exception. `error` is the name of the exception's type."""

    index: Int64
    error: str

    def __str__(self) -> str:
        return f"{CANNOT_APPLY} {self.index} ({self.error})"
