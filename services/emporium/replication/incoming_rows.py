"""Rows that come from another replica or from a backup, on their way into the table.

Their keys may be in no order, so that in a large index each one is on a page of its own. Rows are
therefore collected, and their keys written in the order of the index, many to a page. A row may be
on the disk only when the index has its key. So a batch is written in this order, a bounded piece
with each transaction:

    keys 1 … 100,000 in the order of their hashes  →  rows 1 … 100,000

After a crash in the middle the index has keys of rows that aren't there, which means nothing. The
rows that are there are the first ones, without a gap, and what follows them is fetched again.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from emporium.replication import _pieces
from emporium.replication.effects import Persist
from emporium.replication.rows import Rows

BATCH_ROWS: Final = 100_000
"""So many rows are collected: some 40 MB."""
BATCH_CHARACTERS: Final = 16 * 1024 * 1024
BATCH_KEYS: Final = 2 * BATCH_ROWS
"""A batch of large rows ends at either limit."""
_PIECES: Final = 64  # even a small batch has about this many


class IncomingRows:
    """The rows after row `last` of the table, which follow one another."""

    def __init__(self, rows: Rows, last: int, batch_rows: int = BATCH_ROWS) -> None:
        """Go on after row `last`, which is on the disk; 0: begin."""
        self._rows, self._batch_rows = rows, batch_rows
        self._units = min(max(batch_rows // _PIECES, 1), _pieces.STEP_UNITS)
        self.last, self.text = last, rows.known_text(last)  # the newest row that was taken
        self._clear()

    def _clear(self) -> None:
        self._batch = _pieces.Batch()
        self._unwritten: Iterator[_pieces.Piece] | None = None

    def take(self, texts: Sequence[str]) -> None:
        """Take the next rows. Raises ValueError, and takes none, if they don't follow."""
        keys = self._rows.keys_of(self.text, texts)
        self._batch.add(range(self.last + 1, self.last + 1 + len(texts)), keys, texts)
        self.last, self.text = self.last + len(texts), texts[-1]

    @property
    def room(self) -> int:
        """How many more rows are taken before these are to be written. The last ones that come may
        be more."""
        batch = self._batch
        if self._unwritten or batch.characters >= BATCH_CHARACTERS or batch.keys >= BATCH_KEYS:
            return 0
        return self._batch_rows - batch.rows

    @property
    def waiting(self) -> bool:
        """Whether something that was taken is in no transaction yet."""
        return self._batch.rows > 0

    def write(self, persist: Persist) -> None:
        """Add the next piece to a transaction."""
        if not self.waiting:
            return
        if self._unwritten is None:
            self._unwritten = self._batch.pieces(self._units)
        next(self._unwritten).add_to(persist)
        if not self._batch.rows:
            self._clear()
