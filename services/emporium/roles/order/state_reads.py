"""Serves order lists, reports and the event feed, which show the orders' states (PROTOCOL 6.4).

An order can later be confirmed, be cancelled or expire, so a replica that has the order may still
have a stale state. The leader therefore first commits to its group's log every ledger row that a
client may know of, and then reads its own rows.
"""

from collections.abc import Generator
from typing import Any, Final

from msgspec.structs import replace

from emporium.core.contracts.messages.catalog_requests import LedgerLength
from emporium.core.contracts.messages.order_requests import OrderMissing
from emporium.core.contracts.messages.order_selection import SelectOrders
from emporium.core.contracts.messages.reports import (
    ListNewest,
    ListOrdersAt,
    OrderHistory,
    OrdersAt,
    ReadHistory,
    ReadSales,
    SalesReport,
)
from emporium.core.contracts.messages.shop_requests import (
    AwaitFeed,
    CursorInvalid,
    ListOrders,
    OrderList,
    ReadFeed,
)
from emporium.core.contracts.rules.limits import LOCAL, level_problem, text_problem
from emporium.core.ledger.event_feed import read_feed
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.order_index import OrderIndex
from emporium.core.ledger.order_scan import OrderScan
from emporium.core.ledger.records import order_change_of
from emporium.core.ledger.sales_tally import SalesTally
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import (
    HeldReply,
    Need,
    ReadState,
    Steps,
    WaitForStep,
    unread,
)
from emporium.core.replication.effects import READY, Answer, Request
from emporium.roles.order.lookups import PAGE_ORDERS, OrderLookups
from emporium.roles.order.recorder import FEED_PAUSE_MS, SaleRecorder
from emporium.roles.order.state_machine import OrderState

MAX_WAIT_MS: Final = 60_000
_COUNT_MS: Final = 400.0  # after this time, a sales report returns a partial count
_SCAN_MS: Final = 200.0
_SCAN_STEPS: Final = 256
"""`select_orders` returns a partial page after `_SCAN_MS` or `_SCAN_STEPS`."""


