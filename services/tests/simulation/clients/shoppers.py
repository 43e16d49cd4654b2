"""Clients of feature level 3. They share customers, items and orders, so their requests race."""

from msgspec.structs import replace

from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import ItemFound, ItemList
from emporium.core.contracts.messages.events import CANCELLED, CONFIRMED, HELD, ItemState
from emporium.core.contracts.rules.limits import LINEARIZABLE
from emporium.core.ops.errors import EmporiumError, FeatureNotEnabled
from tests.simulation.clients.clients import PATIENCE, TOPICS, TRIES, Client
from tests.simulation.clients.shop_recorder import CONFLICTS
from tests.simulation.plan import FIRST_PRICE, ITEMS
from tests.simulation.world import SimulationFailure

CUSTOMERS = ("ada", "ben", "cy")
NEW_ITEMS = ("4", "5", "6", "7")
PROBED_ITEM = "1"  # stays on sale without a limit, so that the final probes can buy it
ACTIONS = {
    "place": 30,
    "settle_any": 8,
    "retry": 8,
    "reuse_key": 1,
    "create": 3,
    "edit": 10,
    "read_items": 22,
    "search": 2,
    "read_state": 10,
    "list_orders": 6,
}
"""The relative frequency of each method of `Shopper`."""


def answered(answer):
    """Whether a request has a definite outcome."""
    return answer is not None and not isinstance(answer, EmporiumError)


