"""The order group's rule over its log: a purchase, exactly once, over both groups (PROTOCOL 3).

The way of a purchase at the leading replica is `_purchase`, from the client's request to the reply:

1. A request id that has an order gets it again.
2. `_take`: the catalog's leader takes the stock, under the client's own request id.
3. The sale comes with the ledger (`ledger_follower.py`). It gets its place in the sequence, and its
   order is committed (`recorder.py`).
4. `_show`: everybody who waits for this request id gets the order; with `sold` as soon as the sale
   has joined the hash chain, else when the order is committed (PROTOCOL 3.2).

A retry, a new leader of the catalog and a lost message all end in the same sale, because the
request id is the same.

Invariants
- A request id has one purchase in flight and one take at a time, however many requests wait for it.
- Only the state and the catalog can say "refused". Else the reply is OutcomeUnknown, or NotLeader
  where no take was sent.
- The purchases in flight end with the leadership; a new leader knows what is in its log and in the
  ledger.
"""

from __future__ import annotations

from collections.abc import Generator, Sequence
from math import inf
from typing import Any

from emporium.contracts import shop_limits
from emporium.contracts import shop_requests as shop
from emporium.contracts._extended import released_type
from emporium.contracts.activity import ReplicaResynced
from emporium.contracts.catalog_requests import (
    SIDES,
    LedgerPart,
    LedgerRecord,
    Order,
    RequestTake,
    StockTaken,
    TakeConflict,
    TakeDecided,
    TakeFenced,
    TakeRefused,
    TakeStock,
)
from emporium.contracts.checkpoint_requests import AskCheckpoints, CheckpointReport
from emporium.contracts.failures import (
    Malformed,
    NotLeader,
    OutcomeUnknown,
    Overloaded,
    Unavailable,
)
from emporium.contracts.limits import DEADLINE, GROUP, TAKE_LIFE_MS, purchase_problem
from emporium.contracts.order_requests import (
    FindPurchase,
    OrderRecorded,
    OrdersSince,
    Purchase,
    PurchaseConflict,
    PurchaseRefused,
    ReadOrder,
)
from emporium.ledger.records import caused_by, sale_of
from emporium.ledger.sales import fingerprint
from emporium.node.node import Context
from emporium.node.pending_requests import (
    Handler,
    HeldReply,
    JoinWaiters,
    Need,
    PendingRequests,
    Steps,
    WaitForStep,
)
from emporium.order import audit_queries
from emporium.order._catalog_time import CatalogTime
from emporium.order.catalog_watch import CatalogWatch
from emporium.order.forwarding import Forwarding
from emporium.order.in_flight import (
    IN_FLIGHT_LIMIT,
    WAITERS_LIMIT,
    InFlightPurchase,
    InFlightPurchases,
)
from emporium.order.known_orders import KnownOrders
from emporium.order.ledger_follower import LedgerFollower
from emporium.order.lookups import OrderLookups
from emporium.order.recorder import SaleRecorder
from emporium.order.state_machine import OrderState
from emporium.order.state_reads import StateReads
from emporium.order.submissions import Submissions
from emporium.replication.effects import (
    Answer,
    CallReply,
    EntriesMissed,
    Event,
    Pushed,
    Request,
    Seen,
)

OPEN_LIMIT = 4_096  # requests that wait for the log, the state or another replica
RETRY_MS = 50.0  # before a take that was not decided is repeated at the same leader of the catalog
REPEAT_MS = 500.0  # before one is repeated of which nothing was heard
RECORD_PAUSE_MS = 50.0  # for which a sale waits for others, where nobody waits for its record


