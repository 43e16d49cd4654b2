"""The client of the course designs: customers who look up, buy, and check their orders at the end.

Each customer looks up a random item. While the store has some of it, the customer trades it with
probability p and remembers the order. At the end it reads each of its orders and compares. A
purchase keeps its request id over all tries. A try without a definite answer is reported, also when
the next one succeeds: these are the failures that clients can notice.
"""

from __future__ import annotations

import json
import random
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

from emporium.client import responses
from emporium.client.http_client import Client, HttpAnswer, StoreError
from emporium.client.orders import BUY, SELL
from emporium.client.shops import Shop, read_answer, shop_of
from emporium.lab.report.customers import (
    LOOKUP,
    ORDER,
    PURCHASE,
    CustomerReport,
    CustomerRequest,
)
from emporium.ops.random_ids import new_request_id

GOOD = (200, 201)
DEFINITE = (*GOOD, 404, 409)
"""Done, no such thing, or not enough stock."""
SELL_SHARE = 0.5
START_S = 10.0
PROGRESS_S = 0.2


@dataclass(frozen=True, slots=True)
class CustomerSettings:
    """The behaviour of the customers. Shares and `p` are from 0 to 1."""

    edition: str = ""  # empty: the store's own
    p: float = 0.5
    clients: int = 1
    iterations: int = 100  # lookups of each customer
    sell_share: float | None = None  # of the trades; None: half, where customers may sell
    quantities: tuple[int, int] = (1, 10)  # the least and the most of one trade
    pause_s: float = 0.0  # between two iterations
    tries: int = 5  # of a request
    seed: int = 1


class _Visit:
    """What all customers of a run share."""

    def __init__(
        self, settings: CustomerSettings, show: Callable[[str], None] | None = None
    ) -> None:
        self.settings = settings
        self.show = show
        self.showing = threading.Lock()
        self.began = time.monotonic()
        self.closing = threading.Event()  # no further iteration
        self.interrupted = threading.Event()  # no further request


class _Customer:
    """One customer, in a thread of its own."""

    def __init__(
        self, number: int, store: Client, shop: Shop, items: Sequence[str], visit: _Visit
    ) -> None:
        self.report = CustomerReport(began=visit.began)
        self._number = number
        self._store = store
        self._shop = shop
        self._items = items
        self._visit = visit
        self._settings = visit.settings
        usual = SELL_SHARE if shop.side else 0.0
        self._sell_share = usual if visit.settings.sell_share is None else visit.settings.sell_share
        self._chance = random.Random(f"{visit.settings.seed}-{number}")
        self._orders: list[tuple[str, dict[str, Any]]] = []  # the request id and the order

    def run(self, iterations: int) -> None:
        """Look up and trade `iterations` times (0: until the store closes), then check all
        orders."""
        done = 0
        while not self._visit.closing.is_set() and (done < iterations or not iterations):
            self._look_up()
            self._visit.closing.wait(self._settings.pause_s)
            done += 1
        for request_id, order in self._orders:
            if not self._visit.interrupted.is_set():
                self._check(request_id, order)
        self._store.close()

    def _look_up(self) -> None:
        name = self._chance.choice(self._items)
        status, found = self._ask(LOOKUP, "GET", f"{self._shop.items}{quote(name)}")
        shown = str(found.get("quantity"))
        if status and (found.get("name") != name or not shown.isdecimal()):
            self.report.mismatches.append(f"looked up {name}, and the store has {found or status}")
        stock = int(shown) if shown.isdecimal() else 0
        sells = self._chance.random() < self._sell_share
        quantity = self._chance.randint(*self._settings.quantities)
        if self._chance.random() < self._settings.p and (sells or stock):
            self._trade(name, SELL if sells else BUY, quantity if sells else min(quantity, stock))

    def _trade(self, name: str, side: str, quantity: int) -> None:
        body: dict[str, Any] = {self._shop.name: name, "quantity": quantity}
        order: dict[str, Any] = {"name": name, "quantity": quantity}
        if self._shop.side:
            body[self._shop.side] = order["side"] = side
        request_id = new_request_id()
        status, found = self._ask(PURCHASE, "POST", self._shop.orders, request_id, body)
        if status in GOOD:
            self._orders.append((request_id, {"number": found.get("number"), **order}))
            self.report.orders += 1

    def _check(self, request_id: str, order: dict[str, Any]) -> None:
        path = f"{self._shop.orders}/{order['number']}"
        status, found = self._ask(ORDER, "GET", path, request_id)
        if all(str(found.get(key)).lower() == str(order[key]).lower() for key in order):
            self.report.verified += 1
        elif status:
            self.report.mismatches.append(f"bought {order}, and the store has {found or status}")

    def _ask(
        self,
        kind: str,
        method: str,
        path: str,
        request_id: str = "",
        body: dict[str, Any] | None = None,
    ) -> tuple[int, dict[str, Any]]:
        """Send a request until its answer is definite or no try is left. Returns the status, 0
        without a definite answer, and the fields."""
        began = time.monotonic()
        noticed: list[str] = []
        status, found, cached = 0, dict[str, Any](), False
        attempts: list[tuple[HttpAnswer | None, str]] = []
        while not status and len(noticed) < self._settings.tries:
            answer, reason = self._store.attempt(method, path, request_id, body)
            attempts.append((answer, reason))
            if answer is not None and (
                responses.settles(answer, path, request_id, body)
                if body
                else responses.is_about(answer, path)
            ):
                (status, found), cached = read_answer(answer), answer.cached
            if status not in DEFINITE:
                status = 0
                noticed.append(_kind_of(reason))
                self._store.next_frontend(answer)
        latency_ms = (time.monotonic() - began) * 1000
        began_s = began - self._visit.began
        self.report.requests.append(
            CustomerRequest(self._number, kind, began_s, latency_ms, status, tuple(noticed), cached)
        )
        if self._visit.show:  # after the measurement: a slow terminal is not the store's latency
            sent = f"{method} {path} {json.dumps(body)}" if body else f"{method} {path}"
            with self._visit.showing:
                for answer, reason in attempts:
                    received = f"{answer.status} {json.dumps(answer.content)}" if answer else reason
                    self._visit.show(f"client {self._number}: {sent} -> {received}")
        return status, found


