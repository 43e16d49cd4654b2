"""The table of in-flight plain purchases from release 0.2.0.

Deprecated: `Submissions` now tracks all orders.

An order replica asks the catalog to deduct the stock for each purchase, and retries that request
(the "deduction") until it learns the outcome.
"""

from __future__ import annotations

import heapq
from dataclasses import dataclass, field
from math import inf

from emporium._core.contracts.messages.order_requests import Purchase
from emporium._core.node.pending_requests import CorrelationId

IN_FLIGHT_LIMIT = 1_024
WAITERS_LIMIT = 64  # concurrent requests with the same idempotency key


@dataclass(slots=True, eq=False)
class InFlightPurchase:
    """A purchase in progress, shared by all requests with its idempotency key. It has at most one
    stock deduction request outstanding at the catalog."""

    purchase: Purchase
    deadline: float  # the latest deadline of the waiting requests
    waiters: list[CorrelationId] = field(default_factory=list)
    attempts: int = 0  # stock deductions sent so far
    first: float = inf  # sequence number of the first deduction; infinity until it is sent
    newest: int = 0  # sequence number of the latest deduction
    tried: int = 0  # the catalog leader that got the latest deduction, numbered by `CatalogWatch`
    repeat_at: float = inf  # when to retry the deduction
    taken: bool = False  # the catalog has deducted the stock, but the order is not recorded yet
    called_at: float = 0.0
    catalog_ms: float = 0.0
    numbers: list[int] = field(default_factory=list)  # sequence numbers of all its deductions
    rivals: int = 0  # conflicting purchases with the same key that wait for this purchase to end


@dataclass(slots=True)
class InFlightPurchases:
    """The in-flight purchases by idempotency key, and the retry schedule of their deductions."""

    by_id: dict[str, InFlightPurchase] = field(default_factory=dict)
    # Heap of (time, insertion order, purchase). An entry is stale unless its time equals the
    # purchase's `repeat_at`.
    _repeats: list[tuple[float, int, InFlightPurchase]] = field(default_factory=list)
    _order: int = 0

    def open(self, purchase: Purchase, deadline: float) -> InFlightPurchase:
        """Start tracking a purchase whose idempotency key is not in flight yet."""
        in_flight = self.by_id[purchase.request_id] = InFlightPurchase(purchase, deadline)
        return in_flight

    def close(self, in_flight: InFlightPurchase) -> None:
        """Stop tracking a purchase. A newer purchase with the same key is not affected."""
        request_id = in_flight.purchase.request_id
        if self.by_id.get(request_id) is in_flight:
            del self.by_id[request_id]
        in_flight.repeat_at = inf

    def repeat(self, in_flight: InFlightPurchase, when: float) -> None:
        """Reschedule the retry of the deduction for `when` (ms). Infinity cancels the retry."""
        in_flight.repeat_at = when
        if when < inf:
            self._order += 1
            heapq.heappush(self._repeats, (when, self._order, in_flight))

    def due(self, now: float) -> list[InFlightPurchase]:
        """Remove the retries that are due from the schedule, and return their purchases."""
        due = []
        while self.wake_at() <= now:
            in_flight = heapq.heappop(self._repeats)[2]
            in_flight.repeat_at = inf
            due.append(in_flight)
        return due

    def wake_at(self) -> float:
        """The time of the next retry, or infinity if there is none."""
        repeats = self._repeats
        while repeats and repeats[0][0] != repeats[0][2].repeat_at:
            heapq.heappop(repeats)
        return repeats[0][0] if repeats else inf
