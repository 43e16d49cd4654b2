"""The input records of the linearizability checker in `shop.py`: timed requests with their
responses, and feed events.

Requests are the records of `contracts`. Responses hold only what the HTTP API shows.
"""

from dataclasses import dataclass, field

from emporium.core.contracts.messages.catalog_requests import BUY, QueryItem, QueryTopic
from emporium.core.contracts.messages.events import ItemState
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.contracts.messages.shop_requests import (
    CartLine,
    CreateItems,
    EditItems,
    ListOrders,
    PlaceOrder,
    Rejection,
    SearchItems,
    SettleOrder,
)


@dataclass(frozen=True, slots=True)
class SeenOrder:
    """An order as a response or feed event showed it. `expires_at` is in ms since 1970, and 0
    unless the order is held or expired. `state` is empty if the response to a `Purchase` did not
    show it. `used` has the units that the order took of used items, such as the hall of a ticket.
    Only feed events include `used`."""

    number: int
    state: str
    lines: tuple[CartLine, ...]
    customer: str = ""
    side: str = BUY
    expires_at: int = 0
    replaces: int = 0
    replaced_by: int = 0
    used: tuple[CartLine, ...] = field(default=(), compare=False)


@dataclass(frozen=True, slots=True)
class Event:
    """One event of the feed, with its cluster time in ms. `previous` is an order's previous state.
    `key` is the idempotency key that placed the order or wrote the item, if the caller knows it."""

    type: str
    at: int
    subject: SeenOrder | ItemState
    previous: str = ""
    key: str = field(default="", compare=False)


@dataclass(frozen=True, slots=True)
class ReadEvents:
    """A request of a feed consumer that has received `after` events."""

    after: int


@dataclass(frozen=True, slots=True)
class Page:
    """A response with orders, items or events. It is empty if the requested order or item was not
    found. `more` is false if the response claims to be the last page."""

    values: tuple[SeenOrder | ItemState | Event, ...]
    more: bool = False


@dataclass(frozen=True, slots=True)
class ReadAvailability:
    """A read of one item's availability. A request to `/v1/availability` may contain several."""

    item: str


@dataclass(frozen=True, slots=True)
class SeenAvailability:
    """An item's availability in a response. `may_return` says whether a sold-out item would be
    available again if its holds ended. `price` and `may_return` are None if the response omitted
    them. `at` is the cluster time of the read, which matters only for an item with a sale
    window."""

    available: int
    reason: str | None
    price: int | None = None
    may_return: bool | None = None
    at: int = 0


@dataclass(frozen=True, slots=True)
class ReadStock:
    """A read that returns only an item's stock, such as the bookstore's `/lookup`."""

    item: str


KeyedWrite = PlaceOrder | Purchase | CreateItems | EditItems
Read = ListOrders | QueryItem | QueryTopic | SearchItems | ReadEvents


@dataclass(frozen=True, slots=True)
class Call:
    """One request, timed in ns on the clock of `history.now_ns`. `response` is None if the outcome
    is unknown. Leave out requests that definitely were not executed."""

    process: str
    invoked: int
    returned: int
    request: KeyedWrite | SettleOrder | Read | ReadAvailability | ReadStock
    response: SeenOrder | Page | Rejection | SeenAvailability | int | None

    def __str__(self) -> str:
        """Format the request and its response as one line, with times in ms."""
        times = f"{self.invoked / 1e6:.3f} to {self.returned / 1e6:.3f} ms"
        return f"{self.process}, {times}: {self.request!s:.600} -> {self.response!s:.1200}"
