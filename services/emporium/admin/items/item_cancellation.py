"""Implements `emporium cancel-item`: removes items from all orders, and lists the refunds due.

Nothing is kept between runs. Each write takes effect only if the order is still in the state that
was read, and an order is cancelled or replaced at most once, so runs can repeat or overlap.
"""

from collections import Counter
from collections.abc import Callable, Container, Iterator, Sequence
from http import HTTPStatus
from itertools import pairwise
from typing import Final, NamedTuple

from emporium.admin.items.in_flight import in_flight
from emporium.admin.items.order_chains import OrderChains
from emporium.admin.items.order_search import Progress, csv_rows, scan, state_times
from emporium.client.http_client import Client, Line, Refused, StoreError, Unknown
from emporium.client.orders import BUY, Order, order_from
from emporium.client.outcomes import OrderOutcome
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, HELD
from emporium.core.contracts.rules.shop_limits import MAX_HOLD_SECONDS

_ATTEMPTS: Final = 50  # limits the retries for an order that its buyer keeps replacing


class Removal(NamedTuple):
    """The units and the amount that are removed from an order. `amount` is in minor units."""

    order: int
    state: str
    customer: str
    reference: str | None
    units: int
    amount: int
    kept_lines: int


class Refund(NamedTuple):
    """The amount to refund for a paid order. `earlier` is false if this run is known to have
    cancelled or replaced the order. Otherwise it is true, and an earlier run may already have
    listed the refund.

    The money stays the payer's after a transfer. So `customer` is that of the chain's first order,
    and `reference` that of its first paid order. `later_references` are those that replacements
    have named since, which may be further payments."""

    order: int
    customer: str
    reference: str | None
    later_references: tuple[str, ...]
    amount: int
    cancelled_at: str
    replaced_by: int | None
    earlier: bool


