"""The refused purchases by request id, in as few bytes as possible.

A refused id gets the same refusal again for 24 hours of stamped time (PROTOCOL 3.3); other refusals
never push it out. So the service bounds the memory: while the table is full, it proposes no take
that would be refused. `apply` always adds a refusal, so that every replica has the same table
whatever its settings are.

A record has the digest of the request id as key, the stamp, a digest of the fingerprint and the
reason. Two ids with the same 128 bit digest can't be told apart, nor two purchases under one id
with the same 64 bit digest; the first is less likely than guessing another client's random id.

From feature level 3 on, a record may continue with a line and a value, flagged in its reason.
"""

from __future__ import annotations

import base64
import hashlib
import struct
from collections import deque
from collections.abc import Container, Sequence
from typing import Final

from emporium.catalog.inventory import add_hash
from emporium.catalog.pages import pages
from emporium.contracts.catalog_requests import REASONS
from emporium.contracts.shop_requests import ALL_REASONS, Rejection
from emporium.ledger.records import fingerprint_digest
from emporium.replication import unsupported
from emporium.replication.state_machine import Section

KEEP_MS: Final = 24 * 60 * 60 * 1000
COST_BYTES: Final = 224
"""Memory of one refusal: key, row and their entries in the table."""
MOST_AGED: Final = 64
"""Deleted by one command, at most: after a quiet day very many are due at once."""
_RECORD: Final = struct.Struct(">q8sB")  # stamp, digest of the fingerprint, position in REASONS
_KEY_BYTES: Final = 16
_DETAILED: Final = 0x80  # added to a position in ALL_REASONS
_DETAILS: Final = struct.Struct(">hI")  # line, value; a multiple of 3 bytes (see `_text`)
_ROW: Final = struct.Struct(f"{_KEY_BYTES + _RECORD.size}s")


class Refusals:
    """Refusals by ascending stamp. `digest` is that of the set."""

    def __init__(self) -> None:
        self.digest = 0
        self.deleted = 0  # so many were there before these
        self._rows: dict[bytes, bytes] = {}  # key and record, by key
        self._order: deque[bytes] = deque()  # the same; a dict is slow to return its oldest entry

    def __len__(self) -> int:
        """The number of refusals."""
        return len(self._rows)

    @property
    def cost_bytes(self) -> int:
        """The memory of all refusals."""
        return len(self) * COST_BYTES

    def room_at(self, most: int) -> int:
        """The stamped time from which there is room for another one among `most` refusals, when all
        that are old enough are deleted; 0: there is room now."""
        surplus = len(self._order) - most
        return self._stamp(self._order[surplus]) + KEEP_MS if surplus >= 0 else 0

    def find(self, request_id: str) -> tuple[bytes, str] | None:
        """The digest of the fingerprint, and the reason; None for an id without a refusal."""
        row = self._rows.get(_key(request_id)) if self._rows else None
        if row is None:
            return None
        _, fingerprint, reason = _RECORD.unpack_from(row, _KEY_BYTES)
        return fingerprint, ALL_REASONS[reason & ~_DETAILED]

    def rejection(self, request_id: str) -> Rejection:
        """The rejection of a key that has one."""
        row = self._rows[_key(request_id)]
        reason = row[_ROW.size - 1]
        details = _DETAILS.unpack_from(row, _ROW.size) if reason & _DETAILED else (0, 0)
        return Rejection(ALL_REASONS[reason & ~_DETAILED], *details)

    def add_rejection(
        self, request_id: str, stamp: int, fingerprint: Sequence[object], rejection: Rejection
    ) -> None:
        """Like `add`, with the line and the value."""
        reason = _DETAILED | ALL_REASONS.index(rejection.reason)
        record = _RECORD.pack(stamp, fingerprint_digest(fingerprint), reason)
        self._add(_key(request_id) + record + _DETAILS.pack(rejection.line, rejection.value))

    def add(self, request_id: str, stamp: int, fingerprint: Sequence[object], reason: str) -> None:
        """Add a refusal. Stamps never go back, so that the first entry is the oldest."""
        record = _RECORD.pack(stamp, fingerprint_digest(fingerprint), REASONS.index(reason))
        self._add(_key(request_id) + record)

    def age(self, stamp: int) -> None:
        """Delete refusals that are 24 hours old at `stamp`, the oldest first."""
        for _ in range(MOST_AGED):
            if not self._order or self._stamp(self._order[0]) + KEEP_MS > stamp:
                return
            row = self._order.popleft()
            del self._rows[row[:_KEY_BYTES]]
            self.deleted += 1
            self.digest = add_hash(self.digest, -_hash(row))

    def pages(self, stored: Container[str]) -> list[Section]:
        """The table as text, in pages: the same for equal tables. Those in `stored` have none."""
        return pages("refusals", self.deleted, list(self._order), _text, stored)

    def load(self, text: str, deleted: int) -> None:
        """Load the text of another table into this empty one. Raises ValueError, Unsupported."""
        self.deleted = deleted
        rows = base64.b64decode(text, validate=True)
        start = count = 0
        while start + _ROW.size <= len(rows):
            reason = rows[start + _ROW.size - 1]
            if reason & ~_DETAILED >= len(ALL_REASONS if reason & _DETAILED else REASONS):
                raise unsupported.unknown("rejection reason", reason)
            end = start + _ROW.size + (_DETAILS.size if reason & _DETAILED else 0)
            self._add(rows[start:end])
            start, count = end, count + 1
        if start != len(rows):
            raise ValueError(f"refusals: the last record of {len(rows)} bytes is incomplete")
        if len(self) != count:
            raise ValueError("refusals: an idempotency key occurs twice")

    def _stamp(self, row: bytes) -> int:
        return int(_RECORD.unpack_from(row, _KEY_BYTES)[0])

    def _add(self, row: bytes) -> None:
        self._rows[row[:_KEY_BYTES]] = row
        self._order.append(row)
        self.digest = add_hash(self.digest, _hash(row))


def _text(rows: Sequence[bytes]) -> str:
    """33 bytes give 44 characters without padding, so that the texts of pages can be joined."""
    return base64.b64encode(b"".join(rows)).decode()


def _key(request_id: str) -> bytes:
    text = request_id.encode("utf-8", "surrogatepass")  # a lone surrogate must not raise in `apply`
    return hashlib.blake2b(text, digest_size=_KEY_BYTES).digest()


def _hash(row: bytes) -> int:
    return int.from_bytes(hashlib.blake2b(row, digest_size=16).digest(), "big")
