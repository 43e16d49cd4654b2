"""Limits the share of a replica's time that reads and large writes can take from small orders.

Each class of read request (a "kind") has a time credit, which refills steadily. The measured
duration of each read is subtracted from it, so no read needs a cost estimate. When the credit is
used up, further reads of that kind wait for later steps of the replica. Most of a large write's
cost arises later, when every replica applies it, so timing its handler would miss that cost. Large
writes are therefore admitted by size (order lines or items), and hold their slot (a "turn") until
they commit.

While no small orders arrive, reads and large writes may use all of the replica's time. In a light
sale, reads also use the time between orders, which is *idle*. An order must wait for the read that
is running, so only reads that work in short parts may do that.
"""

import math
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from emporium.core.contracts.messages.failures import Overloaded
from emporium.core.node.node import Context, Timed
from emporium.core.node.pending_requests import (
    CorrelationId,
    HeldReply,
    JoinWaiters,
    PendingRequests,
    Steps,
)

STEP_MS: Final = 10.0
"""The maximum credit of one request kind, and so its time per step. A request that starts within
the credit is not interrupted, so the credit can become negative."""
SHARE: Final = 0.25
"""The fraction of time that all kinds together may use while orders are arriving."""
# Small orders count as still arriving for this long after the last small order.
SELLING_MS: Final = 1_000.0
ORDER_MS: Final = 5.0
"""The time that each small order reserves. The reservations add up, to at most `SELLING_MS`, so no
time is idle from 200 orders a second on."""
IDLE_DEBT_MS: Final = 4.0
"""Idle time cancels a negative credit of up to this size. A longer read must first wait for its
share."""
_IDLE_STEP_MS: Final = 1.0  # how far a kind may overdraw its credit in an idle step
MAX_DEBT_MS: Final = 250.0
"""Limits a negative credit. Otherwise a pause of the process during a request would count as work,
and block that request kind for a long time."""
MAX_WAIT_MS: Final = 2_000.0
MAX_WAITING: Final = 1_024
LARGE_LINES: Final = 256
"""The maximum total lines of concurrent large writes. A single write may exceed it."""


@dataclass(slots=True)
class _Kind:
    credit_ms: float = STEP_MS
    # The queued work, each with its arrival time.
    waiting: deque[tuple[float, Callable[[], object]]] = field(default_factory=deque)


@dataclass(slots=True)
class _Turn:
    lines: int
    until: float
    waiters: list[CorrelationId] = field(default_factory=list)


