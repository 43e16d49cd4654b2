"""A sequential model of the shop (PROTOCOL 6.1 to 6.6), which shares no logic with the catalog.

It replays the feed, rejects an event that the rules do not allow, and keeps every state. Position
n is the state after n events.
"""

from __future__ import annotations

import dataclasses
from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator
from operator import itemgetter
from typing import Generic, TypeVar

from msgspec import structs

from emporium.contracts import shop_requests as shop
from emporium.contracts.catalog_requests import (
    BUY,
    MOST_STOCK,
    OUT_OF_STOCK,
    STOCK_LIMIT,
    UNKNOWN_ITEM,
)
from emporium.contracts.events import CANCELLED, CONFIRMED, EXPIRED, HELD, RELEASED, ItemState
from emporium.contracts.order_requests import Purchase
from emporium.contracts.shop_limits import MAX_ITEMS, MAX_OPEN_HOLDS
from emporium.contracts.shop_requests import CartLine, Rejection
from emporium.lab.checkers.shop_history import Event, KeyedWrite, SeenOrder

_TRANSITIONS = {(HELD, CONFIRMED), (HELD, CANCELLED), (HELD, EXPIRED), (CONFIRMED, CANCELLED)}
_Key = TypeVar("_Key")
_Value = TypeVar("_Value")


class IllegalEventError(Exception):
    """The rules do not allow an event at its position."""


class _Versions(Generic[_Key, _Value]):
    """A mapping that can be read at any position."""

    def __init__(self) -> None:
        self._versions: dict[_Key, list[tuple[int, _Value]]] = {}

    def __len__(self) -> int:
        return len(self._versions)

    def put(self, key: _Key, position: int, value: _Value) -> None:
        self._versions.setdefault(key, []).append((position, value))

    def get(self, key: _Key, position: int) -> _Value | None:
        versions = self._versions.get(key, [])
        count = bisect_right(versions, position, key=itemgetter(0))
        return versions[count - 1][1] if count else None

    def values(self, position: int) -> Iterator[_Value]:
        """The values in order of creation."""
        for key in self._versions:
            if (value := self.get(key, position)) is None:
                return
            yield value

    def keep_newest(self) -> None:
        """Make the newest values those of position 0."""
        for versions in self._versions.values():
            versions[:] = [(0, versions[-1][1])]


def quantities(lines: tuple[CartLine, ...]) -> Counter[str]:
    """The total quantity of each item."""
    totals: Counter[str] = Counter()
    for line in lines:
        totals[line.item] += line.quantity
    return totals


def as_cart(request: shop.PlaceOrder | Purchase) -> tuple[shop.PlaceOrder, str]:
    """Either form of an order as a cart, with its side."""
    if isinstance(request, shop.PlaceOrder):
        return request, BUY
    line = CartLine(request.item, request.quantity)
    return shop.PlaceOrder(request.request_id, (line,)), request.side


def edited(item: ItemState, edit: shop.ItemEdit) -> ItemState:
    """The item after the edit."""
    changes = {name: value for name, value in structs.asdict(edit).items() if value is not None}
    changes.setdefault("stock", item.stock + changes.pop("restock", 0))
    return structs.replace(item, **changes)


