"""The ledger: a hash chain of all orders and item changes, indexed by idempotency key.

The ledger is never trimmed (PROTOCOL 3.4). Each record's `chain` is a hash over all records up to
it. The chain starts from `base`, which is the `ledger_chain` of the catalog's data set, or by
default a hash of the data set. A backup keeps the chain, so a restored store continues the same
ledger.

The order group keeps a copy of the ledger. It does not know the base, so it accepts the hash of the
first row without verifying it.

Each record is stored as a row of compact JSON: its fields, then the log index at which it was
applied. Below feature level 3, each record is a `Sale`, and from then on a `LedgerEvent`. A row is
an event if its third field is a number (PROTOCOL 6.1). In identifiers, "sale" often means either
kind. The rows are on disk; memory holds their count, the newest hash and small caches.
"""

import contextlib
import hashlib
import re
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import msgspec
from msgspec.structs import astuple

from emporium.core.contracts.messages.catalog_requests import SIDES, LedgerRecord, Sale
from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.contracts.messages.events import LedgerEvent, OrderChange, RowChange
from emporium.core.ledger import event_keys
from emporium.core.ledger.clock_shifts import ClockShifts
from emporium.core.ledger.json_text import BadState, dump
from emporium.core.ledger.records import change_of, order_count
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.snapshots.rows import Rows
from emporium.core.replication.wire import Unsupported

_CHAIN_CHARACTERS = 32  # hexadecimal digits kept of the SHA-256: 128 bits
_SALE_FIELDS = 8  # in a row, before the log index
_decode = msgspec.json.Decoder().decode  # several times as fast as `json`
SaleFields = tuple[int, str, str, int, str, int, int, str, int]
decode_fields = msgspec.json.Decoder(SaleFields).decode
_EventFields = tuple[int, str, int, int, str, RowChange, str, int]
_decode_event = msgspec.json.Decoder(_EventFields).decode
_event_start = re.compile(r'\[[0-9]+,"[^"\\]*(?:\\.[^"\\]*)*",([0-9]+),').match
PAGE_CHARACTERS = 128 * 1024
_RECENT_ORDERS = 16_384  # orders whose row numbers are cached; most holds are confirmed soon
_ANSWERS = 16  # the number of cached results of `visible`, which later rows cannot change
_CHAIN_BEGINS = ',"'  # the hash is the last string in a row


class BrokenLedger(RuntimeError):
    """The ledger contradicts itself, and this replica must stop."""


def first_chain(text: str) -> str:
    """The truncated SHA-256 of `text`, used for the base of a chain and for each link."""
    data = text.encode("utf-8", "surrogatepass")
    return hashlib.sha256(data).hexdigest()[:_CHAIN_CHARACTERS]


def next_chain(previous: str, sale: LedgerRecord) -> str:
    """The chain hash of `sale` after the hash `previous`. It doesn't depend on `sale.chain`."""
    return first_chain(previous + dump(astuple(sale)[:-1]))


def chain_of(previous: str, text: str) -> str:
    """The hash that a row must have after the hash `previous`."""
    return first_chain(f"{previous}{text[: text.rfind(_CHAIN_BEGINS)]}]")


def fingerprint(purchase: Any) -> tuple[str, int, str]:
    """The fields of a TakeStock, Purchase or Sale that a retry must repeat (PROTOCOL 3.1)."""
    return (purchase.item, purchase.quantity, purchase.side)


def keys_of_rows(previous: str, texts: Sequence[str]) -> list[str]:
    """Verify the rows that follow the row `previous` (empty before row 1), and return their index
    keys. Raises BadState for a row that does not continue the chain, and Unsupported."""
    _check_hashes(previous, texts)
    return list(map(keys_of_record, decode_rows(texts)))


