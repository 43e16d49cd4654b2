"""A catalog at feature level 3 and an order state that copies its ledger, without any process."""

from emporium.contracts.activity import InitialItem
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.replication import wire
from emporium.core.replication.messages import SetLevel
from emporium.roles.catalog.items.data_sets import data_set
from emporium.roles.order.state_machine import OrderState
from tests.support.in_memory.catalog_data import FAR, ORDERS, START, open_catalog


def numbered_items(count):
    """Items with the ids 0, 1, 2 and so on."""
    return [InitialItem(str(n), 1_000, 2_599, f"topic {n % 2}", f"Title {n}") for n in range(count)]


class PairedStates:
    """One replica's state of each group."""

    def __init__(self, items=5, level=EVENTS_LEVEL):
        self.catalog = open_catalog(data_set(numbered_items(items), level=level))
        self.order = OrderState()
        self.order.apply(2, wire.encode(SetLevel(level)))
        self.applied = {"catalog": 2, "order": 2}

    def apply(self, command, role="catalog"):
        """Apply a command, given as a record or as text."""
        self.applied[role] += 1
        text = command if isinstance(command, str) else wire.encode(command)
        return getattr(self, role).apply(self.applied[role], text).fact

    def place(self, *items, hold_seconds=0):
        """Order two units of each item, and return the order's number."""
        lines = tuple(shop.CartLine(item, 2) for item in items)
        return self._submit(shop.PlaceOrder(self._key(), lines, "", hold_seconds)).order.number

    def settle(self, number, state):
        """Confirm or cancel an order."""
        self._submit(shop.SettleOrder("key", number, state))

    def expire(self):
        """Let a minute pass."""
        self.apply(shop.ExpireHolds(self.catalog.stamp + 60_000))

    def edit(self, item, **values):
        """Change an item."""
        edits = (shop.ItemEdit(item, **values),)
        self.apply(shop.ItemCommand(shop.EditItems(self._key(), edits), START))

    def record(self, lag=0):
        """Copy all but the last `lag` ledger rows to the order state."""
        ledger = self.catalog.ledger
        while records := ledger.after(self.order.watermark, ledger.length - lag, 100):
            self.apply(RecordSales(records), "order")

    def _key(self):
        return f"key-{self.applied['catalog']}"

    def _submit(self, request):
        return self.apply(shop.OrderCommand(shop.SubmitOrder(1, request, ORDERS, 1, FAR), START))
