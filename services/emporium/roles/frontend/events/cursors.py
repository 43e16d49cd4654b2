"""Cursors, which mark positions in the event feed.

They depend only on the ledger, so they are valid at every frontend.
"""

from typing import Final, NamedTuple

from emporium.core.ops import errors

PATTERN: Final = "^(0|[1-9][0-9]{0,15}-[0-9a-f]{32})?$"
_REREAD: Final = "discard the state built from the feed and read it again without `after`"


class Cursor(NamedTuple):
    """The number of ledger entries read, and the ledger's hash at that position. A restored store
    reuses positions for different entries, so the hash is needed to detect an outdated cursor."""

    position: int = 0
    chain: str = ""

    @classmethod
    def parse(cls, text: str) -> Cursor:
        """Decode a string that matches PATTERN."""
        position, _, chain = text.partition("-")
        return cls(int(position or 0), chain)

    def __str__(self) -> str:
        """Encode the cursor as the string that clients pass in the `after` parameter."""
        return f"{self.position}-{self.chain}" if self.position else "0"


class CursorGone(errors.RequestError):
    """The cursor is not part of this store's history."""

    status = 410
    slug = "cursor-invalid"
    title = "Cursor no longer valid"

    def __init__(self, cursor: Cursor | int, remedy: str = _REREAD) -> None:
        super().__init__(
            f"cursor {cursor} is from another store or was invalidated by a restore; {remedy}"
        )
