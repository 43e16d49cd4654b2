"""A frontend whose replicas give canned responses at the feature level of carts."""

from msgspec.structs import asdict, replace

from emporium.core.contracts.messages import reports
from emporium.core.contracts.messages import shop_requests as shop
from emporium.core.contracts.messages.catalog_requests import ItemDetails, ItemFound, Order
from emporium.core.contracts.messages.events import EVENTS_LEVEL, Line
from emporium.core.contracts.messages.offers import ReadOffers, offers_of
from emporium.core.replication.messages import LevelHeartbeat
from tests.support.fakes.fake_store import STAMP, FakeStore
from tests.support.fakes.fakes import heartbeat
from tests.support.in_memory.frontend import make_frontend

CART_KEY = "the-secret-cart-key"
CART = Order(
    *(1, CART_KEY, "1", 2, "buy", 1000, STAMP, ""),
    lines=(Line("1", 2, 1000), Line("2", 1, 2050)),
    customer="alice",
    state="held",
    expires_at=STAMP + 60_000,
    cart=True,
)


class CannedStore(FakeStore):
    """Has `CART` as order 1. `responses` replaces the response to a type of request."""

    def __init__(self):
        super().__init__()
        self.sales.append(CART)
        self.responses = {}

    def respond(self, role, replica, payload):
        match payload:
            case _ if type(payload) in self.responses:
                return self.responses[type(payload)]
            case shop.PlaceOrder():
                return shop.OrderResult(CART, repeated=False, sequence=1, chain="")
            case shop.SettleOrder(state=state):
                return shop.OrderResult(
                    replace(CART, state=state), repeated=False, sequence=2, chain=""
                )
            case shop.ListOrders(after=after, limit=limit):
                page = self._after(after, min(limit, self.longest_page))
                return shop.OrderList(page, after + len(page) < len(self.sales), len(self.sales))
            case shop.CreateItems() | shop.EditItems():
                repeated = self.asked.count((role, replica, payload)) > 1
                return shop.ItemsWritten((ItemDetails("1", "A", "", 5, 1, 7),), repeated)
            case ReadOffers(items=items):
                return offers_of([ItemFound(ItemDetails("1", "A", "", 5, 1, 7))] * ("1" in items))
            case shop.ReadFeed():
                return shop.FeedPage((), 0, "", 0)
            case reports.ReadHistory():
                return reports.OrderHistory((("held", STAMP),))
            case reports.ReadSales(items=items):
                orders = {"held": 1, "confirmed": 0, "cancelled": 0, "expired": 0}
                series = reports.Series(0, 1, ((0, 0),))
                sums = dict.fromkeys(items, (0, 0))
                return reports.SalesReport(1, 1, orders, 0, 0, series, (), sums)
            case _:
                return super().respond(role, replica, payload)


def cart_frontend(level=EVENTS_LEVEL, **options):
    """A frontend over a `CannedStore`, which has announced its level."""
    frontend = make_frontend(store=CannedStore(), **options)
    for callback in frontend.connections.heartbeat_callbacks:
        callback(LevelHeartbeat(**asdict(heartbeat("catalog", 0)), level=level))
    return frontend
