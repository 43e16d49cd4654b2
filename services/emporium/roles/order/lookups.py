"""Serves reads of orders, and looks up the outcome of an idempotency key.

Any replica that has an order may return it at once. Lists, counts and "not found" come from the
leader, once it has every ledger row that a client may know of (PROTOCOL 3.2). For example, with the
setting `order.acknowledge: sold`, a purchase is acknowledged as soon as the catalog has committed
it, even if the order group has not recorded it yet. Suppose that order leader 0 acknowledges order
7 when its group has recorded 6 orders, and then dies. If a follower, or a new leader that has not
read the ledger yet, reported order 7 as missing, an acknowledged order would seem to be lost.
"""

from collections.abc import Callable, Generator
from math import inf
from typing import Any, Protocol

from emporium.core.contracts.messages.catalog_requests import (
    AskLedgerLength,
    FindOutcome,
    LedgerLength,
    LedgerRecord,
    NoOutcome,
    StockTaken,
    TakeRefused,
)
from emporium.core.contracts.messages.failures import NotLeader, Unavailable
from emporium.core.contracts.messages.order_requests import (
    FindPurchase,
    OrderFound,
    OrderMissing,
    OrderPage,
    OrdersSince,
    PurchaseFound,
    ReadOrder,
)
from emporium.core.contracts.rules.limits import LINEARIZABLE, LOCAL, level_problem, text_problem
from emporium.core.ledger.received_rows import ReceivedRow, rows_in
from emporium.core.ledger.records import order_count, places_order
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import (
    CallReplica,
    HeldReply,
    Need,
    ReadState,
    Steps,
    WaitForStep,
    not_leader,
    unread,
)
from emporium.core.replication.effects import READY, Answer, Request
from emporium.roles.order.catalog_watch import CatalogWatch
from emporium.roles.order.forwarding import Forwarding
from emporium.roles.order.known_orders import KnownOrders

RECORDED, REFUSED, UNKNOWN = "recorded", "refused", "unknown"
PAGE_ORDERS = 256
WAITING_LIMIT = 1_024  # the maximum number of requests that wait in `OrderLookups.wait`
RETRY_MS = 50.0  # the pause before retrying a request to the catalog

Waiting = Generator[Need, Any, bool]


class Registration(Protocol):
    """The state of `LedgerFollower` that reads depend on: whether the catalog has accepted
    (registered) this replica as the order leader, and why their ledgers differ, if they do."""

    registered: bool
    mismatch: str


