"""Spreads a batch of rows, and the snapshot that counts them, evenly over time (PROTOCOL 1.14).

Orders arrive in bursts, but a cloud volume allows only so many writes in each moment. While one
batch is written, the rows of the next one collect in memory, so the pace follows the load.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable
from typing import Final

from emporium.replication._pieces import Piece
from emporium.replication.effects import Persist
from emporium.replication.outbox import Outbox
from emporium.replication.state import ReplicaState

SPREAD_MS: Final = 5_000.0
"""Larger batches would share more index pages, but lengthen the replay after a restart."""
_MAX_UNIT_MS: Final = 4.0  # a small batch ends sooner
_STAGGER: Final = 0.07  # slower for each replica id, so that a group does not write in lockstep


class WriteQueue:
    """The unwritten pieces of one batch."""

    def __init__(self, replica: ReplicaState, outbox: Outbox) -> None:
        self._replica, self._outbox = replica, outbox
        self.pieces: deque[Piece] = deque()
        self.row_units = 0.0  # of the pieces with keys and rows, which come first
        self.due = -math.inf  # of the next piece, or of the next batch
        self._unit_ms = 0.0
        self._transaction, self._written = Persist(), 0.0  # the last one with pieces, and its units

    @property
    def busy(self) -> bool:
        """Whether pieces are waiting, or are in this step's transaction."""
        return bool(self.pieces) or self._transaction is self._outbox.effects.persist

    def start(self, rows: Iterable[Piece], *others: Piece) -> None:
        """Replace the batch. Its first piece is due at once."""
        self.pieces = deque(rows)
        self.row_units = sum([piece.units for piece in self.pieces])
        self.pieces += others
        units = self.row_units + sum([piece.units for piece in others])
        self.due = self._replica.now
        self._unit_ms = min(SPREAD_MS / max(units, 1), _MAX_UNIT_MS)
        self._unit_ms *= 1 + _STAGGER * self._replica.id

    def write(self, limit: float) -> None:
        """Write pieces until this step has `limit` units. A larger piece gets a step of its own."""
        replica, pieces = self._replica, self.pieces
        self.due = min(self.due, replica.now)  # writing early does not delay the next piece
        while pieces:
            if (persist := self._outbox.persist()) is not self._transaction:
                self._transaction, self._written = persist, 0
            elif self._written + pieces[0].units > limit:
                return
            piece = pieces.popleft()
            piece.add_to(persist)
            self._written += piece.units
            self.row_units = max(self.row_units - piece.units, 0)
            self.due += piece.units * self._unit_ms
            if piece.writes.snapshot is not None:
                replica.snapshot = piece.writes.snapshot
                self._outbox.report("snapshot_taken", f"index {replica.snapshot.index}")
            if piece.writes.compact_to is not None:
                replica.log.compact_to(piece.writes.compact_to + 1)
