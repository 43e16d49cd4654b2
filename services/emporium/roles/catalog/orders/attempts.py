"""Serves the order leader's attempts at the catalog's leader (PROTOCOL 3.1).

An attempt is a batch of writes. The leader admits each write by its size, and commits them
together. Only `apply` decides them, and recognizes retries.
"""

from collections import Counter
from collections.abc import Callable, Generator, Sequence
from functools import lru_cache
from typing import Any, Final

from emporium.contracts.activity import StockChecked
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.batches import SendAlone, SubmitBatch
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    RequestTake,
    StockTaken,
    TakeConflict,
    TakeDecided,
    TakeFenced,
    TakeStock,
)
from emporium.core.contracts.messages.failures import OutcomeUnknown, Overloaded
from emporium.core.contracts.messages.ledger_rows import ROWS_LEVEL, RowTaken
from emporium.core.contracts.messages.order_requests import OrderMissing, Purchase
from emporium.core.contracts.rules import limits, shop_limits
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.contracts.rules.shop_limits import SMALL_LINES
from emporium.core.ledger.decisions import decided_of
from emporium.core.node.bugs import prefetch_safely
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import (
    Background,
    Need,
    PendingRequests,
    ReadState,
    failure_of,
    not_leader,
    unread,
)
from emporium.core.replication import effects as fx
from emporium.roles.catalog.idempotency.rejection_limits import RejectionLimits
from emporium.roles.catalog.orders import late_payments
from emporium.roles.catalog.orders.order_batcher import OrderBatcher, OrderRequest, Queued
from emporium.roles.catalog.state_machine import CatalogState

LEAST_WAIT_MS: Final = 1_000.0  # the minimum wait for an outcome, even if the attempt has expired
MAX_USED_LINES: Final = 4_096
"""The limit of `Queued.used_lines` in flight. The order group cannot limit these lines, because it
does not know the items' `uses`."""

Attempt = SubmitBatch | RequestTake | shop.SubmitOrder
"""An order leader of 0.8.0 sends single writes."""
_stock_checked = lru_cache(1_024)(StockChecked)


