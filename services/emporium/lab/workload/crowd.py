"""The clients of `emporium bench rush`, a simulated ticket sale. They run on `event_loop`.

Each connection serves one buyer at a time, including the buyer's retries. A buyer who gets a hold
releases the connection during the checkout, and then gets the next free connection ahead of new
buyers. Once every buyer has a response, rejected buyers come back with new idempotency keys for any
unsold tickets, until no ticket is available or held. Times are seconds since the first request.
"""

import heapq
import math
import random
import socket
import time
from collections import Counter, deque
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass
from functools import cache
from http import HTTPStatus
from itertools import cycle
from typing import Any, Final

import msgspec

from emporium.core.contracts.messages.catalog_requests import OUT_OF_STOCK
from emporium.core.contracts.messages.events import CONFIRMED, HELD
from emporium.core.ops.random_ids import new_request_id
from emporium.lab.checkers.shop_history import SeenAvailability
from emporium.lab.workload import event_loop
from emporium.lab.workload.connection import LoadConnection, LoadRequest
from emporium.lab.workload.event_loop import Steps, sleep
from emporium.lab.workload.generator import GOOD, get

TICKET: Final = "ticket"
LIMIT: Final = 2  # tickets per customer
SEED: Final = 1
REJECTED: Final = "rejected"
CONFIRM, CANCEL, LEAVE = "confirm", "cancel", "leave"
CHECKOUTS: Final = {CONFIRM: 90, CANCEL: 3, LEAVE: 7}  # percent of the buyers
GREEDY: Final = 0.05  # the fraction of buyers who order again after paying
CHECKOUT_SHARE: Final = (0.1, 0.4)  # the range of checkout times, as fractions of the hold
TIMEOUT_S, RETRY_S, POLL_S, THINK_S = 30.0, 0.1, 0.1, 0.25
# The run is abandoned after this long with neither a sale nor a response to a new buyer.
STALL_S: Final = 60.0
DASHBOARD_S: Final = 2.0  # the polling interval of the web UI's Sale page
LATE_CONNECTIONS: Final = 64  # connections that stay to serve checkouts once no new buyer is left

# Creates `SeenAvailability` records, and reuses equal records to save memory. Even a million
# responses have few distinct values.
_seen = cache(SeenAvailability)


@dataclass(frozen=True, slots=True)
class Size:
    """The size of a rush. `browsers` search and read the catalog, which has `items` items besides
    the tickets. With several `types` of ticket, the item TICKET represents the hall's seats, and
    every type draws on its stock. `dashboards` is the number of Sale pages that staff have open.
    With `look_first`, a new buyer reads the availability first, and orders only if enough tickets
    are left."""

    buyers: int
    connections: int
    tickets: int
    items: int
    browsers: int
    hold_s: int = 5
    types: int = 1
    dashboards: int = 0
    look_first: bool = False

    @property
    def offered(self) -> list[str]:
        """The items that buyers order."""
        return [f"type-{n + 1}" for n in range(self.types)] if self.types > 1 else [TICKET]


@dataclass(slots=True)
class Purchase:
    """A purchase under one idempotency key. `seen_state` is the last order state that its buyer
    saw, REJECTED, the text of an unexpected response, or empty while the outcome is unknown."""

    customer: str
    key: str
    quantity: int
    checkout: str = CONFIRM
    checkout_s: float = 0.0
    greedy: bool = False
    seen_state: str = ""
    number: int = 0
    reason: str = ""  # the reason for a rejection
    available: int = 0  # the available units that a rejection reported
    sent_s: float = math.inf
    answered_s: float = math.inf
    item: str = TICKET


class _Connection(LoadConnection):
    def document(self) -> dict[str, Any]:
        """The JSON body of the last response; empty if it has none."""
        with suppress(msgspec.DecodeError):
            return dict(msgspec.json.decode(self.body()))
        return {}


