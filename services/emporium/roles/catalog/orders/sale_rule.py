"""Computes the units that a cart needs, and checks the cart (PROTOCOL 6.2, 6.8 to 6.10, 6.14)."""

from collections.abc import Iterable, Sequence

from msgspec import Struct

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import (
    MOST_STOCK,
    OUT_OF_STOCK,
    SELL,
    STOCK_LIMIT,
    UNKNOWN_ITEM,
    LedgerRecord,
    Order,
)
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EXPIRED, HELD, Line
from emporium.core.contracts.messages.shop_requests import (
    LINE_LIMIT,
    ORDER_STATE,
    ORDER_STATES,
    TOO_EARLY,
    TOO_LATE,
    UNKNOWN_ORDER,
    ExplainedRejection,
    PlaceOrder,
    Rejection,
)
from emporium.core.contracts.rules import shop_limits
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES
from emporium.core.contracts.rules.extended import attributes_of, order_attributes
from emporium.core.contracts.rules.used_items import Use, uses_of
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.records import order_change_of
from emporium.roles.catalog.items.capacity import Capacity
from emporium.roles.catalog.items.inventory import Inventory
from emporium.roles.catalog.items.item import Item
from emporium.roles.catalog.orders.holds import Holds


class Predecessor:
    """The order that a cart replaces, in its current state."""

    def __init__(
        self, placed: LedgerRecord, order: Order, stamp: int, inventory: Inventory
    ) -> None:
        self.placed, self.order = placed, order
        self.lapsed = order.state == EXPIRED or (order.state == HELD and order.expires_at <= stamp)
        self.lines = {line.item: line for line in order.lines}
        change = order_change_of(placed)
        self.returned = {} if order.state == EXPIRED else shop_limits.summed(change.lines)
        # Each ordered item's `uses` at the time when the order was placed.
        self.uses: dict[str, list[tuple[str, int]]] = {}
        for user, item, units in uses_of(change):
            self.uses.setdefault(user, []).append((item, units // self.lines[user].quantity))
        self._occupied = inventory.occupied_by(order.lines if self.returned else ())

    def freed(self, item: Item) -> int:
        """The units of an item that releasing this order frees."""
        units = self.returned if item.attributes.capacity is None else self._occupied
        return units.get(item.item, 0)

    def keeps_claim(self, item: Item) -> bool:
        """Whether the replacement may reuse the freed units even if that exceeds the item's
        capacity or its limit per customer."""
        return not self.lapsed or item.attributes.capacity is None

    def reusable(self, item: Item) -> int:
        """The freed units that the replacement may take in addition to the stock."""
        freed = self.freed(item)
        return freed if self.keeps_claim(item) else max(freed - item.attributes.uncounted_units, 0)

    def kept(self, item: str, quantity: int) -> Line | None:
        """This order's line for the item, or None if it has none or `quantity` exceeds it."""
        line = self.lines.get(item)
        return line if line is not None and quantity <= line.quantity else None


class Basket(Struct, gc=False):
    """A cart's units by item. `ordered` has the requested units. `needed` adds the units of used
    items, and lists the ordered items first."""

    stamp: int  # cluster time
    customer: str
    ordered: dict[str, int]
    needed: dict[str, int]
    uses: Sequence[Use]
    replaces: int
    old: Predecessor | None  # the order with the number `replaces`


class SaleRule:
    """Decides whether a cart is accepted, without changing any state."""

    def __init__(
        self, inventory: Inventory, book: OrderBook, holds: Holds, capacity: Capacity
    ) -> None:
        self._inventory, self._book, self._holds = inventory, book, holds
        self._capacity = capacity

    def is_late(self, cart: PlaceOrder, stamp: int) -> bool:
        """Whether the cart is a late payment at the cluster time `stamp`: it may replace a hold
        that has expired."""
        replaces = order_attributes(cart).replaces
        old = self._predecessor(replaces, stamp) if replaces else None
        return old is not None and old.lapsed and not _irreplaceable(cart, old)

    def basket(self, cart: PlaceOrder, stamp: int) -> Basket:
        """The units that the cart would take at the cluster time `stamp`."""
        ordered = needed = shop_limits.summed(cart.lines)
        replaces = 0 if type(cart) is PlaceOrder else order_attributes(cart).replaces
        old = self._predecessor(replaces, stamp) if replaces else None
        uses: list[Use] = []
        if old or self._inventory.use_counts:
            needed = dict(ordered)
            for name, quantity in ordered.items():
                for used, units in self._uses(name, quantity, old):
                    uses.append((name, used, units * quantity))
                    needed[used] = needed.get(used, 0) + units * quantity
        customer = cart.customer or (old.order.customer if old else "")
        return Basket(stamp, customer, ordered, needed, uses, replaces, old)

    def _uses(self, name: str, quantity: int, old: Predecessor | None) -> Iterable[tuple[str, int]]:
        """Return the (used item, units) pairs that one unit of the item `name` takes. If the cart
        replaces the order `old` without raising this item's quantity, the `uses` from when `old`
        was placed still apply, unless `old` is an expired hold. Used items with a capacity always
        follow the current `uses`."""
        item = self._inventory.get(name)
        current = () if item is None else item.attributes.uses
        if old and old.kept(name, quantity) and not (old.lapsed and self._capacity.enabled):
            kept = [each for each in old.uses.get(name, ()) if not self._has_capacity(each[0])]
            return kept + [each for each in current if self._has_capacity(each[0])]
        return current

    def _has_capacity(self, name: str) -> bool:
        return attributes_of(self._inventory.get(name)).capacity is not None

    def _predecessor(self, number: int, stamp: int) -> Predecessor | None:
        placed = self._book.placement(number)
        if not placed:
            return None
        return Predecessor(placed, self._book.current(placed), stamp, self._inventory)

    def rejection(
        self, cart: PlaceOrder, basket: Basket, side: str, *, sells_within_stock: bool
    ) -> Rejection | None:
        """Return the cart's rejection, which names its first offending line, or None to accept
        it."""
        inventory, old = self._inventory, basket.old
        if basket.replaces and (found := _irreplaceable(cart, old)):
            return self.explained(found, cart)
        if len(basket.ordered) + len(basket.uses) > shop_limits.MAX_LINES:
            return Rejection(LINE_LIMIT, value=shop_limits.MAX_LINES)
        owned = self._owned(basket) if basket.customer else {}
        for position, line in enumerate(cart.lines):
            item = inventory.get(line.item)
            if item is None:
                return Rejection(UNKNOWN_ITEM, position)
            found = _unoffered(item, position, cart, basket, basket.stamp)
            if found := found or _short(item, position, basket, owned, side):
                return self.explained(found, cart)
            if side == SELL and sells_within_stock and basket.ordered[item.item] > item.stock:
                return Rejection(STOCK_LIMIT, position)
            if basket.uses and (found := self._used_short(position, cart, basket, owned, side)):
                return found
        if cart.hold_seconds and self._other_holds(old) >= shop_limits.MAX_OPEN_HOLDS:
            return Rejection(shop.HOLD_LIMIT, value=shop_limits.MAX_OPEN_HOLDS)
        return None

    def _used_short(
        self, position: int, cart: PlaceOrder, basket: Basket, owned: dict[str, int], side: str
    ) -> Rejection | None:
        """Check the items that the cart's line at `position` uses. Returns a rejection if any of
        them cannot supply its units, and otherwise None."""
        item = self._inventory[cart.lines[position].item]
        for used, _ in self._uses(item.item, basket.ordered[item.item], basket.old):
            # The used item can be missing, or the `uses` invalid, if the store was recovered from a
            # ledger that ends in the middle of an item batch.
            other = self._inventory.get(used)
            if other is None or (other.attributes.uses and self._is_invalid(item)):
                return Rejection(shop.NOT_ON_SALE, position)
            if found := _short(other, position, basket, owned, side):
                return self.explained(found, cart, used)
        return None

    def _other_holds(self, old: Predecessor | None) -> int:
        return len(self._holds) - bool(old and old.order.state == HELD)

    def _owned(self, basket: Basket) -> dict[str, int]:
        """Return the units of each item that the customer already has in held and confirmed orders.
        The result is empty if no item in the basket has a limit per customer.

        The customer's totals in the ledger count the units that the orders took when they were
        placed. If a change of `uses` has since moved orders into or out of an item with a capacity,
        its total is outdated. It is then recounted from the customer's orders, unless those have
        more than `MAX_RECOUNTED_LINES` lines."""
        inventory, limited, rooms = self._inventory, False, []
        for name in basket.needed:
            item = inventory.get(name)
            if item is not None and item.limit_per_customer:
                limited = True
                if item.attributes.capacity is not None and name in inventory.moved:
                    rooms.append(name)
        if not limited:
            return {}
        # Also read the totals of items without a limit, because the order's ledger row will record
        # the customer's total of every item.
        owned = self._book.customer_units(basket.customer, basket.needed)
        if rooms:
            lines = self._book.live_lines(basket.customer, shop_limits.MAX_RECOUNTED_LINES)
            if lines is not None:
                occupied = inventory.occupied_by(lines)
                return owned | {name: occupied[name] for name in rooms}
        return owned

    def _is_invalid(self, item: Item) -> bool:
        """Whether the item's attributes are invalid. Always false below feature level 6, because
        the releases of those levels lacked this check, and their log entries must give the same
        results when they are replayed."""
        return self._capacity.enabled and bool(
            self._inventory.problem({item.item: item.attributes})
        )

    def explained(self, rejection: Rejection, cart: PlaceOrder, used: str = "") -> Rejection:
        """Add details to a rejection: the `used` item that caused it, the item's sale window, or
        the order that has already replaced the order named in the cart's `replaces`. The rejections
        that are stored for retries lack the sale window and that order's number, so both are read
        from the current state."""
        reason, line, value = rejection.reason, rejection.line, rejection.value
        if used:
            return ExplainedRejection(reason, line, value, used)
        if reason == shop.NOT_ON_SALE and value:
            item = self._inventory[cart.lines[line].item].attributes
            return ExplainedRejection(
                reason, line, value, "", item.sale_starts_at, item.sale_ends_at
            )
        if reason == ORDER_STATE:
            replaced = self._book.order(order_attributes(cart).replaces)
            successor = order_attributes(replaced).replaced_by
            return ExplainedRejection(reason, line, value, replaced_by=successor)
        return rejection


def _irreplaceable(cart: PlaceOrder, old: Predecessor | None) -> Rejection | None:
    """Return a rejection if the cart may not replace the order `old`, and otherwise None."""
    if old is None or order_attributes(cart).replaces_request_id not in ("", old.placed.request_id):
        return Rejection(UNKNOWN_ORDER)
    order = old.order
    # A hold cannot replace a confirmed order, because its expiry would release units that are paid
    # for.
    unpaid = order.state == CONFIRMED and cart.hold_seconds
    if (
        unpaid
        or order.state == CANCELLED
        or order.side == SELL
        or order_attributes(order).replaced_by
    ):
        return Rejection(ORDER_STATE, value=ORDER_STATES.index(order.state))
    if old.lapsed and order_attributes(cart).keep_deadline:
        return Rejection(ORDER_STATE, value=ORDER_STATES.index(EXPIRED))
    return None


def _unoffered(
    item: Item, position: int, cart: PlaceOrder, basket: Basket, stamp: int
) -> Rejection | None:
    """Return a rejection if the item is not on sale now or not at the expected price."""
    old, window = basket.old, item.attributes
    price = price_of(item, old)
    is_kept = old and old.kept(item.item, basket.ordered[item.item])
    if not item.on_sale and (not is_kept or order_attributes(cart).require_on_sale):
        return Rejection(shop.NOT_ON_SALE, position)
    if not is_kept:
        if window is not NO_ITEM_ATTRIBUTES:
            if stamp < window.sale_starts_at:
                return Rejection(shop.NOT_ON_SALE, position, TOO_EARLY)
            if 0 < window.sale_ends_at <= stamp:
                return Rejection(shop.NOT_ON_SALE, position, TOO_LATE)
        # A line has one price, so a replacement cannot add units at a new price to the units that
        # it keeps at the old price.
        if price != item.price:
            return Rejection(shop.PRICE_CHANGED, position, item.price)
    if cart.lines[position].price not in (shop.ANY_PRICE, price):
        return Rejection(shop.PRICE_CHANGED, position, price)
    return None


def price_of(item: Item, old: Predecessor | None) -> int:
    """The unit price of an ordered item. A replacement keeps the replaced order's price."""
    return old.lines[item.item].price if old and item.item in old.lines else item.price


def _short(
    item: Item, position: int, basket: Basket, owned: dict[str, int], side: str
) -> Rejection | None:
    """Return a rejection if the needed units violate the stock or the customer's limit."""
    quantity, old = basket.needed[item.item], basket.old
    if side == SELL:
        space = MOST_STOCK - item.stock - item.held if item.attributes.capacity is None else 0
        return Rejection(STOCK_LIMIT, position) if quantity > space else None
    if limit := item.limit_per_customer:
        added = quantity - (old.freed(item) if old and old.order.customer == basket.customer else 0)
        is_checked = added > 0 or (old and not old.keeps_claim(item))
        if is_checked and (not basket.customer or owned[item.item] + added > limit):
            reason = shop.CUSTOMER_LIMIT if basket.customer else shop.CUSTOMER_REQUIRED
            return Rejection(reason, position, limit)
    available = item.stock + old.reusable(item) if old else item.stock
    if quantity > available:
        # Cap the reported stock. Cancellations can raise it above MOST_STOCK, and beyond what the
        # table of stored rejections can encode.
        return Rejection(OUT_OF_STOCK, position, min(available, MOST_STOCK))
    return None