class Attempts:
    """`sides` tells whether customers may buy, or also sell. `max_open` limits the writes in
    flight, and `stamp` returns the current log time."""

    def __init__(
        self,
        state: CatalogState,
        pending: PendingRequests,
        batcher: OrderBatcher,
        rejections: RejectionLimits,
        *,
        sides: Sequence[str],
        max_open: int,
        stamp: Callable[[Context], int],
    ) -> None:
        self._state, self._pending, self._batcher = state, pending, batcher
        self._rejections, self._stamp = rejections, stamp
        self._sides, self._max_open = sides, max_open
        self.settled: Counter[str] = Counter()  # confirmations and cancellations, by result
        # The number and the deadline of the newest attempt, by order group and replica.
        self._newest: dict[tuple[str, int], tuple[int, int]] = {}

    def start(self, context: Context, pushed: fx.Pushed, attempt: Attempt) -> int:
        """Start an attempt, unless the network has duplicated it. Returns the number of writes.

        A duplicate repeats an attempt number, whereas a real retry has a higher number. If both
        duplicates were served, one could be rejected as overloaded while the other sells, and the
        client would get a definite failure for a sale.

        A leader whose disks were rolled back can repeat its epoch, and so its numbers. Its attempts
        are recognized by a deadline that no earlier attempt of the former process can have."""
        fence = attempt.take if isinstance(attempt, RequestTake) else attempt
        sender = (fence.order_group, pushed.replica)
        newest, until = self._newest.get(sender, (0, 0))
        if attempt.number <= newest and fence.deadline_stamp <= until + limits.TAKE_LIFE_MS:
            return 0
        self._newest[sender] = attempt.number, fence.deadline_stamp
        remaining_ms = min(fence.deadline_stamp - self._stamp(context), limits.TAKE_LIFE_MS)
        # An attempt past its deadline is committed too. `apply` then rejects it with `TakeFenced`,
        # which tells its sender the current log time.
        deadline = context.now + max(remaining_ms, LEAST_WAIT_MS)
        requests = _requests_of(fence) if isinstance(fence, SubmitBatch) else [fence]
        self._pending.run(context, self._serve(context, pushed, attempt, requests), deadline)
        return len(requests)

    def _serve(
        self, context: Context, pushed: fx.Pushed, attempt: Attempt, requests: list[OrderRequest]
    ) -> Background:
        key = "" if isinstance(attempt, SubmitBatch) else _asked(requests[0]).request_id
        response = yield from self._decide(context, requests, key)
        index = self._revealed(context) if isinstance(response, (list, TakeFenced)) else 0
        if isinstance(response, list):
            if isinstance(attempt, SubmitBatch):
                response = decided_of(response)
            elif type(response[0]) is StockTaken:
                return  # the sender finds its sale in the ledger stream
            else:
                response = with_row(self._state, response[0])
        context.push(pushed.role, pushed.replica, TakeDecided(attempt.number, key, response), index)

    def _revealed(self, context: Context) -> int:
        """The log index that must be visible before results are sent (PROTOCOL 4.3)."""
        return context.applied

    def _decide(
        self, context: Context, requests: list[OrderRequest], key: str
    ) -> Generator[Need, Any, object]:
        """Return a list with the result of each request, or the failure of all of them."""
        if not context.leading:
            return not_leader(context).payload
        if self._pending.full:
            return Overloaded()
        prefetch_safely(self._state.prefetch, [_asked(each) for each in requests])
        queued, results = Queued(), []
        for request in requests:
            try:
                results.append(self._admit(context, request, queued, alone=not requests[1:]))
            except Exception as error:  # noqa: BLE001 (reported or raised)
                results.append(self._pending.failed(context, error).payload)
        if not queued.requests:
            is_read = self._pending.rejection or any(
                isinstance(each, OrderMissing) for each in results
            )
            return (is_read and (yield from _unconfirmed(context))) or results
        answer = yield from self._batcher.commit(queued)
        if not isinstance(answer.fact, tuple):
            return failure_of(context, answer, key)
        applied = map(self._reported, queued.requests, answer.fact, strict=True)
        results = [result or next(applied) for result in results]
        # If a write is fenced, the sender repeats the whole batch or reports it as unknown.
        return next((each for each in results if type(each) is TakeFenced), results)

    def _admit(
        self, context: Context, request: OrderRequest, queued: Queued, *, alone: bool
    ) -> object | None:
        """Add a request to `queued`, or return why it stays out of the log."""
        state, batcher, asked = self._state, self._batcher, _asked(request)
        is_plain = type(asked) is TakeStock
        if is_plain:
            problem = limits.purchase_problem(asked, self._sides)
        else:
            problem = shop_limits.problem(asked)
        if problem:
            return problem
        if stop := self._pending.rejection:
            # Retries get their stored outcomes. The ledger may lack the order that a confirmation
            # or cancellation names (see `SalesStop`).
            is_new = not isinstance(asked, shop.SettleOrder)
            return (is_new and late_payments.stored_outcome(state, asked)) or stop
        lines, used_lines = state.ordering.lines_of(asked)
        if not lines:  # guesses of an order's key do not reach the log (PROTOCOL 6.3)
            return OrderMissing(asked.number)
        fits = not queued.requests or queued.lines + lines + used_lines <= batcher.max_lines
        if not alone and (lines > SMALL_LINES or not fits):
            return SendAlone()
        if (
            asked.min_level > state.level
            or batcher.open + len(queued.requests) >= self._max_open
            or batcher.used_lines + queued.used_lines + used_lines > MAX_USED_LINES
        ):
            return Overloaded()
        if full := self._rejections.without_room(asked, context):
            return full
        if is_plain and asked.side == BUY and state.known(asked) is None:
            context.log_activity(_stock_checked(asked.item))
        queued.requests.append(request)
        queued.lines += lines + used_lines
        queued.used_lines += used_lines
        return None

    def _reported(self, request: OrderRequest, result: object) -> object:
        """Count the result of `apply`, and return what the sender gets."""
        if isinstance(result, StockTaken):
            return result
        asked = _asked(request)
        if isinstance(result, shop.OrderResult):
            if isinstance(asked, shop.SettleOrder) and not result.repeated:
                self.settled[result.order.state] += 1
            return result
        self._rejections.observe(result)
        if isinstance(result, (shop.Rejection, TakeConflict)) and order_attributes(asked).replaces:
            # This attempt, or another with its key, may have been logged as a stand-in.
            stored = late_payments.stored_outcome(self._state, asked)
            return stored or OutcomeUnknown(asked.request_id)
        return result


def _unconfirmed(context: Context) -> Generator[Need, Any, object]:
    """Confirm that this replica leads, as a commit would. Returns the failure, if any."""
    epoch = context.epoch
    answer: fx.Answer = yield ReadState(limits.LINEARIZABLE)
    if answer.status != fx.READY:
        return unread(context, answer).payload
    return None if context.leading and context.epoch == epoch else not_leader(context).payload


def with_row(state: CatalogState, result: object) -> object:
    """Add the stored text of a sale's ledger row, where the feature level has that message."""
    if not isinstance(result, StockTaken):
        return result
    if state.level < ROWS_LEVEL:
        return StockTaken(result.sale)
    return RowTaken(result.sale, state.rows.text(result.sale.number))


def _requests_of(attempt: SubmitBatch) -> list[OrderRequest]:
    fence = (attempt.order_group, attempt.order_epoch, attempt.deadline_stamp)
    return [
        TakeStock(each.item, each.quantity, each.side, each.request_id, *fence)
        if isinstance(each, Purchase)
        else shop.SubmitOrder(attempt.number, each, *fence)
        for each in attempt.writes
    ]


def _asked(request: OrderRequest) -> Any:
    return request if isinstance(request, TakeStock) else request.request
