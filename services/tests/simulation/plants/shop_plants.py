"""Injected bugs of feature levels 3 to 7.

Each keeps the replicas equal and the inventory balanced, so the product's own assertions pass.
`shows` names the check that must find it.
"""

from msgspec.structs import replace

from emporium.core.contracts.messages.batches import Decided
from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, EXPIRED, HELD
from emporium.core.contracts.messages.shop_requests import (
    FeedPage,
    ListOrders,
    OrderResult,
    PlaceOrder,
    SettleOrder,
)
from emporium.core.contracts.rules.extended import order_attributes
from emporium.core.contracts.rules.used_items import as_ordered
from emporium.core.ledger import event_feed
from emporium.core.ledger.order_book import OrderBook
from emporium.core.ledger.records import caused_by, order_of
from emporium.core.node.pending_requests import HeldReply
from emporium.roles.catalog.idempotency.fingerprints import fingerprint_of
from emporium.roles.catalog.items import item_writes
from emporium.roles.catalog.items.cache_keys import cache_keys, list_keys
from emporium.roles.catalog.orders import sale_rule, stock
from emporium.roles.catalog.orders.expirer import Expirer
from emporium.roles.catalog.orders.ordering import Ordering
from emporium.roles.catalog.replica import ledger_feed
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order import state_reads
from emporium.roles.order.submissions import Submissions
from tests.simulation.plants.planting import Plant, always


def _first_line_only(original):
    def place(self, index, stamp, cart, *others):
        return original(self, index, stamp, replace(cart, lines=cart.lines[:1]), *others[:3])

    return place


def _releases_again(original):
    """A repeated cancellation returns the stock again, without an event."""

    def settle(self, index, stamp, request):
        order = self.book.order(request.number)
        if order is not None and order.state == request.state == CANCELLED:
            for line in order.lines:
                self._inventory.change(self._inventory[line.item], None, line.quantity)
        return original(self, index, stamp, request)

    return settle


def _confirms_late(original):
    """A hold can be confirmed until the leader proposes its expiry."""

    def settle(self, index, stamp, request):
        def transition(index, stamp, placed, previous, state):
            late = state == EXPIRED and request.state == CONFIRMED
            state = CONFIRMED if late else state
            return Ordering._transition(self, index, stamp, placed, previous, state)

        self._transition = transition
        outcome = original(self, index, stamp, request)
        del self._transition
        return outcome

    return settle


def _from_own_rows(original):
    """A replica that has an order returns it at once, as if orders never changed."""

    def read_current(self, context, request):
        query = request.payload
        single = isinstance(query, ListOrders) and query.limit == 1
        if single and (found := self._found(query)).more:
            return HeldReply(found)
        return (yield from original(self, context, request))

    return read_current


def _skips_an_entry(original):
    """The cursor moves past an entry that is left out of a page of three."""

    def read_feed(ledger, query):
        page = original(ledger, query)
        if isinstance(page, FeedPage) and len(page.entries) == 3:
            return replace(page, entries=page.entries[::2])
        return page

    return read_feed


def _nothing_owned(_original):
    return lambda _self, _customer, items: dict.fromkeys(items, 0)


def _never_returned(original):
    return lambda self, customer, lines, sign: original(self, customer, lines, max(sign, 0))


def _new_topic_only(original):
    def write(self, index, stamp, request, fingerprint):
        outcome = original(self, index, stamp, request, fingerprint)
        items = [self._inventory[each.item] for each in request.items]
        return type(outcome)(outcome.fact, item_writes.cache_keys(items))

    return write


def _retry_from_own_rows(original):
    """The order leader answers a cart's retry by itself, without the order's state."""

    def submit(self, context, writes, deadline):
        cart = writes[0] if len(writes) == 1 and isinstance(writes[0], PlaceOrder) else None
        row = cart and self._orders.find(cart.request_id)
        if row and caused_by(row, fingerprint_of(cart)):
            result = OrderResult(order_of(row), True, row.number, row.chain)  # noqa: FBT003
            return HeldReply(Decided((result,)))
        return (yield from original(self, context, writes, deadline))

    return submit


def _other_settlement(original):
    """A confirmation or cancellation that is sent again asks for the other state."""

    def resent(self, submission):
        return tuple(
            replace(each, state=CANCELLED if each.state == CONFIRMED else CONFIRMED)
            if isinstance(each, SettleOrder) and len(submission.numbers) > 1
            else each
            for each in original(self, submission)
        )

    return resent


def _altered_rows(original):
    """The stream has another price than the stored rows."""

    def message(after, rows, *others):
        return original(
            after, tuple(row.replace(",1000,0]]", ",1001,0]]") for row in rows), *others
        )

    return message


def _cancelled_hold_stays_bought(original):
    def stock_effect(previous, state, side):
        bought, sold_back, held = original(previous, state, side)
        return (0, 0, held) if (previous, state) == (HELD, CANCELLED) else (bought, sold_back, held)

    return stock_effect


def _keeps_used_units(original):
    def transition(self, index, stamp, placed, previous, state, *others):
        if (previous, state) == (CONFIRMED, CANCELLED):
            placed = replace(placed, change=as_ordered(placed.change))
        return original(self, index, stamp, placed, previous, state, *others)

    return transition


def _cancels_although_rejected(original):
    def place(self, index, request, cart, side):
        outcome, old = original(self, index, request, cart, side), order_attributes(cart).replaces
        if old and getattr(outcome.fact, "reason", "") == OUT_OF_STOCK:
            cancelled = self.ordering.settle(index, self.stamp, SettleOrder("", old, CANCELLED))
            return type(outcome)(outcome.fact, cancelled.keys)
        return outcome

    return place


