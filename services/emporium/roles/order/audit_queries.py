"""Responds to audit and export queries from an order replica's applied state."""

from typing import Final

from msgspec.structs import replace

from emporium.core.contracts.messages import audit_requests as audit
from emporium.core.contracts.messages.events import EVENTS_LEVEL, OrderChange
from emporium.core.contracts.messages.order_requests import OrderDigest
from emporium.core.contracts.rules.used_items import as_ordered
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.records import change_of
from emporium.core.ledger.sales import Ledger
from emporium.roles.order.state_machine import OrderState
from emporium.roles.order.totals import COLUMNS

QUERIES: Final = (audit.CopyDigest, audit.AskSummary, audit.ExportOrders)
PAGE_ROWS: Final = 256


def respond(state: OrderState, applied: int, query: object) -> object:
    """Build the response to a query of a type in `QUERIES`. `applied` is the state's log index."""
    ledger, totals = state.orders, state.totals
    match query:
        case audit.AskSummary(rows):
            now = audit.TotalsAt(ledger.length, ledger.chain, f"{totals.digest:x}")
            return audit.StateSummary(state.checkpoints.digests(applied), (*totals.at(rows), now))
        case audit.ExportOrders(first, row):
            return _changes(ledger, first, row)
    digest = OrderDigest(applied, state.digest(), ledger.orders, OrderBook(ledger).chain, "")
    if state.level < EVENTS_LEVEL:
        return replace(digest, items=state.pieces_text())
    return audit.DigestCopy(digest, ledger.length, totals.columns.copy(COLUMNS))


def _changes(ledger: Ledger, first: int, row: int) -> audit.OrderChanges:
    """Return a page of changes to the orders with numbers above `first`. It starts after ledger row
    `row` or, if `row` is 0, at the first of those orders."""
    if not row:
        placed = OrderBook(ledger).placement(first + 1)
        row = ledger.length if placed is None else placed.number - 1
    changes = [change_of(record) for record in ledger.after(row, ledger.length, PAGE_ROWS)]
    row += len(changes)
    orders = [as_ordered(c) for c in changes if isinstance(c, OrderChange) and c.number > first]
    return audit.OrderChanges(tuple(orders), row, row < ledger.length, ledger.orders)
