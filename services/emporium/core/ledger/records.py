"""Uniform access to both kinds of ledger record: `Sale`, and from feature level 3 `LedgerEvent`."""

import hashlib
import json
from collections.abc import Sequence
from functools import lru_cache
from typing import Final, Literal, cast

import msgspec

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Order, Sale
from emporium.core.contracts.messages.events import (
    CONFIRMED,
    EXPIRED,
    HELD,
    LedgerEvent,
    Line,
    OrderChange,
    OrderStatus,
    RowChange,
)
from emporium.core.contracts.rules.extended import extended, order_attributes
from emporium.core.contracts.rules.used_items import ordered_lines

_MAX_LINE_BYTES: Final = 110


def change_of(record: LedgerRecord) -> RowChange:
    """Return the change that a record describes. A `Sale` becomes a confirmed one-line order."""
    if isinstance(record, LedgerEvent):
        return record.change
    lines = (Line(record.item, record.quantity, record.price),)
    side = cast("Literal['buy', 'sell']", record.side)
    return OrderChange(record.number, CONFIRMED, "", side, "", record.stamp, 0, lines)


def order_change_of(record: LedgerRecord) -> OrderChange:
    """Like `change_of`, for a record that the caller knows to place or change an order."""
    return record.change if isinstance(record, LedgerEvent) else change_of(record)  # type: ignore[return-value]


def expiry_of(placed: LedgerRecord) -> OrderChange:
    """Build the `OrderChange` for a hold's expiry from the record that placed the hold. This is
    needed because holds that expire together share one ledger row, which lists their numbers but
    has no `OrderChange` for them."""
    return msgspec.structs.replace(order_change_of(placed), state=EXPIRED, previous=HELD)


def places_order(record: LedgerRecord) -> bool:
    """Whether the record is a new order."""
    return not isinstance(record, LedgerEvent) or (
        isinstance(record.change, OrderChange) and not record.change.previous
    )


def continues(record: LedgerRecord) -> bool:
    """Whether the record is the first of a replacement's two ledger rows: this row cancels the old
    order, and the next row places the new order."""
    return isinstance(record, LedgerEvent) and order_attributes(record.change).replaced_by > 0


def order_count(record: LedgerRecord) -> int:
    """The number of orders up to and including the record."""
    return record.orders if isinstance(record, LedgerEvent) else record.number


def order_of(placed: LedgerRecord, state: OrderStatus | None = None) -> Order:
    """The order that a record placed, in `state` or else in its initial state."""
    change = order_change_of(placed)
    lines = ordered_lines(change)
    details = (lines, change.customer, state or change.state, change.expires_at)
    order = Order(
        *_sale_fields(placed, change, lines[0]), *details, bool(_stored_fingerprint(placed))
    )
    if type(change) is OrderChange:
        return order
    attributes = order_attributes(change)
    if attributes.used:
        attributes = msgspec.structs.replace(attributes, used=())
    return extended(order, attributes)


def sale_of(placed: LedgerRecord) -> Sale:
    """The order that a record placed, as the `Sale` that requests from before feature level 3
    expect."""
    if not isinstance(placed, LedgerEvent):
        return placed
    if placed.fingerprint:
        return order_of(placed)
    change = order_change_of(placed)
    # The first line is the purchased item, and any others are the items that it uses. An item
    # cannot use itself, so the first line's quantity is exactly the purchased quantity.
    return Sale(*_sale_fields(placed, change, change.lines[0]))


def _sale_fields(
    placed: LedgerRecord, change: OrderChange, line: Line
) -> tuple[int, str, str, int, str, int, int, str]:
    key, stamp, chain = placed.request_id, placed.stamp, placed.chain
    return (change.number, key, line.item, line.quantity, change.side, line.price, stamp, chain)


def _stored_fingerprint(record: LedgerRecord) -> str:
    return record.fingerprint if isinstance(record, LedgerEvent) else ""


def fingerprint_digest(fingerprint: Sequence[object]) -> bytes:
    """An 8-byte digest of a request's fingerprint: the strings and integers that tell a retry from
    a different request with the same idempotency key."""
    if isinstance(fingerprint, tuple) and fingerprint[:1] == ("take",):
        return _repeated_digest(fingerprint)
    return _digest(fingerprint)


@lru_cache(256)  # the many rejected purchases of a sold-out item share a few fingerprints
def _repeated_digest(fingerprint: tuple[object, ...]) -> bytes:
    return _digest(fingerprint)


def _digest(fingerprint: Sequence[object]) -> bytes:
    return hashlib.blake2b(json.dumps(list(fingerprint)).encode(), digest_size=8).digest()


def caused_by(record: LedgerRecord, fingerprint: tuple[object, ...]) -> bool:
    """Whether a record with a client's idempotency key resulted from a request with this
    fingerprint."""
    if stored := _stored_fingerprint(record):
        return stored == fingerprint_digest(fingerprint).hex()
    change = order_change_of(record)
    return fingerprint == ("take", change.lines[0].item, change.lines[0].quantity, change.side)


def payload_bytes(record: LedgerRecord) -> int:
    """An upper bound on the size of the record's lines or items. The record's other fields have a
    small maximum size, so callers bound them by limiting the number of records."""
    if not isinstance(record, LedgerEvent):
        return 0
    if isinstance(record.change, OrderChange):
        return _MAX_LINE_BYTES * (
            len(record.change.lines) + len(order_attributes(record.change).used)
        )
    return len(msgspec.json.encode(record.change))