def _check_hashes(previous: str, texts: Sequence[str]) -> None:
    """Raise BadState unless the rows continue the chain. A row begins with exactly the text that
    its hash covers, so the hash can be checked without decoding and re-encoding the row."""
    number, chain = 0, ""
    if previous:
        last = decode_row(previous)
        number, chain = last.number, last.chain
    for text in texts:
        number += 1
        begin, end = f'[{number},"', text.rfind(_CHAIN_BEGINS)
        hashed = chain_of(chain, text) if chain else _first_hash(text)
        rest = text[end + len(_CHAIN_BEGINS) :]
        index = rest[_CHAIN_CHARACTERS + 2 : -1]
        if not text.startswith(begin) or rest != f'{hashed}",{index}]' or not index.isdecimal():
            _check_extra_fields(number, text)
            raise BadState(
                f"the row after sale {number - 1} is not a valid record of sale {number}"
            )
        chain = hashed


def _check_extra_fields(number: int, text: str) -> None:
    """Raise Unsupported for a row with unknown fields, whose hash this release cannot verify."""
    fields = _SALE_FIELDS if _event_start(text) else _SALE_FIELDS + 1
    with contextlib.suppress(msgspec.DecodeError, RecursionError):
        unsupported.check_fields(f"sale {number}", _decode(text), fields)


def decode_row(text: str) -> LedgerRecord:
    """Decode a row whose checksum or hash has been verified. Raises Unsupported."""
    try:
        if _event_start(text):
            return LedgerEvent(*_decode_event(text)[:-1])
        fields = decode_fields(text)
    except msgspec.DecodeError as error:
        raise Unsupported(f"unknown layout of the sale {text!r:.60}: {error}") from None
    check_side(fields[0], fields[4])
    return Sale(*fields[:-1])


def decode_rows(texts: Sequence[str]) -> list[LedgerRecord]:
    """Decode several rows, as `decode_row` does. Raises Unsupported."""
    try:
        return [LedgerEvent(*fields[:-1]) for fields in map(_decode_event, texts)]
    except msgspec.DecodeError:
        return list(map(decode_row, texts))


def check_side(number: int, side: str) -> None:
    """Raise Unsupported if sale `number` has an unknown side."""
    if side not in SIDES:
        raise unsupported.unknown(f"side of sale {number}:", side)


def _first_hash(text: str) -> str:
    """The hash stored in row 1, which cannot be verified without the base. Raises BadState."""
    try:
        return str(_decode(text)[-2 if _event_start(text) else _SALE_FIELDS - 1])
    except (msgspec.DecodeError, LookupError, TypeError) as error:
        raise BadState(f"cannot decode the row of sale 1: {error}") from None


def row_of(index: int, sale: LedgerRecord) -> str:
    """Encode a record that was applied at log index `index` as a row."""
    return dump([*astuple(sale), index])


def row_for_new_group(text: str) -> str:
    """Reset a row's log index to 0, for restoring the row into a new group. The old index means
    nothing in that group's log. Raises Unsupported."""
    decode_row(text)
    return with_index(text, 0)


def with_index(text: str, index: int) -> str:
    """Replace the log index at the end of a row's text."""
    return f"{text[: text.rindex(',')]},{index}]"


def orders_in(text: str, number: int) -> int:
    """The number of orders up to row `number`, which has this text."""
    event = _event_start(text)
    return int(event[1]) if event else number


def keys_of_record(record: LedgerRecord) -> str:
    """Return the keys under which the row index finds a record, separated by newlines."""
    if isinstance(record, LedgerEvent):
        return event_keys.indexed(record.request_id, record.change)
    return record.request_id


