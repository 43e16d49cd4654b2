"""Writes rows from another replica or from a backup to the row table, in batches.

The table's index finds rows by their keys, such as idempotency keys. Keys may arrive in random
order, so that each key would touch a different page of a large index. Rows are therefore collected,
and their keys are written sorted, many per page. A row may be on disk only once the index has its
key. So a batch is written in this order, one bounded chunk per transaction:

    keys 1 … 100,000 in the order of their hashes  →  rows 1 … 100,000

After a crash, the index may have keys without rows, which are ignored. The stored rows form a
prefix without gaps, and the remaining rows are fetched again.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from emporium.core.replication.effects import Persist
from emporium.core.replication.snapshots import pieces
from emporium.core.replication.snapshots.rows import Rows

BATCH_ROWS: Final = 100_000
"""The number of rows per batch, which need about 40 MB of memory."""
BATCH_CHARACTERS: Final = 16 * 1024 * 1024
BATCH_KEYS: Final = 2 * BATCH_ROWS
"""A batch also ends when it reaches `BATCH_CHARACTERS` or `BATCH_KEYS`."""
_PIECES: Final = 64  # even a small batch is split into about this many chunks


class IncomingRows:
    """Buffers and writes consecutive rows that continue the table."""

    def __init__(self, rows: Rows, last: int, batch_rows: int = BATCH_ROWS) -> None:
        """Continue after row `last`, which is on disk; 0 starts from the first row."""
        self._rows, self._batch_rows = rows, batch_rows
        self._units = min(max(batch_rows // _PIECES, 1), pieces.STEP_UNITS)
        self.last, self.text = last, rows.known_text(last)  # the newest accepted row
        self._clear()

    def _clear(self) -> None:
        self._batch = pieces.Batch()
        self._unwritten: Iterator[pieces.Piece] | None = None

    def take(self, texts: Sequence[str]) -> None:
        """Buffer the next rows. Raises ValueError, and adds none, unless they follow row `last`."""
        keys = self._rows.keys_of(self.text, texts)
        self._batch.add(range(self.last + 1, self.last + 1 + len(texts)), keys, texts)
        self.last, self.text = self.last + len(texts), texts[-1]

    @property
    def room(self) -> int:
        """How many more rows fit in the batch. This is a soft limit, which `take` does not
        check."""
        batch = self._batch
        if self._unwritten or batch.characters >= BATCH_CHARACTERS or batch.keys >= BATCH_KEYS:
            return 0
        return self._batch_rows - batch.rows

    @property
    def waiting(self) -> bool:
        """Whether any buffered row has not been added to a transaction yet."""
        return self._batch.rows > 0

    def write(self, persist: Persist) -> None:
        """Add the next chunk of buffered keys or rows to the transaction `persist`."""
        if not self.waiting:
            return
        if self._unwritten is None:
            self._unwritten = self._batch.pieces(self._units)
        next(self._unwritten).add_to(persist)
        if not self._batch.rows:
            self._clear()
