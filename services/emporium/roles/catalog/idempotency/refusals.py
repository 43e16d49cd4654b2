"""A compact table of rejected orders, by idempotency key.

A rejected key gets the same rejection for 24 hours of log time, and is never evicted earlier
(PROTOCOL 3.3). `overflow.py` bounds the table. Below feature level 5 the service bounds it instead:
while the table is full, it proposes no order that would be rejected.

A row has a 128-bit digest of the key, the log time, a 64-bit digest of the request's fingerprint
(the fields that a retry must repeat), and the reason. Collisions of either digest go undetected. A
collision of keys is less likely than guessing another client's random key.

From feature level 3 on, a row may continue with the fields `line` and `value` of its `Rejection`.
From level 5 on, it may end with an item's position in the inventory (`place`). That position
identifies the used item that caused the rejection, such as a ticket's full hall. Two flags in the
reason byte tell which fields are present.
"""

import base64
import hashlib
import itertools
import struct
from collections.abc import Container, Sequence
from functools import lru_cache
from typing import Final

from emporium.core.contracts.messages.catalog_requests import REASONS
from emporium.core.contracts.messages.shop_requests import ALL_REASONS, Rejection
from emporium.core.ledger.records import fingerprint_digest
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.state_machine import Section
from emporium.roles.catalog.idempotency.pages import pages
from emporium.roles.catalog.items.inventory import add_hash

KEEP_MS: Final = 24 * 60 * 60 * 1000
COST_BYTES: Final = 224
"""The memory that one rejection counts against the setting `refusals_mib`: 80 bytes in the table,
plus its snapshot text."""
MOST_AGED: Final = 64
"""The maximum number of rows that one call of `age` deletes. It bounds the work of one command,
because after a day without commands the whole table is due to expire."""
_RECORD: Final = struct.Struct(">q8sB")  # log time, fingerprint digest, index of the reason
_KEY_BYTES: Final = 16
_DETAILED: Final = 0x80  # flag: a line and a value follow, and the reason indexes ALL_REASONS
_NAMES_ITEM: Final = 0x40  # flag: the position of a used item follows
_FLAGS: Final = _DETAILED | _NAMES_ITEM
_PLACE_BYTES: Final = 3
_DETAILS: Final = struct.Struct(">hI")  # line, value; a multiple of 3 bytes (see `_text`)
_ROW: Final = struct.Struct(f"{_KEY_BYTES + _RECORD.size}s")
_SLOT_BYTES: Final = _ROW.size + _DETAILS.size + _PLACE_BYTES
_ROW_BYTES: Final = {0: _ROW.size, _DETAILED: _ROW.size + _DETAILS.size, _FLAGS: _SLOT_BYTES}
_ENTRY: Final = struct.Struct(
    f">{_KEY_BYTES}sQ"
)  # key, and the row's position counted from the first row ever added


class Refusals:
    """The rejections, oldest first. `digest` is the sum of their hashes.

    The rows are in one buffer, and their keys in buckets: a dict would take three times the memory.
    """

    def __init__(self, name: str = "refusals") -> None:
        """`name` is the prefix of the table's page names in a snapshot."""
        self.digest = 0
        self.deleted = 0  # the number of rejections that have expired so far
        self._name = name
        self._rows = bytearray()  # key and record, padded to _SLOT_BYTES
        self._buckets: dict[int, bytearray] = {}  # by key prefix: an _ENTRY per row, oldest first

    def __len__(self) -> int:
        """The number of rejections."""
        return len(self._rows) // _SLOT_BYTES

    @property
    def cost_bytes(self) -> int:
        """The table's estimated memory use."""
        return len(self) * COST_BYTES

    def room_at(self, most: int) -> int:
        """The log time at which expiry leaves fewer than `most` rejections, or 0 if the table
        already has fewer."""
        surplus = len(self) - most
        return self._stamp(surplus) + KEEP_MS if surplus >= 0 else 0

    def find(self, request_id: str) -> tuple[bytes, str] | None:
        """Return the digest of the rejected request's fingerprint and the reason for the rejection,
        or None if this idempotency key has no rejection."""
        row = self._find(_key(request_id)) if self._rows else None
        if row is None:
            return None
        _, fingerprint, reason = _RECORD.unpack_from(row, _KEY_BYTES)
        return fingerprint, ALL_REASONS[reason & ~_FLAGS]

    def rejection(self, request_id: str) -> Rejection:
        """The stored rejection of a key. Raises KeyError."""
        row = self._find(_key(request_id))
        if row is None:
            raise KeyError(request_id)
        reason = row[_ROW.size - 1]
        details = _DETAILS.unpack_from(row, _ROW.size) if reason & _DETAILED else (0, 0)
        return Rejection(ALL_REASONS[reason & ~_FLAGS], *details)

    def used_place(self, request_id: str) -> int | None:
        """The inventory position of the used item that caused the key's rejection, if any."""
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
        """Like `add`, but also stores the line, the value and the position of a used item."""
        place = b"" if used_place is None else used_place.to_bytes(_PLACE_BYTES)
        reason = (_FLAGS if place else _DETAILED) | ALL_REASONS.index(rejection.reason)
        record = _RECORD.pack(stamp, fingerprint_digest(fingerprint), reason)
        self._add(
            _key(request_id) + record + _DETAILS.pack(rejection.line, rejection.value) + place
        )

    def add(self, request_id: str, stamp: int, fingerprint: Sequence[object], reason: str) -> None:
        """Add a rejection. Log time never decreases, so the first row is always the oldest."""
        record = _RECORD.pack(stamp, fingerprint_digest(fingerprint), REASONS.index(reason))
        self._add(_key(request_id) + record)

    def age(self, stamp: int, keep_ms: int = KEEP_MS, spared: int = 0) -> None:
        """Delete up to `MOST_AGED` rejections that are `keep_ms` old at the log time `stamp`,
        oldest first. The newest `spared` rejections are always kept."""
        for _ in range(MOST_AGED):
            if len(self._rows) <= spared * _SLOT_BYTES or self._stamp(0) + keep_ms > stamp:
                return
            row = self._row(0)
            del self._rows[:_SLOT_BYTES], self._buckets[_bucket(row)][: _ENTRY.size]
            self.deleted += 1
            self.digest = add_hash(self.digest, -_hash(row))

    def pages(self, stored: Container[str]) -> list[Section]:
        """Encode the table as snapshot pages, which are equal for equal tables. The text is omitted
        for the pages named in `stored`, which are already on disk."""
        return pages(self._name, self.deleted, range(len(self)), self._text, stored)

    def load(self, text: str, deleted: int) -> None:
        """Load a snapshot's joined pages into this empty table. Raises ValueError, Unsupported."""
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
        """Encode the rows at these consecutive positions in base64. Each row's size is a multiple
        of 3 bytes, so the text has no padding and pages can be concatenated."""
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
