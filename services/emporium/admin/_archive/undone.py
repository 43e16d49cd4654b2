"""Names the orders that a restore to an earlier time keeps, but in an earlier state."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from emporium.contracts.events import CANCELLED, CONFIRMED, OrderChange
from emporium.ledger.records import change_of, order_count, places_order
from emporium.ledger.sales import decode_rows
from emporium.ops.terminal import plural

MAX_NAMED: Final = 50
_ADVICE: Final = {
    CONFIRMED: "Overdue holds expire at the start, so confirm or order again before sales reopen.",
    CANCELLED: "Cancel them again.",
}


def undone_changes(omitted: Iterable[list[str]]) -> Iterator[str]:
    """Warnings about these pages of rows, which follow the restored rows."""
    kept, counts, named = -1, Counter[str](), defaultdict[str, list[str]](list)
    for record in (each for rows in omitted for each in decode_rows(rows)):
        if kept < 0:
            kept = order_count(record) - places_order(record)
        if isinstance(change := change_of(record), OrderChange) and change.number <= kept:
            counts[change.state] += 1
            if counts[change.state] <= MAX_NAMED:
                named[change.state].append(str(change.number))
    for state, advice in _ADVICE.items():
        if count := counts[state]:
            numbers = ", ".join(named[state]) + " and others" * (count > MAX_NAMED)
            orders = plural(count, "restored order")
            yield f"{orders} will no longer be {state}: {numbers}. {advice}"
