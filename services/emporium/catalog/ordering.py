"""The life cycle of an order, as `apply` decides it (PROTOCOL 6.2 and 6.3).

    new ──► held ──► expired
     │       │ └───► cancelled
     │       ▼          ▲
     └─► confirmed ─────┘

Every transition is one ledger event. Units leave the stock when an order is placed, and return when
it is cancelled or expires.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Literal, cast

from msgspec.structs import replace

from emporium.catalog.cache_keys import cache_keys
from emporium.catalog.holds import Holds
from emporium.catalog.inventory import Inventory
from emporium.contracts import shop_limits
from emporium.contracts import shop_requests as shop
from emporium.contracts.activity import ItemUpdated
from emporium.contracts.catalog_requests import OUT_OF_STOCK, SELL, UNKNOWN_ITEM, LedgerRecord
from emporium.contracts.events import (
    CONFIRMED,
    EXPIRED,
    HELD,
    RELEASED,
    Line,
    OrderChange,
    OrderStatus,
)
from emporium.contracts.order_requests import OrderMissing
from emporium.contracts.shop_requests import OrderResult, PlaceOrder, Rejection, SettleOrder
from emporium.ledger import event_keys
from emporium.ledger.order_book import OrderBook
from emporium.ledger.records import order_change_of, order_of
from emporium.ledger.sales import Ledger
from emporium.replication.state_machine import Outcome

MAX_EXPIRED_HOLDS: Final = 32
MAX_EXPIRED_LINES: Final = 256
"""One entry stops expiring holds when it reaches either limit."""


class Ordering:
    """Places, confirms, cancels and expires orders."""

    def __init__(self, inventory: Inventory, ledger: Ledger, holds: Holds) -> None:
        self.book = OrderBook(ledger)
        self._inventory, self._ledger, self._holds = inventory, ledger, holds

    def rejection(self, cart: PlaceOrder) -> Rejection | None:
        """Why the cart would be rejected now, naming its first offending line."""
        quantities = shop_limits.summed(cart.lines)
        items = [self._inventory.get(name) for name in quantities]
        limited = [item.item for item in items if item is not None and item.limit_per_customer]
        owned = self.book.customer_units(cart.customer, limited) if limited else {}
        for position, line in enumerate(cart.lines):
            cause = self._cause(cart, line, quantities[line.item], owned.get(line.item, 0))
            if cause is not None:
                return Rejection(cause[0], position, cause[1])
        if cart.hold_seconds and len(self._holds) >= shop_limits.MAX_OPEN_HOLDS:
            return Rejection(shop.HOLD_LIMIT, value=shop_limits.MAX_OPEN_HOLDS)
        return None

    def _cause(
        self, cart: PlaceOrder, line: shop.CartLine, quantity: int, owned: int
    ) -> tuple[str, int] | None:
        item = self._inventory.get(line.item)
        if item is None:
            return UNKNOWN_ITEM, 0
        if not item.on_sale:
            return shop.NOT_ON_SALE, 0
        if line.price not in (shop.ANY_PRICE, item.price):
            return shop.PRICE_CHANGED, item.price
        limit = item.limit_per_customer
        if limit and (not cart.customer or owned + quantity > limit):
            return shop.CUSTOMER_LIMIT if cart.customer else shop.CUSTOMER_REQUIRED, limit
        return (OUT_OF_STOCK, item.stock) if quantity > item.stock else None

    def place(self, index: int, stamp: int, cart: PlaceOrder, fingerprint: str) -> Outcome:
        """Place a cart that has no `rejection`."""
        lines = [
            Line(item, quantity, self._inventory[item].price)
            for item, quantity in shop_limits.summed(cart.lines).items()
        ]
        change = OrderChange(
            number=self._ledger.orders + 1,
            state=HELD if cart.hold_seconds else CONFIRMED,
            previous="",
            side="buy",
            customer=cart.customer,
            placed_at=stamp,
            expires_at=stamp + 1000 * cart.hold_seconds if cart.hold_seconds else 0,
            lines=self._with_customer_units(cart.customer, lines, 1),
        )
        self._allocate(change)
        event = self._ledger.add_event(index, stamp, change, cart.request_id, fingerprint)
        return self._outcome(_result(event, event, repeated=False), [change])

    def current(self, placed: LedgerRecord) -> OrderResult:
        """The response to a request that leaves the order unchanged."""
        return _result(placed, self.book.latest(placed), repeated=True)

    def settled(self, request: SettleOrder) -> OrderResult | OrderMissing | None:
        """The response if the request would change nothing."""
        placed = self.book.placement(request.number)
        if placed is None:
            return OrderMissing(request.number)
        result = self.current(placed)
        return None if self._can_change(result, request) else result

    def line_count(self, number: int) -> int:
        """The number of lines of an order; 1 if there is no such order."""
        placed = self.book.placement(number)
        return 1 if placed is None else len(order_change_of(placed).lines)

    def _can_change(self, result: OrderResult, request: SettleOrder) -> bool:
        return result.order.state not in (request.state, *RELEASED) and result.order.side != SELL

    def settle(self, index: int, stamp: int, request: SettleOrder) -> Outcome:
        """Confirm or cancel an order. A hold that has run out expires instead, so the result does
        not depend on how soon the leader proposes expiry."""
        placed = self.book.placement(request.number)
        if placed is None:
            return Outcome(OrderMissing(request.number))
        before = self.current(placed)
        if not self._can_change(before, request):
            return Outcome(before)
        order = before.order
        state = EXPIRED if order.state == HELD and order.expires_at <= stamp else request.state
        event = self._transition(index, stamp, placed, order.state, state)
        return self._outcome(_result(placed, event, repeated=False), [order_change_of(event)])

    def expire(self, index: int, stamp: int) -> Outcome:
        """Expire a bounded number of the holds that have run out. The fact is their count."""
        changes, lines = [], 0
        for number in self._holds.due(stamp, MAX_EXPIRED_HOLDS):
            placed = cast("LedgerRecord", self.book.placement(number))
            changes.append(order_change_of(self._transition(index, stamp, placed, HELD, EXPIRED)))
            lines += len(changes[-1].lines)
            if lines >= MAX_EXPIRED_LINES:
                break
        return self._outcome(len(changes), changes)

    def keys(self, items: Iterable[str]) -> tuple[str, ...]:
        """The cache entries that an order of these items invalidates."""
        return cache_keys([self._inventory[item] for item in dict.fromkeys(items)])

    def _transition(
        self, index: int, stamp: int, placed: LedgerRecord, previous: str, state: OrderStatus
    ) -> LedgerRecord:
        change, released = order_change_of(placed), state in RELEASED
        lines = change.lines
        if released:
            lines = self._with_customer_units(change.customer, list(lines), -1)
        was = cast("Literal['held', 'confirmed']", previous)
        change = replace(change, state=state, previous=was, lines=lines)
        self._allocate(change)
        key = event_keys.of_transition(change.number, released=released)
        return self._ledger.add_event(index, stamp, change, key)

    def _with_customer_units(self, customer: str, lines: list[Line], sign: int) -> tuple[Line, ...]:
        if not customer:
            return tuple(lines)
        owned = self.book.customer_units(customer, [line.item for line in lines])
        return tuple(
            replace(line, customer_units=owned[line.item] + sign * line.quantity) for line in lines
        )

    def _allocate(self, change: OrderChange) -> None:
        held = (change.state == HELD) - (change.previous == HELD)
        if held > 0:
            self._holds.add(change.number, change.expires_at)
        elif held < 0:
            self._holds.remove(change.number)
        if change.customer and change.sign:
            units = {line.item: line.customer_units for line in change.lines}
            self.book.update_units(change.customer, units)
        for line in change.lines:
            item = self._inventory[line.item]
            self._inventory.allocate(item, change.sign * line.quantity, held * line.quantity)

    def _outcome(self, fact: object, changes: list[OrderChange]) -> Outcome:
        lines = [(line, change.sign) for change in changes for line in change.lines]
        updates = [
            ItemUpdated(line.item, None, -sign * line.quantity) for line, sign in lines if sign
        ]
        return Outcome(fact, self.keys(line.item for line, _ in lines), tuple(updates))


def _result(placed: LedgerRecord, latest: LedgerRecord, *, repeated: bool) -> OrderResult:
    order = order_of(placed, order_change_of(latest).state)
    return OrderResult(order, repeated, latest.number, latest.chain)
