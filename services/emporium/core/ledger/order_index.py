"""Lists order numbers by reference, item and state, so that a search reads only its own orders.

The index is not replicated state, and purchases do not maintain it. Searches extend it, so the
first search after a replica's start reads every ledger row. An order takes 3 bytes, 4 more for each
ordered item, and 4 for a reference.
"""

from array import array
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from heapq import merge
from itertools import compress, groupby, islice
from typing import Final
from zlib import crc32

from emporium.core.contracts.messages.events import (
    CANCELLED,
    CONFIRMED,
    EXPIRED,
    HELD,
    ExpiredBatch,
    OrderChange,
)
from emporium.core.contracts.messages.order_selection import OrderFilter, OrderSearch
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.contracts.rules.used_items import ordered_lines
from emporium.core.ledger.order_book import PAGE_BYTES
from emporium.core.ledger.records import change_of
from emporium.core.ledger.row_pages import records_of
from emporium.core.ledger.sales import Ledger

PAGE_ROWS: Final = 256
MAX_EXAMINED: Final = 16_384
"""The most order numbers that one call of `candidates` examines."""
_BITS: Final = {HELD: 1, CONFIRMED: 2, CANCELLED: 4, EXPIRED: 8}
"""An order has the bit of every state that it has entered. A later state has a higher bit."""
_BUCKETS: Final = 16_384
_BLOCK_ORDERS: Final = 32
_TOO_FAR: Final = 255


def is_indexed(wanted: OrderFilter) -> bool:
    """Whether the index can narrow a search with these filters."""
    return bool(wanted.items or wanted.state or _reference_of(wanted))


class OrderIndex:
    """Indexes the orders in the first rows of one ledger."""

    def __init__(self, ledger: Ledger) -> None:
        self.ledger, self._rows = ledger, 0
        self._states = bytearray(1)  # by order number
        self._items = defaultdict[str, array[int]](partial(array, "I"))
        # A dict with an entry for each reference would take 30 times the memory. Instead, a
        # reference's hash selects a bucket of order numbers, and another byte of it is the order's
        # tag. Among ten million references, about two others have the same bucket and tag.
        self._references = defaultdict[int, array[int]](partial(array, "I"))
        self._tags = bytearray(1)  # by order number
        # An order's row is the row of its block's first order, plus an offset that fits a byte.
        self._block_rows, self._offsets = array("I", [0]), bytearray(1)

    def extend(self, position: int) -> bool:
        """Add the next rows up to row `position`, with bounded work. Returns whether the index has
        that row."""
        texts = self.ledger.rows.after(self._rows, position, PAGE_ROWS, PAGE_BYTES)
        for record in records_of(texts):
            change = change_of(record)
            if isinstance(change, OrderChange):
                if not change.previous:
                    self._add(change, record.number)
                self._states[change.number] |= _BITS[change.state]
            elif isinstance(change, ExpiredBatch):
                for number in change.orders:
                    self._states[number] |= _BITS[EXPIRED]
            self._rows = record.number
        return self._rows >= position

    def candidates(
        self, wanted: OrderFilter, position: int, among: range, count: int
    ) -> tuple[list[int], int]:
        """Up to `count` of the order numbers `among` that may have matched at row `position`, which
        the index must have. Also returns the number at which the search continues."""
        allowed, found = self._allowed(wanted.state, position), list[int]()
        if reference := _reference_of(wanted):
            bucket, tag = _place_of(reference)
            numbers: Iterable[int] = _listed(self._references.get(bucket, ()), among)
        elif wanted.items:
            numbers, tag = self._with_items(wanted.items, among), None
        else:
            return self._in_states(allowed, among[:MAX_EXAMINED], count)
        for examined, number in enumerate(numbers):
            if len(found) == count or examined == MAX_EXAMINED:
                return found, number
            if self._states[number] in allowed and (tag is None or tag == self._tags[number]):
                found.append(number)
        return found, among.stop

    def row_of(self, number: int) -> int:
        """The row that placed an order, or 0 if the index does not have it."""
        if number >= len(self._offsets) or self._offsets[number] == _TOO_FAR:
            return 0
        return self._block_rows[number // _BLOCK_ORDERS] + self._offsets[number]

    def _add(self, placed: OrderChange, row: int) -> None:
        if placed.number % _BLOCK_ORDERS == 0:
            self._block_rows.append(row)
        self._offsets.append(min(row - self._block_rows[-1], _TOO_FAR))
        self._states.append(0)
        self._tags.append(0)
        for line in ordered_lines(placed):
            self._items[line.item].append(placed.number)
        if reference := order_attributes(placed).reference:
            bucket, self._tags[placed.number] = _place_of(reference)
            self._references[bucket].append(placed.number)

    def _allowed(self, state: str, position: int) -> set[int]:
        """The values in `_states` of the orders that may have had `state` at row `position`."""
        values = range(2 * _BITS[EXPIRED])
        if not state:
            return set(values)
        if position < self._rows:  # the order may have left the state since
            return {each for each in values if each & _BITS[state]}
        return set(range(_BITS[state], 2 * _BITS[state]))

    def _in_states(self, allowed: set[int], among: range, count: int) -> tuple[list[int], int]:
        """Like `candidates`, for a state alone. It examines every order, so the loop runs in C."""
        states = self._states[among.start : among.stop : among.step]
        flags = states.translate(bytes([value in allowed for value in range(256)]))
        found = [*islice(compress(among, flags), count + 1)]
        return found[:count], found[count] if len(found) > count else among.stop

    def _with_items(self, items: Sequence[str], among: range) -> Iterable[int]:
        lists = [_listed(self._items.get(item, ()), among) for item in items]
        return (number for number, _ in groupby(merge(*lists, reverse=among.step < 0)))


def _reference_of(wanted: OrderFilter) -> str:
    return wanted.reference if isinstance(wanted, OrderSearch) else ""


def _place_of(reference: str) -> tuple[int, int]:
    """A reference's bucket and tag."""
    hashed = crc32(reference.encode())
    return hashed % _BUCKETS, hashed >> 24


def _listed(numbers: Sequence[int], among: range) -> Iterator[int]:
    """Those of the sorted `numbers` that are in `among`, in the order of `among`."""
    low, high = sorted((among[0], among[-1]))
    places = range(bisect_left(numbers, low), bisect_right(numbers, high))
    return (numbers[place] for place in places[:: among.step])
