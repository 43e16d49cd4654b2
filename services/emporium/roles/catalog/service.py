"""Handles the catalog's requests, and decides when to respond.

- The leader proposes orders, item changes and registrations of the order group, and `apply` decides
  them. A retry of a decided idempotency key gets the stored outcome without a new log entry.
- A response is held until its log index is visible, which means that no cache can still serve older
  data (PROTOCOL 4.3). Ledger rows are streamed only up to that index.
- Every replica serves reads, at the requested read level.

In identifiers, a "take" is the stock deduction of a plain purchase. A "stamp" is a log time: the
never-decreasing timestamp of log entries, which the leader reads from `context.clock`. Adding
`clock_shift`, the offset from clock resets, gives the cluster time.
"""

import math
from collections import Counter
from collections.abc import Callable, Generator, Sequence
from functools import lru_cache, partial
from itertools import chain
from typing import Any, cast

from msgspec import Struct

from emporium.contracts.activity import ReplicaResynced, StockChecked
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.archive import ReadRows, StoreInfo
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    SIDES,
    AskLedgerLength,
    Change,
    ChangeItem,
    FindOutcome,
    FollowLedger,
    ForwardChange,
    ItemFound,
    ItemList,
    ItemMissing,
    LedgerLength,
    NoOutcome,
    QueryItem,
    QueryTopic,
    Register,
    RegisterOrders,
    RequestTake,
    StockTaken,
    Take,
    TakeConflict,
    TakeDecided,
    TakeStock,
)
from emporium.core.contracts.messages.checkpoint_requests import AskCheckpoints, CheckpointReport
from emporium.core.contracts.messages.clock import ResetClock
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EXPIRED
from emporium.core.contracts.messages.failures import (
    RETRY_AFTER_MS,
    Malformed,
    OutcomeUnknown,
    Overloaded,
)
from emporium.core.contracts.messages.housekeeping import LimitRejections
from emporium.core.contracts.messages.ledger_rows import ROWS_LEVEL, RowTaken
from emporium.core.contracts.messages.level_preparation import CountProgress, PrepareCount
from emporium.core.contracts.messages.missing_orders import ResumeSales
from emporium.core.contracts.messages.offers import ReadOffers, offers_of
from emporium.core.contracts.messages.reports import (
    FindCurrentSales,
    ListUsers,
    ReadFigures,
    ReadOccupancy,
)
from emporium.core.contracts.rules import limits, shop_limits
from emporium.core.contracts.rules.extended import order_attributes, released_type
from emporium.core.contracts.rules.limits import LINEARIZABLE, TAKE_LIFE_MS
from emporium.core.contracts.rules.plain_purchases import as_cart
from emporium.core.node.bugs import prefetch_safely
from emporium.core.node.node import Context, HasReaders
from emporium.core.node.pending_requests import (
    Background,
    CallReplica,
    CommitCommand,
    Handler,
    HeldReply,
    Need,
    PendingRequests,
    ReadState,
    Steps,
    WaitForStep,
    not_leader,
    unread,
)
from emporium.core.node.shares import SMALL_LINES, Shares
from emporium.core.replication import effects as fx
from emporium.core.replication import wire
from emporium.core.replication.effects import Answer, CallReply, Event, Pushed, Request, Seen
from emporium.core.replication.snapshots.proofs import RowProof
from emporium.roles.catalog.idempotency import overflow
from emporium.roles.catalog.idempotency.fingerprints import KeyedRequest
from emporium.roles.catalog.idempotency.refusals import COST_BYTES
from emporium.roles.catalog.items.cache_keys import merged
from emporium.roles.catalog.items.figures import figures_of
from emporium.roles.catalog.items.item import Item
from emporium.roles.catalog.items.pending_edits import PendingEdits
from emporium.roles.catalog.items.restocker import Restocker, RestockPlan
from emporium.roles.catalog.orders import late_payments
from emporium.roles.catalog.orders.expirer import Expirer
from emporium.roles.catalog.orders.order_batcher import OrderBatcher
from emporium.roles.catalog.orders.queued_order import QueuedOrder
from emporium.roles.catalog.replica import audit_queries
from emporium.roles.catalog.replica.archive_feed import ArchiveFeed
from emporium.roles.catalog.replica.clock_reset import ClockFollower, reset_clock
from emporium.roles.catalog.replica.ledger_feed import LedgerFeed
from emporium.roles.catalog.replica.sales_stop import SalesStop
from emporium.roles.catalog.state_machine import CatalogState

