"""The linearizable query for orders by item, state, customer and reference."""

from typing import ClassVar

from emporium.core.contracts.messages.catalog_requests import AnyOrder, Order
from emporium.core.contracts.messages.events import OrderChange, Part
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.contracts.rules.folding import folded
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
        return self.state in ("", order.state) and self.admits(order)

    def admits(self, order: Order | OrderChange) -> bool:
        """Whether the order passes every filter except the state. An `OrderChange` also has lines
        for the used items, so it can pass although its order does not."""
        return self.customer in ("", order.customer) and (
            not self.items or any(line.item in self.items for line in order.lines)
        )


class OrderSearch(OrderFilter, frozen=True):
    """Adds an exact `reference`, and a `text` that is either a whole reference or, ignoring case
    and accents, a part of the customer."""

    reference: str = ""
    text: str = ""

    def admits(self, order: Order | OrderChange) -> bool:
        """Whether the order passes every filter except the state."""
        reference = order_attributes(order).reference
        return (
            self.reference in ("", reference)
            and (self.text in ("", reference) or folded(self.text) in folded(order.customer))
            and super().admits(order)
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


class SearchOrders(SelectOrders, frozen=True):
    """Like `SelectOrders`, with the further conditions of an `OrderSearch`."""

    wanted: OrderSearch


class SelectedOrders(Record, frozen=True):
    """A page of orders. The list continues unless `cursor` is 0, even if this page is empty.
    `times` has the cluster times at which each order was confirmed and cancelled."""

    orders: tuple[AnyOrder, ...]
    times: tuple[tuple[Int64 | None, Int64 | None], ...]
    cursor: Int64
    watermark: Int64
    position: Int64
    chain: str
