"""Describes the changes that an archive has and a store lacks: how many, when, and to which items.
From that, an operator can tell real orders from those of a rehearsal."""

import contextlib
from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from pathlib import Path
from typing import Final

from emporium.admin.archive.layout import Header, History, read_header
from emporium.admin.archive.ownership import Archive, Holds, Row, Store, decide
from emporium.admin.backup.object_store import Objects
from emporium.core.contracts.messages.catalog_requests import LedgerRecord
from emporium.core.contracts.messages.events import ItemBatch, OrderChange
from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.used_items import ordered_lines
from emporium.core.ledger.records import change_of, order_count, places_order
from emporium.core.ledger.sales import decode_row, decode_rows
from emporium.core.ops.terminal import plural
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.row_table import RowsOfFile
from emporium.local.errors import LocalError

MAX_NAMED: Final = 20
MAX_READ: Final = 5_000
"""The most rows that are downloaded to name the items, because an archiver's uploads wait."""


@dataclass(frozen=True)
class Gap:
    """`extent` says how many changes the store lacks, and when they were made. `items` has a phrase
    for the ordered items and another for the changed items, if there are any."""

    extent: str
    items: tuple[str, ...]

    def __str__(self) -> str:
        return "; ".join([self.extent, *self.items])


def gaps_of(objects: Objects, rows: Iterable[Row], holds: Holds) -> dict[Row, Gap | None]:
    """What the store lacks of the history of each missing row; None if that is unreadable."""
    gaps: dict[Row, Gap | None] = dict.fromkeys(rows)
    for row in gaps:
        with contextlib.suppress(LocalError, Unsupported):
            if row.tip:
                gaps[row] = _gap_in_history(History(objects, row.history), row.tip, holds)
    return gaps


def omissions(objects: Objects, archive: Archive, store: Store) -> dict[Row, str]:
    """A line of text for each row whose absence keeps a store from selling beside the archive."""
    gaps = gaps_of(objects, decide(store, archive, is_quiet=True).missing, store.holds).items()
    return {row: f"History {row.history}: {gap or 'unreadable changes'}." for row, gap in gaps}


def holds_in(table: Path) -> Holds:
    """Whether a file of restored rows has a row. The result raises JournalError."""
    rows = RowsOfFile(table)
    return lambda row, chain: (
        0 < row <= rows.last and decode_row(rows.text(row) or "").chain == chain
    )


def _gap_in_history(history: History, tip: Header, holds: Holds) -> Gap | None:
    """The archived rows up to `tip` that the store lacks; None if no ledger object has such a row.
    Raises LocalError and Unsupported."""
    run = history.ledger

    def is_shared(first: int) -> bool:
        header = read_header(history.objects, run.key(first), first)
        return holds(header.last, header.chain)

    firsts = [each for each in run.firsts() if each <= tip.last]
    del firsts[: _count_leading(firsts, is_shared)]
    pages = (decode_rows(run.rows(first, data)) for first, data in run.download(firsts))
    records = list(islice(_from_first_absent(pages, holds), MAX_READ))
    if not records:
        return None
    extent, items = _extent(records[0], tip.last, tip.orders, tip.stamp), _items(records)
    # Retention may have deleted the objects with which the gap begins.
    if records[0].number == next(run.firsts()) > 1:
        extent = f"at least {extent}"
    if items and records[-1].number < tip.last:
        items += (f"only the items of the first {len(records):,} changes are listed",)
    return Gap(extent, items)


def _count_leading[Value](values: Sequence[Value], is_shared: Callable[[Value], bool]) -> int:
    """Count the shared values by bisection. They come first, because a row's hash covers all
    earlier rows."""
    return bisect_left(values, 1, key=lambda each: not is_shared(each))


def _from_first_absent(
    pages: Iterator[Iterable[LedgerRecord]], holds: Holds
) -> Iterator[LedgerRecord]:
    page = list(next(pages, ()))
    yield from page[_count_leading(page, lambda each: holds(each.number, each.chain)) :]
    yield from chain.from_iterable(pages)


def _extent(first: LedgerRecord, last_row: int, last_order: int, last_stamp: int) -> str:
    orders = last_order - order_count(first) + places_order(first)
    text = plural(orders, "order")
    if others := last_row - first.number + 1 - orders:
        text += f" and {plural(others, 'other change')}"
    # The rows that list a store's initial items have no time.
    if first.stamp:
        text += f" from {time_text(first.stamp)} to {time_text(last_stamp)}"
    elif last_stamp:
        text += f" until {time_text(last_stamp)}"
    return text


def _items(records: Iterable[LedgerRecord]) -> tuple[str, ...]:
    units, changed = Counter[str](), dict[str, None]()
    for change in map(change_of, records):
        if isinstance(change, ItemBatch):
            changed |= dict.fromkeys(each.item for each in change.items)
        elif isinstance(change, OrderChange) and not change.previous:
            for line in ordered_lines(change):
                units[line.item] += line.quantity
    lists = {
        "units ordered": [f"{count:,} of {item!r}" for item, count in units.most_common()],
        "items changed": list(map(repr, changed)),
    }
    return tuple(f"{title}: {_listed(names)}" for title, names in lists.items() if names)


def _listed(names: list[str]) -> str:
    rest = len(names) - MAX_NAMED
    return ", ".join(names[:MAX_NAMED]) + (f" and {plural(rest, 'other item')}" if rest > 0 else "")
