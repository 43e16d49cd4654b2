"""Proposes the catalog's ledger rows to the order group's log in sequence, with retries.

The code calls every ledger row a `sale`. One log entry records a batch of rows. If no client waits
for the order group's commit (`order.acknowledge: sold`), the recorder pauses to collect a larger
batch. A read that needs the waiting rows ends the pause, and a long poll of the feed shortens it.
"""

from collections.abc import Callable, Sequence
from math import inf

from emporium.core.contracts.messages.catalog_requests import LedgerRecord
from emporium.core.contracts.messages.ledger_rows import ROWS_LEVEL, RecordRows
from emporium.core.contracts.messages.order_requests import RecordSales, SalesRecorded
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import Background, CommitCommand, PendingRequests
from emporium.core.replication import wire
from emporium.core.replication.effects import Answer
from emporium.core.replication.feature_levels import levels
from emporium.roles.order.sequencer import SaleSequencer
from emporium.roles.order.state_machine import OrderState

AGAIN_MS = 50.0  # pause after a proposal that failed
FEED_PAUSE_MS = 50.0  # the longest batching pause while a feed consumer waits
BATCH_SALES = 128  # the maximum number of rows in one log entry

Interrupted = Callable[[Context, LedgerRecord], None]
"""Called for each proposed row whose commit was unknown when the leadership ended."""


class SaleRecorder:
    """Records ledger rows during one leadership. It calls `interrupted` if the leadership ends
    before the commit of a row is known."""

    def __init__(
        self,
        state: OrderState,
        pending_requests: PendingRequests,
        interrupted: Interrupted,
        pause_ms: float = 0.0,
    ) -> None:
        """`pause_ms` is how long a row may wait for more rows before it is proposed."""
        self.sequencer = SaleSequencer()
        self._state = state
        self._pending = pending_requests
        self._interrupted = interrupted
        self._pause_ms = pause_ms
        self._stopped = True
        self._feed_awaited_until = -inf
        # This group's feature level. A row that needs a higher level waits until the level rises.
        self._level = levels.BASE
        self._forget()

    def start(self) -> None:
        """Begin a leadership: continue after the last recorded row."""
        self._stopped, self._level = False, self._state.level
        self._forget()
        self.sequencer.restart(self._state.watermark, self._state.chain)

    def stop(self) -> None:
        """End the leadership: stop proposing, but still handle the results of pending proposals."""
        self._stopped = True
        self._again_at = self._propose_at = inf

    def flush(self, context: Context) -> None:
        """Propose the rows that are ready, or start the batching pause."""
        sequencer = self.sequencer
        sequencer.record(self._state.watermark, self._state.chain)
        ready = sequencer.reach - sequencer.proposed
        if self._failed or self._stopped or not ready:
            return
        if not self._pause_ms or ready >= BATCH_SALES:
            self._propose(context)
        elif self._propose_at == inf:
            self._paused_at = context.now
            self._propose_at = context.now + self._pause_ms
            self._shorten_for_feed()

    def feed_awaited(self, until: float) -> None:
        """Keep the batching pauses short, because a long poll waits for rows until this time."""
        self._feed_awaited_until = max(self._feed_awaited_until, until)
        self._shorten_for_feed()

    def _shorten_for_feed(self) -> None:
        if self._propose_at < inf and self._paused_at < self._feed_awaited_until:
            self._propose_at = min(self._propose_at, self._paused_at + FEED_PAUSE_MS)

    def hurry(self, context: Context) -> None:
        """End the batching pause in this step, because the waiting rows are needed."""
        if self._propose_at < inf:
            self._propose_at = context.now

    def tick(self, context: Context) -> None:
        """Propose when the batching or retry pause is over, or the feature level has risen."""
        if self._level < self._state.level:
            self._level = self._state.level
            if not self._stopped:
                self._propose(context)
        if context.now >= self._propose_at:
            self._propose(context)
        if context.now >= self._again_at:
            self._again_at = inf
            self._failed = False
            self.sequencer.rewind()
            self._propose(context)

    def wake_at(self) -> float:
        """Return when the batching or retry pause ends; infinity if neither is running."""
        return min(self._propose_at, self._again_at)

    def _forget(self) -> None:
        self._failed = False
        self._again_at = self._propose_at = self._paused_at = inf
        self.proposed: set[str] = set()  # the idempotency keys of the rows in pending proposals

    def _propose(self, context: Context) -> None:
        """Propose the rows that are ready.

        After a proposal fails, nothing is proposed until all pending proposals have finished, and
        the retry starts at the first unrecorded row. The state machine would reject any later row,
        because an earlier row is missing.
        """
        self._propose_at = inf
        while not self._failed and (sales := self.sequencer.ready(BATCH_SALES, level=self._level)):
            self.proposed.update([sale.request_id for sale in sales])
            self._pending.run(context, self._record(context, self.proposed, sales), inf)

    def _command(self, sales: Sequence[LedgerRecord]) -> RecordRows | RecordSales:
        if self._level < ROWS_LEVEL:
            return RecordSales(tuple(sales))
        texts = self.sequencer.texts
        return RecordRows(tuple([texts[sale.number] for sale in sales]))

    def _record(
        self, context: Context, proposed: set[str], sales: Sequence[LedgerRecord]
    ) -> Background:
        answer: Answer = yield CommitCommand(wire.encode(self._command(sales)))
        if proposed is not self.proposed:  # the proposal belongs to an earlier leadership
            return
        proposed.difference_update([sale.request_id for sale in sales])
        is_recorded = isinstance(answer.fact, SalesRecorded)
        if not is_recorded and self._stopped:
            for sale in sales:
                self._interrupted(context, sale)
        elif not is_recorded:
            self._failed = True
            what = f"sale {sales[0].number}: {answer.status} {answer.fact}"
            context.report("record_failed", what[:200])
        if self._failed and not self.proposed and not self._stopped:
            self._again_at = context.now + AGAIN_MS
        self.flush(context)
