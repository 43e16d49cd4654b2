"""Converts between log time and the cluster time of ledger rows (PROTOCOL 3.3)."""

from collections.abc import Iterable, Iterator
from math import inf

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Order
from emporium.core.contracts.messages.clock import ClockShifted
from emporium.core.contracts.messages.events import OrderChange
from emporium.core.ledger.records import change_of


class ClockShifts:
    """The clock resets of a ledger. Log time, which timestamps the catalog's log entries, never
    decreases. A reset instead changes the *shift*, which is cluster time minus log time, in ms."""

    def __init__(self, newest_first: Iterable[LedgerRecord]) -> None:
        changes = ((each.number, change_of(each)) for each in newest_first)
        self._shifts = [(row, each.shift) for row, each in changes if type(each) is ClockShifted]
        self.last_row, self.current = self._shifts[0] if self._shifts else (0, 0)

    def __iter__(self) -> Iterator[int]:
        """Every shift that the ledger has had, newest first."""
        yield from (shift for _, shift in self._shifts)
        yield 0

    def at(self, row: float) -> int:
        """The shift with which this row was written."""
        for first, shift in self._shifts:
            if first <= row:
                return shift
        return 0

    def moved[Hold: (Order, OrderChange)](
        self, order: Hold, placed: int, until: float = inf
    ) -> Hold:
        """The `order` with its `expires_at` adjusted for the clock resets between the ledger row
        that created the order (`placed`) and row `until`. A hold thus keeps its duration across a
        reset."""
        if self._shifts and order.expires_at and (step := self.at(until) - self.at(placed)):
            return replace(order, expires_at=order.expires_at + step)
        return order