def _keeps_replaced_order(original):
    """Only for an item with ample stock, so that the inventory's own assertion passes."""

    def transition(self, index, stamp, placed, previous, state, successor=0):
        if successor and previous == CONFIRMED and placed.change.lines[0].item == "1":
            return placed, ()
        return original(self, index, stamp, placed, previous, state, successor)

    return transition


def _at_another_time(choose):
    """The window is compared with `choose(stamp, its start)`."""
    return lambda original: (
        lambda item, position, expected, basket, stamp: original(
            item, position, expected, basket, choose(stamp, item.attributes.sale_starts_at)
        )
    )


def _unconditional(original):
    return lambda self, index, stamp, request: original(
        self, index, stamp, SettleOrder(request.request_id, request.number, request.state)
    )


def _ordered_items_only(original):
    def place(self, index, stamp, cart, *others):
        outcome = original(self, index, stamp, cart, *others)
        return type(outcome)(outcome.fact, self.keys(each.item for each in cart.lines))

    return place


def _left_room_stays_cached(original):
    def write(self, index, stamp, request, fingerprint):
        outcome = original(self, index, stamp, request, fingerprint)
        named = {name for each in request.items for name in self._inventory.with_used(each.item)}
        rooms = [each for each in self._inventory.all() if each.attributes.capacity is not None]
        left = [each for each in rooms if each.item not in named]
        stale = {*cache_keys(left)} - {*list_keys(left)}
        return type(outcome)(outcome.fact, tuple(key for key in outcome.keys if key not in stale))

    return write


def _plant(name, rule, target, bug, shows, seed=1, profile="shop"):
    return Plant(name, rule, *target, bug, seed, profile, shows=shows, shop=True)


SHOP_PLANTS = (
    _plant(
        "a retried cart reports its first state",
        "6.2",
        (Submissions, "submit"),
        _retry_from_own_rows,
        "shop checker",
    ),
    _plant(
        "a resubmitted settlement asks for another state",
        "6.3",
        (Submissions, "_resent"),
        _other_settlement,
        "shop checker",
        8,
        "crashes",
    ),
    _plant(
        "a row does not match its chain hash",
        "3.4",
        (ledger_feed, "LedgerRows"),
        _altered_rows,
        "reports a ledger mismatch",
    ),
    _plant(
        "a cancelled hold does not return its units",
        "6.3",
        (stock, "stock_effect"),
        _cancelled_hold_stays_bought,
        "",
    ),
    _plant(
        "a partly applied order",
        "6.2",
        (Ordering, "place"),
        _first_line_only,
        "does not have the requested lines",
    ),
    _plant("a double release", "6.3", (Ordering, "settle"), _releases_again, "shop checker", 7),
    _plant(
        "a confirm after expiry",
        "6.3",
        (Ordering, "settle"),
        _confirms_late,
        "confirmed after its expiry",
        11,
        "conference",
    ),
    _plant(
        "a stale state",
        "6.4",
        (state_reads.StateReads, "read_current"),
        _from_own_rows,
        "stale response to ListOrders",
        8,
        "sold",
    ),
    _plant(
        "a gap in the feed",
        "6.5",
        (state_reads, "read_feed"),
        _skips_an_entry,
        "wrong response to ReadEvents",
    ),
    _plant(
        "the customer limit ignores earlier orders",
        "6.2",
        (OrderBook, "customer_units"),
        _nothing_owned,
        "should have got Rejection(reason='customer_limit'",
    ),
    _plant(
        "released units count toward the customer limit",
        "6.3",
        (Ordering, "_with_customer_units"),
        _never_returned,
        "unjustified rejection",
    ),
    _plant(
        "an abandoned hold never expires",
        "6.3",
        (Expirer, "tick"),
        always(None),
        "have not expired",
    ),
    _plant(
        "a moved item stays in its old topic's cached list",
        "6.6",
        (item_writes.ItemWrites, "write"),
        _new_topic_only,
        "stale response to QueryTopic",
        43,
    ),
    _plant(
        *("a feed page splits a replacement", "6.9", (event_feed, "continues")),
        *(always(value=False), "wrong response to ReadEvents", 1, "short pages"),
    ),
    _plant(
        *("the room that orders leave stays cached", "6.14", (item_writes.ItemWrites, "write")),
        *(_left_room_stays_cached, "stale response to QueryItem", 1, "rooms"),
    ),
    _plant(
        *("a replacement leaves stale cache entries", "6.9", (Ordering, "place")),
        *(_ordered_items_only, "stale response to Query", 4, "few buyers"),
    ),
    *(
        _plant(*each, profile="conference")
        for each in (
            (
                *("a used item is not returned", "6.8", (Ordering, "_transition")),
                *(_keeps_used_units, "the used units differ", 1),
            ),
            (
                *(
                    "a rejected replacement cancels the order",
                    "6.9",
                    (CatalogState, "_accept_or_reject"),
                ),
                *(_cancels_although_rejected, "no request could have caused it", 1),
            ),
            (
                *("a replaced order is not released", "6.9", (Ordering, "_transition")),
                *(_keeps_replaced_order, "the replaced order was not released", 1),
            ),
            (
                *("an expired order has two successors", "6.9", (OrderBook, "_successor")),
                *(always(0), "should have got Rejection(reason='order_state'", 7),
            ),
            (
                *("a cancellation ignores its condition", "6.9", (Ordering, "settle")),
                *(_unconditional, "no request could have caused it", 1),
            ),
            (
                *("a sale before its window", "6.10", (sale_rule, "_unoffered")),
                *(_at_another_time(max), "should have got Rejection(reason='not_on_sale'", 1),
            ),
            (
                *("a sale after its window", "6.10", (sale_rule, "_unoffered")),
                *(_at_another_time(min), "should have got Rejection(reason='not_on_sale'", 1),
            ),
        )
    ),
)
