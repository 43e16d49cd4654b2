"""Gives each kind of work other than small orders a bounded share of a replica.

Reads are timed, by the class of their request. A kind that has used up its credit waits for later
steps, so no request needs an estimate of its cost. A large write costs most when every replica
applies it, so those are admitted by their size instead, and hold their turn until they commit.

While no orders arrive, the other kinds may use all of the replica's time.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from emporium.contracts._messages.failures import Overloaded
from emporium.node.node import Context, Timed
from emporium.node.pending_requests import (
    CorrelationId,
    HeldReply,
    JoinWaiters,
    PendingRequests,
    Steps,
)

STEP_MS: Final = 10.0
"""The credit of one kind in one step. Its last request may overdraw it."""
SHARE: Final = 0.25
"""Of the time, for all kinds together while orders arrive."""
SELLING_MS: Final = 1_000.0
MAX_DEBT_MS: Final = 250.0
"""A pause of the process must not count as work."""
MAX_WAIT_MS: Final = 2_000.0
MAX_WAITING: Final = 1_024
SMALL_LINES: Final = 16
LARGE_LINES: Final = 256
"""Of the large writes in progress together, unless there is only one."""


@dataclass(slots=True)
class _Kind:
    credit_ms: float = STEP_MS
    waiting: deque[tuple[float, Callable[[], object]]] = field(default_factory=deque)  # since when


@dataclass(slots=True)
class _Turn:
    lines: int
    until: float
    waiters: list[CorrelationId] = field(default_factory=list)


class Shares:
    """The shares of one service. At most `max_lines` of large writes wait for their turn."""

    def __init__(self, max_lines: int) -> None:
        self._kinds: dict[type, _Kind] = {}  # those that have less than their full credit
        self._ticked = self._selling_until = self._rest_until = -math.inf
        self._turns: deque[_Turn] = deque()
        self._max_lines, self._waiting_lines, self._running_lines = max_lines, 0, 0

    def selling(self, context: Context) -> None:
        """Note that small orders are arriving."""
        self._selling_until = context.now + SELLING_MS

    def tick(self, context: Context, pending: PendingRequests) -> None:
        """Renew the credits, and go on with the work that has waited."""
        if self._kinds:
            gained_ms = (context.now - self._ticked) * self._rate(context.now)
            for name, kind in tuple(self._kinds.items()):
                kind.credit_ms = min(kind.credit_ms + gained_ms, STEP_MS)
                while kind.waiting and kind.credit_ms > 0:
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
        """When waiting work can go on."""
        due = math.inf
        for kind in self._kinds.values():
            if kind.waiting:
                due = min(due, self._ticked + (1 - kind.credit_ms) / self._rate(self._ticked))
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
        """Do a part of a request now, or when its kind has credit again."""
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

    def _rate(self, now: float) -> float:
        if now >= self._selling_until:
            return 1.0
        return SHARE / max(sum(kind.credit_ms <= 0 for kind in self._kinds.values()), 1)

    # --- large writes ---

    def in_turn(self, context: Context, lines: int, steps: Callable[[], Steps]) -> Steps:
        """Run a write of more than `SMALL_LINES` lines or items, or reject it before it begins.
        While small orders arrive, a rest as long as the write follows it."""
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
