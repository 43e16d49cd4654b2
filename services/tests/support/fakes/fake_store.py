"""The in-memory model of stock, orders and idempotency keys behind every fake store.

It responds to the requests that a frontend sends to replicas, so the real frontend app runs on top
of it (`frontend.py`), over HTTP if needed (`fake_server.py`). Adapters add what one kind of test
needs: `fake_replicas` has processes and activity logs, `fake_shop` an edition's own routes, and
`fake_ui` a scripted cluster view.
"""

import json
import threading
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable

from msgspec.structs import replace

from emporium.core.contracts.messages.audit_requests import (
    AskItemCounts,
    AskSummary,
    ItemCounts,
    ItemCountsPage,
    StateSummary,
    TotalsAt,
)
from emporium.core.contracts.messages.batches import Batch, Decided
from emporium.core.contracts.messages.cache_requests import (
    CacheMiss,
    LookupCache,
    PutCache,
    SearchCache,
    Stored,
)
from emporium.core.contracts.messages.catalog_requests import (
    AskLedgerLength,
    ChangeItem,
    ItemChanged,
    ItemFound,
    ItemList,
    ItemMissing,
    ItemView,
    LedgerLength,
    QueryItem,
    QueryTopic,
    Sale,
    StateDigest,
    TakeConflict,
    TakeRefused,
)
from emporium.core.contracts.messages.failures import LevelTooLow, Malformed
from emporium.core.contracts.messages.fault_requests import ChangeFaults, DiskAndLinkFaults
from emporium.core.contracts.messages.offers import ReadOffers
from emporium.core.contracts.messages.order_requests import (
    FindPurchase,
    OrderDigest,
    OrderFound,
    OrderMissing,
    OrderPage,
    OrderRecorded,
    OrdersSince,
    Purchase,
    PurchaseConflict,
    PurchaseFound,
    PurchaseRefused,
    ReadOrder,
)
from emporium.core.contracts.messages.reports import (
    ListNewest,
    ListUsers,
    ReadFigures,
    ReadHistory,
    ReadSales,
)
from emporium.core.contracts.messages.shop_requests import ShopRecord
from emporium.core.contracts.rules.extended import LevelProbe
from emporium.core.replication.messages import NOT_READY, ChangeRefused, ChooseLeader, LeaderChosen

STAMP = 1_700_000_000_000
PAGE_ORDERS = 256
INDEX = 7
ITEMS = (
    ItemView("1", "How to wait", "distributed systems", 1000, 3, INDEX),
    ItemView("2", "RPCs", "distributed systems", 2050, 2, INDEX),
    ItemView("7", "Spring", "travel", 1500, 0, INDEX),
)

# Injected bugs. Each violates one guarantee, so that a test can show that a checker notices.
OVERSELL = "oversell"  # sells without stock
LOSE = "lose"  # acknowledges the affected order, but does not store it
CHANGE = "change"  # stores the affected order with another quantity
GAP = "gap"  # skips the number after the affected order
DOUBLE = "double"  # executes the first retry of a request again
STALE = "stale"  # some reads return an earlier stock
UNEQUAL = "unequal"  # each replica has another digest
NOT_CONSERVED = "not conserved"  # the audited stock does not follow from the orders
KEEPS_NOTHING = "keeps nothing"  # drops the units that customers sell


def items_in(text: str) -> list[ItemView]:
    """The items of a file of `init` lines."""
    rows = (line.split(",", 5) for line in text.splitlines())
    return [
        ItemView(item, title, topic, int(cost) * 100, int(stock), INDEX)
        for _, item, stock, cost, topic, title in rows
    ]


