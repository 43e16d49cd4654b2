"""Finds orders that the store has made up, such as a duplicate under a new idempotency key.

An unknown key alone proves nothing, because other clients' orders have unknown keys too.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

from emporium.admin.inspect.findings import Finding
from emporium.client.orders import BUY, SELL, Order
from emporium.lab.checkers.conservation import SHOWN
from emporium.lab.checkers.history import OK, REFUSED, Operation
from emporium.lab.checkers.order_operations import RETRY

NAME: Final = "no stray order"


def terms_of(order: Order) -> tuple[str, int]:
    """The item and the quantity of an order's first line."""
    first = order.lines[0] if order.lines else order
    return first.item, first.quantity


@dataclass(slots=True)
class OrderAttempts:
    """What a client has tried to order, in quantities that other clients do not use."""

    terms: set[tuple[str, int]] = field(default_factory=set)  # items with quantities
    failed_keys: set[str] = field(default_factory=set)  # of requests that failed definitely
    # The terms of each request that may still take effect.
    undecided: list[tuple[str, int]] = field(default_factory=list)

    def may_have_caused(self, order: Order) -> bool:
        """Whether the order has the key or the terms of an attempt."""
        return order.request_id in self.failed_keys or terms_of(order) in self.terms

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
