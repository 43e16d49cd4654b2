"""Sums over the held and confirmed orders, in one pass over the ledger."""

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Sequence
from typing import Final

from emporium.core.contracts.messages.catalog_requests import SELL
from emporium.core.contracts.messages.events import CONFIRMED, HELD, OrderChange
from emporium.core.contracts.rules.used_items import Use, uses_of
from emporium.core.ledger.order_book import PAGE_BYTES
from emporium.core.ledger.records import change_of
from emporium.core.ledger.row_pages import records_of
from emporium.core.ledger.sales import Ledger
from emporium.core.replication.snapshots.rows import PAGE_ROWS

STEP_ROWS: Final = 2_048


def live_changes(ledger: Ledger, open_holds: Container[int]) -> Iterator[tuple[OrderChange, int]]:
    """Yield each event of a purchase with a weight of -1, 0 or 1. The weights of an order's events
    add up to 1 if it is now held or confirmed, and otherwise to 0. A weighted sum over the events
    therefore counts exactly the held and confirmed orders."""
    read = 0
    while texts := ledger.rows.after(read, ledger.length, PAGE_ROWS):
        read += len(texts)
        for order, confirmed, is_open in _purchases(texts, open_holds):
            yield order, confirmed + is_open


class UsedUnits:
    """The units that held and confirmed orders have taken from other items through the attribute
    `uses`, such as a hall's seats for a ticket.

    Rows can be counted in advance, while the ledger grows. Each replica does so at its own pace, so
    `totals` must not depend on when a row was counted. Nor may the order of the keys in its result,
    because that order determines how the items are listed in a ledger row, which must be identical
    on all replicas."""

    def __init__(self, ledger: Ledger, open_holds: Container[int]) -> None:
        self._ledger, self._open_holds = ledger, open_holds
        self.counted = 0  # the number of ledger rows counted so far
        self._confirmed: Counter[tuple[str, str]] = Counter()
        # The numbers of the holds that were open when they were counted.
        self._holds: defaultdict[Use, list[int]] = defaultdict(list)

    def count_page(self) -> bool:
        """Count the next rows, with bounded work. Returns whether more remain."""
        texts = self._ledger.rows.after(
            self.counted, self._ledger.length, STEP_ROWS, 4 * PAGE_BYTES
        )
        found = _purchases([text for text in texts if '"used":' in text], self._open_holds)
        # Decode the whole page first, so that an error cannot leave it half counted.
        page = [(order.number, uses_of(order), sign, is_open) for order, sign, is_open in found]
        for number, uses, sign, is_open in page:
            for user, used, units in uses:
                self._confirmed[user, used] += sign * units
                if is_open:
                    self._holds[user, used, units].append(number)
        self.counted += len(texts)
        return self.counted < self._ledger.length

    def totals(self) -> dict[tuple[str, str], int]:
        """Count the remaining rows. Returns the units for each pair (ordered item, used item), even
        if they are 0. The pairs are sorted by their first appearance in the ledger."""
        while self.count_page():
            pass
        totals = dict(self._confirmed)
        for (user, used, units), numbers in self._holds.items():
            totals[user, used] += units * sum(number in self._open_holds for number in numbers)
        return totals


def _purchases(
    texts: Sequence[str], open_holds: Container[int]
) -> Iterator[tuple[OrderChange, int, bool]]:
    """For each row that places or changes a purchase, yield its event, the change in the number of
    confirmed orders (-1, 0 or 1), and whether it places a hold that is still open."""
    for order in map(change_of, records_of(texts)):
        if isinstance(order, OrderChange) and order.side != SELL:
            confirmed = (order.state == CONFIRMED) - (order.previous == CONFIRMED)
            yield order, confirmed, order.state == HELD and order.number in open_holds