class FakeStore:
    """Both groups as one object behind one lock. Calling it is a `fakes.Rule`."""

    def __init__(self, items: Iterable[ItemView] = ITEMS, bug: str = "") -> None:
        self.items = {view.item: view for view in items}
        self.bug = bug
        self.affected = range(1, 2)  # the order numbers that LOSE, CHANGE and GAP hit
        self.longest_page = 10
        self.sales: list[Sale] = []
        self.asked: list[tuple[str, int, object]] = []
        self.lock = threading.RLock()
        self._outcomes: dict[str, tuple[tuple, object]] = {}  # by idempotency key
        self._units: dict[str, Counter[str]] = defaultdict(Counter)
        self._missing_numbers = 0
        self._attempts: Counter[str] = Counter()  # by idempotency key

    @property
    def stock(self) -> dict[str, int]:
        return {item: view.stock for item, view in self.items.items()}

    @property
    def last_number(self) -> int:
        return len(self.sales) + self._missing_numbers

    def set_item(self, item: str, **fields: object) -> None:
        """Change an item's fields without a request."""
        with self.lock:
            self.items[item] = replace(self.items[item], **fields)

    def __call__(self, role: str, replica: int, payload: object) -> object:
        with self.lock:
            self.asked.append((role, replica, payload))
            return self.respond(role, replica, payload)

    def respond(self, role: str, replica: int, payload: object) -> object:
        """The response of a replica."""
        match payload:
            case QueryItem(item=item):
                return self._item(item)
            case QueryTopic(topic=topic):
                views = [view for view in self.items.values() if topic in ("", view.topic)]
                return self._page(views, payload)
            case ListUsers():
                return ItemList("", (), 1, "")
            case Batch(writes=writes):
                return Decided(tuple(self(role, replica, each) for each in writes))
            case Purchase():
                return self.buy(payload.item, payload.quantity, payload.side, payload.request_id)
            case ChangeItem():
                return self._change(payload)
            case ReadOrder(number=number):
                found = [sale for sale in self._after(number - 1, 1) if sale.number == number]
                return OrderFound(found[0]) if found else OrderMissing(number)
            case OrdersSince(after=after):
                return OrderPage(self._after(after, PAGE_ORDERS), self.last_number)
            case FindPurchase(request_id=request_id):
                return self._find(request_id)
            case AskLedgerLength():
                return LedgerLength(self.last_number)
            case (
                ShopRecord()
                | LevelProbe()
                | ReadSales()
                | ReadHistory()
                | ListNewest()
                | ReadOffers()
                | ReadFigures()
            ):
                return LevelTooLow(payload.min_level)
            case LookupCache() | SearchCache():
                return CacheMiss("", lease=False)
            case PutCache():
                return Stored(stored=False)
            case ChangeFaults(rules=rules):
                return DiskAndLinkFaults(role, replica, rules, 0.0)
            case AskSummary():
                return self._summary(role, replica)
            case AskItemCounts(after=after, limit=limit):
                return self._counts(after, limit)
            case ChooseLeader(replica=chosen):  # replica 0 leads, and the others can't
                refusal = ChangeRefused(NOT_READY, f"replica {chosen} is no voter", 0)
                return refusal if chosen else LeaderChosen(1)
            case _:
                return Malformed("payload", "unknown")

    def digest(self, role: str, replica: int) -> StateDigest | OrderDigest:
        """Both groups have the same ledger."""
        items = {}
        for item, stock in self.stock.items():
            units = {kind: self._units[item][kind] for kind in ("restocked", "bought", "sold_back")}
            initial = stock + units["bought"] - units["sold_back"] - units["restocked"]
            items[item] = {
                "initial": initial,
                **units,
                "stock": stock + (self.bug == NOT_CONSERVED),
            }
        own = str(replica) if self.bug == UNEQUAL else ""
        ledger = (self.last_number, f"chain{self.last_number}", json.dumps(items))
        if role == "order":
            return OrderDigest(INDEX, f"orders{own}", *ledger)
        return StateDigest(INDEX, f"state{own}", *ledger, 0, 0)

    def _summary(self, role: str, replica: int) -> StateSummary:
        state = self.digest(role, replica)
        totals = TotalsAt(self.last_number, state.chain, state.items)
        items = len(self.items) if role == "catalog" else 0
        return StateSummary(((INDEX, state.digest),), (totals,), items)

    def _counts(self, after: str, limit: int) -> ItemCountsPage | Malformed:
        items = json.loads(self.digest("catalog", 0).items)
        if after and after not in items:
            return Malformed("after", "is no item of this list")
        rest = list(items)[list(items).index(after) + 1 if after else 0 :]
        page = tuple(ItemCounts(item, **items[item], held=0) for item in rest[:limit])
        return ItemCountsPage(page, page[-1].item if rest[limit:] else "")

    def buy(self, item: str, quantity: int, side: str, key: str) -> object:
        """Buy or sell, once for each idempotency key."""
        wanted = (item, quantity, side)
        self._attempts[key] += 1
        if key not in self._outcomes or (self.bug == DOUBLE and self._attempts[key] == 2):
            self._outcomes[key] = (wanted, self._trade(*wanted, key))
            return self._outcomes[key][1]
        first, outcome = self._outcomes[key]
        if first != wanted:
            return PurchaseConflict()
        return replace(outcome, repeated=True) if isinstance(outcome, OrderRecorded) else outcome

    def _trade(self, item: str, quantity: int, side: str, key: str) -> object:
        view = self.items.get(item)
        if view is None:
            return PurchaseRefused("unknown_item")
        if side == "sell":
            self._move(item, "sold_back", 0 if self.bug == KEEPS_NOTHING else quantity)
        elif view.stock >= quantity or self.bug == OVERSELL:
            self._move(item, "bought", quantity)
        else:
            return PurchaseRefused("out_of_stock")
        number = self.last_number + 1
        sale = Sale(number, key, item, quantity, side, view.price, STAMP + number, "")
        bug = self.bug if number in self.affected else ""
        if bug != LOSE:
            self.sales.append(replace(sale, quantity=quantity + (bug == CHANGE)))
        self._missing_numbers += bug in (LOSE, GAP)
        return OrderRecorded(sale, repeated=False)

    def _move(self, item: str, kind: str, units: int) -> None:
        self._units[item][kind] += units
        self.set_item(item, stock=self.items[item].stock + (-units if kind == "bought" else units))

    def _change(self, change: ChangeItem) -> object:
        item, key, restock = change.item, change.request_id, change.restock or 0
        wanted = (item, change.price, restock)
        if key and key in self._outcomes:
            first, outcome = self._outcomes[key]
            return outcome if first == wanted else TakeConflict()
        if item not in self.items:
            return ItemMissing(item, INDEX)
        if self.items[item].stock + restock < 0:
            return TakeRefused("out_of_stock")
        self._move(item, "restocked", restock)
        if change.price is not None:
            self.set_item(item, price=change.price)
        self._outcomes[key] = (wanted, ItemChanged(self.items[item]))
        return self._outcomes[key][1]

    def _item(self, item: str) -> object:
        view = self.items.get(item)
        if view is None:
            return ItemMissing(item, INDEX)
        if self.bug == STALE and self.last_number % 50 >= 25:
            view = replace(view, stock=view.stock + 30)
        return ItemFound(view, self._units[item]["bought"] + self._units[item]["sold_back"])

    def _page(self, views: list[ItemView], query: QueryTopic) -> object:
        known = [view.item for view in views]
        if query.after and query.after not in known:
            return Malformed("after", "is no item of this list")
        first = known.index(query.after) + 1 if query.after else 0
        limit = query.limit or self.longest_page
        page = tuple(views[first : first + limit])
        goes_on = len(views) > first + limit
        return ItemList(query.topic, page, INDEX, page[-1].item if goes_on else "")

    def _after(self, number: int, limit: int) -> tuple[Sale, ...]:
        first = bisect_right(self.sales, number, key=lambda sale: sale.number)
        return tuple(self.sales[first : first + limit])

    def _find(self, key: str) -> PurchaseFound:
        match self._outcomes.get(key):
            case (_, OrderRecorded(sale=sale)):
                return PurchaseFound("recorded", sale.number, "")
            case (_, PurchaseRefused(reason=reason)):
                return PurchaseFound("refused", 0, reason)
            case _:
                return PurchaseFound("unknown", 0, "")
