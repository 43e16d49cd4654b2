"""The refused purchases by request id, in as few bytes as possible.

A refused id gets the same refusal again for 24 hours of stamped time (PROTOCOL 3.3); other refusals
never push it out. `_overflow.py` bounds the table. Below feature level 5 the service does: while
the table is full, it proposes no take that would be refused.

A record has the digest of the request id as key, the stamp, a digest of the fingerprint and the
reason. Two ids with the same 128 bit digest can't be told apart, nor two purchases under one id
with the same 64 bit digest; the first is less likely than guessing another client's random id.

From feature level 3 on, a record may continue with a line and a value, flagged in its reason. From
level 5 on, the place of a used item in the inventory may follow them, with another flag.
"""

from __future__ import annotations

import base64
import hashlib
import itertools
import struct
from collections.abc import Container, Sequence
from functools import lru_cache
from typing import Final

from emporium.catalog._idempotency.pages import pages
from emporium.catalog._items.inventory import add_hash
from emporium.contracts._messages.catalog_requests import REASONS
from emporium.contracts._messages.shop_requests import ALL_REASONS, Rejection
from emporium.ledger.records import fingerprint_digest
from emporium.replication import unsupported
from emporium.replication.state_machine import Section

KEEP_MS: Final = 24 * 60 * 60 * 1000
COST_BYTES: Final = 224
"""Of the memory setting, for each refusal: 80 in the table, and its text in a snapshot."""
MOST_AGED: Final = 64
"""Deleted by one command, at most: after a quiet day very many are due at once."""
_RECORD: Final = struct.Struct(">q8sB")  # stamp, digest of the fingerprint, position in REASONS
_KEY_BYTES: Final = 16
_DETAILED: Final = 0x80  # added to a position in ALL_REASONS
_NAMES_ITEM: Final = 0x40  # likewise
_FLAGS: Final = _DETAILED | _NAMES_ITEM
_PLACE_BYTES: Final = 3
_DETAILS: Final = struct.Struct(">hI")  # line, value; a multiple of 3 bytes (see `_text`)
_ROW: Final = struct.Struct(f"{_KEY_BYTES + _RECORD.size}s")
_SLOT_BYTES: Final = _ROW.size + _DETAILS.size + _PLACE_BYTES
_ROW_BYTES: Final = {0: _ROW.size, _DETAILED: _ROW.size + _DETAILS.size, _FLAGS: _SLOT_BYTES}
_ENTRY: Final = struct.Struct(
    f">{_KEY_BYTES}sQ"
)  # key, and the row's position counted from the first ever


