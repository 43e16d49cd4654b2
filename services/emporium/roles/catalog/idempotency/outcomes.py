"""Stores the outcomes of item changes and of rejected item batches, by idempotency key.

An outcome expires after 24 hours of log time (the timestamps of the catalog's log entries), and is
never evicted earlier (PROTOCOL 3.3). While the table is full, a request whose outcome would be
stored here gets `Overloaded`, and its key stays unused. Customers cannot fill the table, because
rejected orders are stored in `Refusals`.
"""

import json
from collections import OrderedDict
from collections.abc import Container, Iterable, Sequence
from typing import Any

from emporium.core.contracts.messages.catalog_requests import (
    REASONS,
    ItemChanged,
    ItemMissing,
    TakeRefused,
)
from emporium.core.contracts.messages.shop_requests import ALL_REASONS, Rejection
from emporium.core.ledger.json_text import dump
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.state_machine import Section
from emporium.roles.catalog.idempotency.pages import pages
from emporium.roles.catalog.idempotency.refusals import KEEP_MS, MOST_AGED
from emporium.roles.catalog.items.inventory import add_hash, text_hash

LIMIT = 50_000  # about 15 MB of memory

Fingerprint = tuple[object, ...]  # kind and fields of a request


class Outcomes:
    """The outcomes as rows of compact JSON, oldest first. `digest` is the sum of their hashes."""

    def __init__(self, limit: int = LIMIT) -> None:
        self.limit = limit
        self.digest = 0
        self.deleted = 0  # the number of outcomes that have expired so far
        # Idempotency key to (log time, row). A plain dict is slow to return its oldest entry.
        self._rows: OrderedDict[str, tuple[int, str]] = OrderedDict()

    def __len__(self) -> int:
        """The number of outcomes."""
        return len(self._rows)

    @property
    def full(self) -> bool:
        """Whether there is no room for another outcome."""
        return len(self._rows) >= self.limit

    @property
    def next_free(self) -> int:
        """The log time at which the oldest outcome expires, or 0 if the table is empty."""
        return next(iter(self._rows.values()))[0] + KEEP_MS if self._rows else 0

    def find(self, request_id: str) -> tuple[Fingerprint, object] | None:
        """The fingerprint and the outcome of an idempotency key, or None for an unused key."""
        found = self._rows.get(request_id)
        if found is None:
            return None
        _, _, fingerprint, result = json.loads(found[1])
        return tuple(fingerprint), wire.from_plain(result)

    def add(self, request_id: str, stamp: int, fingerprint: Fingerprint, fact: object) -> None:
        """Add an outcome. Log time never decreases, so the first row is always the oldest."""
        self._add(request_id, stamp, dump([request_id, stamp, fingerprint, wire.to_plain(fact)]))

    def age(self, stamp: int) -> None:
        """Delete up to `MOST_AGED` outcomes that are 24 hours old at the log time `stamp`."""
        for _ in range(MOST_AGED):
            if not self._rows or self.next_free > stamp:
                return
            _, (_, row) = self._rows.popitem(last=False)
            self.deleted += 1
            self.digest = add_hash(self.digest, -text_hash(row))

    def pages(self, stored: Container[str]) -> list[Section]:
        """Encode the table as snapshot pages of comma-separated rows. The text is omitted for the
        pages named in `stored`, which are already on disk."""
        return pages("outcomes", self.deleted, list(self._rows.values()), _text, stored)

    def load(self, rows: Iterable[list[Any]], deleted: int) -> None:
        """Load the rows of a snapshot into this empty table. Raises Unsupported."""
        self.deleted = deleted
        for row in rows:
            _check(row)
            self._add(row[0], row[1], dump(row))

    def _add(self, request_id: str, stamp: int, row: str) -> None:
        self._rows[request_id] = (stamp, row)
        self.digest = add_hash(self.digest, text_hash(row))


def _check(row: list[Any]) -> None:
    match row:
        case [str(), int(), ["change", _, _, _] | ["items", str()], plain]:
            try:
                result = wire.from_plain(plain)
            except wire.WireError as error:
                raise wire.Unsupported(f"outcome of {row[0]!r}: {error}") from None
            if not isinstance(result, ItemChanged | ItemMissing | TakeRefused | Rejection):
                raise unsupported.unknown("outcome", plain)
            reasons = ALL_REASONS if isinstance(result, Rejection) else REASONS
            if isinstance(result, TakeRefused | Rejection) and result.reason not in reasons:
                raise unsupported.unknown("rejection reason", result.reason)
        case _:
            unsupported.check_fields("an outcome", row, 4)
            raise unsupported.unknown("outcome", row[2:])


def _text(rows: Sequence[tuple[int, str]]) -> str:
    return ",".join([row for _, row in rows])
