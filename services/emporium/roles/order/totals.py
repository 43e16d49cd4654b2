"""Counts how many units of each item were bought, sold back and held, according to the orders.

The audit compares these totals with the catalog's.
"""

from collections import deque
from collections.abc import Iterable, Sequence
from typing import Any, Final

from msgspec import Struct

from emporium.core.contracts.messages.audit_requests import MAX_SUMMARY_ROWS, TotalsAt
from emporium.core.contracts.messages.catalog_requests import LedgerRecord
from emporium.core.contracts.messages.events import ExpiredBatch, OrderChange
from emporium.core.contracts.rules.transitions import stock_effect
from emporium.core.ledger.columns import Columns
from emporium.core.ledger.records import change_of
from emporium.core.ledger.totals_digest import add_totals

COLUMNS: Final = ("item", "bought", "sold_back", "held")
RECENT_ROWS: Final = 4_096


class Total(Struct, gc=False):
    """The unit counts of one item, summed over all orders. `bought` includes the units of open
    holds (`held`), and excludes those of cancelled or expired orders."""

    item: str
    place: int
    bought: int = 0
    sold_back: int = 0
    held: int = 0


class Totals:
    """The totals of all ordered items, and their digests at the most recent ledger rows."""

    def __init__(self, rows: Iterable[Sequence[Any]] = ()) -> None:
        """Start from rows with the values of `COLUMNS`; `held` is optional."""
        self.digest = 0
        self._items: dict[str, Total] = {}
        self._all: list[Total] = []
        self._recent: deque[tuple[int, str, int]] = deque(maxlen=RECENT_ROWS)
        self.columns = Columns(self._all, COLUMNS)
        for row in rows:
            self.add(*row)

    def add(self, item: str, bought: int, sold_back: int, held: int = 0) -> None:
        """Change the totals of an item by these amounts."""
        self.digest = add_totals(self.digest, item, bought, sold_back, held)
        total = self._items.get(item)
        if total is None:
            total = self._items[item] = Total(item, len(self._all))
            self._all.append(total)
            self.columns.added(total.place)
        if bought:
            total.bought += bought
            self.columns.changed(total.place, "bought")
        if sold_back:
            total.sold_back += sold_back
            self.columns.changed(total.place, "sold_back")
        if held:
            total.held += held
            self.columns.changed(total.place, "held")

    def count_records(self, records: Iterable[LedgerRecord]) -> None:
        """Update the totals with the next ledger rows, and store the digest after each row."""
        for record in records:
            change = change_of(record)
            if isinstance(change, OrderChange):
                bought, sold, held = stock_effect(change.previous, change.state, change.side)
                for line in change.lines:
                    units = line.quantity
                    self.add(line.item, bought * units, sold * units, held * units)
            elif isinstance(change, ExpiredBatch):
                for item, units in change.units:
                    self.add(item, -units, 0, -units)
            self._recent.append((record.number, record.chain, self.digest))

    def sold(self, item: str) -> int:
        """The item's units in confirmed orders."""
        total = self._items.get(item)
        return 0 if total is None else total.bought - total.held

    def by_id(self) -> list[tuple[str, int, int]]:
        """Each item with its units bought and sold back, sorted by id."""
        return sorted((each.item, each.bought, each.sold_back) for each in self._all)

    def at(self, rows: Sequence[int]) -> list[TotalsAt]:
        """The digests as of the given ledger rows. Rows outside the last `RECENT_ROWS` are
        omitted."""
        first = self._recent[0][0] if self._recent else 0
        offsets = (row - first for row in rows[:MAX_SUMMARY_ROWS])
        found = (self._recent[each] for each in offsets if 0 <= each < len(self._recent))
        return [TotalsAt(row, chain, f"{digest:x}") for row, chain, digest in found]