class Refusals:
    """Refusals by ascending stamp. `digest` is that of the set.

    The rows are in one buffer, and their keys in buckets: a dict would take three times the memory.
    """

    def __init__(self, name: str = "refusals") -> None:
        """`name` is that of its pages in a snapshot."""
        self.digest = 0
        self.deleted = 0  # so many were there before these
        self._name = name
        self._rows = bytearray()  # key and record, padded to _SLOT_BYTES
        self._buckets: dict[int, bytearray] = {}  # _ENTRY for each row, the oldest first

    def __len__(self) -> int:
        """The number of refusals."""
        return len(self._rows) // _SLOT_BYTES

    @property
    def cost_bytes(self) -> int:
        """The memory of all refusals."""
        return len(self) * COST_BYTES

    def room_at(self, most: int) -> int:
        """The stamped time from which there is room for another one among `most` refusals, when all
        that are old enough are deleted; 0: there is room now."""
        surplus = len(self) - most
        return self._stamp(surplus) + KEEP_MS if surplus >= 0 else 0

    def find(self, request_id: str) -> tuple[bytes, str] | None:
        """The digest of the fingerprint, and the reason; None for an id without a refusal."""
        row = self._find(_key(request_id)) if self._rows else None
        if row is None:
            return None
        _, fingerprint, reason = _RECORD.unpack_from(row, _KEY_BYTES)
        return fingerprint, ALL_REASONS[reason & ~_FLAGS]

    def rejection(self, request_id: str) -> Rejection:
        """The rejection of a key that has one."""
        row = self._find(_key(request_id))
        if row is None:
            raise KeyError(request_id)
        reason = row[_ROW.size - 1]
        details = _DETAILS.unpack_from(row, _ROW.size) if reason & _DETAILED else (0, 0)
        return Rejection(ALL_REASONS[reason & ~_FLAGS], *details)

    def used_place(self, request_id: str) -> int | None:
        """The place of the used item that the key's rejection concerns."""
        place = (self._find(_key(request_id)) or b"")[_ROW_BYTES[_DETAILED] :]
        return int.from_bytes(place) if place else None

    def add_rejection(
        self,
        request_id: str,
        stamp: int,
        fingerprint: Sequence[object],
        rejection: Rejection,
        used_place: int | None = None,
    ) -> None:
        """Like `add`, with the line and the value, and the place of a used item."""
        place = b"" if used_place is None else used_place.to_bytes(_PLACE_BYTES)
        reason = (_FLAGS if place else _DETAILED) | ALL_REASONS.index(rejection.reason)
        record = _RECORD.pack(stamp, fingerprint_digest(fingerprint), reason)
        self._add(
            _key(request_id) + record + _DETAILS.pack(rejection.line, rejection.value) + place
        )

    def add(self, request_id: str, stamp: int, fingerprint: Sequence[object], reason: str) -> None:
        """Add a refusal. Stamps never go back, so that the first entry is the oldest."""
        record = _RECORD.pack(stamp, fingerprint_digest(fingerprint), REASONS.index(reason))
        self._add(_key(request_id) + record)

    def age(self, stamp: int, keep_ms: int = KEEP_MS, spared: int = 0) -> None:
        """Delete refusals that are `keep_ms` old at `stamp`, the oldest first, except the newest
        `spared` ones."""
        for _ in range(MOST_AGED):
            if len(self._rows) <= spared * _SLOT_BYTES or self._stamp(0) + keep_ms > stamp:
                return
            row = self._row(0)
            del self._rows[:_SLOT_BYTES], self._buckets[_bucket(row)][: _ENTRY.size]
            self.deleted += 1
            self.digest = add_hash(self.digest, -_hash(row))

    def pages(self, stored: Container[str]) -> list[Section]:
        """The table as text, in pages: the same for equal tables. Those in `stored` have none."""
        return pages(self._name, self.deleted, range(len(self)), self._text, stored)

    def load(self, text: str, deleted: int) -> None:
        """Load the text of another table into this empty one. Raises ValueError, Unsupported."""
        self.deleted = deleted
        rows = base64.b64decode(text, validate=True)
        start = 0
        while start + _ROW.size <= len(rows):
            reason = rows[start + _ROW.size - 1]
            known = ALL_REASONS if reason & _DETAILED else REASONS
            if reason & ~_FLAGS >= len(known) or reason & _FLAGS not in _ROW_BYTES:
                raise unsupported.unknown("rejection reason", reason)
            end = start + _ROW_BYTES[reason & _FLAGS]
            if self._find(rows[start : start + _KEY_BYTES]):
                raise ValueError("refusals: an idempotency key occurs twice")
            self._add(rows[start:end])
            start = end
        if start != len(rows):
            raise ValueError(f"refusals: the last record of {len(rows)} bytes is incomplete")

    def _stamp(self, position: int) -> int:
        return int(_RECORD.unpack_from(self._rows, position * _SLOT_BYTES + _KEY_BYTES)[0])

    def _row(self, position: int) -> bytes:
        start = position * _SLOT_BYTES
        size = _ROW_BYTES[self._rows[start + _ROW.size - 1] & _FLAGS]
        return bytes(self._rows[start : start + size])

    def _find(self, key: bytes) -> bytes | None:
        bucket = self._buckets.get(_bucket(key), b"")
        at = bucket.find(key)
        while at > 0 and at % _ENTRY.size:
            at = bucket.find(key, at + 1)
        return None if at < 0 else self._row(_ENTRY.unpack_from(bucket, at)[1] - self.deleted)

    def _add(self, row: bytes) -> None:
        entry = _ENTRY.pack(row[:_KEY_BYTES], self.deleted + len(self))
        self._buckets.setdefault(_bucket(row), bytearray()).extend(entry)
        self._rows += row.ljust(_SLOT_BYTES, b"\0")
        self.digest = add_hash(self.digest, _hash(row))

    def _text(self, positions: Sequence[int]) -> str:
        """33 bytes give 44 characters without padding, so that the texts of pages can be joined."""
        page = bytes(self._rows[positions[0] * _SLOT_BYTES : (positions[-1] + 1) * _SLOT_BYTES])
        reasons = zip(itertools.count(0, _SLOT_BYTES), page[_ROW.size - 1 :: _SLOT_BYTES])
        rows = [page[at : at + _ROW_BYTES[reason & _FLAGS]] for at, reason in reasons]
        return base64.b64encode(b"".join(rows)).decode()


def _bucket(key: bytes) -> int:
    return key[0] << 6 | key[1] >> 2


@lru_cache(1_024)  # a key is looked up several times before it is added
def _key(request_id: str) -> bytes:
    text = request_id.encode("utf-8", "surrogatepass")  # a lone surrogate must not raise in `apply`
    return hashlib.blake2b(text, digest_size=_KEY_BYTES).digest()


def _hash(row: bytes) -> int:
    return int.from_bytes(hashlib.blake2b(row, digest_size=16).digest(), "big")
