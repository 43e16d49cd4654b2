"""The linearizable query for orders by item, state and customer."""

from typing import ClassVar

from emporium.core.contracts.messages.catalog_requests import AnyOrder, Order
from emporium.core.contracts.messages.events import Part
from emporium.core.replication.wire import Int64, Record


class OrderFilter(Part, frozen=True):
    """The conditions that a selected order must meet. An empty field matches every order. `items`
    matches only the items that were ordered, not their used items: an order for a ticket does not
    match the ticket's hall."""

    customer: str = ""
    items: tuple[str, ...] = ()
    state: str = ""

    def matches(self, order: Order) -> bool:
        """Whether the order passes every filter."""
        return (
            self.customer in ("", order.customer)
            and self.state in ("", order.state)
            and (not self.items or any(line.item in self.items for line in order.lines))
        )


class SelectOrders(Record, frozen=True):
    """Read up to `limit` matching orders beyond the order number `cursor`, which is 0 for the first
    page. The orders are shown as they were after ledger row number `position`, whose hash must be
    `chain`. A `position` of 0 means the newest row. Responses: SelectedOrders, CursorInvalid."""

    min_level: ClassVar[int] = 7
    wanted: OrderFilter
    cursor: Int64
    limit: Int64
    position: Int64 = 0
    chain: str = ""
    newest_first: bool = False
    forwarded: bool = False


class SelectedOrders(Record, frozen=True):
    """A page of orders. The list continues unless `cursor` is 0, even if this page is empty.
    `times` has the cluster times at which each order was confirmed and cancelled."""

    orders: tuple[AnyOrder, ...]
    times: tuple[tuple[Int64 | None, Int64 | None], ...]
    cursor: Int64
    watermark: Int64
    position: Int64
    chain: str
