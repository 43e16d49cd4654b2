"""The shop's items and orders, and the rush that places those orders."""

import json
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from http import HTTPStatus
from itertools import batched
from typing import Any, Final, NamedTuple

from emporium.core.contracts.rules.shop_limits import MAX_HOLD_SECONDS
from emporium.lab.workload import event_loop
from emporium.lab.workload.connection import LoadConnection
from emporium.local.errors import LocalError
from tests.benchmarks.features.store import PATIENCE_S, Store

BUYERS: Final = 256
STOCK: Final = 10**8
ROOM: Final = "hall"
SHOWS: Final = ("show", "other-show")  # each has as many orders as the room has seats
RARE: Final = "rare"
_ORDERS_PER_SEAT: Final = 40
_ATTEMPTS: Final = 100
_FIRST_ITEMS: Final = "id,price,stock\nprobe,1.00,100000000\n"

type Post = Callable[[str, object, str], event_loop.Steps[Any]]
"""Posts a body to a path with an optional idempotency key, and returns the response's JSON."""


class Purchase(NamedTuple):
    """An order of one unit."""

    key: str
    customer: str
    reference: str
    item: str
    state: str


@dataclass(frozen=True)
class Sale:
    """At `scale` 1, a shop with 2,000 goods, a room of 500 seat items, and 20,000 orders. Of these,
    1% are held and 1% cancelled."""

    scale: float

    @property
    def seats(self) -> list[str]:
        """The ids of the room's seats."""
        return [f"seat-{number:06}" for number in range(round(500 * self.scale))]

    @property
    def goods(self) -> list[str]:
        """The ids of the items that most orders buy."""
        return [f"good-{number:06}" for number in range(round(2_000 * self.scale))]

    def items(self) -> Iterator[dict[str, object]]:
        """The items, as `/v1/items` takes them."""
        yield {"item": ROOM, "capacity": 2 * len(self.seats)}
        for item in (*SHOWS, RARE, *self.goods):
            yield {"item": item, "price": 1_000, "stock": STOCK, "topic": "goods"}
        for item in self.seats:
            yield {"item": item, "price": 3_000, "stock": 1, "topic": "seats", "uses": {ROOM: 1}}

    def purchases(self) -> Iterator[Purchase]:
        """The orders. Those of each kind are spread evenly over the ledger."""
        seats, goods = self.seats, self.goods
        total = len(seats) * _ORDERS_PER_SEAT
        for number in range(total):
            turn, place = divmod(number, _ORDERS_PER_SEAT)
            item = dict(enumerate((seats[turn], *SHOWS))).get(place, goods[number % len(goods)])
            if number % (total // 10) == len(SHOWS) + 1:
                item = RARE
            state = {10: "held", 15: "cancelled"}.get(number % 100, "confirmed")
            yield Purchase(f"key-{number:024}", f"buyer-{number}", f"pi_{number:024}", item, state)


def fill(store: Store, sale: Sale, progress: Callable[[str], None]) -> None:
    """Create the store, and stop it right after its last order. Raises LocalError."""
    (first_items := store.data.with_name("items.csv")).write_text(_FIRST_ITEMS)

    def buy(post: Post, each: Purchase) -> event_loop.Steps[None]:
        cart = {"lines": [{"item": each.item, "quantity": 1}]}
        hold = {"hold_seconds": MAX_HOLD_SECONDS} if each.state == "held" else {}
        names = {"customer": each.customer, "reference": each.reference}
        number = (yield from post("/v1/orders", cart | hold | names, each.key))["number"]
        if each.state == "cancelled":
            yield from cancel(post, number)
        if number % 10_000 == 0:
            progress(f"{number:,} orders")

    try:
        store.start("--edition", "shop", "--items", str(first_items))
        with store.connect() as connection:
            for batch in batched(sale.items(), 500, strict=False):
                connection.send("/v1/items", {"items": batch})
        rush(store, buy, sale.purchases(), BUYERS)
    finally:
        store.stop()


def cancel(post: Post, number: int) -> event_loop.Steps[None]:
    """Cancel an order."""
    yield from post(f"/v1/orders/{number}/cancel", {}, "")


def rush[Subject](
    store: Store,
    action: Callable[[Post, Subject], event_loop.Steps[None]],
    subjects: Iterable[Subject],
    connections: int,
) -> None:
    """Run `action` for each subject, on this many connections. Raises LocalError."""
    remaining, common = iter(subjects), store.headers

    def client() -> event_loop.Steps[None]:
        connection = LoadConnection(store.address, PATIENCE_S)

        def post(path: str, body: object, key: str) -> event_loop.Steps[Any]:
            headers = common | {"Idempotency-Key": key} if key else common
            for _ in range(_ATTEMPTS):
                request = "POST", path, json.dumps(body).encode(), headers
                status = (yield from connection.exchange(request)).status
                if status in (HTTPStatus.OK, HTTPStatus.CREATED):
                    return json.loads(connection.body())
                if 0 < status < HTTPStatus.INTERNAL_SERVER_ERROR:
                    break
                yield from event_loop.sleep(0.2)
            raise LocalError(f"{path}: {status} {connection.body()[:300].decode()}")

        try:
            for each in remaining:
                yield from action(post, each)
        finally:
            connection.close()

    event_loop.run(client() for _ in range(connections))
