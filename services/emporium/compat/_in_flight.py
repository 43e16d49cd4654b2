"""The table of plain purchases of release 0.2.0. Deprecated: `Submissions` serves all orders."""

from __future__ import annotations

import heapq
from dataclasses import dataclass, field
from math import inf

from emporium.contracts._messages.order_requests import Purchase
from emporium.node.pending_requests import CorrelationId

IN_FLIGHT_LIMIT = 1_024
WAITERS_LIMIT = 64  # concurrent requests with one id


@dataclass(slots=True, eq=False)
class InFlightPurchase:
    """The purchase of one request id, for all requests that wait for it. One take at a time."""

    purchase: Purchase
    deadline: float  # of the request that waits longest
    waiters: list[CorrelationId] = field(default_factory=list)
    attempts: int = 0  # takes sent
    first: float = inf  # the number of the first take; infinity before it
    newest: int = 0  # and of the newest
    tried: int = 0  # the leader of the catalog that it went to, as `CatalogWatch` numbers them
    repeat_at: float = inf  # when the take is to be sent again
    taken: bool = False  # the sale is here and waits for its order
    called_at: float = 0.0
    catalog_ms: float = 0.0
    numbers: list[int] = field(default_factory=list)  # of all its takes
    rivals: int = 0  # different purchases with this id that wait for its end


@dataclass(slots=True)
class InFlightPurchases:
    """All of them by request id, and the takes that are to be repeated."""

    by_id: dict[str, InFlightPurchase] = field(default_factory=dict)
    # Heap of (when, order, purchase). An entry counts while the purchase has this time.
    _repeats: list[tuple[float, int, InFlightPurchase]] = field(default_factory=list)
    _order: int = 0

    def open(self, purchase: Purchase, deadline: float) -> InFlightPurchase:
        """Begin a purchase in flight for a request id that has none."""
        in_flight = self.by_id[purchase.request_id] = InFlightPurchase(purchase, deadline)
        return in_flight

    def close(self, in_flight: InFlightPurchase) -> None:
        """End a purchase in flight. A later one under the same id is another one."""
        request_id = in_flight.purchase.request_id
        if self.by_id.get(request_id) is in_flight:
            del self.by_id[request_id]
        in_flight.repeat_at = inf

    def repeat(self, in_flight: InFlightPurchase, when: float) -> None:
        """Send the take again at `when` (ms of now), and not before; infinity: not at all."""
        in_flight.repeat_at = when
        if when < inf:
            self._order += 1
            heapq.heappush(self._repeats, (when, self._order, in_flight))

    def due(self, now: float) -> list[InFlightPurchase]:
        """Take out the purchases whose take is to be sent again now."""
        due = []
        while self.wake_at() <= now:
            in_flight = heapq.heappop(self._repeats)[2]
            in_flight.repeat_at = inf
            due.append(in_flight)
        return due

    def wake_at(self) -> float:
        """Return the time of the next repeat."""
        repeats = self._repeats
        while repeats and repeats[0][0] != repeats[0][2].repeat_at:
            heapq.heappop(repeats)
        return repeats[0][0] if repeats else inf