OPEN_LIMIT = 4_096  # the maximum number of requests that wait for a commit, a read or the leader
LEAST_WAIT_MS = 1_000.0  # the minimum wait for an outcome, even if the attempt has expired
REFUSAL_BYTES = 64 << 20
# An order gets an extra line for each item that its items use, such as a ticket's hall. This is the
# maximum number of such lines in all orders in flight. The order group cannot limit these lines,
# because it does not know the items' `uses`.
_MAX_USED_LINES = 4_096

ItemWrite = shop.CreateItems | shop.EditItems
PushedWrite = RequestTake | shop.SubmitOrder
_ListQuery = QueryTopic | shop.SearchItems | ListUsers
Query = QueryItem | _ListQuery | FindOutcome | AskLedgerLength | ReadFigures
_stock_checked = lru_cache(1_024)(StockChecked)


class _Attempt(Struct):
    """An order replica's attempt to place, confirm or cancel an order."""

    pushed: Pushed
    message: Any  # a PushedWrite
    deadline: float

    @property
    def request_id(self) -> str:
        return _asked(self.message).request_id


class CatalogService(HasReaders):
    """The catalog's implementation of `node.node.Service`."""

    def __init__(
        self,
        state: CatalogState,
        *,
        sides: Sequence[str] = SIDES,
        refusal_bytes: int = REFUSAL_BYTES,
        restock: RestockPlan | None = None,
        max_batched: int = OPEN_LIMIT,
        brief_refusal_ms: int = overflow.BRIEF_MS,
        archived: StoreInfo | None = None,
        follow_clocks: bool = False,
    ) -> None:
        """Configure the service.

        - `sides` tells whether the edition's customers may buy, or also sell.
        - `refusal_bytes` is the memory for rejections that are kept for 24 hours. Further
          rejections are kept for at least `brief_refusal_ms`.
        - `restock` configures the automatic restock. With None, only operators restock.
        - `max_batched` limits the orders in flight, however few log entries they need.
        - `archived` describes the store, if it has an archive.
        - `follow_clocks` resets cluster time automatically after the voters' wall clocks have
          jumped."""
        self._max_batched = min(max_batched, OPEN_LIMIT)
        self.state = state
        self._sides = sides
        self._refusal_bytes = refusal_bytes
        kept = refusal_bytes // COST_BYTES
        self._limits = LimitRejections(kept, max(kept, overflow.MAX_BRIEF), brief_refusal_ms)
        self._limiting = False  # whether `_limits` is being committed
        # Whether an order has arrived before its sale window. Its rejection belongs in the overflow
        # table, which keeps rejections only briefly, and which the log command `LimitRejections`
        # must first enable.
        self._early = False
        self._shares = Shares(10 * shop_limits.MAX_CREATED_ITEMS)
        self._orders_seen = 0
        self._pending = PendingRequests(OPEN_LIMIT, self._shares)
        self._batcher = OrderBatcher(self._pending, self._propose, self._keys_of)
        self._stop = SalesStop(state, self._pending, has_archive=archived is not None)
        self._feed = LedgerFeed()
        self._push_clock = 0  # the log time, computed once for all messages of a push
        self._under_way: dict[str, int] = {}  # units in undecided orders, by item
        self._used_lines = 0
        # The number and the deadline of the newest attempt, by order group and replica.
        self._newest_attempt: dict[tuple[str, int], tuple[int, int]] = {}
        self._restock = restock
        self._restocker = Restocker(restock, state, self._pending) if restock else None
        self._expirer = Expirer(state, self._pending)
        self._clock_follower = ClockFollower(state, self._pending) if follow_clocks else None
        self._settled: Counter[str] = Counter()  # confirmations and cancellations, by result
        # The serial numbers of the newest proposal, the newest applied proposal, and the newest
        # proposal that changes which cache keys an order invalidates.
        self._proposed = self._applied = self._keys_changed = 0
        self._edits = PendingEdits()
        self._handlers: dict[type, Handler] = {
            ChangeItem: self._change_or_forward,
            ForwardChange: self._forwarded_change,
            RegisterOrders: self._register,
            ResetClock: self._reset_clock,
            PrepareCount: self._prepare_count,
            RowProof: self._stop.take_proof,
            ResumeSales: self._stop.resume,
            shop.CreateItems: self._write_or_forward,
            shop.EditItems: self._write_or_forward,
            shop.ForwardItems: self._forwarded_write,
            shop.SearchItems: self._read,
            QueryItem: self._read,
            QueryTopic: self._read,
            FindOutcome: self._read,
            AskLedgerLength: self._read,
            ListUsers: self._read,
            ReadFigures: self._read,
            ReadOccupancy: self._read,
            FindCurrentSales: self._find_current_sales,
            ReadOffers: self._read_offers,
            **dict.fromkeys(audit_queries.QUERIES, self._audit),
            AskCheckpoints: self._checkpoints,
        }
        self._archive = None if archived is None else ArchiveFeed(state, archived)
        if self._archive is not None:
            self._handlers[ReadRows] = self._archive.serve

    # --- node.node.Service ---

    def request(self, context: Context, request: Request) -> None:
        """Dispatch a request to its handler."""
        self._pending.serve(context, request, self._handlers.get(released_type(request.payload)))

    def answered(self, context: Context, answer: Answer) -> None:
        """Resume the request that waits for this result of a commit or a read."""
        self._pending.resume(context, answer.correlation_id, answer)

    def called(self, context: Context, reply: CallReply) -> None:
        """Resume the request that was forwarded to the leader."""
        self._pending.resume(context, reply.correlation_id, reply.payload)

    def pushed(self, context: Context, pushed: Pushed) -> None:
        """Handle the messages of an order replica."""
        self._push_clock = context.clock
        asked = [_asked(each) for each in pushed.messages if isinstance(each, PushedWrite)]
        prefetch_safely(self.state.prefetch, asked)
        if asked:
            self._shares.selling(context, len(asked))
        for message in pushed.messages:
            if isinstance(message, PushedWrite):
                self._start_attempt(context, pushed, message)
            elif isinstance(message, FollowLedger) and context.leading:
                self._feed.follow(context, (pushed.role, pushed.replica), message)
        self._push_clock = 0

    def seen(self, context: Context, seen: Seen) -> None:
        """Ignore the heartbeats of other groups, because the catalog never calls their replicas."""

    def with_readers(self, context: Context, request: fx.LevelRequest) -> fx.LevelRequest:
        """See `HasReaders`."""
        return self._archive.with_archivers(context, request) if self._archive else request

    def tick(self, context: Context) -> None:
        """Propose what is due, time out requests, and stream the newly visible ledger rows."""
        state, leading = self.state, context.leading
        self._stop.tick(context)
        if self._restocker is not None:
            self._restocker.tick(context)
        self._expirer.tick(context)
        if self._clock_follower is not None:
            self._clock_follower.tick(context)
        if self._archive is not None:
            self._archive.tick(context)
        if self._orders_seen != state.orders_seen:
            # A leader has counted the orders when they arrived.
            self._shares.selling(context, 0 if leading else state.orders_seen - self._orders_seen)
            self._orders_seen = state.orders_seen
        self._pending.tick(context)
        if self._batcher.open:
            # Propose the limits of the rejection tables ahead of the orders that could exceed them.
            if leading and self._needs_limits():
                self._pending.run(context, self._limit_rejections(), math.inf)
            self._batcher.tick(context)
        if leading:
            length, as_text = self._visible_length(context), state.level >= ROWS_LEVEL
            self._feed.send(context, state.ledger, length, state.stamp, as_text=as_text)
        else:
            self._feed.stop()

    def reported(self, context: Context, report: Event) -> None:
        """Log that this replica has sent missed entries to another replica."""
        if report.name == "resync":
            context.log_activity(ReplicaResynced(report.detail))

    def status(self) -> dict[str, object]:
        """Return the metrics of orders, items, holds, stored rejections and the archive."""
        refusals, ledger = self.state.refusals, self.state.ledger
        last = self.state.ordering.book.placement(ledger.orders)
        is_rebuilt = ledger.orders and not self.state.order_group
        return {
            **(
                {"starting": "waiting for the order group to copy the ledger"} if is_rebuilt else {}
            ),
            "sales": ledger.orders,
            "ledger_rows": ledger.length,
            "items": len(self.state.inventory),
            "overfull_items": len(self.state.inventory.overfull),
            "missing_orders": self._stop.source,
            "unlinked": not self._feed.followed,
            "open_holds": len(self.state.holds),
            "holds_confirmed": self._settled[CONFIRMED],
            "holds_expired": self._settled[EXPIRED] + self._expirer.expired,
            "orders_cancelled": self._settled[CANCELLED],
            "holds_full_ratio": round(len(self.state.holds) / shop_limits.MAX_OPEN_HOLDS, 4),
            "last_sale_timestamp_seconds": last.stamp / 1000 if last else 0.0,
            "refusals": len(refusals) + len(self.state.overflow.brief),
            "refusals_full_ratio": round(refusals.cost_bytes / self._refusal_bytes, 4),
            **(self._archive.status() if self._archive else {}),
        }

    def wake_at(self) -> float:
        """Return the time of the next deadline, order batch, hold expiry or restock."""
        due = min(self._pending.wake_at(), self._expirer.due, self._batcher.wake_at())
        return due if self._restocker is None else min(due, self._restocker.due)

    # --- orders, changes, registrations ---

    def _serve_purchase(self, context: Context, attempt: _Attempt) -> HeldReply | None:
        """Commit a plain purchase. A retry gets the stored outcome without a linearizable read.
        That response cannot be stale, because it does not include the order's current state."""
        take: TakeStock = attempt.message.take
        if problem := limits.purchase_problem(take, self._sides):
            return HeldReply(problem)
        return self._known(context, take) or self._queue_new_order(
            context, attempt, Take(take, self._stamp(context)), as_cart(take), take.side
        )

    def _serve_cart_or_settlement(self, context: Context, attempt: _Attempt) -> HeldReply | None:
        """Commit a cart, confirmation or cancellation. A request that would change nothing is
        served as a linearizable read."""
        submitted: shop.SubmitOrder = attempt.message
        request = submitted.request
        if problem := shop_limits.problem(request):
            return HeldReply(problem)
        if context.leading and self._pending.rejection and isinstance(request, shop.SettleOrder):
            # Writes are stopped because the ledger may lack committed orders (see `SalesStop`).
            # This order may be one of them, so do not respond from the ledger.
            return HeldReply(self._pending.rejection)
        if context.leading and self._unchanged(request):
            self._pending.run(context, self._read_order(context, attempt), attempt.deadline)
            return None
        return self._queue_cart_or_settlement(context, attempt)

    def _read_order(self, context: Context, attempt: _Attempt) -> Background:
        """Confirm the leadership with a linearizable read, and then serve an attempt that seemed to
        need no log entry."""
        answer: Answer = yield ReadState(LINEARIZABLE)
        if answer.status == fx.READY:
            self._serve(context, attempt, self._repeat_or_queue)
        else:
            self._decide(context, attempt, unread(context, answer))

    def _repeat_or_queue(self, context: Context, attempt: _Attempt) -> HeldReply | None:
        if outcome := self._unchanged(attempt.message.request):
            return HeldReply(outcome, self._repeat_index(context))
        return self._queue_cart_or_settlement(context, attempt)

    def _queue_cart_or_settlement(self, context: Context, attempt: _Attempt) -> HeldReply | None:
        """Queue a cart, confirmation or cancellation for the log. Returns a reply only if the
        attempt fails at once."""
        submitted: shop.SubmitOrder = attempt.message
        request = submitted.request
        if not context.leading or self.state.level < request.min_level:
            return not_leader(context)
        command = shop.OrderCommand(submitted, self._stamp(context))
        if isinstance(request, shop.PlaceOrder):
            if self.state.ordering.rule.is_late(request, command.stamp + self.state.clock_shift):
                return self._queue_late_payment(context, attempt, request, command.stamp)
            return self._queue_new_order(context, attempt, command, request, BUY)
        items = self.state.ordering.items_of(request.number)
        # Cache entries are invalidated during replication only if the changed items are known in
        # advance (`sure`). They are not known for a cancellation or an expiry, which can also
        # change items outside the order. A confirmation that is applied too late becomes an expiry.
        # That cannot happen if the hold outlasts the attempt's deadline, because `apply` rejects
        # the attempt after that deadline (PROTOCOL 4.3).
        is_open = self.state.holds.open_at(request.number, submitted.deadline_stamp)
        sure = items if is_open and request.state == CONFIRMED else ()
        done = partial(self._settlement_done, attempt)
        self._commit_order(
            context, QueuedOrder(command, len(items) or 1, sure, attempt.deadline, done)
        )
        return None

    def _queue_late_payment(
        self, context: Context, attempt: _Attempt, cart: shop.PlaceOrder, stamp: int
    ) -> HeldReply | None:
        """Commit the replacement of an expired hold, or its rejection. A replacement does not wait
        for a batch, because an edit that closes its sale could overtake it."""
        self._edits.forget(context.epoch, self._applied)
        inventory, closing = self.state.inventory, self._edits.closing()
        logged = late_payments.as_logged(attempt.message, cart, inventory, closing)
        command, request = shop.OrderCommand(logged, stamp), cast("shop.PlaceOrder", logged.request)
        return self._queue_new_order(context, attempt, command, request, BUY, alone=request is cart)

    def _settlement_done(
        self, attempt: _Attempt, context: Context, answer: Answer, result: object
    ) -> None:
        if isinstance(result, shop.OrderResult) and not result.repeated:
            self._settled[result.order.state] += 1
        self._send_outcome(context, attempt, answer, result)

    def _queue_new_order(
        self,
        context: Context,
        attempt: _Attempt,
        command: Take | shop.OrderCommand,
        cart: shop.PlaceOrder,
        side: str,
        *,
        alone: bool = False,
    ) -> HeldReply | None:
        """Commit a new order. If the stock suffices for all orders in flight, its cache entries are
        invalidated during replication. Otherwise invalidation waits for `apply`, because the order
        may be rejected, and the entries then stay valid."""
        state, under_way = self.state, self._under_way
        rule, stamp = state.ordering.rule, command.stamp + state.clock_shift
        basket = rule.basket(cart, stamp)
        rejected = rule.rejection(cart, basket, side, sells_within_stock=state.sells_within_stock)
        if rejected and overflow.is_early(rejected):
            self._early = True
        used_lines = 0 if rejected else len(basket.uses)
        if self._used_lines + used_lines > _MAX_USED_LINES:
            return HeldReply(Overloaded())
        unlimited = state.level < LimitRejections.min_level
        if rejected and unlimited and (wait_ms := self._room_in_ms(context)) > 0:
            # The rejection table is full, so ask for a retry instead of rejecting the order. If the
            # client got a rejection that is not stored, a delayed attempt with the same key could
            # still buy.
            return HeldReply(Overloaded(max(wait_ms, RETRY_AFTER_MS)))
        if side == BUY and isinstance(command, Take):
            context.log_activity(_stock_checked(command.request.item))
        quantities, sure = basket.needed, not rejected and not basket.old
        lines = len(cart.lines) + len(basket.uses) + (len(basket.old.returned) if basket.old else 0)
        self._pending.changed = True
        self._used_lines += used_lines
        for item, quantity in quantities.items():
            under_way[item] = under_way.get(item, 0) + quantity
            sure = sure and (side != BUY or under_way[item] <= state.inventory[item].stock)
        items = tuple(basket.ordered) if sure else ()
        done = partial(self._placement_done, attempt, quantities, used_lines)
        order = QueuedOrder(command, lines, items, attempt.deadline, done)
        self._commit_order(context, order, alone=alone)
        return None

    def _placement_done(
        self,
        attempt: _Attempt,
        quantities: dict[str, int],
        used_lines: int,
        context: Context,
        answer: Answer,
        result: object,
    ) -> None:
        self._used_lines -= used_lines
        for item, quantity in quantities.items():
            if remaining := self._under_way.pop(item) - quantity:
                self._under_way[item] = remaining
        # A successful plain purchase needs no reply, because the order leader finds it in the
        # ledger stream.
        if isinstance(result, StockTaken):
            return
        asked: Any = _asked(attempt.message)
        if isinstance(result, shop.Rejection | TakeConflict) and order_attributes(asked).replaces:
            # This attempt, or another with its key, may have been logged as a stand-in.
            outcome = self._unchanged(asked) or OutcomeUnknown(attempt.request_id)
            self._decide(context, attempt, HeldReply(outcome, self._repeat_index(context)))
        else:
            self._send_outcome(context, attempt, answer, result)

    def _unchanged(self, request: shop.PlaceOrder | shop.SettleOrder) -> object | None:
        """Return the response to a request that would change nothing, and otherwise None."""
        if isinstance(request, shop.PlaceOrder):
            return late_payments.stored_outcome(self.state, request)
        return self.state.ordering.settled(request)

    def _write_or_forward(self, context: Context, request: Request) -> HeldReply | Steps:
        write: ItemWrite = request.payload
        if _has_other_leader(context):
            return self._forward(context, shop.ForwardItems(write), write.request_id)
        return self._write_items(context, write)

    def _forwarded_write(self, context: Context, request: Request) -> HeldReply | Steps:
        return self._write_items(context, request.payload.write)

    def _write_items(self, context: Context, write: ItemWrite) -> HeldReply | Steps:
        if problem := shop_limits.problem(write):
            return HeldReply(problem)
        if len(write.items) > SMALL_LINES and context.leading:
            steps = partial(self._commit_items, context, write)
            return self._shares.run_large_write(context, len(write.items), steps)
        return self._commit_items(context, write)

    def _commit_items(self, context: Context, write: ItemWrite) -> Steps:
        if known := self._known(context, write):
            return known
        if isinstance(write, shop.EditItems):
            if rejected := self._loses_limit(context, write):
                return rejected
            self._edits.add(write, context.epoch, self._proposed + 1)
            if any(x.topic is not None or "uses" in getattr(x, "names", ()) for x in write.items):
                self._keys_changed = self._proposed + 1
        command = shop.ItemCommand(write, self._stamp(context))
        return (yield from self._commit(context, command, write.request_id))

    def _loses_limit(
        self, context: Context, write: ChangeItem | shop.EditItems
    ) -> HeldReply | None:
        """The response to an edit after which nothing might limit an item, and otherwise None."""
        self._edits.forget(context.epoch, self._applied)
        found = self._edits.rejection(self.state.inventory, write)
        return None if found is None else HeldReply(found, context.applied)

    def _needs_limits(self) -> bool:
        """Whether to propose `LimitRejections`, which sets the size limits of the rejection tables.
        It is first proposed when the store needs the overflow table of briefly kept rejections, and
        again whenever this leader's limits differ from the committed limits."""
        state = self.state
        logged = state.overflow.limits
        has_space = len(state.refusals) + self._batcher.open <= self._limits.max_kept
        if logged is None and has_space and not self._early:
            return False
        return (
            logged != self._limits and not self._limiting and state.level >= self._limits.min_level
        )

    def _limit_rejections(self) -> Background:
        self._limiting = True
        yield CommitCommand(wire.encode(self._limits))
        self._limiting = False

    def _room_in_ms(self, context: Context) -> int:
        """The time in ms until the rejection table has space; 0 or less if it has space now.

        Rejections that have expired but are not deleted yet count as free space. Only `apply`
        deletes them, and a sold-out shop's only commands are orders that will be rejected. If those
        orders waited for the deletion, the table would stay full forever."""
        most = self._refusal_bytes // COST_BYTES
        return self.state.refusals.room_at(most) - self._stamp(context)

    def _change_or_forward(self, context: Context, request: Request) -> HeldReply | Steps:
        """Commit an item change at the leader. A follower forwards it, at most once."""
        change: ChangeItem = request.payload
        if _has_other_leader(context):
            return self._forward(context, ForwardChange(change), change.request_id)
        return self._change(context, change)

    def _forward(self, context: Context, forwarded: object, request_id: str) -> Steps:
        reply = yield CallReplica("catalog", context.leader, forwarded)
        return HeldReply(OutcomeUnknown(request_id) if reply is None else reply)

    def _forwarded_change(self, context: Context, request: Request) -> HeldReply | Steps:
        return self._change(context, request.payload.change)

    def _change(self, context: Context, change: ChangeItem) -> HeldReply | Steps:
        problem = limits.change_problem(change)
        if problem is not None:
            return HeldReply(problem)
        if reply := self._known(context, change) or self._loses_limit(context, change):
            return reply
        return self._commit(
            *(context, Change(change, self._stamp(context)), change.request_id),
            self.state.copies_of(change.item),
        )

    def _reset_clock(self, context: Context, request: Request) -> HeldReply | Steps:
        reset: ResetClock = request.payload
        if _has_other_leader(context) and not reset.forwarded:
            return self._forward(context, ResetClock(reset.dry_run, forwarded=True), "")
        if context.leading and self._pending.rejection and not reset.dry_run:
            return HeldReply(self._pending.rejection)
        return reset_clock(self.state, context, reset)

    def _prepare_count(self, _context: Context, _request: Request) -> HeldReply:
        return HeldReply(CountProgress(self.state.prepare_count()))

    def _register(self, context: Context, request: Request) -> Steps:
        if not context.leading:
            return not_leader(context)
        command = Register(request.payload, self._stamp(context))
        reply = yield from self._commit(context, command, "")
        self._stop.registered(request.payload, reply.payload)
        return reply

    def _known(self, context: Context, asked: KeyedRequest) -> HeldReply | None:
        """Return a response that needs no log entry: NotLeader at a follower, or the stored outcome
        of the request's idempotency key. Returns None if the request must be proposed."""
        if not context.leading:
            return not_leader(context)
        known = self.state.known(asked)
        return None if known is None else HeldReply(known, self._repeat_index(context))

    def _commit(
        self, context: Context, command: object, request_id: str, keys: Sequence[str] = ()
    ) -> Steps:
        """Commit a command, and respond with its outcome. The cache entries in `keys` are
        invalidated during replication."""
        return self._reply(context, (yield from self._propose(command, keys)), request_id)

    def _commit_order(self, context: Context, order: QueuedOrder, *, alone: bool = False) -> None:
        if alone or self.state.level < shop.BATCH_LEVEL:
            self._batcher.propose_alone(context, order)
        else:
            self._batcher.add(order)

    def _keys_of(self, items: Sequence[str]) -> Sequence[str]:
        return [*dict.fromkeys(chain.from_iterable(map(self.state.copies_of, items)))]

    def _propose(self, command: object, keys: Sequence[str]) -> Generator[Need, Any, Answer]:
        """Commit a command, and meanwhile invalidate these cache entries."""
        try:
            text = wire.encode(command)
            self.state.decode(text)  # once committed, an invalid command would stop every replica
        except (ValueError, wire.Unsupported) as error:
            return Answer(None, fx.DONE, 0, Malformed("command", str(error)))
        self._proposed = serial = self._proposed + 1
        # While a change of `topic` or `uses` is in flight, only `apply` knows which keys to
        # invalidate (PROTOCOL 6.6).
        early = merged(keys) if keys and self._applied >= self._keys_changed else ()
        # The order group's registration is exempt from a stop of writes (see `SalesStop`): it adds
        # no ledger row, and the order group cannot serve reads until it has registered.
        answer: Answer = yield CommitCommand(text, early, exempt=type(command) is Register)
        if answer.status == fx.DONE:
            self._applied = serial
        return answer

    def _reply(self, context: Context, answer: Answer, request_id: str) -> HeldReply:
        match answer.status:
            case fx.DONE:
                return self._decided(answer)
            case fx.NOT_LEADER:
                return not_leader(context)
            case fx.OVERLOADED:
                return HeldReply(Overloaded())
            case fx.UNAVAILABLE if answer.fact is not None:
                return HeldReply(answer.fact)
            case fx.TOO_LARGE:
                return HeldReply(
                    Malformed("command", "the command exceeds the log entry size limit of 1 MiB")
                )
            case _:
                return HeldReply(OutcomeUnknown(request_id))

    def _decided(self, answer: Answer) -> HeldReply:
        """The outcome of an applied command, held until its log index is visible."""
        return HeldReply(answer.fact, answer.index)

    def _stamp(self, context: Context) -> int:
        """The log time of a command that is proposed now (PROTOCOL 3.3)."""
        return max(self.state.stamp, self._push_clock or context.clock)

    def _repeat_index(self, context: Context) -> int:
        """The log index that must be visible before a stored outcome is sent to a retry."""
        return context.applied

    # --- attempts that order replicas push ---

    def _start_attempt(self, context: Context, pushed: Pushed, request: PushedWrite) -> None:
        """Start an attempt, unless the network has duplicated it.

        A duplicate repeats an attempt number, whereas a real retry has a higher number. If both
        duplicates were served, one could be rejected as overloaded while the other sells, and the
        client would get a definite failure for a sale.

        A leader whose disks were rolled back can repeat its epoch, and so its numbers. Its attempts
        are recognized by a deadline that no earlier attempt of the former process can have."""
        submitted = request.take if isinstance(request, RequestTake) else request
        sender = (submitted.order_group, pushed.replica)
        newest, until = self._newest_attempt.get(sender, (0, 0))
        if request.number <= newest and submitted.deadline_stamp <= until + TAKE_LIFE_MS:
            return
        self._newest_attempt[sender] = request.number, submitted.deadline_stamp
        remaining_ms = min(submitted.deadline_stamp - self._stamp(context), TAKE_LIFE_MS)
        # An attempt past its deadline is committed too. `apply` then rejects it with `TakeFenced`,
        # which tells its sender the current log time.
        deadline = context.now + max(remaining_ms, LEAST_WAIT_MS)
        attempt = _Attempt(pushed, request, deadline)
        if self._pending.full or self._batcher.open >= self._max_batched:
            self._decide(context, attempt, HeldReply(Overloaded()))
        else:
            self._serve(
                context,
                attempt,
                self._serve_cart_or_settlement if submitted is request else self._serve_purchase,
            )

    def _serve(
        self,
        context: Context,
        attempt: _Attempt,
        handler: Callable[[Context, _Attempt], HeldReply | None],
    ) -> None:
        """Send the handler's reply; None means that it replies later. If the handler raises before
        it has changed any state (`PendingRequests.changed`), only this attempt fails. A later
        exception stops the replica, as it does in `PendingRequests`."""
        self._pending.changed = False
        try:
            reply = handler(context, attempt)
        except Exception as error:  # noqa: BLE001 (reported or raised)
            reply = self._pending.failed(context, error)
        self._pending.changed = True
        if reply is not None:
            self._decide(context, attempt, reply)

    def _send_outcome(
        self, context: Context, attempt: _Attempt, answer: Answer, result: object
    ) -> None:
        own = Answer(None, answer.status, answer.index, result)
        self._decide(context, attempt, self._reply(context, own, attempt.request_id))

    def _decide(self, context: Context, attempt: _Attempt, reply: HeldReply) -> None:
        """Send an attempt's outcome to its order replica, once `reply.index` is visible."""
        outcome = self._with_row(reply.payload)
        decided = TakeDecided(attempt.message.number, attempt.request_id, outcome)
        context.push(attempt.pushed.role, attempt.pushed.replica, decided, reply.index)

    def _with_row(self, outcome: object) -> object:
        if isinstance(outcome, StockTaken) and self.state.level >= ROWS_LEVEL:
            return RowTaken(outcome.sale, self.state.rows.text(outcome.sale.number))
        return outcome

    def _visible_length(self, context: Context) -> int:
        """The number of ledger rows up to the visible index."""
        return self.state.ledger.visible(context.visible_index)

    # --- reads ---

    def _read(self, context: Context, request: Request) -> Steps:
        """Respond to a query once the state is fresh enough for its read level."""
        query: Query = request.payload
        level = getattr(query, "read", LINEARIZABLE)
        problem = limits.level_problem(level)
        if problem is not None:
            return HeldReply(problem)
        answer: Answer = yield ReadState(level)
        if answer.status != fx.READY:
            return unread(context, answer)
        if isinstance(query, (QueryItem, QueryTopic)):
            context.log_activity(query)
        return HeldReply(self._found(query, context.applied), self._read_index(context, level))

    def _read_offers(self, context: Context, request: Request) -> Steps:
        """Serve `ReadOffers`. The response includes the cluster time, which only the leader knows,
        so a follower forwards the query once."""
        query: ReadOffers = request.payload
        if _has_other_leader(context) and not query.forwarded:
            forwarded = ReadOffers(query.items, forwarded=True)
            reply = yield CallReplica("catalog", context.leader, forwarded)
            return not_leader(context) if reply is None else HeldReply(reply)
        answer: Answer = yield ReadState(LINEARIZABLE)
        if answer.status != fx.READY:
            return unread(context, answer)
        if not context.leading:
            return not_leader(context)
        inventory = self.state.inventory
        names = dict.fromkeys(each for name in query.items for each in inventory.with_used(name))
        found = [self._item_found(inventory[name], context.applied) for name in names]
        time = self._stamp(context) + self.state.clock_shift
        return HeldReply(offers_of(found, time), context.applied)

    def _find_current_sales(self, context: Context, _request: Request) -> Steps:
        answer: Answer = yield ReadState(LINEARIZABLE)
        if answer.status != fx.READY:
            return unread(context, answer)
        found = yield from self.state.inventory.current_sales.find(
            self._stamp(context) + self.state.clock_shift, lambda: WaitForStep(context.now)
        )
        return HeldReply(found, context.applied)

    def _item_found(self, item: Item, applied: int) -> ItemFound:
        return ItemFound(self.state.view(item, applied), item.bought - item.held + item.sold_back)

    def _read_index(self, context: Context, level: str) -> int:
        """The log index that must be visible before responding. Only linearizable reads wait."""
        return context.applied if level == LINEARIZABLE else 0

    def _found(self, query: Query, applied: int) -> object:
        match query:
            case QueryItem(item=name):
                item = self.state.inventory.get(name)
                if item is None:
                    return ItemMissing(name, applied)
                return self._item_found(item, applied)
            case QueryTopic() | shop.SearchItems() | ListUsers():
                return self._list(query, applied)
            case FindOutcome(request_id=request_id):
                return self._with_row(self.state.outcome(request_id)) or NoOutcome(request_id)
            case ReadFigures(items=names):
                occupancy = isinstance(query, ReadOccupancy)
                return figures_of(self.state.inventory, names, applied, occupancy=occupancy)
            case AskLedgerLength():
                return LedgerLength(self.state.ledger.length)

    def _list(self, query: _ListQuery, applied: int) -> ItemList | Malformed:
        inventory, topic = self.state.inventory, "" if isinstance(query, ListUsers) else query.topic
        if isinstance(query, ListUsers):
            page = inventory.users(query.used, query.after, query.limit)
        elif isinstance(query, QueryTopic):
            page = inventory.page(topic, query.after, query.limit)
        else:
            page = inventory.search(query.text, topic, query.after, query.limit)
        if page is None:
            return Malformed("after", f"item {query.after} is not in this list")
        views = [self.state.view(item, applied) for item in page[0]]
        return ItemList(topic, tuple(views), applied, page[1])

    def _checkpoints(self, context: Context, _request: Request) -> HeldReply:
        digests = self.state.checkpoints.digests(context.applied)
        return HeldReply(CheckpointReport(context.group, digests))

    def _audit(self, context: Context, request: Request) -> HeldReply:
        query = request.payload
        return HeldReply(audit_queries.respond(self.state, context.applied, query, self._restock))


def _asked(write: PushedWrite) -> TakeStock | shop.PlaceOrder | shop.SettleOrder:
    return write.take if isinstance(write, RequestTake) else write.request


def _has_other_leader(context: Context) -> bool:
    return not context.leading and context.leader not in (-1, context.replica)
