"""Finds the items that are on sale, will go on sale, or have `uncounted_units` (see `capacity.py`).

Uncounted units are needed by existing orders, but have not been deducted from the item's stock, as
in an overbooked hall. This module is a cache, not replicated state. A query summarizes the catalog
block by block, and a summary is reused until one of its items is edited or one of its sale windows
starts or ends.
"""

from collections.abc import Callable, Collection, Generator, Sequence
from heapq import merge, nsmallest
from itertools import chain, islice
from math import inf
from typing import Any, Final

from emporium.core.contracts.messages.reports import CurrentSales
from emporium.roles.catalog.items.item import Item

BLOCK_ITEMS: Final = 2_048
MAX_OPEN: Final = 20
MAX_SCHEDULED: Final = 10
MAX_PROBLEMS: Final = 10


class _Summary:
    """The summary of a block of items, valid from the time `since` to just before `until`."""

    def __init__(self, items: Sequence[Item], now: int) -> None:
        opened, scheduled = [], []
        self.since, self.until = now, inf
        for item in items:
            start, end = item.attributes.sale_starts_at, item.attributes.sale_ends_at or inf
            if not item.on_sale or end <= now:
                continue
            if now < start:
                scheduled.append((start, item.place, item.item))
            else:
                opened.append(item.item)
            self.until = min(self.until, start if now < start else end)
        self.open_items, self.open = len(opened), opened[-MAX_OPEN:]
        self.scheduled = nsmallest(MAX_SCHEDULED, scheduled)
        self.lacking = [i.item for i in items if i.attributes.uncounted_units][-MAX_PROBLEMS:]


class CurrentSalesIndex:
    """Caches the block summaries. `items` and `overfull` are the inventory's live collections."""

    def __init__(self, items: Sequence[Item], overfull: Collection[str]) -> None:
        self._items, self._overfull = items, overfull
        self._summaries: dict[int, _Summary] = {}

    def changed(self, item: Item) -> None:
        """Note that an item was added or edited."""
        self._summaries.pop(item.place // BLOCK_ITEMS, None)

    def find[Pause](
        self, now: int, pause: Callable[[], Pause]
    ) -> Generator[Pause, Any, CurrentSales]:
        """Select a few items with uncounted units, the newest items on sale at the cluster time
        `now`, and the items whose sales start next. Yields `pause()` after each block that it
        summarizes, so that the replica can serve other requests in between."""
        blocks = []
        for block, first in enumerate(range(0, len(self._items), BLOCK_ITEMS)):
            summary = self._summaries.get(block)
            if summary is None or not summary.since <= now < summary.until:
                summary = _Summary(self._items[first : first + BLOCK_ITEMS], now)
                self._summaries[block] = summary
                yield pause()
            blocks.append(summary)
        lacking = [name for each in blocks for name in each.lacking]
        problems = dict.fromkeys(sorted(islice(self._overfull, MAX_PROBLEMS)) + lacking[::-1])
        scheduled = islice(merge(*(each.scheduled for each in blocks)), MAX_SCHEDULED)
        names = chain(
            islice(problems, MAX_PROBLEMS),
            reversed([name for each in blocks for name in each.open][-MAX_OPEN:]),
            (name for _, _, name in scheduled),
        )
        return CurrentSales(tuple(names), sum(each.open_items for each in blocks))
