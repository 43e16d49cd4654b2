"""Carts, confirmations and cancellations at the order leader (PROTOCOL 6.2).

The catalog decides each request, retries included, because only its log has an order's current
state. The leader resubmits until it has an outcome, and reports a state only after the event behind
it has joined its own hash chain.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from typing import Any, Final

from emporium.contracts import shop_limits
from emporium.contracts._retries import may_hide_success
from emporium.contracts.catalog_requests import Order, TakeConflict, TakeDecided, TakeFenced
from emporium.contracts.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium.contracts.limits import EPOCH, GROUP, TAKE_LIFE_MS
from emporium.contracts.order_requests import OrderMissing, PurchaseConflict
from emporium.contracts.shop_requests import (
    OrderResult,
    PlaceOrder,
    Rejection,
    SettleOrder,
    SubmitOrder,
)
from emporium.node.node import Context
from emporium.node.pending_requests import (
    CorrelationId,
    HeldReply,
    JoinWaiters,
    Need,
    PendingRequests,
    Steps,
    WaitForStep,
)
from emporium.order.catalog_watch import CatalogWatch
from emporium.order.in_flight import IN_FLIGHT_LIMIT
from emporium.order.known_orders import KnownOrders
from emporium.order.ledger_follower import RETRY_MS, LedgerFollower

RESUBMIT_MS: Final = 500.0
"""Doubles with each unanswered attempt at the same catalog leader."""
MAX_LINES_IN_FLIGHT: Final = 10 * shop_limits.MAX_LINES
"""Keeps the catalog's backlog short enough that resubmissions do not add to it."""


@dataclass(slots=True, eq=False)
class _Submission:
    request: PlaceOrder | SettleOrder
    deadline: float
    epoch: int
    numbers: list[int] = field(default_factory=list)  # of its attempts
    waiters: list[CorrelationId] = field(default_factory=list)
    retry_at: float = math.inf
    wait_ms: float = RESUBMIT_MS


class Submissions:
    """The requests in flight. `next_number` numbers attempts together with stock deductions, and
    `leader_changed` is called when a response names a newer catalog leader."""

    def __init__(
        self,
        pending: PendingRequests,
        orders: KnownOrders,
        watch: CatalogWatch,
        follower: LedgerFollower,
        *,
        next_number: Callable[[Context], int],
        leader_changed: Callable[[Context], None],
    ) -> None:
        self._pending, self._orders, self._watch, self._follower = pending, orders, watch, follower
        self._next_number, self._leader_changed = next_number, leader_changed
        self._open: dict[_Submission, None] = {}
        self._by_number: dict[int, _Submission] = {}
        self._lines = 0
        self._wake_at = math.inf

    def submit(self, context: Context, request: PlaceOrder | SettleOrder, deadline: float) -> Steps:
        """Serve a valid request at the leader."""
        order = request if isinstance(request, PlaceOrder) else self._orders.order(request.number)
        lines = len(order.lines) if isinstance(order, PlaceOrder | Order) else 1
        if len(self._open) >= IN_FLIGHT_LIMIT or self._lines + lines > MAX_LINES_IN_FLIGHT:
            return HeldReply(Overloaded())
        submission, started = _Submission(request, deadline, context.epoch), context.now
        self._open[submission] = None
        self._lines += lines
        outcome = yield from self._outcome(context, submission)
        timings = (("catalog", context.now - started),)
        if len(submission.numbers) > 1 and may_hide_success(request, outcome):
            outcome = OutcomeUnknown(request.request_id)
        elif isinstance(outcome, OrderResult):
            outcome = yield from self._joined(context, submission, outcome)
        del self._open[submission]
        self._lines -= lines
        for number in submission.numbers:
            del self._by_number[number]
        return HeldReply(outcome or self._failure(context, submission), timings=timings)

    def decided(self, context: Context, decided: TakeDecided) -> bool:
        """Handle the catalog's response. Returns whether it belongs to a request here."""
        submission = self._by_number.get(decided.number)
        if submission is None:
            return False
        outcome = decided.outcome
        match outcome:
            case OrderResult() | Rejection() | OrderMissing() | Malformed():
                self._resume(context, submission, outcome)
            case TakeConflict():
                self._resume(context, submission, PurchaseConflict())
            case Overloaded() if len(submission.numbers) == 1:
                self._resume(context, submission, outcome)
            case TakeFenced(reason=reason) if reason == EPOCH:
                self._resume(context, submission, OutcomeUnknown(decided.request_id))
            case NotLeader(leader=leader, epoch=epoch) if self._watch.hint(leader, epoch):
                self._leader_changed(context)
            case _ if decided.number == submission.numbers[-1]:
                if isinstance(outcome, TakeFenced):
                    self._watch.observe_stamp(outcome.stamp)
                    if outcome.reason == GROUP:
                        self._follower.register_again()
                self._retry(submission, context.now + RETRY_MS)
        return True

    def retry_all(self, context: Context) -> None:
        """Resubmit or fail every request in this step, because a leader has changed."""
        for submission in self._open:
            self._retry(submission, context.now)

    def tick(self, context: Context) -> None:
        """Resubmit the requests that are due."""
        if context.now < self._wake_at:
            return
        for submission in [each for each in self._open if each.retry_at <= context.now]:
            self._resume(context, submission, None)
        self._wake_at = min((each.retry_at for each in self._open), default=math.inf)

    def wake_at(self) -> float:
        """When `tick` is next needed."""
        return self._wake_at

    def _outcome(self, context: Context, submission: _Submission) -> Generator[Need, Any, object]:
        outcome = None
        while outcome is None and self._alive(context, submission):
            if not self._follower.registered:
                yield WaitForStep(submission.deadline)
                continue
            number = self._next_number(context)
            submission.numbers.append(number)
            self._by_number[number] = submission
            until = self._watch.stamp + int(min(submission.deadline - context.now, TAKE_LIFE_MS))
            message = SubmitOrder(number, submission.request, context.group, context.epoch, until)
            context.push("catalog", self._watch.leader, message)
            self._schedule(submission, context.now + submission.wait_ms)
            submission.wait_ms *= 2
            outcome = yield JoinWaiters(submission.waiters)
        return outcome

    def _joined(
        self, context: Context, submission: _Submission, result: OrderResult
    ) -> Generator[Need, Any, OrderResult | None]:
        """The result, once its event is in the chain (PROTOCOL 3.4)."""
        while self._orders.newest < result.sequence and self._alive(context, submission):
            yield WaitForStep(submission.deadline)
        event = self._orders.sale(result.sequence)
        return result if event is not None and event.chain == result.chain else None

    def _alive(self, context: Context, submission: _Submission) -> bool:
        leads = context.leading and context.epoch == submission.epoch
        return leads and context.now < submission.deadline and not self._follower.mismatch

    def _failure(self, context: Context, submission: _Submission) -> object:
        if submission.numbers:
            return OutcomeUnknown(submission.request.request_id)
        if not context.leading:
            return NotLeader(context.leader, context.epoch)
        return Unavailable(self._follower.mismatch or "the catalog cannot be reached")

    def _retry(self, submission: _Submission, when: float) -> None:
        submission.wait_ms = RESUBMIT_MS
        self._schedule(submission, when)

    def _schedule(self, submission: _Submission, when: float) -> None:
        submission.retry_at = when
        self._wake_at = min(self._wake_at, when)

    def _resume(self, context: Context, submission: _Submission, outcome: object) -> None:
        submission.retry_at = math.inf
        if submission.waiters:
            self._pending.resume(context, submission.waiters.pop(), outcome)
