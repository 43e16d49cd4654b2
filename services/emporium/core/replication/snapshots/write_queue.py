"""Spreads the disk writes of rows and snapshots evenly over time (PROTOCOL 1.14).

Orders arrive in bursts, but a cloud volume limits the rate of writes. While one batch is written,
the rows of the next batch collect in memory, so a higher load makes the next batch larger and its
writes more frequent.
"""

import math
from collections.abc import Iterator
from itertools import chain
from typing import Final

from emporium.core.replication.effects import Persist
from emporium.core.replication.outbox import Outbox
from emporium.core.replication.snapshots.pieces import STEP_UNITS, Batch, Piece
from emporium.core.replication.snapshots.rows import Rows
from emporium.core.replication.state import ReplicaState

SPREAD_MS: Final = 12_000.0
"""The time over which a batch is spread. A longer time would save disk writes, because in a larger
batch more lookup keys fall on the same page of the row table's index. But it would also leave more
log entries to replay after a restart."""
_MAX_UNIT_MS: Final = 8.0  # caps the pause per unit of work, so a small batch ends sooner
_STAGGER: Final = 0.07  # slowdown per replica id, so that a group does not write in lockstep
BACKLOG_KEYS: Final = 65_536
"""The number of unwritten index keys at which the replica pauses applying log entries. The limit
scales with the setting `write_units`."""
# Unwritten row text also counts toward `BACKLOG_KEYS`, at this many characters per key. By default,
# that limits the text to 32 MiB.
_KEY_CHARACTERS: Final = 512


class WriteQueue:
    """Writes the current batch of rows in timed chunks, and collects the rows of the next batch."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self._replica, self._outbox = replica, outbox
        self._unit_ms = 0.0
        # The last transaction to which chunks were added, and their cost in units.
        self._transaction, self._written = Persist(), 0.0
        self.clear()

    def clear(self) -> None:
        """Drop both batches."""
        self._current, self._next = Batch(), Batch()
        self._pieces: Iterator[Piece] = iter(())
        self.piece: Piece | None = None  # the next chunk to write
        self.due = -math.inf  # when that chunk, or the next batch, is due
        self.full = False  # whether the unwritten rows have reached their memory limit
        # The numbers of the last written row, and of the last rows of the two batches.
        self._written_row = self._current_row = self._next_row = 0

    @property
    def busy(self) -> bool:
        """Whether chunks are waiting, or are in this step's transaction."""
        return self.piece is not None or self._transaction is self._outbox.effects.persist

    @property
    def collected(self) -> bool:
        """Whether rows wait for the next batch."""
        return self._next_row > self._current_row

    def _check_backlog(self) -> None:
        current, following = self._current, self._next
        text = (current.characters + following.characters) / _KEY_CHARACTERS
        limit = BACKLOG_KEYS * self._replica.settings.write_units / STEP_UNITS
        self.full = current.keys + following.keys + text >= limit

    def collect(self, rows: Rows) -> None:
        """Add the state machine's new rows, which are in no batch yet, to the next batch."""
        if rows.waiting:
            self._next.add(*rows.take_columns())
            self._next_row = rows.length
            self._check_backlog()

    def release(self, rows: Rows) -> None:
        """Free the memory of the rows that earlier steps have written to disk."""
        last = self._written_row if self.piece else self._current_row
        if last > rows.on_disk and self._transaction is not self._outbox.effects.persist:
            rows.persisted(last)

    def start(self, rows: Rows, *others: Piece) -> None:
        """Start writing a batch of all unwritten rows, followed by the chunks `others`, such as
        those of a snapshot. The first chunk is due at once. The previous batch must be complete."""
        self.collect(rows)
        self._current, self._next = self._next, Batch()
        self._written_row, self._current_row = self._current_row, self._next_row
        units = self._current.units + sum([piece.units for piece in others])
        self._pieces = chain(self._current.pieces(self._replica.settings.write_units), others)
        self.piece, self.due = next(self._pieces, None), self._replica.now
        self._unit_ms = min(SPREAD_MS / max(units, 1), _MAX_UNIT_MS)
        self._unit_ms *= 1 + _STAGGER * self._replica.id

    def write(self, limit: float) -> None:
        """Add chunks to this step's transaction, up to `limit` units of disk work (see `_pieces`).
        A chunk that exceeds the limit by itself gets a step of its own."""
        replica = self._replica
        self.due = min(self.due, replica.now)  # writing early does not delay the next chunk
        while piece := self.piece:
            if (persist := self._outbox.persist()) is not self._transaction:
                self._transaction, self._written = persist, 0
            elif self._written + piece.units > limit:
                return
            self.piece = next(self._pieces, None)
            self._check_backlog()
            piece.add_to(persist)
            self._written += piece.units
            self.due += piece.units * self._unit_ms
            if piece.writes.rows:
                self._written_row = piece.writes.rows[-1].number
            if piece.writes.snapshot is not None:
                replica.snapshot = piece.writes.snapshot
                self._outbox.report("snapshot_taken", f"index {replica.snapshot.index}")
            if piece.writes.compact_to is not None:
                replica.log.compact_to(piece.writes.compact_to + 1)
