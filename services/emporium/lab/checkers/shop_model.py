"""A sequential model of the shop (PROTOCOL 6.1 to 6.10), which shares no logic with the catalog.

It replays the feed, rejects an event that the rules do not allow, and keeps every state. Position n
is the state after n events. An item's `uses` lists the other items whose units are taken with it,
such as the hall of a ticket.

For an item with a capacity, the model counts the occupied units itself:

    occupied = its own held and confirmed units + those of the items that use it, by current `uses`
    stock    = max(0, capacity - occupied)

One log command can produce several events. Between those events, the stock in the feed may differ
from this formula, but the command's final item events must correct the stock.
"""

import dataclasses
import math
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import filterfalse
from operator import itemgetter

from msgspec import structs

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import (
    BUY,
    MOST_STOCK,
    OUT_OF_STOCK,
    STOCK_LIMIT,
    UNKNOWN_ITEM,
)
from emporium.core.contracts.messages.events import (
    CANCELLED,
    CONFIRMED,
    EXPIRED,
    HELD,
    RELEASED,
    ItemState,
)
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.shop_requests import CartLine, ExplainedRejection, Rejection
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES, ItemAttributes
from emporium.core.contracts.rules.extended import extended, order_attributes, with_extended
from emporium.core.contracts.rules.shop_limits import (
    MAX_ITEMS,
    MAX_OPEN_HOLDS,
    MAX_RECOUNTED_LINES,
)
from emporium.lab.checkers.shop_history import Event, KeyedWrite, SeenOrder

_TRANSITIONS = {(HELD, CONFIRMED), (HELD, CANCELLED), (HELD, EXPIRED), (CONFIRMED, CANCELLED)}
# For each ordered item: its used items, and the units taken of each per ordered unit.
_Uses = dict[str, tuple[tuple[str, int], ...]]


class IllegalEventError(Exception):
    """The rules do not allow an event at its position."""


class Versions[Key, Value]:
    """A mapping that keeps old values, so that it can be read as of any feed position."""

    def __init__(self) -> None:
        self._versions: dict[Key, list[tuple[int, Value]]] = {}

    def __len__(self) -> int:
        return len(self._versions)

    def put(self, key: Key, position: int, value: Value) -> None:
        """Give a key a new value from `position` on."""
        self._versions.setdefault(key, []).append((position, value))

    def get(self, key: Key, position: int) -> Value | None:
        """A key's value at `position`, or None if it had none yet."""
        versions = self._versions.get(key, [])
        count = bisect_right(versions, position, key=itemgetter(0))
        return versions[count - 1][1] if count else None

    def values(self, position: int) -> Iterator[Value]:
        """Yield each key's value at `position`, in the sequence in which the keys were added."""
        for key in self._versions:
            if (value := self.get(key, position)) is None:
                return
            yield value

    def keep_newest(self) -> None:
        """Discard old versions, and move the newest value of each key to position 0."""
        for versions in self._versions.values():
            versions[:] = [(0, versions[-1][1])]


def quantities(lines: tuple[CartLine, ...]) -> Counter[str]:
    """The total quantity of each item."""
    totals: Counter[str] = Counter()
    for line in lines:
        totals[line.item] += line.quantity
    return totals


def as_cart(request: shop.PlaceOrder | Purchase) -> tuple[shop.PlaceOrder, str]:
    """Convert a cart or plain purchase to a cart request. Also returns its side, BUY or SELL."""
    if isinstance(request, shop.PlaceOrder):
        return request, BUY
    line = CartLine(request.item, request.quantity)
    return shop.PlaceOrder(request.request_id, (line,)), request.side


def edited(item: ItemState, edit: shop.ItemEdit) -> ItemState:
    """Return a copy of `item` with `edit` applied."""
    fields = structs.asdict(edit)
    given, names = fields.pop("attributes", None), fields.pop("names", ())
    attributes = structs.replace(
        _attributes(item), **{name: getattr(given, name) for name in names}
    )
    changes = {name: value for name, value in fields.items() if value is not None}
    if attributes.capacity is not None:
        attributes = structs.replace(
            attributes, capacity=attributes.capacity + changes.pop("restock", 0)
        )
    changes.setdefault("stock", item.stock + changes.pop("restock", 0))
    return extended(structs.replace(item, **changes), attributes)


def _attributes(item: ItemState | None) -> ItemAttributes:
    """Return an item's optional attributes, such as `uses` and `capacity`, or their defaults."""
    return getattr(item, "attributes", NO_ITEM_ATTRIBUTES)


