"""Revenue and order counts, summed from a ledger's rows on demand.

The sums are not replicated state. They are computed only when a sales report is requested, so the
first report after a replica's start counts from the first ledger row.
"""

from heapq import nlargest
from typing import Final, get_args

from emporium.core.contracts.messages.catalog_requests import SELL
from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.contracts.messages.events import (
    CONFIRMED,
    EXPIRED,
    HELD,
    ExpiredBatch,
    ItemBatch,
    OrderChange,
    OrderStatus,
)
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES
from emporium.core.contracts.rules.used_items import as_ordered
from emporium.core.ledger.order_book import PAGE_BYTES
from emporium.core.ledger.records import change_of
from emporium.core.ledger.row_pages import records_of
from emporium.core.ledger.sales import Ledger
from emporium.core.ledger.sales_series import SalesSeries

PAGE_ROWS: Final = 1_024
BEST_SELLERS: Final = 10
RANKING_MS: Final = 2_000
"""How long the list of best sellers is cached. Computing it reads every item with revenue."""


class SalesTally:
    """Sums up the orders by state and the revenue in the ledger's first `counted` rows. Only
    confirmed orders with side `buy` count as revenue."""

    def __init__(self, ledger: Ledger) -> None:
        self.ledger, self.counted = ledger, 0
        self.orders: dict[str, int] = dict.fromkeys(get_args(OrderStatus), 0)
        self.series = SalesSeries()
        self.revenue: dict[str, int] = {}  # by item
        # The sale start of each item that is `on_sale` and has a start time.
        self._starts: dict[str, int] = {}
        self._notable: tuple[int, tuple[str, ...]] = (0, ())  # the cached ranking's time and items

    @property
    def complete(self) -> bool:
        """Whether every row is counted."""
        return self.counted == self.ledger.length

    def count_page(self) -> None:
        """Count the next rows, with bounded work."""
        texts = self.ledger.rows.after(self.counted, self.ledger.length, PAGE_ROWS, 2 * PAGE_BYTES)
        for record in records_of(texts):
            change = change_of(record)
            if isinstance(change, OrderChange):
                self._count_order(change, record.stamp)
            elif isinstance(change, ExpiredBatch):
                self.orders[HELD] -= len(change.orders)
                self.orders[EXPIRED] += len(change.orders)
            elif isinstance(change, ClockShifted):
                back_ms = self.ledger.shifts.at(record.number - 1) - change.shift
                self.series.rewind(record.stamp // 1000, back_ms // 1000)
            else:
                self._note_starts(change)
        self.counted += len(texts)

    def notable(self, now: int) -> tuple[str, ...]:
        """The items with the most revenue, and the item whose sale starts next after the wall clock
        time `now`."""
        if abs(now - self._notable[0]) < RANKING_MS:
            return self._notable[1]
        later = [(start, item) for item, start in self._starts.items() if start > now]
        best = nlargest(BEST_SELLERS, self.revenue, self.revenue.__getitem__)
        found = tuple(dict.fromkeys([*best, *(min(later)[1:] if later else ())]))
        self._notable = (now if self.complete else 0, found)
        return found

    def _count_order(self, change: OrderChange, stamp: int) -> None:
        self.orders[change.state] += 1
        if change.previous:
            self.orders[change.previous] -= 1
        sign = (change.state == CONFIRMED) - (change.previous == CONFIRMED)
        if sign and change.side != SELL:
            units = total = 0
            for line in as_ordered(change).lines:
                amount = sign * line.quantity * line.price
                self.revenue[line.item] = self.revenue.get(line.item, 0) + amount
                units += sign * line.quantity
                total += amount
            self.series.add(stamp // 1000, units, total)

    def _note_starts(self, batch: ItemBatch) -> None:
        for each in batch.items:
            if (
                start := each.on_sale
                and getattr(each, "attributes", NO_ITEM_ATTRIBUTES).sale_starts_at
            ):
                self._starts[each.item] = start
            else:
                self._starts.pop(each.item, None)
