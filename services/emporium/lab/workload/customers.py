"""Simulates the course designs' customers, who look up items, trade, and verify their orders.

Each customer looks up a random item, trades it with probability p (buying only if it is in stock),
and remembers the order. At the end, it reads each order back and compares it. A purchase keeps its
idempotency key across retries. Every attempt without a definite response is reported, even if a
retry succeeds, because clients can notice these failures.

A customer is a coroutine of `event_loop`. `run` gives each one a thread and the SDK, which supports
HTTPS and proxies. Measurements use `fast_customers.run`, which costs far less CPU time.
"""

import json
import random
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from types import MappingProxyType
from typing import Any, NamedTuple, Protocol

from emporium.client import responses
from emporium.client._paths import path_to
from emporium.client.http_client import Client, StoreError
from emporium.client.orders import BUY, SELL
from emporium.client.responses import HttpAnswer
from emporium.client.shops import read_answer, shop_of
from emporium.core.ops.random_ids import new_request_id
from emporium.lab.report.customers import LOOKUP, ORDER, PURCHASE, CustomerReport, CustomerRequest
from emporium.lab.workload.engine import Behavior, Iteration, LoadEngine
from emporium.lab.workload.event_loop import Steps

GOOD = (200, 201)
DEFINITE = (*GOOD, 404, 409)
"""The statuses that need no retry: success, not found, and insufficient stock."""
SELL_SHARE = 0.5
START_S = 10.0
PROGRESS_S = 0.2
Body = dict[str, Any] | None


@dataclass(frozen=True, slots=True)
class CustomerSettings:
    """The behaviour of the customers. `p` is the probability that a trade follows a lookup. `p` and
    `sell_share` are from 0 to 1."""

    edition: str = ""  # if empty, the store is asked for its edition
    p: float = 0.5
    clients: int = 1
    iterations: int = 100  # lookups of each customer
    # The fraction of trades that sell; None means half, if the edition allows selling.
    sell_share: float | None = None
    quantities: tuple[int, int] = (1, 10)  # minimum and maximum units per trade
    pause_s: float = 0.0  # between two iterations
    tries: int = 5  # maximum attempts per request
    seed: int = 1
    items: tuple[str, ...] = ()  # the items to choose from; if empty, all items of the store


class Attempt(NamedTuple):
    """A response, or None, and a `reason` that begins with the status or the kind of failure. If
    the response is the store's own, the other fields have its status, fields and cache hit."""

    answer: HttpAnswer | None
    reason: str
    status: int = 0
    found: Mapping[str, Any] = MappingProxyType({})
    cached: bool = False

    @classmethod
    def of(cls, answer: HttpAnswer, path: str, request_id: str, body: Body) -> Attempt:
        """Interpret the response to a request."""
        if body:
            is_own = responses.settles(answer, path, request_id, body)
        else:
            is_own = responses.is_about(answer, path)
        reason = str(answer.status)
        if not is_own:
            return cls(answer, reason)
        return cls(answer, reason, *read_answer(answer), answer.cached)


class Transport(Protocol):
    """Sends one customer's requests."""

    def attempt(self, method: str, path: str, request_id: str, body: Body) -> Steps[Attempt]:
        """Send one request to the current frontend, and never repeat it."""

    def next_frontend(self, answer: HttpAnswer | None, /) -> Steps[None]:
        """Switch to the next frontend after a failed attempt."""


class _SdkTransport:
    """A `Transport` that blocks its thread, and so never yields."""

    def __init__(self, client: Client) -> None:
        self._client = client

    def attempt(self, method: str, path: str, request_id: str, body: Body) -> Steps[Attempt]:
        yield from ()
        answer, reason = self._client.attempt(method, path, request_id, body)
        return Attempt.of(answer, path, request_id, body) if answer else Attempt(None, reason)

    def next_frontend(self, answer: HttpAnswer | None) -> Steps[None]:
        yield from ()
        self._client.next_frontend(answer)


