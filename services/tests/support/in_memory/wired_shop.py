"""A catalog leader and an order leader, connected in memory and stepped by the test."""

from itertools import count

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.replication import wire
from emporium.core.replication.effects import Call
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import SetLevel
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.support.fakes.fake_context import Replica, heartbeat

ITEMS = (InitialItem("a", 5, 100, "x", "A"), InitialItem("b", 1, 250, "y", "B"))
_keys = count()


def key():
    """A new idempotency key."""
    return f"key-{next(_keys)}"


def cart(*lines, **options):
    """A cart under a new key, from tuples of item, quantity and optionally price."""
    return shop.PlaceOrder(key(), tuple(shop.CartLine(*line) for line in lines), **options)


def confirm(number):
    """A confirmation."""
    return shop.SettleOrder(key(), number, "confirmed")


def cancel(number):
    """A cancellation."""
    return shop.SettleOrder(key(), number, "cancelled")


def edit(item, **values):
    """A change of one item."""
    return shop.EditItems(key(), (shop.ItemEdit(item, **values),))


def _sent(message):
    return wire.decode(wire.encode(message))


class WiredShop:
    """Item `a` has 5 units at 100 cents, and `b` has 1 unit at 250."""

    def __init__(self, *, level=levels.NEWEST, sold=True, **catalog_options):
        self.state, self.order_state = CatalogState(), OrderState()
        self.state.start(data_set(ITEMS, level=level))
        self.catalog = Replica(self.state, CatalogService(self.state, **catalog_options))
        self.orders = Replica(self.order_state, OrderService(self.order_state, sold=sold))
        self.lost = ()  # types of the catalog's messages that are dropped
        self.replies = {}
        self.set_level(level)

    def set_level(self, level):
        """Commit a feature level in both groups."""
        for replica in (self.catalog, self.orders):
            replica.context.propose(None, wire.encode(SetLevel(level)))
        self.wait(0)

    def wait(self, ms):
        """Advance both clocks."""
        self.catalog.wait(ms)
        self.orders.wait(ms)
        self.orders.see(heartbeat(stamp=self.catalog.context.clock))
        self.run()

    def run(self):
        """Commit and deliver until nothing is left."""
        catalog, orders = self.catalog, self.orders
        contexts = (catalog.context, orders.context)
        while any(c.proposed or c.reads or c.said or c.calls or c.pushes for c in contexts):
            for call in orders.context.take_calls():
                catalog.ask(_sent(call.payload), call)
            pushes = orders.context.take_pushes()
            catalog.receive(*(_sent(each.message) for each in pushes), role="order")
            for replica in (catalog, orders):
                replica.commit()
                replica.confirm()
                for said in replica.context.take_said():
                    if isinstance(said.correlation_id, Call):
                        orders.hear(said.correlation_id, _sent(said.payload))
                    else:
                        self.replies[said.correlation_id] = _sent(said.payload)
            messages = [_sent(each.message) for each in catalog.context.take_pushes()]
            orders.receive(*(each for each in messages if not isinstance(each, self.lost)))

    def race(self, *requests, to=None):
        """Propose all requests before any is applied. Returns their replies, or None for each that
        is still waiting."""
        self.replies.clear()
        for position, request in enumerate(requests):
            (to or self.orders).ask(request, position)
        self.run()
        return [self.replies.get(position) for position in range(len(requests))]

    def ask(self, request):
        """The order leader's reply."""
        return self.race(request)[0]

    def operate(self, request):
        """The catalog leader's reply."""
        return self.race(request, to=self.catalog)[0]

    def units(self, item):
        """The available and the held units."""
        return self.state.inventory[item].stock, self.state.inventory[item].held

    def states(self):
        """The state of each order, as a client reads it."""
        return [order.state for order in self.ask(shop.ListOrders(0, 0, "linearizable")).orders]

    def feed(self):
        """Every change in the feed."""
        changes, cursor = [], (0, "")
        while (page := self.ask(shop.ReadFeed(*cursor))).entries:
            changes += [entry.change for entry in page.entries]
            cursor = page.position, page.chain
        return changes
