"""Commits all waiting purchases, carts, confirmations and cancellations as one log entry.

No timer is involved. While an entry is being committed, later commands wait and form the next
entry, so a lone command is proposed in the step that receives it (PROTOCOL 6.7).
"""

import math
from collections import deque
from collections.abc import Callable, Generator, Sequence
from itertools import chain
from typing import Any, Final

from emporium.core.contracts.messages.failures import Malformed, Unavailable
from emporium.core.contracts.messages.shop_requests import OrderBatch
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import (
    Background,
    Need,
    PendingRequests,
)
from emporium.core.replication import effects as fx
from emporium.roles.catalog.orders.queued_order import QueuedOrder

MAX_BATCH_LINES: Final = 256
"""Bounds the work of applying one log entry. A larger cart gets an entry of its own."""

Propose = Callable[[object, Sequence[str]], Generator[Need, Any, fx.Answer]]
"""Commits a command, and invalidates the given cache entries meanwhile."""


class OrderBatcher:
    """Queues order commands at the leader, and proposes them in batches."""

    def __init__(
        self,
        pending: PendingRequests,
        propose: Propose,
        keys_of: Callable[[Sequence[str]], Sequence[str]] = tuple,
    ) -> None:
        """`keys_of` maps an order's items to the cache keys to invalidate. It is called when the
        order is proposed."""
        self._pending, self._propose, self._keys_of = pending, propose, keys_of
        self._waiting: deque[QueuedOrder] = deque()
        self.open = 0  # the number of commands without a result
        self._lines = 0
        self._uncommitted = 0  # the number of log entries in flight
        # The orders that have no result yet and have not timed out.
        self._awaited: dict[QueuedOrder, None] = {}
        self._deadline = math.inf  # a lower bound of the deadlines in `_awaited`

    def add(self, order: QueuedOrder) -> None:
        """Queue an order for the next log entry."""
        self._open(order)
        self._waiting.append(order)
        self._lines += order.lines

    def propose_alone(self, context: Context, order: QueuedOrder) -> None:
        """Propose an order at once in its own log entry, ahead of the orders that wait."""
        self._open(order)
        self._pending.run(context, self._commit(context, [order]), math.inf)

    def _open(self, order: QueuedOrder) -> None:
        self._pending.changed = True
        self.open += 1
        self._awaited[order] = None
        self._deadline = min(self._deadline, order.deadline)

    def tick(self, context: Context) -> None:
        """Propose the batches that are due. A replica that does not lead rejects them instead."""
        if self._deadline <= context.now:
            self._time_out(context)
        while self._waiting and (self._due() or not context.leading):
            batch = [self._waiting.popleft()]
            remaining_lines = MAX_BATCH_LINES - batch[0].lines
            while self._waiting and self._waiting[0].lines <= remaining_lines:
                remaining_lines -= self._waiting[0].lines
                batch.append(self._waiting.popleft())
            self._lines -= MAX_BATCH_LINES - remaining_lines
            if context.leading:
                self._pending.run(context, self._commit(context, batch), math.inf)
            else:
                self._answer(context, batch, fx.Answer(None, fx.NOT_LEADER))

    def wake_at(self) -> float:
        """When `tick` must run next: at the earliest deadline, or immediately if a batch is due. A
        batch can become due after this step's `tick`, when the previous entry commits."""
        return -math.inf if self._waiting and self._due() else self._deadline

    def _due(self) -> bool:
        return not self._uncommitted or self._lines >= MAX_BATCH_LINES

    def _time_out(self, context: Context) -> None:
        now = context.now
        for order in [each for each in self._awaited if each.deadline <= now]:
            del self._awaited[order]
            order.done(context, fx.Answer(None, fx.UNKNOWN), None)
        self._deadline = min([each.deadline for each in self._awaited], default=math.inf)

    def _commit(self, context: Context, batch: list[QueuedOrder]) -> Background:
        commands = tuple([each.command for each in batch])
        expected = [each.items for each in batch]
        self._uncommitted += 1
        try:
            command = OrderBatch(commands) if batch[1:] else commands[0]
            keys = [*chain.from_iterable(map(self._keys_of, expected))] if all(expected) else []
            answer = yield from self._propose(command, keys)
        except Exception as error:  # noqa: BLE001 (reported or raised)
            answer = fx.Answer(None, fx.DONE, 0, self._pending.failed(context, error).payload)
        self._uncommitted -= 1
        invalid = isinstance(answer.fact, (Malformed, Unavailable))
        if batch[1:] and (answer.status == fx.TOO_LARGE or invalid):
            # The batch was rejected before it reached the log. Propose each command separately, so
            # that only the invalid commands fail.
            for each in batch:
                self._pending.run(context, self._commit(context, [each]), math.inf)
        else:
            self._answer(context, batch, answer)

    def _answer(self, context: Context, batch: list[QueuedOrder], answer: fx.Answer) -> None:
        self.open -= len(batch)
        facts = answer.fact if isinstance(answer.fact, tuple) else (answer.fact,) * len(batch)
        for order, fact in zip(batch, facts, strict=True):
            if order in self._awaited:
                del self._awaited[order]
                order.done(context, answer, fact)
        if not self._awaited:
            self._deadline = math.inf