class Crowd:
    """The buyers and browsers of one rush, and everything that they observed."""

    def __init__(self, size: Size, token: str, pages: dict[str, Sequence[str]]) -> None:
        """`token` must permit placing orders. `pages` has the paths that browsers request, by
        kind."""
        self.size = size
        self._random = random.Random(SEED)
        self._offered = cycle(size.offered)
        self.buyers = [self._buyer(number) for number in range(size.buyers)]
        # The buyers' first purchases. Their later purchases are appended during the run.
        self.purchases = list(self.buyers)
        self.writes: list[tuple[float, float]] = []  # send and response time of each write
        self.stock: list[tuple[float, int, int]] = []  # time, free tickets, held tickets
        # `acknowledged` has the responses that showed an order's state, and `seen_stock` has the
        # responses that showed the stock. The floats are the times of the request and of the
        # response. An `acknowledged` entry ends with the state and whether the request was a
        # checkout.
        self.acknowledged: list[tuple[Purchase, float, float, str, bool]] = []
        self.seen_stock: list[tuple[Purchase, float, float, SeenAvailability]] = []
        self.counts: Counter[str] = Counter()
        self.answered = self.confirmed = 0  # buyers with a response; tickets confirmed
        self.last_sale_s = 0.0
        self._pages = pages
        self._headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        self._arriving = deque(self.buyers)
        self._due: list[tuple[float, str, Purchase]] = []  # a heap of scheduled requests, by time
        self._unfinished = size.buyers  # orders and checkouts that are waiting or in flight
        self._began = time.monotonic()
        self._progress_s = 0.0
        self._over = False

    def _buyer(self, number: int) -> Purchase:
        choose = self._random
        return Purchase(
            f"buyer-{number}",
            new_request_id(),
            choose.randint(1, LIMIT),
            choose.choices(list(CHECKOUTS), list(CHECKOUTS.values()))[0],
            choose.uniform(*CHECKOUT_SHARE) * self.size.hold_s,
            choose.random() < GREEDY,
            item=next(self._offered),
        )

    def now(self) -> float:
        """The seconds since the first request."""
        return time.monotonic() - self._began

    def run(self, addresses: Sequence[str], tick: Callable[[], None]) -> None:
        """Run the sale until it ends or stalls. `tick` is called often and must not block. Raises
        OSError if a frontend is unreachable at the start."""
        with ExitStack() as stack:
            watcher, *others = connections = [
                stack.enter_context(closing(_Connection(addresses[n % len(addresses)], TIMEOUT_S)))
                for n in range(1 + self.size.browsers + self.size.connections)
            ]

            def connect_all() -> Steps[None]:
                for connection in connections:
                    yield from connection.connect()

            event_loop.run([connect_all()])
            browsing = map(self._browse, others[: self.size.browsers])
            buying = [self._serve(n, each) for n, each in enumerate(others[self.size.browsers :])]
            staff = [
                self._dashboard(addresses[n % len(addresses)]) for n in range(self.size.dashboards)
            ]
            self._began = time.monotonic()
            event_loop.run(
                [self._supervise(tick), self._watch(watcher), *browsing, *staff, *buying]
            )

    def _supervise(self, tick: Callable[[], None]) -> Steps[None]:
        while not self._over:
            tick()
            self._over = self.now() > self._progress_s + STALL_S
            yield from sleep(event_loop.TICK_S)

    def _serve(self, number: int, connection: _Connection) -> Steps[None]:
        while not self._over:
            if self._due and self._due[0][0] <= self.now():
                purchase = heapq.heappop(self._due)[2]
                next_step = self._check_out if purchase.seen_state else self._order
                yield from next_step(connection, purchase)
            elif self._arriving:
                purchase = self._arriving.popleft()
                if self.size.look_first:
                    yield from self._check_availability(connection, purchase)
                if not purchase.seen_state:
                    yield from self._order(connection, purchase)
                self.answered += bool(purchase.seen_state)
                self._progress_s = self.now()
            elif number < LATE_CONNECTIONS:
                yield from sleep(event_loop.TICK_S)
            else:
                return

    def _check_availability(self, connection: _Connection, purchase: Purchase) -> Steps[None]:
        """Check availability. A buyer who sees too few tickets leaves as if rejected."""
        purchase.sent_s = self.now()
        request = get(f"/v1/availability?items={purchase.item}")
        status, sent_s = yield from self._exchange(connection, request)
        answer, now = connection.document(), self.now()
        if status == HTTPStatus.OK:
            (item,) = answer["items"]
            seen = _seen(item["available"], item["reason"], item["price"], item["may_return"])
            self.seen_stock.append((purchase, sent_s, now, seen))
            if seen.available >= purchase.quantity:
                return
            purchase.seen_state, purchase.reason = REJECTED, seen.reason or OUT_OF_STOCK
            purchase.available, purchase.answered_s = seen.available, now
        else:
            purchase.seen_state = f"status {status} {answer.get('detail', '')}"
        self._unfinished -= 1

    def _order(self, connection: _Connection, purchase: Purchase) -> Steps[None]:
        body = {
            "item": purchase.item,
            "quantity": purchase.quantity,
            "customer": purchase.customer,
            "hold_seconds": self.size.hold_s,
        }
        headers = self._headers | {"Idempotency-Key": purchase.key}
        request = "POST", "/v1/orders", msgspec.json.encode(body), headers
        purchase.sent_s = min(purchase.sent_s, self.now())
        yield from self._write(connection, purchase, request)
        if purchase.seen_state:
            purchase.answered_s = self.now()
        if purchase.seen_state == HELD and purchase.checkout != LEAVE:
            self._schedule(purchase, purchase.checkout_s)

    def _check_out(self, connection: _Connection, purchase: Purchase) -> Steps[None]:
        path = f"/v1/orders/{purchase.number}/{purchase.checkout}?request_id={purchase.key}"
        yield from self._write(connection, purchase, ("POST", path, b"{}", self._headers))
        if purchase.seen_state == CONFIRMED:
            self.confirmed += purchase.quantity
            self.last_sale_s = self._progress_s = self.now()
            if purchase.greedy:
                self._order_again(purchase, LIMIT)

    def _write(
        self, connection: _Connection, purchase: Purchase, write: LoadRequest
    ) -> Steps[None]:
        """Send an order or a checkout, and record the response."""
        purchase.seen_state, began_s, is_checkout = "", self.now(), bool(purchase.number)
        status, sent_s = yield from self._exchange(connection, write)
        self._unfinished -= 1
        if not status:
            return
        answer, now = connection.document(), self.now()
        self.writes.append((sent_s, now))
        if status in (*GOOD, HTTPStatus.CONFLICT) and "state" in answer:
            purchase.seen_state = answer["state"]
            purchase.number = purchase.number or answer.get("number", 0)
            self.acknowledged.append((purchase, began_s, now, purchase.seen_state, is_checkout))
        elif status == HTTPStatus.CONFLICT and "reason" in answer:
            purchase.seen_state, purchase.reason = REJECTED, answer["reason"]
            purchase.available = answer.get("available", 0)
            if purchase.reason == OUT_OF_STOCK:
                self.seen_stock.append((purchase, began_s, now, _in_stock(purchase.available)))
        else:
            purchase.seen_state = f"status {status} {answer.get('detail', '')}"

    def _exchange(self, connection: _Connection, request: LoadRequest) -> Steps[tuple[int, float]]:
        """Retry a buyer's request until it gets a status below 500. Returns the status, which is 0
        if the sale ends first, and the time of the last attempt."""
        while not self._over:
            sent_s = self.now()
            response = yield from connection.exchange(request)
            if 0 < response.status < HTTPStatus.INTERNAL_SERVER_ERROR:
                return response.status, sent_s
            self.counts[f"buyer {response.status}"] += 1
            yield from sleep(response.retry_after_s or RETRY_S)
        return 0, math.inf

    def _schedule(self, purchase: Purchase, delay_s: float) -> None:
        self._unfinished += 1
        heapq.heappush(self._due, (self.now() + delay_s, purchase.key, purchase))

    def _order_again(self, first: Purchase, quantity: int) -> None:
        again = Purchase(
            first.customer, new_request_id(), quantity, checkout_s=first.checkout_s, item=first.item
        )
        self.purchases.append(again)
        self._schedule(again, 0)

    def _watch(self, connection: _Connection) -> Steps[None]:
        """Poll the stock, let rejected buyers order any available tickets, and end the sale when
        all are sold. The poll is an item listing with `after`, which bypasses the cache. Comparing
        it with the buyers' responses reveals a cache that stays stale after a hold has expired."""
        # TICKET is the item that follows the last `sku-` item, so this lists only TICKET.
        request = get(f"/v1/items?after=sku-{self.size.items - 1}&limit=1")
        watcher = Purchase("watcher", "", 0)
        rejected = (each for each in self.buyers if each.seen_state == REJECTED)
        while not self._over:
            # If no order or checkout is pending now, the following read reflects them all.
            idle = not self._unfinished
            sent_s = self.now()
            response = yield from connection.exchange(request)
            if response.status in GOOD:
                (item,) = connection.document()["items"]
                free, held = item["stock"], item["held"]
                self.stock.append((self.now(), free, held))
                self.seen_stock.append((watcher, sent_s, self.now(), _in_stock(free)))
                self._over |= idle and not free and not held
                while idle and free > 0 and (buyer := next(rejected, None)):
                    self._order_again(buyer, min(buyer.quantity, free))
                    free -= buyer.quantity
            yield from sleep(response.retry_after_s or POLL_S)

    def _browse(self, connection: _Connection) -> Steps[None]:
        while not self._over:
            for kind, paths in self._pages.items():
                response = yield from connection.exchange(get(self._random.choice(paths)))
                self.counts[f"{kind} {response.status}"] += 1
                yield from sleep(response.retry_after_s or self._random.uniform(0, 2 * THINK_S))

    def _dashboard(self, address: str) -> Steps[None]:
        """Make the requests of a Sale page: poll the sales, and follow the cluster's events."""
        host, _, port = address.rpartition(":")
        events = f"GET /v1/cluster/events HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n"
        with closing(_Connection(address, TIMEOUT_S)) as connection:
            yield from sleep(self._random.uniform(0, DASHBOARD_S))
            while not self._over:
                with socket.create_connection((host, int(port)), TIMEOUT_S) as stream:
                    stream.sendall(events.encode())
                    stream.settimeout(0)
                    while _drained(stream) and not self._over:
                        response = yield from connection.exchange(
                            ("GET", "/v1/sales", b"", self._headers)
                        )
                        self.counts[f"dashboard {response.status}"] += 1
                        yield from sleep(DASHBOARD_S)


def _in_stock(units: int) -> SeenAvailability:
    return _seen(units, None if units else OUT_OF_STOCK)


def _drained(stream: socket.socket) -> bool:
    """Discard what has arrived. Returns whether the stream is still open."""
    try:
        while stream.recv(65_536):
            pass
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False