class Shopper(Client):
    """Sends one request at a time, and settles its holds concurrently."""

    actions = ACTIONS

    def __init__(self, store, number):
        super().__init__(store, number)
        self._random = self.world.random
        self._prices = {item: FIRST_PRICE for item, _, _ in ITEMS}  # as last seen
        self._newest_order = 1
        self._writes = []

    def _act(self):
        if not self.stopped:
            getattr(
                self, self._random.choices(list(self.actions), list(self.actions.values()))[0]
            )()

    # --- orders ---

    def place(self):
        """Order or hold a cart, which may repeat an item or expect an outdated price."""
        lines = tuple(self._line() for _ in range(self._random.choice((1, 2, 2, 3, 4))))
        customer = self._random.choice(("", *CUSTOMERS, *CUSTOMERS))
        hold_seconds = self._random.choice((0, 0, 1, 1, 1, 2, 600))
        self._write(shop.PlaceOrder(self._key(), lines, customer, hold_seconds))

    def _line(self):
        item = self._item()
        price = self._prices.get(item, 0) if self.world.chance(0.4) else shop.ANY_PRICE
        return shop.CartLine(item, self._random.choice((1, 1, 1, 2, 3)), price)

    def settle_any(self):
        """Confirm or cancel any client's order, which may not exist."""
        self._settle(self._number(), self._random.choice((CONFIRMED, CANCELLED)), self._think)

    def _plan_settlement(self, order):
        """Abandon a hold, or settle it soon or around its expiry, possibly both ways at once."""
        delay = self.world.between(0.0, 200.0)
        if self.world.chance(0.5):
            delay = order.expires_at - order.stamp + self.world.between(-30.0, 5.0)
        for state, probability in ((CONFIRMED, 0.7), (CANCELLED, 0.25), (CANCELLED, 0.25)):
            if self.world.chance(probability):
                jitter = self.world.between(0.0, 2.0)
                self.world.after(delay + jitter, self._settle, order.number, state)

    def _settle(self, number, state, then=None):
        if not self.stopped:
            self._send(shop.SettleOrder(self._key(), number, state), then)

    def retry(self):
        """Repeat an earlier write."""
        if self._writes:
            self._send(self._random.choice(self._writes), self._think)
        else:
            self.place()

    def reuse_key(self):
        """Send a different cart under a settled key."""
        if not self.settled:
            self.place()
            return
        key = self._random.choice(sorted(self.settled))
        cart = shop.PlaceOrder(key, (shop.CartLine(PROBED_ITEM, 99),))

        def done(answer, **_):
            if answered(answer) and not isinstance(answer, CONFLICTS):
                raise SimulationFailure(f"{cart} reuses a key, but was answered with {answer}")
            self.world.counts["cart_conflicts"] += answered(answer)
            self._think()

        self.any_frontend().send(cart, self._timeout_ms, done)

    # --- items ---

    def create(self):
        """Create items, which may exist already."""
        choice = self._random.choice
        items = tuple(
            ItemState(name, f"Ticket {name}", choice(TOPICS), 500, choice((0, 5, 40)))
            for name in self._random.sample(NEW_ITEMS, choice((1, 2)))
        )
        limited = replace(items[0], limit_per_customer=choice((0, 2, 4)))
        self._write(shop.CreateItems(self._key(), (limited, *items[1:])))

    def edit(self):
        """Edit items in one batch."""
        names = dict.fromkeys(self._item() for _ in range(self._random.choice((1, 1, 3))))
        self._write(shop.EditItems(self._key(), tuple(map(self._edit_of, names))))

    def _edit_of(self, item):
        choice = self._random.choice
        changes = [
            {"topic": choice(TOPICS)},
            {"topic": choice(TOPICS), "title": f"{choice(('Book', 'Ticket'))} {self._count}"},
            {"price": self._random.randrange(2_000)},
            {"restock": choice((-4, 3, 10))},
        ]
        if item != PROBED_ITEM:
            changes += [
                {"stock": choice((0, 4, 20)), "on_sale": True},
                {"on_sale": self.world.chance(0.5)},
                {"limit_per_customer": choice((0, 3, 8)), "on_sale": True},
            ]
        return shop.ItemEdit(item, **choice(changes))

    # --- reads ---

    def read_items(self):
        """Read an item or a list, possibly from a cache."""

        def done(answer, *, cached):
            self.world.counts["cached_lists"] += cached and isinstance(answer, ItemList)
            self._learn(answer)
            self._think()

        item = self._item() if self.world.chance(0.4) else ""
        self.any_frontend().read(item, self._random.choice(TOPICS), self._timeout_ms, done)

    def search(self):
        """Search titles and topics."""
        text = self._random.choice(("book", "TICKET", "book sys"))
        limit = self._random.choice((0, 2))
        self._send(shop.SearchItems(text, "", LINEARIZABLE, limit=limit), self._think)

    def read_state(self):
        """Read one order."""
        self._send(shop.ListOrders(self._number() - 1, 1, LINEARIZABLE), self._think)

    def list_orders(self):
        """Read a page of a customer's orders."""
        after, limit = self._random.choice((0, self._number())), self._random.choice((2, 100))
        customer = self._random.choice(CUSTOMERS)
        self._send(shop.ListOrders(after, limit, LINEARIZABLE, customer), self._think)

    # --- requests and responses ---

    @property
    def _timeout_ms(self):
        return PATIENCE * self.store.plan.timeout_ms

    def _key(self):
        self._count += 1
        return f"{self.name}-{self._count}"

    def _item(self):
        known = (PROBED_ITEM, *self._prices)
        return self._random.choice(NEW_ITEMS if self.world.chance(0.04) else known)

    def _number(self):
        return max(1, self._newest_order + self._random.randrange(-6, 3))

    def _write(self, request):
        self._writes.append(request)
        self._send(request, self._think)
        if self.world.chance(0.08):
            self._send(request)

    def _send(self, request, then=None, attempt=1):
        def done(answer, **_):
            if self.world.tracing:
                self.world.log(self.name, "done", f"{request} {answer}")
            if answered(answer):
                self._learn(answer)
                self._follow_up(request, answer)
            elif isinstance(answer, FeatureNotEnabled):
                self.world.count("feature_not_enabled")
            elif attempt < TRIES and self.world.chance(0.8) and not self.stopped:
                self.world.after(10.0, self._send, request, then, attempt + 1)
                return
            if then:
                then()

        self.world.log(self.name, "call", request)
        self.any_frontend().send(request, self._timeout_ms, done)

    def _learn(self, answer):
        match answer:
            case ItemFound(view=view):
                self._prices[view.item] = view.price
            case ItemList(items=items) | shop.ItemsWritten(items=items):
                self._prices |= {view.item: view.price for view in items}
            case shop.OrderList(watermark=watermark):
                self._newest_order = watermark
            case shop.OrderResult(order=order):
                self._newest_order = max(self._newest_order, order.number)

    def _follow_up(self, request, answer):
        """Count the outcome, and send the requests that are most likely to contradict it."""
        match request, answer:
            case _, shop.Rejection(reason=reason):
                self.world.count(f"rejected_{reason}")
            case shop.PlaceOrder(), shop.OrderResult(order=order):
                self.settled.add(request.request_id)
                self.world.count(f"{'retried' if answer.repeated else 'placed'}_{order.state}")
                if order.state == HELD:
                    self._plan_settlement(order)
            case shop.SettleOrder(), shop.OrderResult(order=order):
                self.world.count(f"wanted_{request.state}_got_{order.state}")
                if self.world.chance(0.4):
                    self._send(shop.ListOrders(order.number - 1, 1, LINEARIZABLE))
            case _, shop.ItemsWritten():
                self.settled.add(request.request_id)
                self.world.count("item_writes_retried" if answer.repeated else "item_writes")
            case shop.ListOrders(), _:
                self.world.count("customer_lists" if request.customer else "state_reads")


class Consumer(Client):
    """Follows the feed from its start, with long polling."""

    def __init__(self, store, number):
        super().__init__(store, number)
        self._cursor = shop.ReadFeed(0, "")

    def _act(self):
        if not self.stopped:
            timeout_ms = PATIENCE * self.store.plan.timeout_ms
            self.any_frontend().send(self._cursor, timeout_ms, self._received)

    def _received(self, page, **_):
        self.world.log(self.name, "done", page)
        if not answered(page):
            self._think()
            return
        self.world.count("feed_pages")
        self._cursor = shop.ReadFeed(page.position, page.chain)
        if page.position < page.length:
            self._act()
            return
        timeout_ms = self.store.plan.timeout_ms
        poll = shop.AwaitFeed(page.length, int(timeout_ms / 2))
        self.any_frontend().send(poll, timeout_ms, lambda *_, **__: self._think())