def _kind_of(reason: str) -> str:
    """What a customer noticed: a status, a time-out, or a connection that was refused or reset."""
    status = reason.split(maxsplit=1)[0]
    return status if status.isdigit() else reason.partition(":")[0]


def edition_of(frontends: Sequence[str]) -> str:
    """The edition that a store reports. Raises StoreError."""
    with Client(frontends, retry_s=START_S) as client:
        return str(client.get("/v1/cluster").get("edition"))


def run(
    frontends: Sequence[str],
    settings: CustomerSettings,
    progress: Callable[[str], None] = lambda _text: None,
    meanwhile: Callable[[], None] | None = None,
    *,
    checks_when_interrupted: bool = False,
    show: Callable[[str], None] | None = None,
) -> CustomerReport:
    """Send the customers into a store. With `meanwhile` they go on until it has returned, however
    many iterations that takes. With `checks_when_interrupted` a first KeyboardInterrupt only ends
    the lookups: the customers check their orders, and there is a report. `show` receives a line for
    each response or failed attempt. Raises StoreError."""
    shop = shop_of(settings.edition or edition_of(frontends))
    with Client(frontends, retry_s=START_S) as client:
        items = [found.item for found in client.items()]
    if not items:
        raise StoreError("the store has no items")
    if settings.sell_share and not shop.side:
        raise StoreError("customers of this edition only buy; a sell share needs stocks")
    visit = _Visit(settings, show)
    customers = [
        _Customer(number, Client(frontends, first=number), shop, items, visit)
        for number in range(settings.clients)
    ]

    def watch() -> None:
        while wait(futures, PROGRESS_S).not_done:
            progress(_progress(customers))

    iterations = 0 if meanwhile else settings.iterations
    with ThreadPoolExecutor(settings.clients) as pool:
        futures = [pool.submit(customer.run, iterations) for customer in customers]
        try:
            if meanwhile:
                meanwhile()
                visit.closing.set()
            try:
                watch()
            except KeyboardInterrupt:
                if not checks_when_interrupted:
                    raise
                visit.closing.set()
                watch()
        except BaseException:
            visit.interrupted.set()
            raise
        finally:
            visit.closing.set()
        for future in futures:
            future.result()
    seconds = time.monotonic() - visit.began
    return CustomerReport.merged([customer.report for customer in customers], seconds)


def _progress(customers: Sequence[_Customer]) -> str:
    requests = sum(len(customer.report.requests) for customer in customers)
    orders = sum(customer.report.orders for customer in customers)
    verified = sum(customer.report.verified for customer in customers)
    return f"{requests} requests, {orders} orders, {verified} verified"
