"""Splits a history by item and resolves unknown outcomes, for the linearizability checker.

A purchase without a response is looked up by its idempotency key in the final order list. A
response that contradicts that list, or another response for the same key, is reported as a
`Violation` without any search.
"""

import dataclasses
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from emporium.admin.inspect.digests import AutomaticRestock
from emporium.client.orders import BUY, READ, RESTOCK, SELL, Order
from emporium.lab.checkers.history import OK, REFUSED, UNKNOWN, Operation

NEVER = 1 << 62
"""A timestamp later than any in a history."""
SHOWN_LINES = 40


@dataclass(frozen=True, slots=True)
class Violation:
    """The reason why the history of an item isn't linearizable, or couldn't be decided."""

    item: str
    reason: str
    part: tuple[Operation, ...] = ()
    stock: int = 0  # the stock before `part`, which is the failing part of the history

    def __str__(self) -> str:
        """The reason and the failing operations, one per line, with times in ms."""
        lines = [f"item {self.item}: {self.reason}"]
        if self.part:
            start = min(operation.invoked for operation in self.part)
            lines.append(f"  stock before: {self.stock}; times in ms since the first call")
            lines += [f"  {describe(operation, start)}" for operation in self.part[:SHOWN_LINES]]
        if len(self.part) > SHOWN_LINES:
            lines.append(f"  … and {len(self.part) - SHOWN_LINES} more")
        return "\n".join(lines)


def describe(operation: Operation, start: int) -> str:
    """Format an operation as one line, with times in ms since `start`."""
    called = (operation.invoked - start) / 1e6
    answered = "     never"
    if operation.returned is not None and operation.returned < NEVER:
        answered = f"{(operation.returned - start) / 1e6:10.3f}"
    saw = f"saw {operation.stock}" if operation.kind == READ else operation.outcome
    number = f" as order {operation.number}" if operation.number else ""
    quantity = "" if operation.kind == READ else f" {operation.quantity}"
    return (
        f"{called:10.3f} …{answered}  {operation.process}: {operation.kind}{quantity}"
        f" → {saw}{number} {operation.request_id}"
    ).rstrip()


@dataclass(slots=True)
class ItemHistory:
    """The operations on one item, grouped for the linearizability search."""

    item: str
    stock: int
    writes: list[Operation] = field(default_factory=list)  # buys and sells, by order number
    restocks: list[Operation] = field(default_factory=list)
    observations: list[Operation] = field(default_factory=list)  # reads and rejections
    automatic: AutomaticRestock | None = None  # the store's rule for automatic restocks, if any


def delta(operation: Operation) -> int:
    """The change in stock that an order causes: negative for BUY, positive for SELL."""
    return -operation.quantity if operation.kind == BUY else operation.quantity


def _merge(tries: Sequence[Operation]) -> Operation:
    """Merge the attempts with one idempotency key into a single operation. It lasts from the first
    invocation until the first success or, without a success, the first rejection."""
    best = [t for t in tries if t.outcome == OK] or [t for t in tries if t.outcome == REFUSED]
    answers = [t.returned for t in best if t.returned is not None]
    model = best[0] if best else tries[0]
    return dataclasses.replace(
        model,
        invoked=min(t.invoked for t in tries),
        returned=min(answers) if answers else None,
        number=max(t.number for t in tries),
    )


def _contradiction(tries: Sequence[Operation]) -> str:
    numbers = {t.number for t in tries if t.outcome == OK and t.number}
    outcomes = {t.outcome for t in tries}
    if len(numbers) > 1:
        return f"one idempotency key has several orders: {sorted(numbers)}"
    if OK in outcomes and REFUSED in outcomes:
        return "one idempotency key was both accepted and rejected"
    return ""


class HistorySorter:
    """Groups a history by item, and resolves the outcomes of purchases from the order list."""

    def __init__(
        self,
        initial: Mapping[str, int],
        orders: Iterable[Order],
        automatic: AutomaticRestock | None,
    ) -> None:
        self.items: dict[str, ItemHistory] = {}
        self.violations: list[Violation] = []
        self._initial = initial
        self._automatic = automatic
        self._orders = {order.request_id: order for order in orders}

    def _item(self, name: str) -> ItemHistory:
        if name not in self.items:
            self.items[name] = ItemHistory(
                name, self._initial.get(name, 0), automatic=self._automatic
            )
        return self.items[name]

    def sort(self, history: Iterable[Operation]) -> None:
        """Add the operations of a history."""
        purchases: dict[str, list[Operation]] = {}
        for operation in history:
            if operation.kind in (BUY, SELL):
                purchases.setdefault(operation.request_id, []).append(operation)
            elif operation.kind == READ and operation.outcome == OK:
                self._item(operation.item).observations.append(operation)
            elif operation.kind == RESTOCK:
                self._restock(operation)
        for request_id, tries in purchases.items():
            self._purchase(request_id, tries)
        for order in self._orders.values():
            if order.request_id not in purchases:
                self._order_of_others(order)
        for item in self.items.values():
            item.writes.sort(key=lambda write: write.number)

    def _restock(self, operation: Operation) -> None:
        if operation.outcome == UNKNOWN:
            text = "the outcome of a restock is unknown; retry it with the same idempotency key"
            self.violations.append(Violation(operation.item, text, (operation,)))
        elif operation.outcome == OK:
            self._item(operation.item).restocks.append(operation)

    def _purchase(self, request_id: str, tries: list[Operation]) -> None:
        text = _contradiction(tries)
        operation = _merge(tries)
        order = self._orders.get(request_id)
        if not text and operation.outcome == OK:
            text = self._difference(operation, order)
        elif not text and operation.outcome == REFUSED and order is not None:
            text = f"a rejected purchase became order {order.number}"
        if text:
            self.violations.append(Violation(operation.item, text, tuple(tries)))
        elif order is not None:
            sold = dataclasses.replace(operation, outcome=OK, number=order.number)
            self._item(operation.item).writes.append(sold)
        elif operation.outcome == REFUSED and operation.reason != "unknown_item":
            self._item(operation.item).observations.append(operation)

    @staticmethod
    def _difference(operation: Operation, order: Order | None) -> str:
        if order is None:
            return "an acknowledged purchase has no order with its idempotency key"
        if operation.number not in (0, order.number):
            return f"acknowledged order {operation.number} is stored as order {order.number}"
        if (operation.item, operation.quantity, operation.kind) != (
            order.item,
            order.quantity,
            order.side,
        ):
            return f"order {order.number} differs from its request in item, quantity or side"
        return ""

    def _order_of_others(self, order: Order) -> None:
        """Add an order of a client outside of the history: it may have happened at any time."""
        self._item(order.item).writes.append(
            Operation(
                "another client",
                order.side,
                order.item,
                invoked=-NEVER,
                returned=None,
                outcome=OK,
                request_id=order.request_id,
                quantity=order.quantity,
                number=order.number,
            )
        )
