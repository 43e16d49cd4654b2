"""Subscribes the order group's leader to the catalog's ledger.

A new leader registers with the catalog (`RegisterOrders`), which then rejects writes from other
order groups and earlier epochs. A group that is behind first rebuilds itself from the ledger. The
catalog then streams the ledger's rows (`sales` in the code) as they become visible, even if no
request waits for them any more, so that the order group records every row (PROTOCOL 3.2). The
leader renews the subscription periodically, and early when it notices a gap. While the order and
catalog histories disagree, `mismatch` says why, and only the registration is retried
(PROTOCOL 3.4).

The registration is also repeated at each new catalog leader, whose ledger may have diverged.
Purchases do not wait for that check, because each row is checked against the hash chain anyway.
"""

from collections.abc import Callable
from math import inf

from emporium.core.contracts.messages.catalog_requests import (
    FindOutcome,
    FollowLedger,
    LedgerMismatch,
    LedgerPart,
    LedgerRecord,
    NoOutcome,
    OrdersBehind,
    OrdersRegistered,
    RegisterOrders,
    StockTaken,
    TakeFenced,
    TakeRefused,
)
from emporium.core.contracts.messages.failures import NotLeader
from emporium.core.contracts.messages.ledger_rows import LedgerRows
from emporium.core.contracts.rules.limits import EPOCH, FOLLOWED_BYTES, FOLLOWED_SALES
from emporium.core.ledger.received_rows import rows_in
from emporium.core.ledger.records import payload_bytes
from emporium.core.node.node import Context, GroupMember
from emporium.core.node.pending_requests import Background, CallReplica, PendingRequests
from emporium.roles.order.catalog_watch import CatalogWatch
from emporium.roles.order.recorder import SaleRecorder
from emporium.roles.order.state_machine import OrderState

REGISTER_TIMEOUT_MS = 2_000.0
RETRY_MS = 50.0
MISMATCH_RETRY_MS = 1_000.0
RENEW_MS = 500.0  # how often to renew the subscription, well before the catalog expires it


