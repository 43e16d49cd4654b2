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
from heapq import merge
from typing import Final

from emporium.replication import _pieces
from emporium.replication.effects import Persist
from emporium.replication.rows import Rows, index_entries, secondary_counts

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
        self._first, self._texts = self.last + 1, list[str]()
        self._characters = self._key_count = 0
        self._secondary_counts: dict[int, int] = {}
        self._pages: list[list[tuple[int, int]]] = []  # the keys of each page, in order
        self._unwritten: Iterator[_pieces.Piece] | None = None

    def take(self, texts: Sequence[str]) -> None:
        """Take the next rows. Raises ValueError, and takes none, if they don't follow."""
        keys = self._rows.keys_of(self.text, texts)
        entries = sorted(index_entries(enumerate(keys, self.last + 1)))
        self._pages.append(entries)
        self._secondary_counts |= secondary_counts(entries)
        self._key_count += len(entries)
        self._characters += sum(map(len, texts))
        self._texts += texts
        self.last, self.text = self.last + len(texts), texts[-1]

    @property
    def room(self) -> int:
        """How many more rows are taken before these are to be written. The last ones that come may
        be more."""
        if self._characters >= BATCH_CHARACTERS or self._key_count >= BATCH_KEYS:
            return 0
        return self._batch_rows - len(self._texts)

    @property
    def waiting(self) -> bool:
        """Whether something that was taken is in no transaction yet."""
        return bool(self._texts)

    def write(self, persist: Persist) -> None:
        """Add the next piece to a transaction."""
        if not self._texts:
            return
        if self._unwritten is None:
            keys = iter(merge(*self._pages))  # a little with each piece: to sort them takes long
            numbers, counts = range(self._first, self.last + 1), self._secondary_counts
            self._unwritten = _pieces.of_rows(keys, numbers, self._texts, counts, self._units)
        piece = next(self._unwritten)
        piece.add_to(persist)
        if piece.writes.rows and piece.writes.rows[-1].number == self.last:
            self._clear()