class Ledger:
    """Stores records, and finds them by sequence number (from 1) or by key. Equal ledgers give
    equal rows and chains."""

    check_hashes = staticmethod(_check_hashes)
    """Verifies rows like `keys_of_rows`, without the cost of decoding them."""

    def __init__(self, rows: Rows, base: str = "") -> None:
        """Start an empty ledger, which clears `rows`."""
        rows.clear()
        self.base = self.chain = base
        self.orders = 0  # the newest order's number
        self._rows = rows
        self._last_index = 0  # log index at which the newest row was applied
        self._placed_in: deque[int] = deque(maxlen=_RECENT_ORDERS)  # the newest orders' rows
        self._visible: dict[int, int] = {}  # recent results of `visible`, by log index
        self._shifts: ClockShifts | None = None

    @property
    def length(self) -> int:
        """The number of rows."""
        return self._rows.length

    @property
    def rows(self) -> Rows:
        """The underlying rows, for lookups by secondary key."""
        return self._rows

    @property
    def shifts(self) -> ClockShifts:
        """The clock resets, which are read from the rows when they are first needed."""
        if self._shifts is None:
            rows = self._rows.matching_numbers(event_keys.CLOCK_SHIFTS, newest_first=True)
            self._shifts = ClockShifts(map(self.record, rows))
        return self._shifts

    def fits(self, sale: LedgerRecord, text: str = "") -> bool:
        """Whether the record continues the chain and no stored row has its idempotency key. `text`
        is its row text, as stored in the source ledger."""
        follows = self.following([(sale, text or row_of(0, sale))])
        return bool(follows) and self.find(sale.request_id) is None

    def following(self, rows: Iterable[tuple[LedgerRecord, str]]) -> int:
        """Count how many of the leading (record, text) pairs in `rows` continue the hash chain."""
        number, chain = self._rows.length, self.chain
        for record, text in rows:
            expected = chain_of(chain, text) if chain else record.chain
            if record.number != number + 1 or record.chain != expected or not expected:
                break
            number, chain = record.number, expected
        return number - self._rows.length

    def extend(self, index: int, rows: Sequence[tuple[LedgerRecord, str]]) -> None:
        """Append one or more (record, text) pairs that were applied at log index `index`. The
        caller must have checked that they continue the chain."""
        append, end = self._rows.append, f",{index}]"
        for record, text in rows:
            append(keys_of_record(record), text[: text.rindex(",")] + end)
            if (orders := order_count(record)) > self.orders:
                self.orders = orders
                self._placed_in.append(record.number)
            elif type(change_of(record)) is ClockShifted:
                self._shifts = None
        self.chain, self._last_index = rows[-1][0].chain, index

    def append(self, index: int, sale: LedgerRecord, text: str = "") -> None:
        """Append a record that was applied at log index `index`. `fits` must be true for it."""
        self.extend(index, [(sale, text or row_of(0, sale))])

    def recent_row(self, order: int) -> int:
        """The row that placed one of the newest orders; 0 for an older order."""
        age = self.orders - order
        return self._placed_in[-1 - age] if 0 <= age < len(self._placed_in) else 0

    def add_event(
        self,
        index: int,
        stamp: int,
        change: RowChange,
        key: str = "",
        fingerprint: str = "",
    ) -> LedgerEvent:
        """Append the next event, which log entry `index` caused."""
        number, orders = self._rows.length + 1, self.orders
        if isinstance(change, OrderChange) and change.number > orders:
            orders = change.number
        key = key or event_keys.of_row(number)
        fields = (number, key, orders, stamp, fingerprint, change)
        hashed = dump(fields)  # as in `next_chain`; the row begins with the same text
        chain = first_chain(self.chain + hashed)
        self._rows.append(event_keys.indexed(key, change), f'{hashed[:-1]},"{chain}",{index}]')
        if orders > self.orders:
            self._placed_in.append(number)
        elif type(change) is ClockShifted:
            self._shifts = None
        self.orders, self.chain, self._last_index = orders, chain, index
        return LedgerEvent(*fields, chain)

    def record(self, number: int) -> LedgerRecord:
        """The record in row `number`. Raises LookupError."""
        return decode_row(self._rows.text(number))

    def orders_at(self, number: int) -> int:
        """The number of orders in the first `number` rows. Raises LookupError."""
        return orders_in(self._rows.text(number), number) if number else 0

    def sale(self, number: int) -> LedgerRecord | None:
        """The record in row `number`, or None if there is no such row."""
        return decode_row(self._rows.text(number)) if 0 < number <= self.length else None

    def find(self, request_id: str) -> LedgerRecord | None:
        """The record whose unique key is `request_id`, or None. That is a client's idempotency key,
        or a key built by `event_keys`."""
        for text in self._rows.find(request_id):
            record = decode_row(text)
            if record.request_id == request_id:
                return record
        return None

    def after(self, number: int, last: int, limit: int) -> tuple[LedgerRecord, ...]:
        """At most `limit` records with numbers above `number`, up to `last`. If the ledger has rows
        that place no order, the result is also limited to about `PAGE_CHARACTERS`."""
        size = None if self.orders == self.length else PAGE_CHARACTERS
        return tuple(decode_rows(self._rows.after(number, last, limit, size)))

    def placements(self, first: int, orders: int, limit: int) -> Iterator[LedgerRecord]:
        """The records that place orders, among at most `limit` rows from row `first` on. `orders`
        is the number of orders before row `first`. Other rows are not decoded."""
        size = None if self.orders == self.length else PAGE_CHARACTERS
        texts = self._rows.after(first - 1, self.length, limit, size)
        last = first + len(texts) - 1
        # If some rows place no order, keep only the rows at which the order count rises.
        if texts and orders_in(texts[-1], last) < orders + len(texts):
            counts = [orders, *map(orders_in, texts, range(first, last + 1), strict=False)]
            texts = [text for at, text in enumerate(texts) if counts[at + 1] > counts[at]]
        yield from map(decode_row, texts)

    def visible(self, visible_index: int) -> int:
        """The number of the newest row whose log index is at most `visible_index`."""
        if visible_index >= self._last_index:
            return self.length
        if visible_index not in self._visible:
            if len(self._visible) >= _ANSWERS:
                self._visible.clear()
            self._visible[visible_index] = self._newest_up_to(visible_index)
        return self._visible[visible_index]

    def _newest_up_to(self, index: int) -> int:
        """The last row whose log index is at most `index`. Log indexes never decrease, and the
        result is nearly always among the newest rows, which are in memory. So search backward in
        doubling steps, and then bisect."""
        high, step = self.length, 1  # invariant: row `high` was applied after `index`
        while high > step and self.index_of(high - step) > index:
            high, step = high - step, 2 * step
        low = max(high - step, 0)
        while high - low > 1:
            middle = (low + high) // 2
            if self.index_of(middle) <= index:
                low = middle
            else:
                high = middle
        return low

    def index_of(self, number: int) -> int:
        """The log index at which row `number` was applied."""
        text = self._rows.text(number)
        return int(text[text.rindex(",") + 1 : -1])

    def chain_at(self, number: int) -> str | None:
        """The chain hash after row `number`; None when the ledger is shorter."""
        if number == 0:
            return self.base
        sale = self.sale(number)
        return None if sale is None else sale.chain

    def holds(self, number: int, chain: str) -> bool:
        """Whether this ledger has row `number` with the hash `chain`. An order group without rows
        has no hash yet, so row 0 with an empty `chain` matches any ledger."""
        if number == 0 and not chain:
            return True
        if number == self.length:
            return self.chain == chain
        return self.chain_at(number) == chain

    def resume(self, length: int, chain: str) -> None:
        """Continue from a snapshot that covers the first `length` stored rows and ends with the
        hash `chain`. Raises BrokenLedger if the stored rows do not match."""
        self._rows.resume(length)
        self._placed_in.clear()
        self._shifts = None
        last = self.sale(length)
        first = self.sale(1)
        begins = (
            first is None or not self.base or first.chain == chain_of(self.base, self._rows.text(1))
        )
        if chain != (last.chain if last else self.base) or not begins:
            raise BrokenLedger(f"the {length} stored sales do not match the snapshot")
        self.chain, self._last_index = chain, self.index_of(length) if last else 0
        self.orders = self.orders_at(length)

    def load(self, rows: Iterable[list[Any]]) -> None:
        """Load the rows of a backup into this empty ledger. Their log indexes are those of another
        group, and mean nothing here. Raises BrokenLedger."""
        for row in rows:
            unsupported.check_fields("a sale", row, _SALE_FIELDS + 1)
            sale = Sale(*row[:_SALE_FIELDS])
            if not self.fits(sale):
                raise BrokenLedger(f"sale {sale.number} does not follow sale {self.length}")
            self.append(0, sale)