class OrderService:
    """`node.node.Service` of the order role."""

    def __init__(
        self, state: OrderState, *, sides: Sequence[str] = SIDES, sold: bool = False
    ) -> None:
        """`sides`: what the edition's customers may do. `sold`: a purchase is answered when it is
        sold; else when a majority of this group has recorded it, too."""
        self.state = state
        self._sides = sides
        self.watch = CatalogWatch()
        self._catalog_time = CatalogTime(self.watch)
        self._pending = PendingRequests(OPEN_LIMIT)
        self._in_flight = InFlightPurchases()
        self._takes = 0  # asked for by this process
        self._leadership: tuple[str, int] | None = None  # (group, epoch) while leading
        self._recorder = SaleRecorder(
            state,
            self._pending,
            self._show,
            self._interrupted,
            pause_ms=RECORD_PAUSE_MS if sold else 0.0,
        )
        self._orders = KnownOrders(state, self._recorder.sequencer, sold=sold)
        self._follower = LedgerFollower(
            state,
            self._pending,
            self.watch,
            self._recorder,
            self._take_what_waits,
            self._sales_observed,
        )
        self._missed_entries = (1, 0)  # the first and the last one, when this replica returned
        self._forwarding = Forwarding()
        self._lookups = OrderLookups(
            self._orders, self.watch, self._follower, self._forwarding, self._sales_observed
        )
        self._submissions = Submissions(
            *(self._pending, self._orders, self.watch, self._follower),
            next_number=self._next_number,
            leader_changed=self._look_again,
        )
        reads = StateReads(state, self._lookups, self._recorder)
        self._handlers: dict[type, Handler] = {
            shop.PlaceOrder: self._submit,
            shop.SettleOrder: self._submit,
            shop.ListOrders: reads.list_orders,
            shop.ReadFeed: reads.read_current,
            shop.AwaitFeed: reads.await_feed,
            Purchase: self._purchase,
            ReadOrder: self._lookups.read,
            OrdersSince: self._lookups.read,
            FindPurchase: self._lookups.find,
            **dict.fromkeys(audit_queries.QUERIES, self._audit),
            AskCheckpoints: self._checkpoints,
        }

    # --- node.node.Service ---

    def request(self, context: Context, request: Request) -> None:
        """Begin to work on a request."""
        self._notice_leadership(context)
        self._pending.serve(context, request, self._handlers.get(released_type(request.payload)))

    def answered(self, context: Context, answer: Answer) -> None:
        """Go on with what waits for the log or the state."""
        self._notice_leadership(context)
        self._pending.resume(context, answer.correlation_id, answer)

    def called(self, context: Context, reply: CallReply) -> None:
        """Go on with what waits for the catalog, or for the leader of this group."""
        self._notice_leadership(context)
        self._pending.resume(context, reply.correlation_id, reply.payload)

    def pushed(self, context: Context, pushed: Pushed) -> None:
        """Take sales of the catalog's ledger in, and what else came of takes."""
        self._notice_leadership(context)
        for message in pushed.messages if self._leadership is not None else ():
            if isinstance(message, LedgerPart):
                self._follower.observe(context, message)
            elif isinstance(message, TakeDecided) and not self._submissions.decided(
                context, message
            ):
                self._decided(context, message)

    def seen(self, context: Context, seen: Seen) -> None:
        """Take a heartbeat of the catalog in: perhaps a newer leader, always a newer stamp."""
        self._notice_leadership(context)
        is_newer = self.watch.observe(seen.heartbeat, context.now)
        self._catalog_time.observe(seen.heartbeat, context.now)
        if is_newer:
            self._look_again(context)

    def tick(self, context: Context) -> None:
        """Deadlines, retries, the ledger."""
        self._notice_leadership(context)
        self._pending.tick(context)
        for in_flight in self._in_flight.due(context.now):
            self._take(context, in_flight)
        self._submissions.tick(context)
        self._recorder.tick(context)
        self._follower.tick(context)

    def reported(self, context: Context, report: Event) -> None:
        """Log that this replica gets from the leader what it missed while it was away."""
        if isinstance(report, EntriesMissed):
            self._missed_entries = report.first, report.last
            context.log_activity(ReplicaResynced(str(report.leader)))

    def status(self) -> dict[str, object]:
        """Return how many orders there are, how many more are sold and not recorded yet, when a
        purchase is answered, how many orders this replica missed before its last return, and
        whether purchases are refused because the orders aren't in the catalog's ledger."""
        first, last = self._missed_entries
        orders = self.state.orders
        return {
            "sales": orders.orders,
            "ledger_rows": orders.length,
            "unrecorded_sales": self._orders.count - orders.orders,
            "answers_when_sold": self._orders.sold,
            "missed_orders": orders.orders_at(orders.visible(last))
            - orders.orders_at(orders.visible(first - 1)),
            "ledger_mismatch": bool(self._follower.mismatch),
        }

    def wake_at(self) -> float:
        """Return the next deadline, repeat, or question to the catalog."""
        return min(
            *(self._pending.wake_at(), self._in_flight.wake_at(), self._submissions.wake_at()),
            *(self._recorder.wake_at(), self._follower.wake_at()),
        )

    # --- leaderships ---

    def _notice_leadership(self, context: Context) -> None:
        """Begin and end with the leadership of this replica, before anything else in a step."""
        leadership = (context.group, context.epoch) if context.leading else None
        if leadership == self._leadership:
            return
        if self._leadership is not None:
            self._end_leadership(context)
        self._leadership = leadership
        if leadership is not None:
            self._give_up(context, list(self._in_flight.by_id.values()))
            self._recorder.start()
            self._follower.start(context)

    def _end_leadership(self, context: Context) -> None:
        """Give up all but the purchases whose order is proposed: a leader that transfers its
        leadership still commits what it has proposed."""
        self._recorder.stop()
        self._follower.stop()
        self._submissions.retry_all(context)
        proposed = self._recorder.proposed
        entries = self._in_flight.by_id.values()
        self._give_up(context, [one for one in entries if one.purchase.request_id not in proposed])

    def _give_up(self, context: Context, entries: list[InFlightPurchase]) -> None:
        for in_flight in entries:
            if in_flight.attempts == 0:
                self._finish(context, in_flight, NotLeader(context.leader, context.epoch))
            else:
                self._finish(context, in_flight, OutcomeUnknown(in_flight.purchase.request_id))

    def _interrupted(self, context: Context, sale: LedgerRecord) -> None:
        """The leadership is over, and whether the order of `sale` is committed isn't known here."""
        in_flight = self._in_flight.by_id.get(sale.request_id)
        if in_flight is not None:
            self._give_up(context, [in_flight])

    # --- a purchase ---

    def _purchase(self, context: Context, request: Request) -> Steps:
        """From a client's purchase to its order."""
        purchase: Purchase = request.payload
        problem = purchase_problem(purchase, self._sides)
        if problem is not None:
            return HeldReply(problem)
        if not context.leading or purchase.request_id in self._in_flight.by_id:
            early = yield from self._await_turn(context, purchase, request.deadline)
            if early is not None:
                self._log_order(context, early.payload)
                return early
        order = self._orders.find(purchase.request_id)
        if order is not None:
            return HeldReply(_answer_for(purchase, order, repeated=True))
        if self._follower.mismatch:
            return HeldReply(Unavailable(self._follower.mismatch))
        in_flight = self._in_flight.by_id.get(purchase.request_id)
        if in_flight is None:
            if len(self._in_flight.by_id) >= IN_FLIGHT_LIMIT:
                return HeldReply(Overloaded())
            in_flight = self._in_flight.open(purchase, request.deadline)
            self._take(context, in_flight)
        elif len(in_flight.waiters) >= WAITERS_LIMIT:
            return HeldReply(Overloaded())
        in_flight.deadline = max(in_flight.deadline, request.deadline)
        reply: HeldReply | None = yield JoinWaiters(in_flight.waiters)
        if reply is None:  # the deadline
            if not in_flight.waiters:
                self._in_flight.close(in_flight)
            return HeldReply(OutcomeUnknown(purchase.request_id))
        if not purchase.forwarded:
            self._log_order(context, reply.payload)
        return reply

    def _await_turn(
        self, context: Context, purchase: Purchase, deadline: float
    ) -> Generator[Need, Any, HeldReply | None]:
        """None once this replica leads and no different purchase with the same key is in flight.
        Only the catalog knows which of two such purchases is the conflict."""
        while True:
            reply = yield from self._forwarding.forward(context, purchase, deadline)
            other = self._in_flight.by_id.get(purchase.request_id)
            if reply or other is None or fingerprint(other.purchase) == fingerprint(purchase):
                return reply
            if other.rivals >= WAITERS_LIMIT:
                return HeldReply(Overloaded())
            other.rivals += 1
            yield WaitForStep(deadline)
            other.rivals -= 1
            if context.now >= deadline:
                return HeldReply(Unavailable("another request with this key is in progress"))

    def _submit(self, context: Context, request: Request) -> Steps:
        """Serve a cart, a confirmation or a cancellation."""
        write: shop.PlaceOrder | shop.SettleOrder = request.payload
        if problem := shop_limits.problem(write):
            return HeldReply(problem)
        reply = yield from self._forwarding.forward(context, write, request.deadline)
        return reply or (yield from self._submissions.submit(context, write, request.deadline))

    def _log_order(self, context: Context, payload: object) -> None:
        """Log a new order at the replica that took the purchase from the client."""
        if isinstance(payload, OrderRecorded) and not payload.repeated:
            context.log_activity(payload)

    # --- the take ---

    def _take(self, context: Context, in_flight: InFlightPurchase) -> None:
        """Ask the catalog for the stock, if it has registered this leader; else the purchase waits
        for `_take_what_waits`. A question or answer may be lost: then it is repeated."""
        if not self._follower.registered:
            return
        if in_flight.attempts == 0:
            in_flight.called_at = context.now
            in_flight.called_stamp = self._catalog_time.reached(context.now)
        number = self._next_number(context)
        in_flight.attempts += 1
        in_flight.first = min(in_flight.first, number)
        in_flight.newest = number
        in_flight.numbers.append(number)
        in_flight.tried = self.watch.number
        self._in_flight.repeat(in_flight, context.now + REPEAT_MS)
        take = self._take_request(context, in_flight)
        context.push("catalog", self.watch.leader, RequestTake(number, take))

    def _next_number(self, context: Context) -> int:
        self._takes += 1
        return (context.epoch << 32) + self._takes  # no earlier leadership had it

    def _decided(self, context: Context, decided: TakeDecided) -> None:
        """What came of a take: no new sale."""
        outcome = decided.outcome
        if isinstance(outcome, StockTaken):  # a sale counts, whichever take it belongs to
            self._sales_observed(context, outcome.sale)
            return
        in_flight = self._in_flight.by_id.get(decided.request_id)
        if in_flight is None or in_flight.taken or decided.number < in_flight.first:
            return  # over, or of an earlier purchase under this id
        if decided.number not in in_flight.numbers:
            return  # of a cart under the same key
        if isinstance(outcome, TakeRefused):
            self._finish(context, in_flight, PurchaseRefused(outcome.reason))
        elif isinstance(outcome, TakeConflict):
            self._finish(context, in_flight, PurchaseConflict())
        elif decided.number == in_flight.newest:  # else a newer take is under way
            self._not_taken(context, in_flight, outcome)

    def _take_request(self, context: Context, in_flight: InFlightPurchase) -> TakeStock:
        purchase = in_flight.purchase
        return TakeStock(
            item=purchase.item,
            quantity=purchase.quantity,
            side=purchase.side,
            request_id=self._request_id_for_retry(in_flight),
            order_group=context.group,
            order_epoch=context.epoch,
            deadline_stamp=self._deadline_stamp(context, in_flight),
        )

    def _request_id_for_retry(self, in_flight: InFlightPurchase) -> str:
        """Always the client's own id: it is what makes a repeated take harmless."""
        return in_flight.purchase.request_id

    def _deadline_stamp(self, context: Context, in_flight: InFlightPurchase) -> int:
        """The catalog's stamped time after which the take must not happen any more. It is made
        from the newest stamp of the catalog and a span of this replica's clock."""
        remaining = min(max(in_flight.deadline - context.now, 0.0), TAKE_LIFE_MS)
        return self.watch.stamp + int(remaining)

    def _not_taken(self, context: Context, in_flight: InFlightPurchase, outcome: object) -> None:
        """Nothing was decided: end the purchase, or repeat the take."""
        first, again = in_flight.attempts == 1, context.now + RETRY_MS
        match outcome:
            case Malformed():
                self._finish(context, in_flight, outcome)
            case Overloaded() if first:  # surely not done, and the client should slow down
                self._finish(context, in_flight, outcome)
            case TakeFenced(reason=reason, stamp=stamp):
                self.watch.observe_stamp(stamp)
                if reason == DEADLINE:
                    self._in_flight.repeat(in_flight, context.now if first else again)
                elif reason == GROUP:
                    self._in_flight.repeat(in_flight, inf)
                    self._follower.register_again()
                else:  # a newer leader of this group takes already: this leadership is over
                    self._finish(context, in_flight, OutcomeUnknown(in_flight.purchase.request_id))
            case NotLeader(leader=leader, epoch=epoch) if self.watch.hint(leader, epoch):
                self._look_again(context)
            case _:  # not the leader, unknown, overloaded
                newer = in_flight.tried < self.watch.number
                self._in_flight.repeat(in_flight, context.now if newer else again)

    def _take_what_waits(self, context: Context) -> None:
        """The catalog has registered this leader."""
        for in_flight in list(self._in_flight.by_id.values()):
            if in_flight.repeat_at == inf and not in_flight.taken:
                self._take(context, in_flight)

    def _look_again(self, context: Context) -> None:
        """The catalog has a newer leader: repeat there at once what is under way at the old one.
        An answer that still comes from the old one is used if it brings a sale."""
        self._follower.look_again(context)
        self._submissions.retry_all(context)
        for in_flight in self._in_flight.by_id.values():
            if not in_flight.taken:
                self._in_flight.repeat(in_flight, context.now)

    # --- from the sale to the reply ---

    def _sales_observed(self, context: Context, *sales: LedgerRecord) -> None:
        """Add sales of the ledger to the sequence, whichever purchases they belong to."""
        if self._leadership is None:
            return
        sequencer = self._recorder.sequencer
        reach = sequencer.reach
        for sale in sales:
            if self._contradicts_orders(sale):
                sequencer.reject(sale)
                break
            sequencer.add(sale)
            in_flight = self._in_flight.by_id.get(sale.request_id)
            if in_flight is not None and in_flight.attempts and not in_flight.taken:
                in_flight.taken, in_flight.catalog_ms = True, context.now - in_flight.called_at
                self._in_flight.repeat(in_flight, inf)
        if self._orders.sold:
            for joined in list(self._orders.unrecorded(reach)):
                self._show(context, joined)
        self._recorder.flush(context)
        if (conflict := sequencer.take_conflict()) is not None:
            self._stop_selling(context, conflict)
        elif sales and sales[0].number > sequencer.reach:
            self._follower.fetch_missing(context)

    def _contradicts_orders(self, sale: LedgerRecord) -> bool:
        """Whether a different recorded order has the sale's number or idempotency key."""
        if sale.number <= self.state.watermark:
            return self.state.orders.sale(sale.number) != sale
        return self.state.orders.find(sale.request_id) is not None

    def _stop_selling(self, context: Context, conflict: LedgerRecord) -> None:
        """Raise the ledger mismatch, and end the purchases that have no sale in the chain."""
        self._follower.contradicted(context, conflict)
        for key, in_flight in list(self._in_flight.by_id.items()):
            if self._recorder.sequencer.find(key) is None:
                unsent = Unavailable(self._follower.mismatch)
                self._finish(
                    context, in_flight, OutcomeUnknown(key) if in_flight.attempts else unsent
                )

    def _show(self, context: Context, sale: LedgerRecord, index: int = 0) -> None:
        """Reply to all who wait for the order of `sale`, which is in the state at `index`."""
        in_flight = self._in_flight.by_id.get(sale.request_id)
        if in_flight is None:
            return
        timings = (("catalog", in_flight.catalog_ms),) if in_flight.taken else ()
        self._in_flight.close(in_flight)
        # An order from before the first take may have been acknowledged, and even cancelled.
        old = not in_flight.attempts or sale.stamp < in_flight.called_stamp
        for position, waiter in enumerate(in_flight.waiters):
            answer = _answer_for(in_flight.purchase, sale, repeated=old or position > 0)
            self._pending.resume(context, waiter, HeldReply(answer, index, timings))

    def _finish(self, context: Context, in_flight: InFlightPurchase, payload: object) -> None:
        """End a purchase in flight without an order."""
        self._in_flight.close(in_flight)
        for waiter in in_flight.waiters:
            self._pending.resume(context, waiter, HeldReply(payload))

    def _checkpoints(self, context: Context, _request: Request) -> HeldReply:
        digests = self.state.checkpoints.digests(context.applied)
        return HeldReply(CheckpointReport(context.group, digests, bool(self._follower.mismatch)))

    def _audit(self, context: Context, request: Request) -> HeldReply:
        return HeldReply(audit_queries.respond(self.state, context.applied, request.payload))


def _answer_for(
    purchase: Purchase, sale: LedgerRecord, *, repeated: bool
) -> OrderRecorded | PurchaseConflict:
    if not caused_by(sale, ("take", *fingerprint(purchase))):
        return PurchaseConflict()
    order = sale_of(sale)
    return OrderRecorded(order, repeated or isinstance(order, Order))  # a cart has placed it