class OrderLookups:
    """Handles ReadOrder, OrdersSince and FindPurchase. `sale_observed` receives each ledger row
    that the catalog returns, as a (record, text) pair."""

    def __init__(
        self,
        orders: KnownOrders,
        watch: CatalogWatch,
        registration: Registration,
        forwarding: Forwarding,
        sale_observed: Callable[[Context, ReceivedRow], None],
    ) -> None:
        self._orders = orders
        self._watch = watch
        self._registration = registration
        self._forwarding = forwarding
        self._sale_observed = sale_observed
        self._waiting = 0

    def read(self, context: Context, request: Request) -> HeldReply | Steps:
        """Reply to ReadOrder or OrdersSince."""
        query: ReadOrder | OrdersSince = request.payload
        problem = level_problem(query.read)
        if problem is not None:
            return HeldReply(problem)
        if isinstance(query, ReadOrder) and isinstance(found := self._found(query), OrderFound):
            return HeldReply(found)
        return (
            self._read_here(context, query)
            if query.read == LOCAL
            else self._read_all(context, request)
        )

    def _found(self, query: ReadOrder | OrdersSince) -> OrderFound | OrderMissing | OrderPage:
        if isinstance(query, OrdersSince):
            orders = self._orders.after(query.after, PAGE_ORDERS)
            return OrderPage(orders, self._orders.count)
        sale = self._orders.order(query.number)
        return OrderMissing(query.number) if sale is None else OrderFound(sale)

    def _read_here(self, context: Context, query: ReadOrder | OrdersSince) -> Steps:
        """Reply from the local state, which may be stale."""
        answer: Answer = yield ReadState(LOCAL)
        if answer.status != READY:
            return unread(context, answer)
        return HeldReply(self._found(query))

    def _read_all(self, context: Context, request: Request) -> Steps:
        """Reply once the leader has every ledger row that a client may know of."""
        reply = yield from self.catch_up(context, request)
        return reply or HeldReply(self._found(request.payload))

    def catch_up(
        self, context: Context, request: Request
    ) -> Generator[Need, Any, HeldReply | None]:
        """Prepare a linearizable read.

        Return None once this replica is the leader and has the whole ledger, so that the caller can
        read locally. Otherwise return the reply to send: a failure, or the leader's reply to the
        forwarded request.
        """
        query = request.payload
        if not context.leading:
            forwarded = yield from self._forwarding.forward(context, query, request.deadline)
            if forwarded is not None:
                return forwarded
        if not (yield from self._reach_ledger(context, request.deadline)):
            return self.behind(context)
        return None

    # --- the ledger ---

    def _reach_ledger(self, context: Context, deadline: float) -> Waiting:
        """Catch up with the catalog's ledger, and return whether that succeeded in time.

        Wait until the catalog has accepted this replica as the order leader, ask it for the
        ledger's length, and wait until that many rows have arrived.
        """
        orders, registration = self._orders, self._registration

        def registered() -> bool:
            return registration.registered or bool(registration.mismatch) or not context.leading

        yield from self.wait(context, registered, deadline)
        if not registration.registered:
            return False
        length = yield from self._ledger_length(context, deadline)
        yield from self.wait(
            context, lambda: orders.newest >= length or not context.leading, deadline
        )
        return context.leading and orders.newest >= length

    def _ledger_length(self, context: Context, deadline: float) -> Generator[Need, Any, float]:
        """Request the ledger's current length. Return infinity if no response arrives in time."""
        while context.leading and context.now < deadline:
            answer = yield CallReplica("catalog", self._watch.leader, AskLedgerLength())
            if isinstance(answer, LedgerLength):
                return answer.length
            newer = isinstance(answer, NotLeader) and self._watch.hint(answer.leader, answer.epoch)
            again = min(context.now + (0.0 if newer else RETRY_MS), deadline)
            while context.now < again:
                yield WaitForStep(again)
        return inf

    def wait(
        self, context: Context, condition: Callable[[], bool], deadline: float
    ) -> Generator[Need, Any]:
        """Suspend the request until `condition` holds or the deadline passes. Return at once if
        `WAITING_LIMIT` requests are already waiting."""
        if self._waiting < WAITING_LIMIT:
            self._waiting += 1
            while not condition() and context.now < deadline:
                yield WaitForStep(deadline)
            self._waiting -= 1

    def behind(self, context: Context) -> HeldReply:
        """The error reply for a read when this replica could not catch up with the ledger."""
        if not context.leading:
            return not_leader(context)
        reason = self._registration.mismatch or "the catalog's ledger can't be read now"
        return HeldReply(Unavailable(reason))

    # --- idempotency keys ---

    def find(self, context: Context, request: Request) -> HeldReply | Steps:
        """Reply to FindPurchase from the local orders, or ask the catalog if they lack the key."""
        query: FindPurchase = request.payload
        problem = text_problem("request_id", query.request_id)
        if problem is not None:
            return HeldReply(problem)
        row = self._orders.find(query.request_id)
        return self._find(context, request) if row is None else _recorded(row)

    def _find(self, context: Context, request: Request) -> Steps:
        request_id = request.payload.request_id
        answer: Answer = yield ReadState(LINEARIZABLE)
        if answer.status != READY:
            return unread(context, answer)
        row, outcome = self._orders.find(request_id), None
        if row is None and self._watch.leader >= 0:
            outcome = yield CallReplica("catalog", self._watch.leader, FindOutcome(request_id))
        match outcome:
            case TakeRefused(reason=reason):
                return HeldReply(PurchaseFound(REFUSED, 0, reason))
            case NoOutcome():
                return HeldReply(PurchaseFound(UNKNOWN, 0, ""))
            case StockTaken():
                return (yield from self._order_of(context, rows_in(outcome)[0], request.deadline))
        # If the catalog did not respond, fail instead of reporting the key as unknown. The order
        # may exist there, and a client may already have seen it.
        return _recorded(row) if row else HeldReply(Unavailable("the catalog can't be asked now"))

    def _order_of(self, context: Context, row: ReceivedRow, deadline: float) -> Steps:
        """Reply with the order in a ledger row from the catalog, once this replica has all earlier
        rows and has verified the row's chain hash."""
        orders, registration, record = self._orders, self._registration, row[0]
        self._sale_observed(context, row)
        yield from self.wait(
            context, lambda: orders.newest >= record.number or bool(registration.mismatch), deadline
        )
        order = orders.find(record.request_id)
        if order is None:
            reason = registration.mismatch or "the sale has not been recorded as an order"
            return HeldReply(Unavailable(reason))
        return _recorded(order)


def _recorded(row: LedgerRecord) -> HeldReply:
    if not places_order(row):  # the key belongs to a batch of item changes, not to an order
        return HeldReply(PurchaseFound(UNKNOWN, 0, ""))
    return HeldReply(PurchaseFound(RECORDED, order_count(row), ""))