class StateReads:
    """Handles ListOrders, ReadFeed, AwaitFeed and the reports."""

    def __init__(self, state: OrderState, lookups: OrderLookups, recorder: SaleRecorder) -> None:
        self._state, self._lookups, self._recorder = state, lookups, recorder
        self._tally = SalesTally(state.orders)
        self._index = OrderIndex(state.orders)

    def list_orders(self, context: Context, request: Request) -> Steps:
        """Reply with a page of orders."""
        query: ListOrders = request.payload
        invalid_customer = text_problem("customer", query.customer) if query.customer else None
        if problem := level_problem(query.read) or invalid_customer:
            return HeldReply(problem)
        if query.read != LOCAL:
            return (yield from self.read_current(context, request))
        answer: Answer = yield ReadState(LOCAL)
        if answer.status != READY:
            return unread(context, answer)
        # Include the orders that this replica has acknowledged, unless no majority records them.
        yield from self._record_known(context, min(context.now + FEED_PAUSE_MS, request.deadline))
        return HeldReply(self._found(query))

    def read_current(self, context: Context, request: Request) -> Steps:
        """Serve a linearizable read of an order list, an order's history or the feed."""
        reply = yield from self._record_all(context, request)
        return reply or HeldReply(self._found(request.payload))

    def select_orders(self, context: Context, request: Request) -> Steps:
        """Reply to SelectOrders by searching the ledger over several steps."""
        if reply := (yield from self._record_all(context, request)):
            return reply
        query: SelectOrders = request.payload
        if (at := self._position(query)) is None:
            return HeldReply(CursorInvalid())
        query = replace(query, limit=_page_limit(query.limit), position=at[0], chain=at[1])
        scan = OrderScan(self._state.orders, query)
        until = min(context.now + _SCAN_MS, request.deadline)
        for _ in range(_SCAN_STEPS):
            # Installing a snapshot replaces the ledger object, so the index must start again.
            if self._index.ledger is not self._state.orders:
                self._index = OrderIndex(self._state.orders)
            if scan.step(self._index) or context.now >= until:
                break
            yield WaitForStep(context.now)
        return HeldReply(scan.page())

    def read_sales(self, context: Context, request: Request) -> Steps:
        """Reply with a sales report, after counting the ledger rows that were added since the last
        report. Each step counts one page of rows."""
        if reply := (yield from self._record_all(context, request)):
            return reply
        until = min(context.now + _COUNT_MS, request.deadline)
        while True:
            # Installing a snapshot replaces the ledger object, so the count must start again.
            if self._tally.ledger is not self._state.orders:
                self._tally = SalesTally(self._state.orders)
            try:
                self._tally.count_page()
            except Exception:  # discard the tally, which may include only a part of the page
                self._tally = SalesTally(self._state.orders)
                raise
            if self._tally.complete or context.now >= until:
                return HeldReply(self._report(request.payload))
            yield WaitForStep(context.now)

    def _report(self, query: ReadSales) -> SalesReport:
        tally, sold = self._tally, self._state.totals.sold
        notable = tally.notable(query.now)
        return SalesReport(
            counted=tally.counted,
            rows=tally.ledger.length,
            orders=dict(tally.orders),
            units=tally.series.units,
            revenue=tally.series.revenue,
            series=tally.series.points(query.now // 1000, query.last_s, query.utc_offset_s),
            notable=notable,
            items={
                each: (sold(each), tally.revenue.get(each, 0)) for each in query.items + notable
            },
        )

    def _record_all(
        self, context: Context, request: Request
    ) -> Generator[Need, Any, HeldReply | None]:
        """Wait until this replica, as the leader, has received and applied the catalog's ledger.

        Return None if the caller may now read locally. Otherwise return the reply to send: a
        failure, or the leader's reply to the forwarded request.
        """
        if reply := (yield from self._lookups.catch_up(context, request)):
            return reply
        recorded = yield from self._record_known(context, request.deadline)
        return None if recorded else self._lookups.behind(context)

    def _record_known(self, context: Context, deadline: float) -> Generator[Need, Any, bool]:
        """Record the rows that this leader has received. Return whether that succeeded in time."""
        state, target = self._state, self._recorder.sequencer.reach
        self._recorder.hurry(context)
        yield from self._lookups.wait(
            context, lambda: state.watermark >= target or not context.leading, deadline
        )
        return state.watermark >= target

    def await_feed(self, context: Context, request: Request) -> Steps:
        """Serve a long poll: reply with the ledger's length once it differs from the length in the
        request, or when the requested wait is over."""
        query: AwaitFeed = request.payload
        until = min(context.now + min(query.wait_ms, MAX_WAIT_MS), request.deadline)
        self._recorder.feed_awaited(until)
        yield from self._lookups.wait(context, lambda: self._state.watermark != query.length, until)
        return HeldReply(LedgerLength(self._state.watermark))

    def _found(
        self, query: ListOrders | ListOrdersAt | ListNewest | ReadHistory | ReadFeed
    ) -> object:
        ledger = self._state.orders
        if isinstance(query, ReadFeed):
            return read_feed(ledger, query)
        book = OrderBook(ledger)
        if isinstance(query, ReadHistory):
            if (placed := book.placement(query.number)) is None:
                return OrderMissing(query.number)
            records = book.history(placed)
            return OrderHistory(tuple((order_change_of(n).state, n.stamp) for n in records))
        limit = _page_limit(query.limit)
        if isinstance(query, ListNewest):
            return OrderList(*book.newest(query.customer, query.before, limit), ledger.orders)
        if isinstance(query, ListOrdersAt):
            return self._orders_at(query, limit)
        return OrderList(*book.page(query.after, limit, query.customer), ledger.orders)

    def _orders_at(self, query: ListOrdersAt, limit: int) -> OrdersAt | CursorInvalid:
        ledger = self._state.orders
        if (at := self._position(query)) is None:
            return CursorInvalid()
        page = OrderBook(ledger, at[0]).page(query.after, limit, query.customer)
        return OrdersAt(*page, ledger.orders_at(at[0]), *at)

    def _position(self, query: ListOrdersAt | SelectOrders) -> tuple[int, str] | None:
        """The ledger position (row number, chain hash) as of which the query reads. None if the
        query names a position that this ledger does not have. A list's `next` has no hash."""
        ledger = self._state.orders
        if not query.position:
            return ledger.length, ledger.chain
        chain = ledger.chain_at(query.position)
        return (query.position, chain) if chain and query.chain in ("", chain) else None


def _page_limit(limit: int) -> int:
    return limit if 0 < limit < PAGE_ORDERS else PAGE_ORDERS
