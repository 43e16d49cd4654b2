"""Finds the ledger row that created an item, so that a search can skip all earlier orders.

Nothing stored points to that row, so the ledger is searched from its end, on demand. The findings
are not replicated state. They stay true, since rows never change and an item is created only once.
"""

from collections.abc import Sequence
from typing import Final

from emporium.core.contracts.messages.events import CREATED, ItemBatch
from emporium.core.ledger.order_book import PAGE_BYTES
from emporium.core.ledger.records import change_of, order_count
from emporium.core.ledger.row_pages import page_up_to, records_of
from emporium.core.ledger.sales import Ledger

SEARCH_ROWS: Final = 1_024
_MARK: Final = f'"{CREATED}"'


class ItemCreations:
    """Searches one ledger for the rows that created items, and remembers its findings. Each row is
    searched at most once, for all items."""

    def __init__(self, ledger: Ledger) -> None:
        self.ledger = ledger
        self._orders_before: dict[str, int] = {}  # by item
        self._unread: list[range] = []  # ascending ranges of row numbers
        self._included = 0
        self.include_new_rows()

    def include_new_rows(self) -> None:
        """Let the search continue with the rows that were appended since the last call."""
        first, self._included = self._included + 1, self.ledger.length
        if self._unread and self._unread[-1].stop == first:
            first = self._unread.pop().start
        if rows := range(first, self._included + 1):
            self._unread.append(rows)

    def search(self, items: Sequence[str]) -> int:
        """Read another page of rows, unless the creation of every item is already found. Returns
        the number of orders that were placed before any of the items existed. That is 0 until all
        creations are found, and stays 0 if an item has existed since the store's start."""
        if self._unread and any(item not in self._orders_before for item in items):
            self._read_page()
        return min((self._orders_before.get(item, 0) for item in items), default=0)

    def _read_page(self) -> None:
        rows = self._unread[-1]
        texts = page_up_to(self.ledger, rows[-1], min(SEARCH_ROWS, len(rows)), 4 * PAGE_BYTES)
        for record in records_of([text for text in texts if _MARK in text]):
            change = change_of(record)
            if isinstance(change, ItemBatch) and change.action == CREATED:
                names = [each.item for each in change.items]
                self._orders_before |= dict.fromkeys(names, order_count(record))
        self._unread.pop()
        if rest := rows[: -len(texts)]:
            self._unread.append(rest)
