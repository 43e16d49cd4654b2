"""Proposes automatic restocks at the catalog's leader.

Every `interval_ms`, the leader proposes one command if any item is below the threshold, so an idle
store writes nothing. A purchase or an operator's restock may change the stock between that check
and the application of the command. The command therefore carries only the threshold and the target
stock, and `apply` selects the items.
"""

import math
from dataclasses import dataclass

from emporium.core.contracts.messages.catalog_requests import ItemsRestocked, RestockItems
from emporium.core.node.node import Context
from emporium.core.node.pending_requests import Background, CommitCommand, PendingRequests
from emporium.core.replication import wire
from emporium.core.replication.effects import Answer
from emporium.roles.catalog.state_machine import CatalogState


@dataclass(frozen=True, slots=True)
class RestockPlan:
    """Every `interval_ms`, items with fewer than `below` units are refilled to `level` units."""

    below: int
    level: int
    interval_ms: float


class Restocker:
    """Proposes restocks while this replica leads. `due` is the time of the next stock check, in ms
    on the clock of `context.now`, and is infinite at a follower."""

    def __init__(self, plan: RestockPlan, state: CatalogState, pending: PendingRequests) -> None:
        self.due = math.inf
        self._plan = plan
        self._state = state
        self._pending = pending

    def tick(self, context: Context) -> None:
        """Check the stock if a check is due. Called once in every step."""
        if not context.leading:
            self.due = math.inf
            return
        if context.now < self.due < math.inf:
            return
        should_check = self.due < math.inf  # a new leader waits for one interval
        self.due = context.now + self._plan.interval_ms
        if should_check and self._state.inventory.below(self._plan.below):
            self._pending.run(context, self._restock(context), self.due)

    def _restock(self, context: Context) -> Background:
        """Commit one restock. If that fails, the next check proposes it again."""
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