class ItemCancellation:
    """One run of `cancel-item`. The constructor reads the orders. Methods raise StoreError."""

    def __init__(
        self, store: Client, items: Sequence[str], progress: Progress, *, holds_only: bool
    ) -> None:
        self._store, self._items, self._progress = store, items, progress
        self._holds_only = holds_only
        self._orders = self._list()
        self._histories: dict[int, dict[str, str]] = {}
        self.removed: list[Removal] = []  # what this run's own writes have removed
        # With `holds_only`, the holds that were kept because they were paid during the run.
        self.spared: list[int] = []
        self.remaining: dict[int, str] = {}  # why an order still has the items

    def plan(self) -> list[Removal]:
        """List the units and the amount that `apply` would remove from each order."""
        return [self._removal(each) for each in self._orders if self._is_due(each)]

    def planned_units(self) -> Counter[str]:
        """Count the units of each item that `apply` would remove."""
        units: Counter[str] = Counter()
        for order in filter(self._is_due, self._orders):
            for line in order.lines:
                if line.item in self._items:
                    units[line.item] += line.quantity
        return units

    def apply(self) -> None:
        """Remove the items from the orders. Holds come first, because they could still be paid."""
        if not self._holds_only:  # orders may have been placed since the plan was made
            self._orders += self._list(self._orders[-1].number if self._orders else 0)
        due = sorted(filter(self._is_due, self._orders), key=lambda each: each.state != HELD)
        for done, _ in enumerate(in_flight(self._remove, due), 1):
            self._progress(f"Cancelling: {done:,} of {len(due):,} orders")
        self.removed.sort(key=lambda each: (each.state != HELD, each.order))
        self.spared.sort()
        if not self._holds_only:
            self._orders = self._list()
            self.remaining = {
                each.order: self.remaining.get(each.order, "it was placed during this run")
                for each in self.plan()
            }

    def refunds(self) -> list[Refund]:
        """All refunds that are due for the items, including those that this run did not cause.
        Earlier refunds come first and this run's refunds last, both sorted by cancellation time."""
        found, own = [], {each.order for each in self.removed}
        chains = OrderChains(self._store, self._orders)
        self._list_times()
        for order, amount in self._reductions(chains):
            if CONFIRMED in (times := self._times(order.number)):
                payment = _payment(chains.up_to(order), self._times)
                details = times[CANCELLED], order.replaced_by, order.number not in own
                found.append(Refund(order.number, *payment, amount, *details))
        return sorted(found, key=lambda each: (not each.earlier, each.cancelled_at, each.order))

    def _list_times(self) -> None:
        """Read the `_times` of the items' cancelled orders in bulk."""
        if any(each.state == CANCELLED for each in self._orders):
            for row in csv_rows(self._store, {"item": ",".join(self._items), "state": CANCELLED}):
                if row["cancelled_at"] == "unknown":  # `_times` reads the order's history instead
                    continue
                times = {CONFIRMED: row["confirmed_at"], CANCELLED: row["cancelled_at"]}
                self._histories[int(row["order"])] = {x: at for x, at in times.items() if at}
                self._progress(f"Reading the times of {len(self._histories):,} orders")

    def _times(self, number: int) -> dict[str, str]:
        """The times at which an order that has ended was confirmed and cancelled, by state."""
        if number not in self._histories:
            self._histories[number] = state_times(self._store, number)
        return self._histories[number]

    def _reductions(self, chains: OrderChains) -> Iterator[tuple[Order, int]]:
        """Yield the orders that were cancelled, or replaced by an order that spends less on the
        items. Each comes with the amount by which its total fell."""
        cancelled = [each for each in self._orders if each.state == CANCELLED]
        for done, order in enumerate(cancelled):
            self._progress(f"Listing the refunds: {done:,} of {len(cancelled):,} orders")
            lost, amount = self._removal(order).amount, order.total
            if order.replaced_by:
                successor = chains.order(order.replaced_by)
                lost -= self._removal(successor).amount
                amount -= successor.total
            if lost > 0 and amount > 0:
                yield order, amount

    def _list(self, after: int = 0) -> list[Order]:
        query = {"item": ",".join(self._items), "state": self._holds_only and HELD, "after": after}
        return list(map(order_from, scan(self._store, query, self._progress)))

    def _is_due(self, order: Order) -> bool:
        states = (HELD,) if self._holds_only else (HELD, CONFIRMED)
        return order.state in states and order.side == BUY and self._removal(order).units > 0

    def _kept(self, order: Order) -> list[Line]:
        return [line for line in order.lines if line.item not in self._items]

    def _removal(self, order: Order) -> Removal:
        kept = self._kept(order)
        units = order.quantity - sum(line.quantity for line in kept)
        amount = order.total - sum(line.quantity * (line.price or 0) for line in kept)
        names = order.customer, order.reference
        return Removal(order.number, order.state, *names, units, amount, len(kept))

    def _remove(self, order: Order) -> None:
        """Remove the items from an order, or from its replacement if it has been replaced."""
        for _ in range(_ATTEMPTS):
            if successor := order.replaced_by:
                order = self._read(successor)
                continue
            if not self._is_due(order):
                if order.state == CONFIRMED and self._removal(order).units:
                    self.spared.append(order.number)
                return
            match outcome := self._write(order):
                case Unknown():
                    raise StoreError(
                        f"order {order.number} may have changed: {outcome.reason}",
                        status=outcome.status,
                    )
                case Refused(reason="unauthorized"):
                    message = f"order {order.number}: {outcome.detail}"
                    raise StoreError(message, status=HTTPStatus.UNAUTHORIZED)
                case Refused(reason="unknown_order"):
                    raise StoreError(f"order {order.number}: {outcome.detail}")
                case Refused() if outcome.reason != "order_state":
                    self.remaining[order.number] = outcome.detail
                    return
                case Order() if outcome.number != order.number or not outcome.repeated:
                    self.removed.append(self._removal(order))
                    return
            order = self._read(order.number)
        self.remaining[order.number] = "it keeps changing"

    def _write(self, order: Order) -> OrderOutcome:
        """Cancel the order, or replace it with an order of its other lines.

        A replacement gets a random idempotency key, because the store would repeat an earlier
        rejection if a later run reused the key.
        """
        number, key, is_held = order.number, order.request_id or None, order.state == HELD
        if not (kept := self._kept(order)):
            return self._store.cancel(number, key, if_state=HELD if is_held else CONFIRMED)
        return self._store.place_order(
            kept,
            hold_seconds=MAX_HOLD_SECONDS if is_held else None,
            keep_deadline=is_held or None,
            replaces=number,
            replaces_request_id=key,
        )

    def _read(self, number: int) -> Order:
        order = self._store.order(number)
        if order is None:
            raise StoreError(f"order {number} does not exist")
        return order


def _payment(
    chain: Sequence[Order], times_of: Callable[[int], Container[str]]
) -> tuple[str, str | None, tuple[str, ...]]:
    """The `customer`, `reference` and `later_references` of a refund for the chain's last order,
    which was paid. A chain can begin with holds that were replaced unpaid, and only their history
    shows that. So it is read only where the next order has another reference or names the buyer."""
    paid = 0
    for index, (order, successor) in enumerate(pairwise(chain)):
        is_named = not (chain[0].customer or order.customer) and successor.customer
        if is_named or order.reference != successor.reference:
            if CONFIRMED in times_of(order.number):
                break
            paid = index + 1
    reference = chain[paid].reference
    later = (x.reference for x in chain[paid:] if x.reference and x.reference != reference)
    return chain[0].customer or chain[paid].customer, reference, tuple(dict.fromkeys(later))