class ShopModel:
    """All states of one shop. The first `legacy` events describe the time before feature level 3,
    when price changes and restocks had no events, so their prices and stock are not checked."""

    def __init__(self, *, legacy: int = 0, max_holds: int = MAX_OPEN_HOLDS) -> None:
        self.legacy = legacy
        self.events: list[Event] = []
        self.items: _Versions[str, ItemState] = _Versions()
        self.orders: _Versions[int, SeenOrder] = _Versions()
        self._units: _Versions[tuple[str, str], int] = _Versions()  # by customer and item
        self._holds = [0]  # by position
        self._max_holds = max_holds

    def apply(self, event: Event) -> None:
        """Append the next event. Raises IllegalEventError."""
        before, subject = len(self.events), event.subject
        if before > self.legacy and event.at < self.events[-1].at:
            raise IllegalEventError("cluster time went backward")
        holds = self._holds[-1]
        if isinstance(subject, ItemState):
            self._check_item(event, subject, before)
            self.items.put(subject.item, before + 1, subject)
        else:
            if event.type != f"order.{subject.state}":
                raise IllegalEventError("the type does not match the order's state")
            if event.previous:
                self._check_transition(event, subject, before)
            else:
                self._check_new_order(subject, before)
            held = (subject.state == HELD) - (event.previous == HELD)
            bought = (subject.state not in RELEASED) - bool(event.previous)
            self._move_units(subject, bought if subject.side == BUY else -bought, held, before + 1)
            self.orders.put(subject.number, before + 1, subject)
            holds += held
        self._holds.append(holds)
        self.events.append(event)

    def _forget_events(self) -> None:
        """Make the current state position 0."""
        self.legacy, self.events, self._holds = 0, [], self._holds[-1:]
        for versions in (self.items, self.orders, self._units):
            versions.keep_newest()

    def rejections(self, request: KeyedWrite, position: int) -> Iterator[Rejection]:
        """Every rejection that is justified at `position`. With none, the request must succeed."""
        if isinstance(request, shop.CreateItems):
            return self._creation_rejections(request, position)
        if isinstance(request, shop.EditItems):
            return self._edit_rejections(request, position)
        return self._order_rejections(*as_cart(request), position)

    def _check_item(self, event: Event, item: ItemState, before: int) -> None:
        old = self.items.get(item.item, before)
        if event.type != ("item.changed" if old else "item.created"):
            raise IllegalEventError("an item must be created exactly once, before any change")
        if item.held != (old.held if old else 0):
            raise IllegalEventError(f"the held units differ from the open holds of {old}")
        if item.stock < 0 and before >= self.legacy:
            raise IllegalEventError("the stock is negative")

    def _check_new_order(self, order: SeenOrder, before: int) -> None:
        if order.number != len(self.orders) + 1:
            raise IllegalEventError(f"the next order number is {len(self.orders) + 1}")
        if order.state in RELEASED:
            raise IllegalEventError("a new order must be held or confirmed")
        cart = shop.PlaceOrder("", order.lines, order.customer, int(order.state == HELD))
        for rejection in self._order_rejections(cart, order.side, before):
            if before >= self.legacy or rejection.reason == UNKNOWN_ITEM:
                raise IllegalEventError(f"the order should have got {rejection}")

    def _check_transition(self, event: Event, order: SeenOrder, before: int) -> None:
        old = self.orders.get(order.number, before)
        if old is None:
            raise IllegalEventError("the order was never placed")
        if old.state in RELEASED and order.state in RELEASED:
            raise IllegalEventError("the order was released twice")
        if old.state != event.previous or (old.state, order.state) not in _TRANSITIONS:
            raise IllegalEventError(f"the order was {old.state}")
        if old.side != BUY:
            raise IllegalEventError("a sale back cannot be cancelled")
        expires_at = old.expires_at if order.state == EXPIRED else 0
        if order != dataclasses.replace(old, state=order.state, expires_at=expires_at):
            raise IllegalEventError(f"more than the state differs from {old}")
        if order.state == CONFIRMED and event.at >= old.expires_at:
            raise IllegalEventError(f"the hold was confirmed after its expiry at {old.expires_at}")
        if order.state == EXPIRED and event.at < old.expires_at:
            raise IllegalEventError("the hold expired early")

    def _move_units(self, order: SeenOrder, bought: int, held: int, position: int) -> None:
        """`bought` and `held` are -1, 0 or 1, and multiply each quantity."""
        for name, quantity in quantities(order.lines).items():
            if item := self.items.get(name, position):
                stock = item.stock - bought * quantity
                item = structs.replace(item, stock=stock, held=item.held + held * quantity)
                self.items.put(name, position, item)
            if order.customer:
                units = self._units.get((order.customer, name), position) or 0
                self._units.put((order.customer, name), position, units + bought * quantity)

    def _order_rejections(
        self, cart: shop.PlaceOrder, side: str, position: int
    ) -> Iterator[Rejection]:
        if cart.hold_seconds and self._holds[position] >= self._max_holds:
            yield Rejection(shop.HOLD_LIMIT, -1, self._max_holds)
        totals = quantities(cart.lines)
        for index, line in enumerate(cart.lines):
            item, quantity = self.items.get(line.item, position), totals[line.item]
            if item is None:
                yield Rejection(UNKNOWN_ITEM, index)
                continue
            limit, buying = item.limit_per_customer, side == BUY
            units = quantity + (self._units.get((cart.customer, line.item), position) or 0)
            causes = (
                (shop.NOT_ON_SALE, 0, not item.on_sale),
                (shop.PRICE_CHANGED, item.price, line.price not in (shop.ANY_PRICE, item.price)),
                (shop.CUSTOMER_REQUIRED, limit, buying and limit and not cart.customer),
                (shop.CUSTOMER_LIMIT, limit, cart.customer and 0 < limit < units),
                (OUT_OF_STOCK, item.stock, buying and quantity > item.stock),
                (
                    STOCK_LIMIT,
                    MOST_STOCK,
                    not buying and item.stock + item.held + quantity > MOST_STOCK,
                ),
            )
            yield from (Rejection(why, index, value) for why, value, applies in causes if applies)

    def _creation_rejections(self, request: shop.CreateItems, position: int) -> Iterator[Rejection]:
        for index, item in enumerate(request.items):
            if self.items.get(item.item, position):
                yield Rejection(shop.ITEM_EXISTS, index)
        if sum(1 for _ in self.items.values(position)) + len(request.items) > MAX_ITEMS:
            yield Rejection(shop.ITEM_LIMIT, -1, MAX_ITEMS)

    def _edit_rejections(self, request: shop.EditItems, position: int) -> Iterator[Rejection]:
        for index, edit in enumerate(request.items):
            item = self.items.get(edit.item, position)
            if item is None:
                yield Rejection(UNKNOWN_ITEM, index)
            elif (stock := edited(item, edit).stock) < 0:
                yield Rejection(OUT_OF_STOCK, index, item.stock)
            elif stock > max(MOST_STOCK - item.held, item.stock):
                yield Rejection(STOCK_LIMIT, index, MOST_STOCK)
