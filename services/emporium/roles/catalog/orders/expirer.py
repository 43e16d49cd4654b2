"""Proposes the expiry of holds at the catalog's leader (PROTOCOL 6.3)."""

import math
from typing import Final

from emporium.core.contracts.messages.housekeeping import ExpireBatch
from emporium.core.contracts.messages.shop_requests import ExpireHolds
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import Background, CommitCommand, PendingRequests
from emporium.core.replication import wire
from emporium.core.replication.effects import Answer
from emporium.roles.catalog.state_machine import CatalogState

MIN_INTERVAL_MS: Final = 20.0
"""The minimum time between scans, so that holds with close expiry times share a log entry."""
_ENTRY_LINES: Final = 256  # the order lines after which one log entry stops expiring holds
# Reading the log time (`context.clock`) compares all voters' clocks, which costs too much for every
# step. It is read at this interval, and extrapolated with the monotonic clock in between.
_SAMPLE_MS: Final = 100.0


class Expirer:
    """Proposes the commands that expire overdue holds. At most one is in flight, so a backlog
    cannot crowd out purchases. `due` is when the next `tick` is needed."""

    def __init__(self, state: CatalogState, pending: PendingRequests) -> None:
        self.due = math.inf
        self.expired = 0
        self._state, self._pending = state, pending
        self._not_before = self._sample_at = -math.inf
        self._ahead_ms = 0.0  # log time minus `now`

    def tick(self, context: Context) -> None:
        """Start proposing expiry commands if this replica leads and a hold has run out."""
        holds = self._state.holds
        if not context.leading or not holds:
            self.due = math.inf
            return
        if context.now >= self._sample_at:
            self._sample_at, self._ahead_ms = context.now + _SAMPLE_MS, context.clock - context.now
        self.due = max(holds.earliest - self._ahead_ms, self._not_before)
        if self.due <= context.now:
            self.due = self._not_before = math.inf
            self._pending.run(context, self._expire(context), math.inf)

    def _expire(self, context: Context) -> Background:
        while context.leading and self._state.holds.due(stamp := context.clock, 1):
            many = self._state.level >= ExpireBatch.min_level
            command = ExpireBatch(stamp, _ENTRY_LINES) if many else ExpireHolds(stamp)
            answer: Answer = yield CommitCommand(wire.encode(command))
            if not isinstance(answer.fact, int):
                break
            self.expired += answer.fact
        self.due = self._not_before = context.now + MIN_INTERVAL_MS