def canonical(item: ItemState) -> ItemState:
    """Convert an item to the simplest record class that holds its fields, so that equal items
    compare equal. An item whose `ItemAttributes` are all defaults may still be an instance of the
    extended class, if another item of its batch needed that class."""
    return extended(item, _attributes(item))


def undeducted(item: ItemState) -> ItemState:
    """The item without the adjustments that the catalog makes by itself, for comparison with a
    requested write. These adjustments account for orders placed before an edit of `uses` (PROTOCOL
    6.11). If the item has a capacity, its stock is reset to that capacity."""
    attributes = _attributes(item)
    plain = structs.replace(
        attributes, uncounted_units=0, deducted_units=0, balances=(), forgotten_balance=0
    )
    stock = (
        item.stock + attributes.deducted_units
        if attributes.capacity is None
        else attributes.capacity
    )
    return extended(structs.replace(item, stock=stock), plain)


def _used_units(lines: tuple[CartLine, ...], uses: _Uses) -> Counter[str]:
    totals: Counter[str] = Counter()
    for line in lines:
        totals.update({name: units * line.quantity for name, units in uses[line.item]})
    return totals


def _units_by_item(order: SeenOrder) -> Counter[str]:
    return quantities(order.lines + order.used)


def _keeps(old: SeenOrder | None, item: str, quantity: int) -> bool:
    """Whether a replacement orders at most as many units of the item as `old` did."""
    return old is not None and quantity <= quantities(old.lines)[item]


def awaited_successor(event: object) -> int:
    """If `event` ends an order because another order replaces it, return the new order's number,
    and otherwise 0. The event that places the new order must come next in the feed."""
    return getattr(getattr(event, "subject", None), "replaced_by", 0)


