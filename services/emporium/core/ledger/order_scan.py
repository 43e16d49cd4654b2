"""Finds orders by item, state, customer and reference, in bounded steps.

Each step takes its candidates from the narrowest source: the ledger's own index of customers, the
`OrderIndex`, or else the rows themselves. Every candidate is then checked against its row.

While the `OrderIndex` lacks rows, each step extends it, and some steps also scan. Finishing the
index first would delay the first page, whose orders are often among the first rows that a scan
reads.
"""

from collections.abc import Iterable
from itertools import islice
from typing import Final

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Order
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED
from emporium.core.contracts.messages.order_selection import (
    OrderFilter,
    SelectedOrders,
    SelectOrders,
)
from emporium.core.ledger import event_keys
from emporium.core.ledger.order_book import PAGE_BYTES, OrderBook
from emporium.core.ledger.order_index import OrderIndex, is_indexed
from emporium.core.ledger.records import order_change_of, payload_bytes, places_order
from emporium.core.ledger.row_pages import page_up_to, records_of
from emporium.core.ledger.sales import Ledger
from emporium.core.replication.snapshots.rows import limit_size

STEP_ROWS: Final = 256
_STEPS_PER_SCAN: Final = 8  # while the index lacks rows; the first step scans, so a page advances


class OrderScan:
    """Collects one page of matching orders, as they were at ledger row `query.position`. The ledger
    must already have that row."""

    def __init__(self, ledger: Ledger, query: SelectOrders) -> None:
        self._query, self._watermark = query, ledger.orders_at(query.position)
        self._wants_all = query.wanted == OrderFilter()
        self._direction = -1 if query.newest_first else 1
        self._next = max(query.cursor, 0) + self._direction  # the next order to examine
        if query.newest_first and not 0 < query.cursor <= self._watermark:
            self._next = self._watermark
        self._orders: list[Order] = []
        self._times: list[tuple[int | None, int | None]] = []
        self._bytes = self._steps = 0

    @property
    def _at_end(self) -> bool:
        return not 0 < self._next <= self._watermark

    def step(self, index: OrderIndex) -> bool:
        """Examine up to `STEP_ROWS` more orders. Returns whether the page is complete."""
        if self._at_end:
            return True
        query, wanted, examined_bytes = self._query, self._query.wanted, 0
        book = OrderBook(index.ledger, query.position, index.row_of)
        uses_index = is_indexed(wanted) and not wanted.customer
        self._steps += 1
        if uses_index and index.extend(query.position):
            placements, following = self._indexed(index, book)
        elif uses_index and self._steps % _STEPS_PER_SCAN != 1:
            return False
        else:
            placements, following = self._scanned(index.ledger, book)
        for placed in placements:
            change = order_change_of(placed)
            if examined_bytes >= PAGE_BYTES:
                self._next = change.number
                return False
            examined_bytes += (size := payload_bytes(placed))
            if not wanted.admits(change):
                continue
            latest = book.latest(placed)
            if wanted.state not in ("", order_change_of(latest).state):
                continue  # filter by state first, which is cheaper than building the order
            if wanted.matches(order := book.as_of(placed, latest)):
                if len(self._orders) >= query.limit or self._bytes >= PAGE_BYTES:
                    self._next = order.number
                    return True
                self._orders.append(order)
                self._times.append(_times(book, placed, latest))
                self._bytes += size
        self._next = following
        return self._at_end

    def page(self) -> SelectedOrders:
        """The orders found so far."""
        query, cursor = self._query, 0 if self._at_end else self._next - self._direction
        found = tuple(self._orders), tuple(self._times)
        return SelectedOrders(*found, cursor, self._watermark, query.position, query.chain)

    def _indexed(self, index: OrderIndex, book: OrderBook) -> tuple[Iterable[LedgerRecord], int]:
        """The records that placed the index's next candidates, and the order to examine next."""
        query = self._query
        end = 0 if query.newest_first else self._watermark + 1
        among = range(self._next, end, self._direction)
        numbers, following = index.candidates(query.wanted, query.position, among, STEP_ROWS)
        if query.newest_first:
            return filter(None, map(book.placement, numbers)), following
        return book.placements_of(numbers), following

    def _scanned(self, ledger: Ledger, book: OrderBook) -> tuple[Iterable[LedgerRecord], int]:
        """Like `_indexed`, but reads the next rows."""
        read = self._customer_rows if self._query.wanted.customer else self._rows
        texts, last_row = read(ledger, book.row_of(self._next))
        placements = [*filter(places_order, records_of(texts))]
        if self._wants_all:  # a filter could reject most of these orders
            book.prefetch_states(placements)
        if self._query.newest_first:
            return placements, ledger.orders_at(last_row - 1)
        return placements, ledger.orders_at(last_row) + 1

    def _rows(self, ledger: Ledger, start: int) -> tuple[list[str], int]:
        """The rows to examine in one step, from row `start` on, and the last row number covered."""
        query, count = self._query, STEP_ROWS
        if self._wants_all:
            # Every order matches, so the next page would read any further rows again. An order
            # has up to three rows, and one more order must show that the list continues.
            count = min(count, 3 * (query.limit - len(self._orders)) + 1)
        if not query.newest_first:
            texts = ledger.rows.after(start - 1, query.position, count, PAGE_BYTES)
            return texts, start + len(texts) - 1
        texts = page_up_to(ledger, start, min(count, start), PAGE_BYTES)
        return texts[::-1], start - len(texts) + 1

    def _customer_rows(self, ledger: Ledger, start: int) -> tuple[list[str], int]:
        """Like `_rows`, but reads only the wanted customer's rows, through the ledger's index."""
        query, rows = self._query, ledger.rows
        key = event_keys.of_customer(query.wanted.customer)
        if query.newest_first:
            found, end = rows.matching_numbers(key, last=start, newest_first=True), 1
        else:
            end = query.position
            found = rows.matching_numbers(key, after=start - 1, last=end)
        numbers = list(islice(found, STEP_ROWS))
        texts = limit_size(map(rows.text, numbers), PAGE_BYTES)
        return texts, numbers[len(texts) - 1] if texts else end


def _times(
    book: OrderBook, placed: LedgerRecord, latest: LedgerRecord
) -> tuple[int | None, int | None]:
    """Return the times at which an order was confirmed and cancelled, each None if it was not."""
    change = order_change_of(latest)
    stamps = {order_change_of(placed).state: placed.stamp, change.state: latest.stamp}
    if change.previous == CONFIRMED and CONFIRMED not in stamps:  # a hold that was paid
        stamps = {order_change_of(each).state: each.stamp for each in book.history(placed)}
    return stamps.get(CONFIRMED), stamps.get(CANCELLED)