class Shares:
    """Schedules one service's reads and large writes. Queued writes may total `max_lines` lines."""

    def __init__(self, max_lines: int) -> None:
        self._kinds: dict[type, _Kind] = {}  # only kinds with less than their full credit
        self._ticked = self._selling_until = self._idle_from = self._rest_until = -math.inf
        self._turns: deque[_Turn] = deque()
        self._max_lines, self._waiting_lines, self._running_lines = max_lines, 0, 0

    def selling(self, context: Context, orders: int = 1) -> None:
        """Note that this many small orders have arrived."""
        self._selling_until = context.now + SELLING_MS
        reserved = max(self._idle_from, context.now) + orders * ORDER_MS
        self._idle_from = min(reserved, self._selling_until)

    def tick(self, context: Context, pending: PendingRequests) -> None:
        """Replenish the credits, and resume queued work."""
        if self._kinds:
            gained_ms = (context.now - self._ticked) * self._rate(context.now)
            is_idle = context.now >= self._idle_from
            for name, kind in tuple(self._kinds.items()):
                kind.credit_ms = min(kind.credit_ms + gained_ms, STEP_MS)
                floor_ms = 0.0
                if is_idle and kind.waiting and kind.credit_ms > -IDLE_DEBT_MS:
                    kind.credit_ms, floor_ms = max(kind.credit_ms, 0.0), -_IDLE_STEP_MS
                while kind.waiting and kind.credit_ms > floor_ms:
                    self._spend(context, kind, kind.waiting.popleft()[1])
                if kind.credit_ms == STEP_MS:
                    del self._kinds[name]
        self._ticked = context.now
        while self._turns:
            turn = self._turns[0]
            granted = bool(turn.waiters) and context.now < turn.until
            if granted and context.now < self._turn_at(turn.lines):
                return
            self._waiting_lines -= self._turns.popleft().lines
            self._running_lines += turn.lines * granted
            for waiter in turn.waiters:
                pending.resume(context, waiter, granted)

    def wake_at(self) -> float:
        """The time at which queued work can resume."""
        due = math.inf
        for kind in self._kinds.values():
            if kind.waiting:
                idle_at = max(self._idle_from, self._reaches(kind, 1 - IDLE_DEBT_MS))
                due = min(due, self._reaches(kind, 1), idle_at)
        if self._turns:
            due = min(due, self._turns[0].until, self._turn_at(self._turns[0].lines))
        return due

    # --- timed work ---

    def overloaded(self, context: Context, name: type) -> bool:
        """Whether a further request of this kind would wait too long."""
        kind = self._kinds.get(name)
        if kind is None or not kind.waiting:
            return False
        return len(kind.waiting) >= MAX_WAITING or context.now - kind.waiting[0][0] > MAX_WAIT_MS

    def run(self, context: Context, name: type, work: Callable[[], object]) -> None:
        """Run `work`, a part of a request of class `name`, and charge its time to that class. If
        the class has no credit or has queued work, `work` is queued instead."""
        kind = self._kinds.get(name) or self._kinds.setdefault(name, _Kind())
        if kind.waiting or kind.credit_ms <= 0:
            kind.waiting.append((context.now, work))
        else:
            self._spend(context, kind, work)

    def _spend(self, context: Context, kind: _Kind, work: Callable[[], object]) -> None:
        stopwatch = context.stopwatch if isinstance(context, Timed) else float
        began = stopwatch()
        work()
        kind.credit_ms = max(kind.credit_ms - (stopwatch() - began), -MAX_DEBT_MS)

    def _reaches(self, kind: _Kind, credit_ms: float) -> float:
        """The time at which the kind has this credit."""
        return self._ticked + max(credit_ms - kind.credit_ms, 0) / self._rate(self._ticked)

    def _rate(self, now: float) -> float:
        if now >= self._selling_until:
            return 1.0
        return SHARE / max(sum(kind.credit_ms <= 0 for kind in self._kinds.values()), 1)

    # --- large writes ---

    def run_large_write(self, context: Context, lines: int, steps: Callable[[], Steps]) -> Steps:
        """Wait for a turn, and then run a large write's handler, `steps`. `lines` is the write's
        number of order lines or items, which exceeds `SMALL_LINES`. If the queue is full or the
        wait too long, reject the write as overloaded. While small orders arrive, the write is
        followed by a pause in which no large write starts. The pause is proportional to the write's
        duration and size."""
        if self._turns or context.now < self._turn_at(lines):
            if self._waiting_lines + lines > self._max_lines:
                return HeldReply(Overloaded())
            self._turns.append(turn := _Turn(lines, context.now + MAX_WAIT_MS))
            self._waiting_lines += lines
            if not (yield JoinWaiters(turn.waiters)):
                return HeldReply(Overloaded())
        else:
            self._running_lines += lines
        began = context.now
        try:
            reply = yield from steps()
        finally:
            self._running_lines -= lines
        if context.now < self._selling_until:
            rest_ms = min(context.now - began, 2 * MAX_DEBT_MS) * min(lines / LARGE_LINES, 1)
            self._rest_until = max(self._rest_until, context.now) + rest_ms
        return reply

    def _turn_at(self, lines: int) -> float:
        fits = not self._running_lines or self._running_lines + lines <= LARGE_LINES
        return self._rest_until if fits else math.inf
