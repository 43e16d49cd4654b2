"""Submits the order leader's writes to the catalog, and retries each until it has an outcome.

Purchases, carts, confirmations and cancellations all go this way (PROTOCOL 3.1 and 6.2):

1. A new order waits for earlier requests with its idempotency key.
2. The request is sent, and resent with the same key if it is lost or outdated, or after a failover.
3. The catalog's response ends the attempts. A plain purchase is answered by its ledger row.
4. The reply waits until this replica has verified the order's ledger row against its hash chain.

An order is *large* if it has more than `SMALL_LINES` lines (`node/shares.py`).

A new leader sends nothing until the catalog has accepted (registered) it as the order leader. A
failure is definite only if no attempt can have had an effect. Otherwise it is OutcomeUnknown.
"""

import math
from collections.abc import Callable, Iterable
from operator import attrgetter
from typing import Final

from msgspec import Struct, field

from emporium.core.contracts.messages.bugs import REQUEST_FAILED
from emporium.core.contracts.messages.catalog_requests import (
    LedgerRecord,
    TakeConflict,
    TakeDecided,
    TakeFenced,
    TakeRefused,
)
from emporium.core.contracts.messages.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium.core.contracts.messages.missing_orders import ORDERS_MISSING
from emporium.core.contracts.messages.order_requests import (
    OrderMissing,
    Purchase,
    PurchaseConflict,
)
from emporium.core.contracts.messages.shop_requests import (
    OrderResult,
    PlaceOrder,
    Rejection,
    SettleOrder,
    SubmitOrder,
)
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.limits import DEADLINE, EPOCH, GROUP, TAKE_LIFE_MS
from emporium.core.contracts.rules.plain_purchases import relayed
from emporium.core.contracts.rules.retries import may_hide_success
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import (
    CorrelationId,
    HeldReply,
    JoinWaiters,
    PendingRequests,
    Steps,
)
from emporium.roles.order import purchases
from emporium.roles.order.catalog_watch import CatalogWatch
from emporium.roles.order.known_orders import KnownOrders
from emporium.roles.order.ledger_follower import RETRY_MS, LedgerFollower

RESUBMIT_MS: Final = 500.0
"""The wait before a write is resent. For a large order it is 1 ms longer per line, and doubles with
each unanswered attempt at the same leader."""
MAX_LINES_IN_FLIGHT: Final = 10 * shop_limits.MAX_LINES
"""The limit on the total lines of queued large orders."""
_MAX_OPEN: Final = 1_024
_MAX_QUEUED: Final = 64  # the maximum number of requests that wait for the same idempotency key

_FINAL: Final = (REQUEST_FAILED, ORDERS_MISSING)  # another attempt would fail in the same way

_Write = Purchase | PlaceOrder | SettleOrder


class _Submission(Struct, eq=False):
    request: _Write
    deadline: float
    epoch: int
    lines: int  # the number of lines of a large order; 0 for a small order
    wait_ms: float  # how long to wait for a response to the next attempt
    uncertain: bool = False  # an earlier request with its key has an unknown outcome
    numbers: list[int] = field(default_factory=list)  # the numbers that identify its attempts
    sent_at: float = 0.0  # when the first attempt was sent
    sent_stamp: float = math.inf  # a lower bound of the log time at the first attempt
    outcome: object = None
    row: int = 0  # the number of the ledger row that records the outcome; 0 if there is none
    chain: str = ""  # that row's hash
    decided_at: float = 0.0
    waiters: list[CorrelationId] = field(default_factory=list)  # the request's suspended handler
    queued: list[CorrelationId] = field(default_factory=list)
    retry_at: float = math.inf


