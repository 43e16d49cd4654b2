"""Orders, their states and their customers, read from the ledger's rows (PROTOCOL 6.1).

Only a bounded cache is kept in memory, so the cost does not grow with the number of orders or
customers.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable, Iterator
from itertools import compress
from typing import Final

from emporium.contracts._transitions import LATER_SLOTS
from emporium.contracts.catalog_requests import LedgerRecord, Order
from emporium.contracts.events import HELD, LedgerEvent, OrderChange
from emporium.ledger import event_keys
from emporium.ledger.event_keys import _UNLISTED
from emporium.ledger.records import (
    change_of,
    order_change_of,
    order_of,
    payload_bytes,
    places_order,
)
from emporium.ledger.sales import Ledger

PAGE_BYTES: Final = 128 * 1024
CACHED_UNITS: Final = 20_000
"""A cart needs its customer's units when it is proposed, checked, placed and released."""


def first_page(records: Iterable[LedgerRecord], limit: int) -> tuple[list[LedgerRecord], bool]:
    """Up to `limit` records, fewer if they are large, and whether more follow."""
    page: list[LedgerRecord] = []
    size = 0
    for record in records:
        if len(page) >= limit or size >= PAGE_BYTES:
            return page, True
        page.append(record)
        size += payload_bytes(record)
    return page, False


class OrderBook:
    """Queries by order number and by customer."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger = ledger
        self._units: OrderedDict[tuple[str, str], int] = OrderedDict()  # by customer and item

    @property
    def chain(self) -> str:
        """The ledger's hash at the newest order."""
        placed = self.placement(self._ledger.orders)
        return self._ledger.base if placed is None else placed.chain

    def placement(self, number: int) -> LedgerRecord | None:
        """The record that placed order `number`."""
        ledger = self._ledger
        return ledger.record(self._locate(number)) if 0 < number <= ledger.orders else None

    def latest(self, placed: LedgerRecord) -> LedgerRecord:
        """The record that gave an order its current state."""
        change = order_change_of(placed)
        for slot in LATER_SLOTS[change.state]:
            if found := self._ledger.find(event_keys.of_transition(change.number, slot=slot)):
                return found
        return placed

    def order(self, number: int) -> Order | None:
        """The order in its current state."""
        placed = self.placement(number)
        return None if placed is None else self._current(placed)

    def page(self, after: int, limit: int, customer: str = "") -> tuple[tuple[Order, ...], bool]:
        """The orders with numbers above `after`, and whether more follow."""
        found = self._placed_by(customer, after) if customer else self.placements(after, limit + 1)
        page, more = first_page(found, limit)
        return tuple(map(self._current, page)), more

    def placements(self, after: int, count: int) -> Iterator[LedgerRecord]:
        """The records that placed the next `count` orders."""
        ledger, number = self._ledger, max(after, 0)
        last = min(number + count, ledger.orders)
        while number < last:
            for record in ledger.placements(self._locate(number + 1), number, last - number):
                number += 1
                yield record

    def customer_units(self, customer: str, items: Iterable[str]) -> dict[str, int]:
        """The customer's units of each item in held and confirmed orders. Whoever appends to
        the ledger must call `update_units`."""
        if not customer:
            return dict.fromkeys(items, 0)
        units = {item: self._units.get((customer, item), -1) for item in items}
        if -1 in units.values():
            stored = self._stored_units(customer, [item for item in units if units[item] < 0])
            self.update_units(customer, stored)
            units |= stored
        return units

    def update_units(self, customer: str, units: dict[str, int]) -> None:
        """Cache the customer's units as of the ledger's newest row."""
        for item, count in units.items():
            self._units[customer, item] = count
        while len(self._units) > CACHED_UNITS:
            self._units.popitem(last=False)

    def _prefetch_units(self, wanted: Iterable[tuple[str, str]]) -> None:
        """Cache with one query which of these customers have never ordered the item."""
        if missing := [each for each in wanted if each not in self._units]:
            positions = [(_units_key(*each), 0) for each in missing]
            new = self._ledger.rows._none_after(positions)  # noqa: SLF001 - not a released name
            self._units.update(dict.fromkeys(compress(missing, new), 0))
            self.update_units("", {})

    def _unsuperseded(self, placements: dict[int, OrderChange]) -> set[int]:
        """Those of these rows whose units no later row has changed. Replicas agree on the result,
        because a match in the index counts only if its row confirms it."""
        rows, found = self._ledger.rows, set(placements)
        lines = [
            (row, each.customer, line.item)
            for row, each in placements.items()
            for line in each.lines
        ]
        positions = [(_units_key(customer, item), row) for row, customer, item in lines]
        for (row, customer, item), sure in zip(lines, rows._none_after(positions), strict=True):  # noqa: SLF001
            if not sure and row in found:
                later = rows.matching_numbers(_units_key(customer, item), after=row)
                if any(item in _units_in(self._ledger.record(each), customer) for each in later):
                    found.remove(row)
        return found

    def _forget_units(self, change: OrderChange) -> None:
        """Instead of `update_units`, for a customer who is unlikely to return soon."""
        for line in change.lines:
            self._units.pop((change.customer, line.item), None)

    def _stored_units(self, customer: str, items: list[str]) -> dict[str, int]:
        units, rows = dict.fromkeys(items, 0), self._ledger.rows
        key = event_keys.of_customer(customer)
        if next(rows.matching_numbers(key), None) is None:
            return units
        decoded: dict[int, dict[str, int]] = {}
        for item in units:
            for number in rows.matching_numbers(event_keys.of_units(key, item), newest_first=True):
                if number not in decoded:
                    decoded[number] = _units_in(self._with_expiry(number), customer)
                if item in decoded[number]:
                    units[item] = decoded[number][item]
                    break
        return units

    def _with_expiry(self, row: int) -> LedgerRecord:
        """The record in a row, or its expiry if the customer's keys do not list that."""
        record = self._ledger.record(row)
        change = change_of(record)
        if isinstance(change, OrderChange) and change.state == HELD:
            release = self._ledger.find(event_keys.of_transition(change.number, released=True))
            if isinstance(release, LedgerEvent) and release.fingerprint == _UNLISTED:
                return release
        return record

    def _placed_by(self, customer: str, after: int) -> Iterator[LedgerRecord]:
        ledger = self._ledger
        if after >= ledger.orders:
            return
        start = self._locate(after) if after > 0 else 0
        for number in ledger.rows.matching_numbers(event_keys.of_customer(customer), after=start):
            record = ledger.record(number)
            if places_order(record) and order_change_of(record).customer == customer:
                yield record

    def _current(self, placed: LedgerRecord) -> Order:
        return order_of(placed, order_change_of(self.latest(placed)).state)

    def _locate(self, number: int) -> int:
        """The row of an existing order, by binary search on the rows' order counts. A row adds at
        most one order, so each probe also excludes as many rows as it misses by."""
        ledger = self._ledger
        if row := ledger.recent_row(number):
            return row
        low, high = number, number + ledger.length - ledger.orders
        while low < high:
            middle = (low + high) // 2
            missing = number - ledger.orders_at(middle)
            if missing > 0:
                low = middle + missing
            else:
                high = middle + missing
        return low


def _units_key(customer: str, item: str) -> str:
    return event_keys.of_units(event_keys.of_customer(customer), item)


def _units_in(record: LedgerRecord, customer: str) -> dict[str, int]:
    change = change_of(record)
    if not isinstance(change, OrderChange) or change.customer != customer:
        return {}
    lines = change.lines if change.sign else ()
    return {line.item: line.customer_units for line in lines}