class ShopModel:
    """Replays a store's feed, and keeps the state after each event. The first `legacy` events
    describe the time before feature level 3, when price changes and restocks had no events, so
    their prices and stock are not checked. With `level_5`, the rule of feature level 5 is allowed
    too: the replacement of an expired hold may keep the hold's `uses` instead of following the
    item's current `uses`."""

    untimed = 0
    """The number of initial events whose timestamps are not relied on. An operator may have reset
    the cluster time after any of them, and the feed does not show resets."""

    def __init__(
        self, *, legacy: int = 0, max_holds: int = MAX_OPEN_HOLDS, level_5: bool = True
    ) -> None:
        self.legacy, self._level_5 = legacy, level_5
        self.events: list[Event] = []
        self.items: Versions[str, ItemState] = Versions()
        self.orders: Versions[int, SeenOrder] = Versions()
        # The units in held and confirmed orders, for each (customer, item).
        self._units: Versions[tuple[str, str], int] = Versions()
        # For each order number: the idempotency key, and the `uses` with which it was placed.
        self._placements: dict[int, tuple[str, _Uses]] = {}
        self._numbers: defaultdict[str, list[int]] = defaultdict(list)  # order numbers by customer
        self._occupied: Versions[str, int] = Versions()
        # The held and confirmed units of each item that were ordered directly, not through `uses`.
        self._ordered: Counter[str] = Counter()
        # Disagreements between the feed and the model's occupied units, by position and item.
        self.miscounted: dict[int, dict[str, str]] = {}
        self._holds = [0]  # the number of open holds at each position
        self._max_holds = max_holds

    def apply(self, event: Event) -> None:
        """Append the next event. Raises IllegalEventError."""
        before, subject = len(self.events), event.subject
        if before > max(self.legacy, self.untimed) and event.at < self.events[-1].at:
            raise IllegalEventError("cluster time went backward")
        if self.events and awaited_successor(last := self.events[-1]):
            self._check_successor(last, event)
        holds = self._holds[-1]
        if isinstance(subject, ItemState):
            self._check_item(event, subject, before)
            self.items.put(subject.item, before + 1, subject)
            sold = (CartLine(subject.item, self._ordered[subject.item]),)
            seats = self._seats(sold, before + 1)
            seats.subtract(self._seats(sold, before))
        else:
            if event.type != f"order.{'replaced' if subject.replaced_by else subject.state}":
                raise IllegalEventError("the type does not match the order's state")
            if event.previous:
                self._check_transition(event, subject, before)
            else:
                self._place(event, subject, before)
            held = (subject.state == HELD) - (event.previous == HELD)
            bought = (subject.state not in RELEASED) - bool(event.previous)
            self._move_units(subject, bought if subject.side == BUY else -bought, held, before + 1)
            self.orders.put(subject.number, before + 1, subject)
            holds += held
            sign, needed = bought * (subject.side == BUY), self._seats(subject.lines, before)
            self._ordered.update({n: sign * q for n, q in quantities(subject.lines).items()})
            seats = Counter(
                {name: sign * needed[name] for name in needed | _units_by_item(subject)}
            )
        self._occupy(seats, before + 1)
        self._holds.append(holds)
        self.events.append(event)

    def forget_events(self) -> None:
        """Discard the events and earlier states, and make the current state position 0."""
        last = self.miscounted.get(len(self.events))
        self.miscounted = {0: last} if last else {}
        self.legacy, self.events, self._holds = 0, [], self._holds[-1:]
        for versions in (self.items, self.orders, self._units, self._occupied):
            versions.keep_newest()

    def rejections(self, request: KeyedWrite, position: int) -> Iterator[Rejection]:
        """Every rejection that is justified at `position`. If there is none, the request must
        succeed."""
        earliest = self.events[position - 1].at if position > self.untimed else 0
        latest = self.events[position].at if position < len(self.events) else math.inf
        return self.rejections_between(request, position, (earliest, latest))

    def rejections_between(
        self, request: KeyedWrite, position: int, times: tuple[float, float], placed: int = 0
    ) -> Iterator[Rejection]:
        """The justified rejections at `position`. `times` are the earliest and the latest cluster
        time of the decision. `placed` is the number of the resulting order, if there is one."""
        if isinstance(request, shop.CreateItems):
            return self._creation_rejections(request, position)
        if isinstance(request, shop.EditItems):
            return self._edit_rejections(request, position)
        cart, side = as_cart(request)
        options = (
            [self._placements[placed][1]] if placed else self._possible_uses(cart, position, times)
        )
        return (
            each
            for uses in options
            for each in self._order_rejections(cart, side, position, times, uses)
        )

    def decided_at(self, before: int) -> int:
        """The position whose state the catalog saw when it decided on event `before + 1`. That is
        normally `before`. A replacement that first cancels the old order has two events, and both
        were decided in the state before the cancellation."""
        return before - bool(before and awaited_successor(self.events[before - 1]))

    def _seats(self, lines: tuple[CartLine, ...], position: int) -> Counter[str]:
        """The units that the lines occupy under the `uses` at `position`."""
        seats = quantities(lines)
        seats.update(_used_units(lines, self._uses(lines, None, position)))
        return seats

    def _occupy(self, seats: Counter[str], position: int) -> None:
        """Add `seats` to each item's occupied units. Record in `miscounted` the items whose stock
        in the feed disagrees with the result."""
        wrong = dict(self.miscounted.get(position - 1, {}))
        for name, units in seats.items():
            occupied = (self._occupied.get(name, position) or 0) + units
            self._occupied.put(name, position, occupied)
            wrong.pop(name, None)
            item = self.items.get(name, position)
            if item and (capacity := _attributes(item).capacity) is not None:
                expected = max(0, capacity - occupied), max(0, occupied - capacity)
                if (item.stock, _attributes(item).uncounted_units) != expected:
                    wrong[name] = f"orders occupy {occupied} of {capacity} units, unlike in {item}"
        if wrong:
            self.miscounted[position] = wrong

    def _check_item(self, event: Event, item: ItemState, before: int) -> None:
        old = self.items.get(item.item, before)
        if event.type != ("item.changed" if old else "item.created"):
            raise IllegalEventError("an item must be created exactly once, before any change")
        if item.held != (old.held if old else 0):
            raise IllegalEventError(f"the held units differ from the open holds of {old}")
        if item.stock < 0 and before >= self.legacy:
            raise IllegalEventError("the stock is negative")

    def _check_successor(self, release: Event, event: Event) -> None:
        old, new = release.subject, event.subject
        if not (
            isinstance(old, SeenOrder)
            and isinstance(new, SeenOrder)
            and (new.number, new.replaces, event.at) == (old.replaced_by, old.number, release.at)
        ):
            raise IllegalEventError(f"the successor must directly follow {release}")

    def _place(self, event: Event, order: SeenOrder, before: int) -> None:
        """Check a new order, and link it to the order that it replaces."""
        if order.number != len(self.orders) + 1:
            raise IllegalEventError(f"the next order number is {len(self.orders) + 1}")
        if order.state in RELEASED or order.replaced_by:
            raise IllegalEventError("a new order must be held or confirmed")
        cart = shop.PlaceOrder("", order.lines, order.customer, int(order.state == HELD))
        cart, decided = with_extended(cart, replaces=order.replaces), self.decided_at(before)
        times, seen = (event.at, event.at), quantities(order.used)
        options = self._possible_uses(cart, decided, times)
        uses = max(options, key=lambda each: _used_units(order.lines, each) == seen)
        # Earlier releases and feature levels accept a late payment for items that are off sale.
        rejections = self._order_rejections(
            cart, order.side, decided, times, uses, checks_late=False
        )
        for rejection in rejections:
            if before >= self.legacy or rejection.reason == UNKNOWN_ITEM:
                raise IllegalEventError(f"the order should have got {rejection}")
        old = self.orders.get(order.replaces, before)
        if seen != (used := _used_units(order.lines, uses)):
            raise IllegalEventError(f"the order should have used {dict(used)}")
        if old:
            if old.state not in RELEASED:
                raise IllegalEventError("the replaced order was not released")
            linked = dataclasses.replace(old, replaced_by=order.number)
            self.orders.put(old.number, before + 1, linked)
        self._placements[order.number] = event.key, uses
        self._numbers[order.customer].append(order.number)

    def _possible_uses(
        self, cart: shop.PlaceOrder, position: int, times: tuple[float, float]
    ) -> list[_Uses]:
        """List the versions of `uses` that may apply to a cart. A replacement can keep the `uses`
        of the old order. If that order is an expired hold, this is allowed only with `level_5`."""
        old = self.orders.get(order_attributes(cart).replaces, position)
        end = old.expires_at if old and old.state in (HELD, EXPIRED) else math.inf
        sources = [None] * (old is not None and times[1] >= end) + [old] * (
            self._level_5 or times[0] < end
        )
        return [self._uses(cart.lines, each, position) for each in sources]

    def _uses(self, lines: tuple[CartLine, ...], old: SeenOrder | None, position: int) -> _Uses:
        """The `uses` of each ordered item. If a replacement of `old` does not increase an item's
        quantity, it keeps the old order's used items that have no capacity. Used items with a
        capacity always follow the current `uses`."""

        def has_capacity(use: tuple[str, int]) -> bool:
            return _attributes(self.items.get(use[0], position)).capacity is not None

        uses = {}
        for name, quantity in quantities(lines).items():
            uses[name] = current = _attributes(self.items.get(name, position)).uses
            if old and _keeps(old, name, quantity):
                old_uses = self._placements[old.number][1][name]
                uses[name] = (*filterfalse(has_capacity, old_uses), *filter(has_capacity, current))
        return uses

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
        if before < self.untimed:
            old = dataclasses.replace(old, expires_at=order.expires_at or event.at + 1)
        expires_at = old.expires_at if order.state == EXPIRED else 0
        successor = order.replaced_by if order.state in RELEASED else 0
        if order != dataclasses.replace(
            old, state=order.state, expires_at=expires_at, replaced_by=successor
        ):
            raise IllegalEventError(f"more than the state differs from {old}")
        if _units_by_item(order) != _units_by_item(old):
            raise IllegalEventError(f"the used units differ from those that it took: {old.used}")
        if old.state == HELD and order.state != EXPIRED and event.at >= old.expires_at:
            late = f"the hold was {order.state} after its expiry at {old.expires_at}"
            raise IllegalEventError(late)
        if order.state == EXPIRED and event.at < old.expires_at:
            raise IllegalEventError("the hold expired early")

    def _move_units(self, order: SeenOrder, bought: int, held: int, position: int) -> None:
        """Apply an order to the stock, the held units and the customer's totals. `bought` and
        `held` are -1, 0 or 1, and multiply each quantity."""
        for name, quantity in _units_by_item(order).items():
            if item := self.items.get(name, position):
                stock = item.stock - bought * quantity
                item = structs.replace(item, stock=stock, held=item.held + held * quantity)
                self.items.put(name, position, item)
            if order.customer:
                units = self._units.get((order.customer, name), position) or 0
                self._units.put((order.customer, name), position, units + bought * quantity)

    def _order_rejections(
        self,
        cart: shop.PlaceOrder,
        side: str,
        position: int,
        times: tuple[float, float],
        uses: _Uses,
        *,
        checks_late: bool = True,
    ) -> Iterator[Rejection]:
        """With `checks_late`, the successor of an expired hold needs `on_sale`."""
        old = self.orders.get(order_attributes(cart).replaces, position)
        if order_attributes(cart).replaces and (rejection := self._irreplaceable(cart, old)):
            yield rejection
            return
        holds = self._holds[position] - bool(old and old.state == HELD)
        if cart.hold_seconds and holds >= self._max_holds:
            yield Rejection(shop.HOLD_LIMIT, -1, self._max_holds)
        ordered = quantities(cart.lines)
        needed = ordered + _used_units(cart.lines, uses)
        customer = cart.customer or (old.customer if old else "")
        has_lapsed = old and old.state in (HELD, EXPIRED) and old.expires_at <= times[1]
        needs_on_sale = order_attributes(cart).require_on_sale or (checks_late and has_lapsed)
        for index, line in enumerate(cart.lines):
            if (item := self.items.get(line.item, position)) is None:
                yield Rejection(UNKNOWN_ITEM, index)
                continue
            if needs_on_sale and not item.on_sale:
                yield Rejection(shop.NOT_ON_SALE, index)
            for why, value in _offer_problems(item, line.price, ordered[line.item], old, times):
                yield Rejection(why, index, value)
            for name in (line.item, *dict(uses[line.item])):
                for why, value in (
                    shortage
                    for at in set(times)
                    for shortage in self._shortages(
                        name, needed[name], customer, side, old, position, at
                    )
                ):
                    used = ExplainedRejection(why, index, value, name)
                    yield Rejection(why, index, value) if name == line.item else used

    def _irreplaceable(self, cart: shop.PlaceOrder, old: SeenOrder | None) -> Rejection | None:
        named = order_attributes(cart).replaces_request_id
        if old is None or named not in ("", self._placements[old.number][0]):
            return Rejection(shop.UNKNOWN_ORDER)
        states = (HELD, EXPIRED) if cart.hold_seconds else (HELD, EXPIRED, CONFIRMED)
        if old.state in states and old.side == BUY and not old.replaced_by:
            return None
        return Rejection(shop.ORDER_STATE, -1, shop.ORDER_STATES.index(old.state))

    def _shortages(
        self,
        name: str,
        units: int,
        customer: str,
        side: str,
        old: SeenOrder | None,
        position: int,
        at: float,
    ) -> list[tuple[str, int]]:
        """The rejections, as (reason, `Rejection.value`), that the stock or the per-customer limit
        of item `name` justifies for an order of `units`. `old` is the replaced order, if any."""
        if (item := self.items.get(name, position)) is None:
            return [(UNKNOWN_ITEM, 0)]
        capacity = _attributes(item).capacity
        if side != BUY:
            is_full = capacity is not None or item.stock + item.held + units > MOST_STOCK
            return [(STOCK_LIMIT, MOST_STOCK)] * is_full
        live = old if old and old.state not in RELEASED else None
        stock, is_overdue = item.stock, False
        kept = freed = _units_by_item(live)[name] if live else 0
        if capacity is not None:
            free = capacity - (self._occupied.get(name, position) or 0)
            stock = max(0, free)
            kept = freed = self._seats(live.lines, position)[name] if live else 0
            if is_overdue := bool(live and live.state == HELD and at >= live.expires_at):
                # The old hold is past its expiry, so the replacement gets only the units that its
                # expiry would return to the stock.
                kept = max(0, free + kept) - stock
        added = units - freed * bool(old and old.customer == customer)
        limit = item.limit_per_customer if added > 0 or is_overdue else 0
        total = limit and added + self._owned(customer, item, position)
        causes = (
            (shop.CUSTOMER_REQUIRED, limit, limit and not customer),
            (shop.CUSTOMER_LIMIT, limit, customer and 0 < limit < total),
            (OUT_OF_STOCK, stock + kept, units > stock + kept),
        )
        return [(why, value) for why, value, applies in causes if applies]

    def _owned(self, customer: str, item: ItemState, position: int) -> int:
        """The units that count toward the customer's limit (PROTOCOL 6.14)."""
        if customer and _attributes(item).capacity is not None:
            numbers = self._numbers[customer][: MAX_RECOUNTED_LINES + 1]
            orders = [order for n in numbers if (order := self.orders.get(n, position))]
            if sum(len(order.lines) for order in orders) <= MAX_RECOUNTED_LINES:
                live = (order.lines for order in orders if order.state not in RELEASED)
                return sum(self._seats(lines, position)[item.item] for lines in live)
        return self._units.get((customer, item.item), position) or 0

    def _invalid_items(self, written: list[ItemState], position: int) -> Iterator[Rejection]:
        """Yield rejections for invalid `uses` and sale windows, judged after the whole batch."""
        items = {each.item: _attributes(each) for each in (*self.items.values(position), *written)}
        used = {name for each in items.values() for name, _ in each.uses}
        for index, item in enumerate(written):
            own = _attributes(item)
            nested = any(
                item.item in used or name not in items or items[name].uses for name, _ in own.uses
            )
            if nested or 0 < own.sale_ends_at <= own.sale_starts_at:
                yield Rejection(shop.INVALID_ITEM, index)

    def _creation_rejections(self, request: shop.CreateItems, position: int) -> Iterator[Rejection]:
        for index, item in enumerate(request.items):
            if self.items.get(item.item, position):
                yield Rejection(shop.ITEM_EXISTS, index)
        if sum(1 for _ in self.items.values(position)) + len(request.items) > MAX_ITEMS:
            yield Rejection(shop.ITEM_LIMIT, -1, MAX_ITEMS)
        yield from self._invalid_items(list(request.items), position)

    def _needs_capacity(self, item: ItemState, position: int) -> bool:
        """Whether the item's capacity cannot be removed: orders occupy more than the capacity, or a
        change of `uses` made them occupy a different number of units than they originally took."""
        moved: Counter[str] = Counter()
        for order in self.orders.values(position):
            if order.side == BUY and order.state not in RELEASED:
                now, then = (
                    self._uses(order.lines, None, position),
                    self._placements[order.number][1],
                )
                for user, quantity in quantities(order.lines).items():
                    units = dict(now[user]).get(item.item, 0) - dict(then[user]).get(item.item, 0)
                    moved[user] += quantity * units
        return bool(_attributes(item).uncounted_units) or any(moved.values())

    def _moving(self, request: shop.EditItems, position: int) -> Iterator[str]:
        """The items whose occupied units change because the batch edits the `uses` of an item with
        active orders."""
        for edit in request.items:
            item = self.items.get(edit.item, position)
            if item and (
                changed := {*_attributes(item).uses} ^ {*_attributes(edited(item, edit)).uses}
            ):
                orders = self.orders.values(position)
                if any(
                    n.side == BUY and n.state not in RELEASED and _units_by_item(n)[item.item]
                    for n in orders
                ):
                    yield from dict(changed)

    def _edit_rejections(self, request: shop.EditItems, position: int) -> Iterator[Rejection]:
        written, moving = [], set(self._moving(request, position))
        for index, edit in enumerate(request.items):
            item = self.items.get(edit.item, position)
            if item is None:
                yield Rejection(UNKNOWN_ITEM, index)
                continue
            written.append(edited(item, edit))
            units, before = written[-1].stock, item.stock
            if (capacity := _attributes(written[-1]).capacity) is not None:
                if edit.stock is not None:
                    yield Rejection(shop.INVALID_ITEM, index)
                units, before = capacity, capacity - (edit.restock or 0)
            elif _attributes(item).capacity is not None and (
                item.item in moving or self._needs_capacity(item, position)
            ):
                yield Rejection(shop.INVALID_ITEM, index)
            if units < 0:
                yield Rejection(OUT_OF_STOCK, index, before)
            elif units > max(MOST_STOCK - item.held, before):
                yield Rejection(STOCK_LIMIT, index, MOST_STOCK)
        if len(written) == len(request.items):
            yield from self._invalid_items(written, position)


def _offer_problems(
    item: ItemState, expected: int, quantity: int, old: SeenOrder | None, times: tuple[float, float]
) -> list[tuple[str, int]]:
    """The rejections, as (reason, `Rejection.value`), that apply because the item is not on sale or
    its price has changed. `old` is the replaced order, if any."""
    paid = {line.item: line.price for line in old.lines} if old else {}
    price, window = paid.get(item.item, item.price), _attributes(item)
    new = not _keeps(old, item.item, quantity)
    causes = (
        (shop.NOT_ON_SALE, 0, new and not item.on_sale),
        (shop.NOT_ON_SALE, shop.TOO_EARLY, new and times[0] < window.sale_starts_at),
        (shop.NOT_ON_SALE, shop.TOO_LATE, new and 0 < window.sale_ends_at <= times[1]),
        (shop.PRICE_CHANGED, item.price, new and price != item.price),
        (shop.PRICE_CHANGED, price, expected not in (shop.ANY_PRICE, price)),
    )
    return [(why, value) for why, value, applies in causes if applies]