class Submissions:
    """Tracks the writes that the order leader has accepted and not yet answered.

    `next_number` numbers the attempts, and `leader_changed` is called when a response names a newer
    catalog leader. `committing` tells whether a ledger row has been proposed to the order group's
    log and awaits the result, and `cluster_time` is a lower bound of the catalog's log time.
    """

    def __init__(
        self,
        pending: PendingRequests,
        orders: KnownOrders,
        watch: CatalogWatch,
        follower: LedgerFollower,
        *,
        next_number: Callable[[Context], int],
        leader_changed: Callable[[Context], None],
        committing: Callable[[int], bool],
        cluster_time: Callable[[float], int],
    ) -> None:
        self._pending, self._orders, self._watch = pending, orders, watch
        self._ledger_follower = follower
        self._next_number, self._leader_changed = next_number, leader_changed
        self._committing, self._cluster_time = committing, cluster_time
        self._open: dict[_Submission, None] = {}
        self._by_key: dict[str, _Submission] = {}  # requests for new orders, by idempotency key
        self._by_number: dict[int, _Submission] = {}
        self._unregistered: dict[_Submission, None] = {}  # waiting for this leader to register
        self._awaiting_row: dict[_Submission, None] = {}
        self._checked_row = 0  # the newest row when `_awaiting_row` was last scanned
        self._wake_at = math.inf

    def submit(self, context: Context, request: _Write, deadline: float, lines: int = 0) -> Steps:
        """Submit a validated write to the catalog, and return the reply for the client. `lines` is
        the number of lines of a large order, and 0 for a small order."""
        submission = _Submission(request, deadline, context.epoch, lines, RESUBMIT_MS + lines)
        key = request.request_id
        # Only new orders wait for earlier requests with the same key. The key of a confirmation or
        # cancellation is used only in error responses.
        is_new = not isinstance(request, SettleOrder)
        while is_new and (earlier := self._by_key.get(key)):
            if len(earlier.queued) >= _MAX_QUEUED:
                return HeldReply(Overloaded())
            ended = yield JoinWaiters(earlier.queued)
            if ended is None:
                return HeldReply(OutcomeUnknown(key))
            # The earlier request may still have placed the order, so this request can no longer
            # report a definite failure.
            if isinstance(ended, OutcomeUnknown):
                submission.uncertain = True
                submission.sent_stamp = min(submission.sent_stamp, earlier.sent_stamp)
        if isinstance(request, Purchase) and (row := self._orders.find(key)):
            return HeldReply(purchases.response(request, row))
        if len(self._open) >= _MAX_OPEN:
            return HeldReply(OutcomeUnknown(key) if submission.uncertain else Overloaded())
        self._pending.changed = True
        self._open[submission] = None
        if is_new:
            self._by_key[key] = submission
        if self._proceed(context, submission):
            yield JoinWaiters(submission.waiters)
        del self._open[submission]
        self._unregistered.pop(submission, None)
        self._awaiting_row.pop(submission, None)
        for number in submission.numbers:
            del self._by_number[number]
        response = self._response(submission)
        took = (("catalog", submission.decided_at - submission.sent_at),)
        timings = took if response and submission.numbers else ()
        response = response or self._failure(context, submission)
        if is_new:
            del self._by_key[key]
            for waiter in submission.queued:
                self._pending.resume(context, waiter, response)
        return HeldReply(response, 0, timings)

    def decided(self, context: Context, decided: TakeDecided) -> bool:
        """Handle the catalog's response to an attempt. Return whether the attempt is known."""
        outcome, submission = decided.outcome, self._by_number.get(decided.number)
        if submission is None or submission.outcome is not None:
            return submission is not None
        match outcome:
            case OrderResult():
                if len(submission.numbers) > 1 and may_hide_success(submission.request, outcome):
                    self._decide(context, submission, OutcomeUnknown(submission.request.request_id))
                else:
                    self._decide(context, submission, outcome, outcome.sequence, outcome.chain)
            case Rejection() | OrderMissing() | Malformed():
                self._decide(context, submission, outcome)
            case TakeRefused():
                self._decide(context, submission, relayed(outcome))
            case TakeConflict():
                self._decide(context, submission, PurchaseConflict())
            case Overloaded() if self._only_attempt(submission):
                self._decide(context, submission, outcome)
            case Unavailable() if outcome in _FINAL and self._only_attempt(submission):
                self._decide(context, submission, outcome)
            case TakeFenced(reason=reason) if reason == EPOCH:
                self._decide(context, submission, OutcomeUnknown(decided.request_id))
            case NotLeader(leader=leader, epoch=epoch) if self._watch.hint(leader, epoch):
                self._leader_changed(context)
            case _ if decided.number == submission.numbers[-1]:
                self._retry(submission, context.now + self._pause_ms(submission, outcome))
        return True

    def rows_seen(self, context: Context, rows: Iterable[LedgerRecord]) -> None:
        """For each ledger row, complete the pending plain purchase that has the row's idempotency
        key, whichever attempt created the row."""
        for row in rows:
            submission = self._by_key.get(row.request_id)
            if submission and submission.outcome is None and type(submission.request) is Purchase:
                self._decide(context, submission, row, row.number, row.chain)

    def retry_all(self, context: Context) -> None:
        """Resubmit or fail every request at the next `tick`, because a leader has changed."""
        for submission in self._open:
            self._retry(submission, context.now)

    def tick(self, context: Context) -> None:
        """Resume the requests that can continue: this leader is now registered, their ledger row
        has arrived, or their retry is due."""
        if self._unregistered and (
            self._ledger_follower.registered or self._ledger_follower.mismatch
        ):
            unsent, self._unregistered = self._unregistered, {}
            for submission in unsent:
                self._resume(context, submission)
        if self._awaiting_row and (newest := self._orders.newest) != self._checked_row:
            self._checked_row = newest
            joined = [each for each in self._awaiting_row if each.row <= newest]
            for submission in sorted(joined, key=attrgetter("row")):
                self._resume(context, submission)
        if context.now >= self._wake_at:
            for submission in [each for each in self._open if each.retry_at <= context.now]:
                self._resume(context, submission)
            self._wake_at = min((each.retry_at for each in self._open), default=math.inf)

    def wake_at(self) -> float:
        """When `tick` is next needed."""
        return self._wake_at

    def _proceed(self, context: Context, submission: _Submission) -> bool:
        """Send an attempt, or make the request wait for the registration or for its ledger row.
        Return False if the request has finished or failed, so that its reply can be built."""
        if submission.outcome is not None:
            return self._orders.newest < submission.row and self._await_row(context, submission)
        if not self._alive(context, submission):
            return False
        if self._ledger_follower.registered:
            self._attempt(context, submission)
        else:
            self._unregistered[submission] = None
        return True

    def _await_row(self, context: Context, submission: _Submission) -> bool:
        """Make the request wait for its ledger row, and return whether the wait can still succeed.

        It can succeed even during a leadership transfer if the row was already proposed, because
        the leader commits its proposals before it hands over.
        """
        self._awaiting_row[submission], self._checked_row = None, 0
        return self._alive(context, submission) or self._committing(submission.row)

    def _response(self, submission: _Submission) -> object:
        """Build the response for the client. Return None if the catalog's outcome is unknown, or if
        its ledger row has not been verified (PROTOCOL 3.4)."""
        if not submission.row:
            return submission.outcome
        row = self._orders.sale(submission.row)
        if row is None or row.chain != submission.chain:
            return None
        if not isinstance(submission.request, Purchase):
            return submission.outcome
        sent = submission.sent_stamp + self._orders.clock_shift(row.number)
        return purchases.response(submission.request, row, sent)

    def _attempt(self, context: Context, submission: _Submission) -> None:
        now, epoch = context.now, submission.epoch
        if not submission.numbers:
            submission.sent_at = now
            submission.sent_stamp = min(submission.sent_stamp, self._cluster_time(now))
        number = self._next_number(context)
        submission.numbers.append(number)
        self._by_number[number] = submission
        until = self._watch.stamp + int(min(submission.deadline - now, TAKE_LIFE_MS))
        request = self._resent(submission)
        message: object
        if isinstance(request, Purchase):
            message = purchases.attempt(number, request, context.group, epoch, until)
        else:
            message = SubmitOrder(number, request, context.group, epoch, until)
        context.push("catalog", self._watch.leader, message)
        self._schedule(submission, now + submission.wait_ms)
        if submission.lines:
            submission.wait_ms *= 2

    def _resent(self, submission: _Submission) -> _Write:
        """Return the request to send in each attempt. It is the client's unchanged request, whose
        idempotency key makes a retry harmless."""
        return submission.request

    def _only_attempt(self, submission: _Submission) -> bool:
        return len(submission.numbers) == 1 and not submission.uncertain

    def _pause_ms(self, submission: _Submission, outcome: object) -> float:
        """Handle an inconclusive response, and return the time until the next attempt."""
        if not isinstance(outcome, TakeFenced):
            return RETRY_MS
        self._watch.observe_stamp(outcome.stamp)
        if outcome.reason == GROUP:
            self._ledger_follower.register_again()
        return RETRY_MS if outcome.reason == DEADLINE and submission.numbers[1:] else 0.0

    def _alive(self, context: Context, submission: _Submission) -> bool:
        leads = context.leading and context.epoch == submission.epoch
        return leads and context.now < submission.deadline and not self._ledger_follower.mismatch

    def _failure(self, context: Context, submission: _Submission) -> object:
        if submission.numbers or submission.uncertain or submission.outcome:
            return OutcomeUnknown(submission.request.request_id)
        if not context.leading:
            return NotLeader(context.leader, context.epoch)
        return Unavailable(self._ledger_follower.mismatch or "the catalog cannot be reached")

    def _retry(self, submission: _Submission, when: float) -> None:
        submission.wait_ms = RESUBMIT_MS + submission.lines
        self._schedule(submission, when)

    def _schedule(self, submission: _Submission, when: float) -> None:
        submission.retry_at = when
        self._wake_at = min(self._wake_at, when)

    def _decide(
        self,
        context: Context,
        submission: _Submission,
        outcome: object,
        row: int = 0,
        chain: str = "",
    ) -> None:
        submission.outcome, submission.decided_at = outcome, context.now
        submission.row, submission.chain = row, chain
        self._resume(context, submission)

    def _resume(self, context: Context, submission: _Submission) -> None:
        """Advance a submission. Its suspended `submit` call is resumed only when the submission has
        ended, to build the reply."""
        submission.retry_at = math.inf
        if submission.waiters and not self._proceed(context, submission):
            self._pending.resume(context, submission.waiters.pop(), None)