class LedgerFollower:
    """The registration and ledger subscription of one leadership.

    It passes ledger rows to `sales_observed`, each as a (record, text) pair.
    """

    def __init__(
        self,
        state: OrderState,
        pending_requests: PendingRequests,
        watch: CatalogWatch,
        recorder: SaleRecorder,
        sales_observed: Callable[..., None],
    ) -> None:
        self._state = state
        self._pending = pending_requests
        self._watch = watch
        self._recorder = recorder
        self._sales_observed = sales_observed
        self._running = False
        self._begin(inf)

    def _begin(self, now: float) -> None:
        self.registered = False
        self.mismatch = ""  # why the orders do not match the ledger; empty if they match
        self._conflict: LedgerRecord | None = None  # the ledger row that caused the mismatch
        self._unchecked = False  # the catalog's leader has changed since the registration
        self._behind = 0  # the number of rows to record before a registration can succeed
        self._group = ""  # the id of the catalog group that registered this leader
        self._call: object = None  # the registration under way
        self._register_at = self._follow_at = now
        self._asked_at = now  # when the ledger was last asked for
        self._after = 0  # the row after which that request started
        self._received_bytes = 0  # the size of the rows received since that request

    def start(self, context: Context) -> None:
        """Reset the registration and subscription, because this replica has become the leader."""
        self._running = True
        self._begin(context.now)

    def stop(self) -> None:
        """Stop following the ledger, because this replica no longer leads."""
        self._running = False
        self.registered = False
        self.mismatch = ""

    @property
    def copying(self) -> bool:
        """Whether this leader must copy the ledger before the catalog registers it."""
        return self._running and not self.registered and self._behind > 0

    def register_again(self) -> None:
        """Register again, because the catalog has rejected a write as coming from an unregistered
        order group."""
        self.registered = False

    def contradicted(self, context: Context, sale: LedgerRecord) -> None:
        """Report a mismatch, because a row from the catalog contradicts the local hash chain."""
        self._conflict, self._call = sale, None
        reason = f"the catalog's sale {sale.number} contradicts the orders"
        self._refuse(context, f"{reason}: catalog and order histories have diverged")

    def look_again(self, context: Context) -> None:
        """Check the catalog's leader at once. If it belongs to another group, such as a restored
        catalog, the old registration is void."""
        if self._watch.group != self._group:
            self.registered = False
        self._unchecked = self._recorder.sequencer.reach > 0
        self._call = None
        self._register_at = min(self._register_at, context.now)
        self._follow_at = min(self._follow_at, context.now)

    def tick(self, context: Context) -> None:
        """Register and renew the subscription when they are due."""
        if not self._running or self._watch.leader < 0:
            return
        if self._may_register() and context.now >= self._register_at:
            deadline = context.now + REGISTER_TIMEOUT_MS
            conflict = self._conflict
            steps = self._recheck(context, conflict) if conflict else self._register(context)
            self._pending.run(context, steps, deadline)
        if context.now >= self._follow_at and self._may_follow():
            self._asked_at = context.now
            self._follow_at = context.now + RENEW_MS
            self._after, self._received_bytes = self._fetch_after(), 0
            context.push("catalog", self._watch.leader, FollowLedger(self._after))

    def wake_at(self) -> float:
        """Return when `tick` must next register or renew the subscription."""
        if not self._running or self._watch.leader < 0:
            return inf
        register = self._register_at if self._may_register() else inf
        return min(register, self._follow_at if self._may_follow() else inf)

    # --- registration ---

    def _may_register(self) -> bool:
        needed = self._unchecked or not self.registered
        return needed and self._call is None and self._state.watermark >= self._behind

    def _recheck(self, context: Context, conflict: LedgerRecord) -> Background:
        """Ask whether the catalog still has the contradicting row. Registering again would not show
        that, because a registration compares the ledgers only up to the newest local row."""
        self._call = call = object()
        answer = yield CallReplica("catalog", self._watch.leader, FindOutcome(conflict.request_id))
        if self._call is not call:
            return
        self._call = None
        match answer:
            case StockTaken():
                self._conflict = None
                self._sales_observed(context, *rows_in(answer))
            case NoOutcome() | TakeRefused():
                self._conflict = None
            case _:
                self._register_at = context.now + MISMATCH_RETRY_MS

    def _register(self, context: Context) -> Background:
        sequencer = self._recorder.sequencer
        newest, chain = self._state.watermark, self._state.chain
        # Have the catalog check the buffered rows too. They are not recorded yet, but clients may
        # already have been told of their orders.
        if self._group and sequencer.reach > newest:
            newest, chain = sequencer.reach, sequencer.reach_chain
        register = RegisterOrders(context.group, context.epoch, newest, chain)
        self._call = call = object()
        answer = yield CallReplica("catalog", self._watch.leader, register)
        if self._call is not call:
            return  # the call was abandoned, or belongs to an earlier leadership
        self._call = None
        match answer:
            case OrdersRegistered(stamp=stamp):
                self._watch.observe_stamp(stamp)
                self.registered, self._unchecked = True, False
                self._group = self._watch.group
                self._matched(context)
            case OrdersBehind(length=length):
                self._matched(context)
                self._behind = length
            case LedgerMismatch(length=length):
                reason = f"the catalog's ledger ({length} sales) does not contain order {newest}"
                self._refuse(context, f"{reason}: catalog and order histories have diverged")
            case TakeFenced():
                self._fenced(context, answer)
            case NotLeader(leader=leader, epoch=epoch) if self._watch.hint(leader, epoch):
                pass  # retry at the hinted leader at once
            case _:  # no response, an unknown outcome or an overloaded catalog: retry later
                self._register_at = context.now + RETRY_MS

    def _fenced(self, context: Context, fenced: TakeFenced) -> None:
        """Handle a registration that the catalog has rejected because of its group or epoch."""
        self._watch.observe_stamp(fenced.stamp)
        # The catalog knows a later epoch of this group. Either this leader was deposed without
        # noticing, or the group's disks were rolled back. Neither is a ledger mismatch.
        if fenced.reason == EPOCH:
            if isinstance(context, GroupMember):  # the next election raises the group's epoch
                context.step_down("the catalog knows a later epoch of this group")
            self._register_at = context.now + MISMATCH_RETRY_MS
        else:
            self._refuse(context, "the catalog has registered another order group")

    def _refuse(self, context: Context, reason: str) -> None:
        """Reject purchases until the orders match the catalog's ledger again."""
        if reason != self.mismatch:
            context.report("ledger_mismatch", reason)
        self.mismatch = reason
        self.registered = False
        self._behind = 0
        self._register_at = context.now + MISMATCH_RETRY_MS

    def _matched(self, context: Context) -> None:
        """Clear the mismatch and resume the subscription, because the orders match the ledger."""
        if self.mismatch:
            context.report("ledger_found", "the orders are in the catalog's ledger again")
        self.mismatch = ""
        self._follow_at = context.now

    # --- the ledger subscription ---

    def _may_follow(self) -> bool:
        return (self.registered or self._behind > 0) and self._recorder.sequencer.has_room

    def _fetch_after(self) -> int:
        """Return the number of the last received row before the first gap."""
        return self._recorder.sequencer.reach

    def fetch_missing(self, context: Context) -> None:
        """Request the missing rows without waiting for the next renewal."""
        self._follow_at = min(self._follow_at, max(self._asked_at + RETRY_MS, context.now))

    def observe(self, context: Context, part: LedgerRows | LedgerPart) -> None:
        """Process a batch of ledger rows. Renew the subscription early after a gap, or when half of
        the requested rows or bytes have arrived."""
        if not self._running:
            return
        self._watch.observe_stamp(part.stamp)
        sequencer = self._recorder.sequencer
        missing = part.after > sequencer.reach
        rows = rows_in(part)
        new = rows[max(sequencer.reach - part.after, 0) :]
        if isinstance(part, LedgerRows):  # count bytes in the same way as the sender
            self._received_bytes += sum([len(text) for _, text in new])
        else:
            self._received_bytes += sum([payload_bytes(record) for record, _ in new])
        self._sales_observed(context, *rows)
        if missing:
            self.fetch_missing(context)
        elif (
            sequencer.reach >= self._after + FOLLOWED_SALES // 2
            or self._received_bytes >= FOLLOWED_BYTES // 2
        ):
            self._follow_at = context.now
