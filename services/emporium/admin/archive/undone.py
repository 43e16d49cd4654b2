"""Warns about orders that a point-in-time restore reverts to an earlier state.

Each order is listed once, according to the end of its chain of replacements. For example, suppose
that order 2 replaced order 1 after the restore point. The omitted rows show order 1 as `cancelled`,
but the operator must not cancel it again, because that would release paid units. If order 2 was
later cancelled too, cancelling order 1 is the right advice. If order 2 expired, no warning is
needed: order 1 is then also a hold, and expires by itself.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from emporium.core.contracts.messages.catalog_requests import LedgerRecord
from emporium.core.contracts.messages.events import (
    CANCELLED,
    CONFIRMED,
    EXPIRED,
    ExpiredBatch,
    OrderChange,
)
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.ledger.records import change_of, order_count, places_order
from emporium.core.ledger.sales import decode_rows
from emporium.core.ops.terminal import plural

MAX_NAMED: Final = 50
REPLACED: Final = "replaced"
ADVICE: Final = {  # cancellations come first, because they free units that the other steps may need
    CANCELLED: "Cancel them again.",
    REPLACED: "Do not cancel them. Before sales reopen, repeat their replacements in order, and"
    " confirm any new hold that was paid. The successors may get other numbers.",
    CONFIRMED: "Overdue holds expire at the start, so confirm or order again before sales reopen.",
}


def undone_changes(omitted: Iterable[list[str]]) -> Iterator[str]:
    """Yield warnings about the restored orders whose later changes are lost. `omitted` has the
    pages of ledger rows after the restore point."""
    fates = _fates(record for rows in omitted for record in decode_rows(rows))
    for fate, advice in ADVICE.items():
        if numbers := [number for number, each in fates.items() if each == fate]:
            named = ", ".join(map(str, numbers[:MAX_NAMED]))
            named += " and others" * (len(numbers) > MAX_NAMED)
            orders = plural(len(numbers), "restored order")
            yield f"{orders} will no longer be {fate}: {named}. {advice}"


def _fates(omitted: Iterable[LedgerRecord]) -> dict[int, str]:
    """The final state, or REPLACED, of each restored order that these records change."""
    kept, fates = -1, dict[int, str]()
    # Maps each omitted order to the restored order that it replaces, directly or indirectly.
    origins: dict[int, int] = {}
    for record in omitted:
        if kept < 0:
            kept = order_count(record) - places_order(record)
        for number, state, successor in _steps(record):
            if (origin := origins.get(number, number)) > kept:
                continue
            if successor:
                origins[successor], fates[origin] = origin, REPLACED
            elif state != CONFIRMED or number == origin:
                fates[origin] = state
    return fates


def _steps(record: LedgerRecord) -> Iterator[tuple[int, str, int]]:
    """The number, new state and successor of each existing order that a record changes."""
    change = change_of(record)
    if isinstance(change, ExpiredBatch):
        yield from ((number, EXPIRED, 0) for number in change.orders)
    elif isinstance(change, OrderChange):
        if change.previous:
            yield change.number, change.state, order_attributes(change).replaced_by
        elif replaced := order_attributes(change).replaces:
            # If an expired hold is replaced, only the new order's row records that.
            yield replaced, REPLACED, change.number