class Visit:
    """The state that all customers of a run share."""

    def __init__(
        self,
        frontends: Sequence[str],
        settings: CustomerSettings,
        show: Callable[[str], None] | None,
    ) -> None:
        self.shop = shop_of(settings.edition or edition_of(frontends))
        self.items = settings.items or _items_of(frontends)
        if not self.items:
            raise StoreError("the store has no items")
        if settings.sell_share and not self.shop.side:
            raise StoreError(
                f"the sell share must be 0, not {settings.sell_share:g}:"
                " this edition does not allow selling"
            )
        self.paths = {name: path_to(self.shop.items + "{}", name) for name in self.items}
        self.settings = settings
        self.show = show
        self.showing = threading.Lock()
        self.began = time.monotonic()
        self.aborted = False  # skip the remaining order checks
        self.mismatches: list[str] = []
        self._frontends = frontends
        self._errors: list[Exception] = []
        self.engine = LoadEngine[CustomerRequest](
            settings.seed, lambda _name, error: self._errors.append(error)
        )

    @contextmanager
    def session(self, number: int, rng: random.Random) -> Iterator[Iteration]:
        """Connect a customer, and yield the function that runs one iteration. On exit, verify the
        customer's orders."""
        with Client(self._frontends, first=number) as store:
            customer = Customer(number, _SdkTransport(store), rng, self)
            yield lambda: _complete(customer.look_up())
            _complete(customer.check_orders())

    def watch(self, progress: Callable[[str], None]) -> None:
        """Report progress until all customers have finished."""
        line = "{requests} requests, {orders} orders, {verified} verified"
        while self.engine.wait(PROGRESS_S):
            progress(line.format_map(self.engine.counts()))

    def report(self, cpu_s: float) -> CustomerReport:
        """Build the report of all customers' requests and order checks, which took `cpu_s` of CPU
        time. If a customer's thread failed, raise the first such exception."""
        if self._errors:
            raise self._errors[0]
        counts, seconds = self.engine.counts(), time.monotonic() - self.began
        requests = sorted(self.engine.samples(), key=lambda request: request.began_s)
        orders = counts["orders"], counts["verified"]
        return CustomerReport(requests, *orders, self.mismatches, seconds, self.began, cpu_s)


def _items_of(frontends: Sequence[str]) -> tuple[str, ...]:
    with Client(frontends, retry_s=START_S) as client:
        return tuple(found.item for found in client.items())


def _complete(steps: Steps[None]) -> None:
    """Run a coroutine that never waits for the event loop."""
    for _ in steps:
        pass


