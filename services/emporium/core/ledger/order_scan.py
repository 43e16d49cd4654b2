"""Finds orders by item, state and customer.

An index of items and states would slow every order. This module instead scans the ledger's rows in
bounded steps, and decodes only the rows whose text could match.
"""

import re
from collections.abc import Iterable
from itertools import islice
from typing import Final

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Order
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EXPIRED, HELD
from emporium.core.contracts.messages.order_selection import SelectedOrders, SelectOrders
from emporium.core.ledger import event_keys
from emporium.core.ledger.order_book import PAGE_BYTES, OrderBook
from emporium.core.ledger.records import order_change_of, payload_bytes, places_order
from emporium.core.ledger.row_pages import page_up_to
from emporium.core.ledger.sales import Ledger, decode_row
from emporium.core.replication.snapshots.rows import limit_size

STEP_ROWS: Final = 256


class OrderScan:
    """Collects one page of matching orders, as they were at ledger row `query.position`. The ledger
    must already have that row."""

    def __init__(self, ledger: Ledger, query: SelectOrders) -> None:
        self._query, self._watermark = query, ledger.orders_at(query.position)
        self._direction = -1 if query.newest_first else 1
        self._next = max(query.cursor, 0) + self._direction  # the next order to examine
        if query.newest_first and not 0 < query.cursor <= self._watermark:
            self._next = self._watermark
        words = query.wanted.items or [HELD] * (query.wanted.state in (HELD, EXPIRED))
        self._could_match = re.compile("|".join(f'"{re.escape(each)}"' for each in words)).search
        self._orders: list[Order] = []
        self._times: list[tuple[int | None, int | None]] = []
        self._bytes = self._skipped = 0

    @property
    def _at_end(self) -> bool:
        return not self._skipped < self._next <= self._watermark

    def skip_oldest(self, orders: int) -> None:
        """Exclude the orders numbered 1 to `orders`, which the caller knows cannot match."""
        self._skipped = orders
        if not self._query.newest_first:
            self._next = max(self._next, orders + 1)

    def step(self, ledger: Ledger) -> bool:
        """Examine up to `STEP_ROWS` more rows. Returns whether the page is complete."""
        query, book = self._query, OrderBook(ledger, self._query.position)
        if self._at_end or (start := book.placement(self._next)) is None:
            return True
        read = self._customer_rows if query.wanted.customer else self._rows
        texts, last_row = read(ledger, start.number)
        for placed in filter(places_order, map(decode_row, filter(self._could_match, texts))):
            latest = book.latest(placed)
            if query.wanted.state not in ("", order_change_of(latest).state):
                continue  # filter by state first, which is cheaper than building the order
            if query.wanted.matches(order := book.as_of(placed, latest)):
                if len(self._orders) >= query.limit or self._bytes >= PAGE_BYTES:
                    self._next = order.number
                    return True
                self._orders.append(order)
                self._times.append(_times(book, placed, latest))
                self._bytes += payload_bytes(placed)
        if query.newest_first:
            self._next = ledger.orders_at(last_row - 1)
        else:
            self._next = ledger.orders_at(last_row) + 1
        return self._at_end

    def page(self) -> SelectedOrders:
        """The orders found so far."""
        query, cursor = self._query, 0 if self._at_end else self._next - self._direction
        found = tuple(self._orders), tuple(self._times)
        return SelectedOrders(*found, cursor, self._watermark, query.position, query.chain)

    def _rows(self, ledger: Ledger, start: int) -> tuple[Iterable[str], int]:
        """The rows to examine in one step, from row `start` on, and the last row number covered."""
        if not self._query.newest_first:
            texts = ledger.rows.after(start - 1, self._query.position, STEP_ROWS, PAGE_BYTES)
            return texts, start + len(texts) - 1
        texts = page_up_to(ledger, start, min(STEP_ROWS, start), PAGE_BYTES)
        return reversed(texts), start - len(texts) + 1

    def _customer_rows(self, ledger: Ledger, start: int) -> tuple[Iterable[str], int]:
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
    records = book.history(placed) if order_change_of(latest).previous == CONFIRMED else [latest]
    stamps = {order_change_of(each).state: each.stamp for each in records}
    return stamps.get(CONFIRMED), stamps.get(CANCELLED)
