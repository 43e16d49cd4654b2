"""The automatic restock: the leading replica proposes it, and `apply` decides what it adds.

Every `interval_ms` the leader looks for an item below the threshold, and proposes one command when
there is one: a store that sells nothing writes nothing. A purchase may come before the command in
the log, or another restock by an operator; so the command names the rule and not the items.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

from emporium.catalog.state_machine import CatalogState
from emporium.contracts._messages.catalog_requests import ItemsRestocked, RestockItems
from emporium.node.node import Context
from emporium.node.pending_requests import Background, CommitCommand, PendingRequests
from emporium.replication import wire
from emporium.replication.effects import Answer


@dataclass(frozen=True, slots=True)
class RestockPlan:
    """An item with fewer than `below` pieces gets as many as `level`, every `interval_ms`."""

    below: int
    level: int
    interval_ms: float


class Restocker:
    """Proposes the restocks of one catalog replica while that leads. `due` is the time of its next
    look at the stock, ms of `now`; infinite while it doesn't lead."""

    def __init__(self, plan: RestockPlan, state: CatalogState, pending: PendingRequests) -> None:
        self.due = math.inf
        self._plan = plan
        self._state = state
        self._pending = pending

    def tick(self, context: Context) -> None:
        """Look at the stock when it is time; once in every step."""
        if not context.leading:
            self.due = math.inf
            return
        if context.now < self.due < math.inf:
            return
        looks = self.due < math.inf  # a new leader waits for one interval
        self.due = context.now + self._plan.interval_ms
        if looks and self._state.inventory.below(self._plan.below):
            self._pending.run(context, self._restock(context), self.due)

    def _restock(self, context: Context) -> Background:
        """Commit one restock. Where that fails, the next look proposes it again."""
        plan, stamp = self._plan, max(self._state.stamp, context.clock)
        command = wire.encode(RestockItems(plan.below, plan.level, stamp))
        try:
            self._state.decode(command)
        except wire.Unsupported as error:
            context.report("restock_rejected", str(error))
            return
        answer: Answer = yield CommitCommand(command)
        if isinstance(answer.fact, ItemsRestocked) and answer.fact.count:
            context.report("items_restocked", str(answer.fact.count))
