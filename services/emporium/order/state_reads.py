"""Reads that depend on an order's state: orders, customer lists and the feed (PROTOCOL 6.4).

A state can change, so having the order is not enough. The leader first records every event that a
client may have been told of, and then reads its own rows.
"""

from __future__ import annotations

from typing import Final

from emporium.contracts.catalog_requests import LedgerLength
from emporium.contracts.limits import LOCAL, level_problem, text_problem
from emporium.contracts.shop_requests import AwaitFeed, ListOrders, OrderList, ReadFeed
from emporium.ledger.event_feed import read_feed
from emporium.ledger.order_book import OrderBook
from emporium.node.node import Context
from emporium.node.pending_requests import HeldReply, ReadState, Steps, unread
from emporium.order.lookups import PAGE_ORDERS, OrderLookups
from emporium.order.recorder import SaleRecorder
from emporium.order.state_machine import OrderState
from emporium.replication.effects import READY, Answer, Request

MAX_WAIT_MS: Final = 60_000


class StateReads:
    """Handles ListOrders, ReadFeed and AwaitFeed."""

    def __init__(self, state: OrderState, lookups: OrderLookups, recorder: SaleRecorder) -> None:
        self._state, self._lookups, self._recorder = state, lookups, recorder

    def list_orders(self, context: Context, request: Request) -> Steps:
        """Reply with a page of orders."""
        query: ListOrders = request.payload
        invalid_customer = text_problem("customer", query.customer) if query.customer else None
        if problem := level_problem(query.read) or invalid_customer:
            return HeldReply(problem)
        if query.read != LOCAL:
            return (yield from self.read_current(context, request))
        answer: Answer = yield ReadState(LOCAL)
        return HeldReply(self._found(query)) if answer.status == READY else unread(context, answer)

    def read_current(self, context: Context, request: Request) -> Steps:
        """Reply to ListOrders or ReadFeed linearizably."""
        state, lookups = self._state, self._lookups
        if reply := (yield from lookups.catch_up(context, request)):
            return reply
        target = self._recorder.sequencer.reach
        self._recorder.hurry(context)
        yield from lookups.wait(
            context, lambda: state.watermark >= target or not context.leading, request.deadline
        )
        if state.watermark < target:
            return lookups.behind(context)
        return HeldReply(self._found(request.payload))

    def await_feed(self, context: Context, request: Request) -> Steps:
        """Reply when this replica has recorded another event, or the wait is over."""
        query: AwaitFeed = request.payload
        until = min(context.now + min(query.wait_ms, MAX_WAIT_MS), request.deadline)
        yield from self._lookups.wait(context, lambda: self._state.watermark != query.length, until)
        return HeldReply(LedgerLength(self._state.watermark))

    def _found(self, query: ListOrders | ReadFeed) -> object:
        ledger = self._state.orders
        if isinstance(query, ReadFeed):
            return read_feed(ledger, query)
        limit = query.limit if 0 < query.limit < PAGE_ORDERS else PAGE_ORDERS
        return OrderList(*OrderBook(ledger).page(query.after, limit, query.customer), ledger.orders)
