"""Looks up the orders that a replica may return to clients.

An order's lines never change, so any replica may return them (PROTOCOL 3.2). With the setting
`order.acknowledge: sold`, the leader also returns ledger rows that the catalog has committed but
the order group has not recorded yet.

A row is recorded once the order group has committed and applied it in its own log.
"""

from collections.abc import Iterator
from itertools import chain, islice

from emporium.core.contracts.messages.catalog_requests import LedgerRecord, Sale
from emporium.core.ledger.order_book import OrderBook, first_page
from emporium.core.ledger.records import order_count, places_order, sale_of
from emporium.roles.order.sequencer import SaleSequencer
from emporium.roles.order.state_machine import OrderState


def answers_when_sold(acknowledge: str, mode: str) -> bool:
    """Whether a purchase is acknowledged before the order group records it. Never in mode raft."""
    return acknowledge == "sold" and mode != "raft"


class KnownOrders:
    """A read-only view of the recorded ledger rows and their orders. If `sold` is set, it includes
    the rows that have passed the hash chain check but are not recorded yet."""

    def __init__(self, state: OrderState, sequencer: SaleSequencer, *, sold: bool) -> None:
        self.sold = sold
        self._state = state
        self._sequencer = sequencer

    @property
    def newest(self) -> int:
        """The row number up to which this replica knows every ledger row; 0 if it knows none."""
        recorded = self._state.watermark
        return max(recorded, self._sequencer.reach) if self.sold else recorded

    def sale(self, number: int) -> LedgerRecord | None:
        """Return the ledger row with this row number, or None if it is unknown."""
        if number <= self._state.watermark:
            return self._state.orders.sale(number)
        return self._sequencer.sale(number) if self.sold else None

    def clock_shift(self, row: int) -> int:
        """The offset of cluster time from log time when this ledger row was written, in ms."""
        for first, shift in self._sequencer.clock_shifts:
            if self._state.watermark < first <= row:
                return shift
        return self._state.orders.shifts.at(row)

    def find(self, request_id: str) -> LedgerRecord | None:
        """Return the ledger row with this idempotency key, or None if it is unknown."""
        row = self._state.orders.find(request_id)
        if row is not None or not self.sold:
            return row
        row = self._sequencer.find(request_id)
        # A former leader may still buffer a row although the new leader has recorded a different
        # row with that number. Trust the buffer only above the recorded rows.
        return row if row is not None and row.number > self._state.watermark else None

    @property
    def count(self) -> int:
        """The newest order's number."""
        newest = self._sequencer.sale(self.newest) if self.newest > self._state.watermark else None
        return self._state.orders.orders if newest is None else order_count(newest)

    def order(self, number: int) -> Sale | None:
        """The order with this number, ignoring any later confirmation, cancellation or expiry."""
        placed = self.placement(number)
        return None if placed is None else sale_of(placed)

    def placement(self, number: int) -> LedgerRecord | None:
        """The ledger row that created the order with this number, if it is known."""
        if number <= self._state.orders.orders:
            return OrderBook(self._state.orders).placement(number)
        return self._sequencer.placement(number, self._state.watermark) if self.sold else None

    def after(self, number: int, limit: int) -> tuple[Sale, ...]:
        """At most `limit` orders with numbers above `number`, each in its initial state."""
        recorded = OrderBook(self._state.orders).placements(number, limit)
        newer = (
            each for each in self.unrecorded(0) if places_order(each) and order_count(each) > number
        )
        page, _ = first_page(islice(chain(recorded, newer), limit), limit)
        return tuple(map(sale_of, page))

    def unrecorded(self, after: int) -> Iterator[LedgerRecord]:
        """The known rows above `after` that the group has not recorded yet."""
        numbers = range(max(after, self._state.watermark) + 1, self.newest + 1)
        return filter(None, map(self._sequencer.sale, numbers))