class Customer:
    """A simulated customer, which remembers the orders that it placed."""

    def __init__(self, number: int, store: Transport, rng: random.Random, visit: Visit) -> None:
        self._number = number
        self._store = store
        self._rng = rng
        self._visit = visit
        self._shop = visit.shop
        self._settings = visit.settings
        usual = SELL_SHARE if visit.shop.side else 0.0
        self._sell_share = usual if visit.settings.sell_share is None else visit.settings.sell_share
        self._orders: list[tuple[str, dict[str, Any]]] = []  # the idempotency key and the order

    def check_orders(self) -> Steps[None]:
        """Read back each order that this customer placed, and record any mismatch."""
        for request_id, order in self._orders:
            if not self._visit.aborted:
                yield from self._check(request_id, order)

    def look_up(self) -> Steps[None]:
        """Look up a random item, and trade it with probability p."""
        name = self._rng.choice(self._visit.items)
        status, found = yield from self._ask(LOOKUP, "GET", self._visit.paths[name])
        shown = str(found.get("quantity"))
        if status and (found.get("name") != name or not shown.isdecimal()):
            self._visit.mismatches.append(f"expected item {name}, got {found or status}")
        stock = int(shown) if shown.isdecimal() else 0
        sells = self._rng.random() < self._sell_share
        quantity = self._rng.randint(*self._settings.quantities)
        if self._rng.random() < self._settings.p and (sells or stock):
            side, units = (SELL, quantity) if sells else (BUY, min(quantity, stock))
            yield from self._trade(name, side, units)

    def _trade(self, name: str, side: str, quantity: int) -> Steps[None]:
        body: dict[str, Any] = {self._shop.name: name, "quantity": quantity}
        order: dict[str, Any] = {"name": name, "quantity": quantity}
        if self._shop.side:
            body[self._shop.side] = order["side"] = side
        request_id = new_request_id()
        status, found = yield from self._ask(PURCHASE, "POST", self._shop.orders, request_id, body)
        if status in GOOD:
            self._orders.append((request_id, {"number": found.get("number"), **order}))
            self._visit.engine.record(orders=1)

    def _check(self, request_id: str, order: dict[str, Any]) -> Steps[None]:
        path = path_to(self._shop.orders + "/{}", order["number"])
        status, found = yield from self._ask(ORDER, "GET", path, request_id)
        if all(str(found.get(key)).lower() == str(order[key]).lower() for key in order):
            self._visit.engine.record(verified=1)
        elif status:
            self._visit.mismatches.append(f"expected order {order}, got {found or status}")

    def _ask(
        self,
        kind: str,
        method: str,
        path: str,
        request_id: str = "",
        body: Body = None,
    ) -> Steps[tuple[int, Mapping[str, Any]]]:
        """Retry a request until it gets a definite response or runs out of attempts. Returns the
        status (0 without a definite response) and the response's fields."""
        began = time.monotonic()
        noticed: list[str] = []
        status, attempts = 0, []
        while not status and len(noticed) < self._settings.tries:
            attempts.append((yield from self._store.attempt(method, path, request_id, body)))
            answer, reason, status, found, cached = attempts[-1]
            if status not in DEFINITE:
                status = 0
                noticed.append(_kind_of(reason))
                yield from self._store.next_frontend(answer)
        latency_ms = (time.monotonic() - began) * 1000
        began_s = began - self._visit.began
        request = CustomerRequest(
            self._number, kind, began_s, latency_ms, status, tuple(noticed), cached
        )
        self._visit.engine.record(request, requests=1)
        # Print only after the measurement, so that a slow terminal does not add to the latency.
        if self._visit.show:
            sent = f"{method} {path} {json.dumps(body)}" if body else f"{method} {path}"
            with self._visit.showing:
                for answer, reason, *_ in attempts:
                    received = f"{answer.status} {json.dumps(answer.content)}" if answer else reason
                    self._visit.show(f"client {self._number}: {sent} -> {received}")
        return status, found


def _kind_of(reason: str) -> str:
    """Classify a failed attempt: an HTTP status, a timeout, or a refused or reset connection."""
    status = reason.split(maxsplit=1)[0]
    return status if status.isdigit() else reason.partition(":")[0]


def edition_of(frontends: Sequence[str]) -> str:
    """The edition that a store reports. Raises StoreError."""
    with Client(frontends, retry_s=START_S) as client:
        cluster = client.get("/v1/cluster")
    if cluster.get("status") == HTTPStatus.UNAUTHORIZED:
        raise StoreError(
            "this store is private, and simulated clients have no token; start it with --no-private"
        )
    return str(cluster.get("edition"))


def run(
    frontends: Sequence[str],
    settings: CustomerSettings,
    progress: Callable[[str], None] = lambda _text: None,
    meanwhile: Callable[[], None] | None = None,
    *,
    checks_when_interrupted: bool = False,
    show: Callable[[str], None] | None = None,
) -> CustomerReport:
    """Run the customers against a store. With `meanwhile`, they continue until that function
    returns, however many iterations that takes. With `checks_when_interrupted` a first
    KeyboardInterrupt only ends the lookups: the customers check their orders, and a report is
    returned. `show` receives a line for each response or failed attempt. Raises StoreError."""
    visit = Visit(frontends, settings, show)
    used_s = time.process_time()
    iterations = 0 if meanwhile else settings.iterations
    behavior = Behavior(visit.session, settings.pause_s, iterations=iterations)
    try:
        visit.engine.start(behavior, settings.clients)
        if meanwhile:
            meanwhile()
            visit.engine.stop()
        try:
            visit.watch(progress)
        except KeyboardInterrupt:
            if not checks_when_interrupted:
                raise
            visit.engine.stop()
            visit.watch(progress)
    except BaseException:
        visit.aborted = True
        visit.engine.stop()
        visit.engine.wait()
        raise
    return visit.report(time.process_time() - used_s)
