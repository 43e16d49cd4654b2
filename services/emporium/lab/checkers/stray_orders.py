"""Finds orders that the store has made up, such as a duplicate under a new idempotency key.

An unknown key alone proves nothing, because other clients' orders have unknown keys too.
"""

import math
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from emporium.admin.inspect.findings import Finding
from emporium.client.orders import BUY, SELL, Order
from emporium.lab.checkers.conservation import SHOWN
from emporium.lab.checkers.history import OK, REFUSED, Operation, now_ns
from emporium.lab.checkers.order_operations import RETRY

NAME: Final = "no stray order"
CLOCK_SKEW_S: Final = 0.1
"""How far the store's clock may be from the client's. With a larger skew, a stray order can pass
for another client's."""


def terms_of(order: Order) -> tuple[str, int]:
    """The item and the quantity of an order's first line."""
    first = order.lines[0] if order.lines else order
    return first.item, first.quantity


@dataclass(slots=True)
class OrderAttempts:
    """What a client has tried to order and when, on terms that other clients rarely use."""

    # By item and quantity: the Unix times between which each request was open.
    periods: dict[tuple[str, int], list[tuple[float, float]]] = field(default_factory=dict)
    failed_keys: set[str] = field(default_factory=set)  # of requests that failed definitely
    # The terms of each request that may still take effect.
    undecided: list[tuple[str, int]] = field(default_factory=list)

    def add(self, terms: tuple[str, int], invoked: int, returned: int | None) -> None:
        """Record a request, with its times as in an `Operation`."""
        offset = time.time_ns() - now_ns()
        end = math.inf if returned is None else (returned + offset) / 1e9
        self.periods.setdefault(terms, []).append(((invoked + offset) / 1e9, end))

    def may_have_caused(self, order: Order) -> bool:
        """Whether the order has the key of an attempt, or the terms of one that was open then."""
        if order.request_id in self.failed_keys:
            return True
        periods = self.periods.get(terms_of(order), [])
        if not order.committed_at:
            return bool(periods)
        at = datetime.fromisoformat(order.committed_at).timestamp()
        return any(start - CLOCK_SKEW_S <= at <= end + CLOCK_SKEW_S for start, end in periods)

    def check(self, unacknowledged: Iterable[Order]) -> Finding:
        """Check that the attempts caused none of these orders, apart from one for each request
        whose outcome is unknown."""
        allowed, wrong = Counter(self.undecided), []
        for order in filter(self.may_have_caused, unacknowledged):
            terms = terms_of(order)
            if allowed[terms] and order.request_id not in self.failed_keys:
                allowed[terms] -= 1
            else:
                wrong.append(f"order {order.number} for {terms[1]} of item {terms[0]}")
        return Finding(NAME, not wrong, "; ".join(wrong[:SHOWN]))


def requests_without_order(history: Sequence[Operation]) -> int:
    """A lower bound for the order requests that were served without creating an order."""
    sent = [each for each in history if each.kind in (BUY, SELL, RETRY)]
    keys = [each.request_id for each in sent if each.outcome == OK]
    sold_out = sum((each.outcome, each.reason) == (REFUSED, "out_of_stock") for each in sent)
    return sold_out + len(keys) - len(set(keys))
