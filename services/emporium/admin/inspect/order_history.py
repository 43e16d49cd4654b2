"""Reads all orders of a ledger in their final states, and formats them for order_details.csv."""

from array import array
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, get_args

import msgspec

from emporium.contracts.csv_table import Table, csv_lines
from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Order, Sale
from emporium.core.contracts.messages.events import (
    CANCELLED,
    CONFIRMED,
    EXPIRED,
    HELD,
    ExpiredBatch,
    LedgerEvent,
    OrderChange,
    OrderStatus,
)
from emporium.core.contracts.rules.attribute_kinds import Attribute, time_text
from emporium.core.contracts.rules.attributes import EXTENDED_ORDER_ATTRIBUTES
from emporium.core.contracts.rules.extended import extension, order_attributes, with_extended
from emporium.core.contracts.rules.prices import format_price
from emporium.core.contracts.rules.used_items import as_ordered
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.records import order_change_of, order_count, order_of, places_order
from emporium.core.ledger.row_pages import records_of
from emporium.core.ledger.sales import Ledger
from emporium.core.ledger.tables import for_spreadsheet, sales_of

DETAILS: Final = Table(
    "order_details.csv",
    (
        *("order_no", "name", "quantity", "price", "type"),
        *("state", "customer", "committed_at", "expires_at"),
    ),
)
TIME_COLUMNS: Final = ("confirmed_at", "cancelled_at")
_STATES: Final[tuple[OrderStatus, ...]] = get_args(OrderStatus)
_PAGE_ROWS: Final = 10_000


class OrderHistory:
    """Iterates over a ledger's orders. The constructor scans the ledger once for each order's final
    state. That takes 17 bytes of memory per order, and avoids an index lookup for each."""

    def __init__(self, ledger: Ledger, progress: Callable[[str], None]) -> None:
        self._ledger, self._progress = ledger, progress
        self._book = OrderBook(ledger)
        self._states = bytearray([_STATES.index(CONFIRMED)]) * (ledger.orders + 1)
        self._times = {
            state: array("q", [0]) * (ledger.orders + 1) for state in (CONFIRMED, CANCELLED)
        }
        self.has_details = False  # there is a cart or a cancellation
        self.is_ascii = True
        self._set: set[str] = set()  # names of the `EXTENDED_ORDER_ATTRIBUTES` in use
        self._successors: dict[int, int] = {}
        # A ledger begins with `Sale` rows, each of which is one order, and continues with events.
        # The first event lists the items and places no order. So the sales end at the first row
        # whose number exceeds the number of orders.
        rows = range(1, ledger.length + 1)
        self._sale_count = bisect_left(rows, 1, key=lambda row: row - ledger.orders_at(row))
        for page in self._records(after=self._sale_count):
            for record in page:
                if isinstance(record, LedgerEvent) and isinstance(record.change, OrderChange):
                    self._states[record.change.number] = _STATES.index(record.change.state)
                    if record.change.state in self._times:
                        self._times[record.change.state][record.change.number] = record.stamp
                    self.has_details |= bool(record.fingerprint or record.change.previous)
                    self.is_ascii &= record.change.customer.isascii()
                    if attributes := extension(record.change):
                        values = msgspec.to_builtins(attributes)  # omits defaults
                        self._set.update(values)
                        self.is_ascii &= str(values).isascii()
                    if replaced := order_attributes(record.change).replaces:
                        self._successors[replaced] = record.change.number
                        self._set.add("replaced_by")
                elif isinstance(record, LedgerEvent) and isinstance(record.change, ExpiredBatch):
                    for number in record.change.orders:
                        self._states[number] = _STATES.index(EXPIRED)

    def attributes_in_use(self) -> list[Attribute]:
        """The extended attributes that at least one order has."""
        return [each for each in EXTENDED_ORDER_ATTRIBUTES if each.name in self._set]

    def times(self, order: Order) -> list[str]:
        """Format the order's confirmation and cancellation times as the cells of `TIME_COLUMNS`."""
        confirmed, cancelled = (each[order.number] for each in self._times.values())
        if order.number <= self._sale_count:
            confirmed = order.stamp
        return [time_text(each) if each else "" for each in (confirmed, cancelled)]

    def pages(self) -> Iterator[list[Order]]:
        """Yield all orders in their final states, in pages, by ascending order number."""
        for page in self._records():
            yield [self._order(each) for each in page if places_order(each)]

    def _order(self, placed: LedgerRecord) -> Order:
        order = order_of(placed, _STATES[self._states[order_count(placed)]])
        if order.state in (HELD, EXPIRED) and placed.number < self._ledger.shifts.last_row:
            return self._book.current(placed)  # a clock reset may have moved its deadline
        successor = self._successors.get(order.number)
        return with_extended(order, replaced_by=successor) if successor else order

    def confirmed_sales(self) -> Iterator[list[Sale]]:
        """Yield pages with one `Sale` for each line of each confirmed order, by ascending order
        number. Unlike `pages`, this builds no `Order` objects."""
        states, confirmed = self._states, _STATES.index(CONFIRMED)
        for page in self._records():
            sales = []
            for record in page:
                if isinstance(record, Sale):
                    if states[record.number] == confirmed:
                        sales.append(record)
                elif states[record.orders] == confirmed and places_order(record):
                    sales += sales_of(as_ordered(order_change_of(record)))
            yield sales

    def _page(self, after: int) -> Sequence[LedgerRecord]:
        if after < self._sale_count:  # sales are small, so their pages need no size limit
            return records_of(self._ledger.rows.after(after, self._sale_count, _PAGE_ROWS))
        return self._ledger.after(after, self._ledger.length, _PAGE_ROWS)

    def _records(self, after: int = 0) -> Iterator[Sequence[LedgerRecord]]:
        length, shown = self._ledger.length, -_PAGE_ROWS
        while page := self._page(after):
            if after >= shown + _PAGE_ROWS:
                shown = after
                self._progress(f"{after:,} of {length:,}")
            after += len(page)
            yield page


def detail_lines(
    orders: Iterable[Order],
    later: Sequence[Attribute] = (),
    decimals: int = 2,
    *,
    keys: bool = False,
    times: Callable[[Order], Sequence[str]] = lambda _: (),
) -> str:
    """Format a CSV row of `DETAILS` for each line of each order. Each row continues with the
    optional order attributes in `later`, the secret idempotency key (only if `keys` is set), and
    the cells that `times` returns."""
    rows = []
    for order in orders:
        expiry = time_text(order.expires_at) if order.state in (HELD, EXPIRED) else ""
        customer = for_spreadsheet(order.customer)
        shared = (order.side, order.state, customer, time_text(order.stamp), expiry)
        attributes = order_attributes(order)
        cells = [each.kind.cell(getattr(attributes, each.name)) for each in later]
        if keys:
            cells.append(for_spreadsheet(order.request_id))
        cells += times(order)
        rows += [
            (order.number, line.item, line.quantity, price, *shared, *cells)
            for line in order.lines
            for price in (format_price(line.price, decimals),)
        ]
    return csv_lines(rows)
