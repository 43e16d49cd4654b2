"""Sums over the held and confirmed orders, in one pass over the ledger."""

from __future__ import annotations

from collections.abc import Container, Iterator

from emporium.contracts.catalog_requests import SELL
from emporium.contracts.events import CONFIRMED, HELD, OrderChange
from emporium.ledger._row_pages import records_of
from emporium.ledger.records import change_of
from emporium.ledger.sales import Ledger
from emporium.replication.rows import PAGE_ROWS


def live_changes(
    ledger: Ledger, open_holds: Container[int], containing: str = ""
) -> Iterator[tuple[OrderChange, int]]:
    """Order events with signs that add up to 1 for each held or confirmed purchase, and to 0 for
    any other order. Rows whose text lacks `containing` are not decoded."""
    read = 0
    while texts := ledger.rows.after(read, ledger.length, PAGE_ROWS):
        read += len(texts)
        for order in map(change_of, records_of([each for each in texts if containing in each])):
            if isinstance(order, OrderChange) and order.side != SELL:
                is_open = order.state == HELD and order.number in open_holds
                yield order, is_open + (order.state == CONFIRMED) - (order.previous == CONFIRMED)
