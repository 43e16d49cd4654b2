"""Brings a catalog's state up to a longer copy of its ledger, without the commands that wrote it.

From feature level 3 on, the ledger records every change of an item or order, so the result is
exact. Below that level it records only sales, and item changes must be inferred. An item gets the
price of its last sale. If a sale exceeds the known stock, a restock must have been lost, so the
missing units are added.

The *baseline* is the list of all items that a catalog writes to its ledger when it reaches level 3.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain

from msgspec.structs import asdict, replace

from emporium.core.contracts.messages.catalog_requests import SELL, LedgerRecord, Sale
from emporium.core.contracts.messages.events import (
    BASELINE,
    CREATED,
    EVENTS_LEVEL,
    ExpiredBatch,
    ItemBatch,
    OrderChange,
)
from emporium.core.contracts.messages.level_preparation import counting_levels
from emporium.core.contracts.messages.shop_requests import ItemEdit
from emporium.core.contracts.rules.attributes import EARLIER_SALES_LEVEL
from emporium.core.contracts.rules.extended import attributes_of, editing, item_values
from emporium.core.ledger import event_keys
from emporium.core.ledger.live_orders import UsedUnits
from emporium.core.ledger.received_rows import required_level
from emporium.core.ledger.records import change_of
from emporium.core.ledger.sales import Ledger
from emporium.core.replication.snapshots.rows import PAGE_ROWS, Rows
from emporium.roles.catalog.items.capacity import Capacity
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.items.item_writes import ItemWrites
from emporium.roles.catalog.orders.stock import move_stock, return_stock
from emporium.roles.catalog.state_machine import CatalogState


def records(ledger: Ledger, after: int, last: int) -> Iterator[LedgerRecord]:
    """Yield the decoded ledger rows with the numbers `after + 1` to `last`."""
    return chain.from_iterable(_pages(ledger, after, last))


def _pages(ledger: Ledger, after: int, last: int) -> Iterator[tuple[LedgerRecord, ...]]:
    while page := ledger.after(after, last, PAGE_ROWS):
        after += len(page)
        yield page


def catalog_from_baseline(ledger: Ledger, *, sells_within_stock: bool) -> CatalogState | None:
    """Build a catalog with the items of the ledger's baseline and no rows, from which `catch_up`
    can rebuild the whole state. None if the ledger has no complete baseline."""
    end = ledger.find(event_keys.BASELINE_END)
    if end is None:
        return None
    catalog = CatalogState()
    catalog.level, catalog.sells_within_stock = EVENTS_LEVEL, sells_within_stock
    for change in map(change_of, records(ledger, ledger.orders_at(end.number), end.number)):
        for state in change.items if isinstance(change, ItemBatch) else ():
            # A baseline states the stock as it was before all purchases and sell-backs. That can be
            # negative if units that customers sold back were later removed. `catch_up` sets the
            # real stock when it reaches this row.
            catalog.inventory.create(replace(state, stock=max(state.stock, 0)))
    return catalog


def catch_up(
    catalog: CatalogState,
    source: Ledger,
    level: int,
    applied: Callable[[tuple[LedgerRecord, ...]], None] = lambda _: None,
) -> dict[str, int]:
    """Apply the rows of `source` that follow the catalog's last row, and raise the catalog's
    feature level to at least `level`.

    Reaching level 6 or 7 recounts the units that existing orders use, and writes the results to the
    ledger. If the rows end before such a recount, the catalog stays below that level. If they end
    in the middle of a recount or a baseline, the catalog appends the missing rows.

    `applied` is called with each page of records. Returns, by item, the units that had to be
    restocked to cover the sales. Raises BrokenLedger, BrokenInventory or KeyError if the rows
    belong to another catalog.
    """
    applier, known = _Applier(catalog), catalog.ledger.length
    if source.length > known:
        # Read the rows directly from `source`, because appending them would keep them all in
        # memory.
        catalog.rows.table = _RowsAsTable(source.rows)
        catalog.ledger.resume(source.length, source.chain)
        for page in _pages(source, known, source.length):
            for record in page:
                applier.apply(record)
            applied(page)
        if catalog.level >= EARLIER_SALES_LEVEL:
            _recount(catalog)
    for counting in counting_levels(catalog.level, level):
        if _lacks_counts(catalog, counting):
            level = counting - 1
            break
    catalog.level = max(catalog.level, level)
    if catalog.has_events and catalog.ledger.find(event_keys.BASELINE_END) is None:
        applier.complete_baseline()
    return dict(applier.restocked)


def _recount(catalog: CatalogState) -> None:
    capacity = Capacity(catalog.inventory, lambda: catalog.level)
    if items := capacity.recount(UsedUnits(catalog.ledger, catalog.holds)):
        # The response to a retried batch of item writes is rebuilt from the ledger rows that share
        # the batch's timestamp. Give the recount's rows a new timestamp, so that they are not
        # mistaken for a part of the last batch.
        catalog.stamp += 1
        ItemWrites(catalog.inventory, catalog.ledger).record_changes(0, catalog.cluster_time, items)


def _lacks_counts(catalog: CatalogState, level: int) -> bool:
    capacity = Capacity(catalog.inventory, lambda: level)
    capacity.count_ledger(UsedUnits(catalog.ledger, catalog.holds))
    return any(any(changes.values()) for changes in capacity.pending.values())


class _Applier:
    """Applies the effect of each record to the items and holds."""

    def __init__(self, catalog: CatalogState) -> None:
        self.restocked: Counter[str] = Counter()
        self._catalog, self._inventory = catalog, catalog.inventory
        self._in_baseline: set[str] = set()

    def apply(self, record: LedgerRecord) -> None:
        catalog, change = self._catalog, change_of(record)
        shift = catalog.ledger.shifts.at(record.number)
        catalog.stamp = max(catalog.stamp, record.stamp - shift)
        if isinstance(record, Sale):
            self._infer_changes(record)
        catalog.level = max(catalog.level, required_level(record))
        if isinstance(change, OrderChange):
            move_stock(self._inventory, catalog.holds, change, shift)
        elif isinstance(change, ExpiredBatch):
            return_stock(self._inventory, catalog.holds, change)
        elif isinstance(change, ItemBatch):
            self._apply_items(change)

    def complete_baseline(self) -> None:
        """Record the items whose baseline rows were lost, since the event feed must list every
        item."""
        rest = Inventory()
        rest.load(
            each.row() for each in self._inventory.all() if each.item not in self._in_baseline
        )
        ItemWrites(rest, self._catalog.ledger).record_baseline(0, self._catalog.stamp)

    def _infer_changes(self, sale: Sale) -> None:
        item = self._inventory[sale.item]
        missing = 0 if sale.side == SELL else max(sale.quantity - item.stock, 0)
        if missing:
            self.restocked[item.item] += missing
        if missing or item.price != sale.price:
            self._inventory.change(item, sale.price, missing)

    def _apply_items(self, batch: ItemBatch) -> None:
        for state in batch.items:
            if batch.action == CREATED:
                self._inventory.create(state)
                continue
            item, stock = self._inventory[state.item], state.stock
            # A baseline's stock includes every restock, but ignores the sales before it.
            if batch.action == BASELINE:
                stock += item.sold_back - item.bought
                self._in_baseline.add(item.item)
                self.restocked.pop(item.item, None)
            edit = ItemEdit(item.item, state.title, state.topic, state.price, stock=stock)
            values = asdict(attributes_of(state)) | item_values(state) | {"occupied": None}
            self._inventory.edit(item, editing(edit, values))


class _RowsAsTable:
    """A `RowTable` with the rows of another state, whether on disk or in memory."""

    def __init__(self, rows: Rows) -> None:
        self._rows = rows

    @property
    def last(self) -> int:
        return self._rows.length

    def text(self, number: int) -> str | None:
        return self._rows.text(number) if 0 < number <= self.last else None

    def find(self, key: str) -> Sequence[tuple[int, str]]:
        return [(int(text[1 : text.index(",")]), text) for text in self._rows.find(key)]

    def matching(self, key: str, after: int, last: int, *, newest_first: bool) -> Iterable[int]:
        numbers = self._rows.matching_numbers(key, after=after, newest_first=newest_first)
        return (number for number in numbers if number <= last)

    def after(self, number: int, count: int, max_characters: int | None = None) -> Sequence[str]:
        texts = self._rows.after(number, self.last, count, max_characters)
        # Unlike `Rows.after`, a `RowTable` also returns the row that exceeds `max_characters`.
        if len(texts) < count:
            texts += self._rows.after(number + len(texts), self.last, 1)
        return texts
