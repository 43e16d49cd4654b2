"""A client of the market designs' routes. It never retries, so it notices every failure, and it
writes each request and response to the scenario's transcript."""

import json
import uuid
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import requests

from emporium.client import connection_errors
from emporium.client.addresses import base_url, direct_request
from emporium.client.errors import ItemNotFoundError
from emporium.client.http_client import Recorded
from emporium.client.orders import BUY
from emporium.lab.checkers import history, order_operations
from emporium.lab.scenarios import other_clients
from emporium.lab.scenarios.context import NotPossibleError, ScenarioContext
from emporium.lab.scenarios.items import LOAD_TOPIC
from emporium.lab.scenarios.market.formats import FORMATS
from emporium.lab.scenarios.other_clients import CACHE_ROUTES
from emporium.lab.scenarios.transcript import FRONTEND

STOCK: Final = 1000
SMALL, MEDIUM, LARGE = 31, 37, 41
"""The quantities that the tests order. They are unusual, so that an order for one of them during a
test's request is known to come from that request, whatever its idempotency key."""
PRICE: Final = 999
TIMEOUT_S: Final = 30.0
SHOWN_CHARACTERS: Final = 400
ATTEMPTS: Final = 5


@dataclass(frozen=True, slots=True)
class Response:
    """A response. Its status is 0 if none arrived, and its body None unless it is JSON."""

    status: int
    body: Any = None
    cached: bool = False
    key: str = ""  # the idempotency key of an order

    def parsed[T](self, parse: Callable[[Any], T]) -> T | None:
        """A value from the body of a successful response, or None."""
        try:
            return parse(self.body) if self.status == requests.codes.ok else None
        except LookupError, TypeError, ValueError:
            return None

    @property
    def error(self) -> Mapping[str, Any]:
        """The body's `error` object, which is empty if there is none."""
        return self.body.get("error", {}) if isinstance(self.body, dict) else {}


@dataclass(frozen=True, slots=True)
class Placed:
    """An order as its client remembers it. The number is None if the request failed."""

    number: int | None
    item: str
    quantity: int
    side: str


class Customer:
    """Sends requests to the first frontend, or `to` a replica. Safe for several threads."""

    def __init__(self, context: ScenarioContext) -> None:
        self._context = context
        self._invoked: dict[str, int] = {}  # when each idempotency key was first sent
        self._sent: list[str] = []  # the paths of its requests to the frontend since `items`
        self._served_before = 0
        self.formats = FORMATS[context.cluster.dialect()]
        with context.operator() as operator:
            self._needs_token = any(operator.get("/v1/cluster")["access"].values())

    def items(self, count: int, stock: int = STOCK) -> list[str]:
        """Create or refill the tests' items, and start watching the logs. Raises StoreError, and
        NotPossibleError if an item of the store's owner has one of their names."""
        names = [f"{self.formats.item}{number}" for number in range(1, count + 1)]
        with self._context.operator() as operator:
            for name in names:
                try:
                    topic = operator.lookup(name, read="primary").topic
                except ItemNotFoundError:
                    operator.create_item(name, price=PRICE, stock=stock, topic=LOAD_TOPIC)
                    continue
                if topic != LOAD_TOPIC:
                    raise NotPossibleError(f"the ID {name} belongs to another item")
                operator.change(name, price=PRICE, stock=stock)
        # The history lacks these changes, so it cannot explain the stock.
        self._context.items_with_holds.update(names)
        self._context.transcript.watch()
        self._sent.clear()
        self._served_before = other_clients.requests(self._context, CACHE_ROUTES)
        return names

    def send(
        self,
        method: str,
        path: str,
        body: Mapping[str, Any] | str | None = None,
        *,
        to: str = FRONTEND,
        operator: bool = False,
    ) -> Response:
        """Send one request. A `body` that is a string is sent as it is."""
        cluster = self._context.cluster
        url = (
            cluster.frontends()[0]
            if to == FRONTEND
            else base_url(self._context.replica(to).address)
        )
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        headers = {"Content-Type": "application/json"} if text else {}
        if (operator or self._needs_token) and (token := cluster.operator_token()):
            headers["Authorization"] = f"Bearer {token}"
        if to == FRONTEND:
            self._sent.append(path)
        request = f"→ {to}: {method} {path} {text or ''}".rstrip()
        try:
            got = direct_request(method, url + path, data=text, headers=headers, timeout=TIMEOUT_S)
        except requests.RequestException as error:
            self._context.transcript.write(request, f"← {connection_errors.describe(error)}")
            return Response(0)
        if method == "GET" and path.startswith("/orders"):  # counted with the orders of that route
            self._context.served_without_order.append(path)
        cache = got.headers.get("Cache-Status", "")
        cached = cache.endswith("; hit")
        note = " (cache hit)" if cached else " (cache miss)" if "fwd=miss" in cache else ""
        shown = got.text.strip()
        if len(shown) > SHOWN_CHARACTERS:
            shown = f"{shown[:SHOWN_CHARACTERS]} …"
        self._context.transcript.write(request, f"← {got.status_code} {shown}{note}")
        try:
            return Response(
                got.status_code, got.json(), cached, got.headers.get("Idempotency-Key", "")
            )
        except ValueError:
            return Response(got.status_code)

    def look_up(self, item: str) -> tuple[int | None, bool]:
        """An item's stock, and whether it came from the cache."""
        response = self.send("GET", self.formats.lookup + item)
        return response.parsed(self.formats.stock_in), response.cached

    def stored_stock(self, item: str) -> int | None:
        """An item's stock at the catalog's leader. The request is not in the transcript."""
        self._sent.append(f"/v1/items/{item}")
        with self._context.operator() as operator:
            return operator.lookup(item, read="primary").stock

    def post_malformed(self, body: Mapping[str, Any] | str) -> Response:
        """Send an order that must have no effect, under a key that would reveal one."""
        key = str(uuid.uuid4())
        self._context.attempts.failed_keys.add(key)
        response = self.send("POST", f"/orders?request_id={key}", body)
        if response.status == requests.codes.bad_request:
            self._context.served_without_order.append("/orders")
        return response

    def post_order(
        self, item: str, quantity: int, side: str = BUY, *, to: str = FRONTEND, key: str = ""
    ) -> Response:
        """Send an order, with the idempotency key `key` if there is one."""
        path = ("/orders" if to == FRONTEND else "/order") + (key and f"?request_id={key}")
        invoked = history.now_ns()
        if key:
            invoked = self._invoked.setdefault(key, invoked)
        attempts = self._context.attempts
        response = self.send("POST", path, self.formats.order_body(item, quantity, side), to=to)
        is_settled = 0 < response.status < requests.codes.server_error
        attempts.add((item, quantity), invoked, history.now_ns() if is_settled else None)
        if number := response.parsed(self.formats.number_in):
            request = {"item": item, "quantity": quantity, "side": side}
            outcome = Recorded(
                response.key, number, item, quantity, side, repeated=False, price=PRICE
            )
            self._context.recorder.record(
                order_operations.operation("Client0", side, request, invoked, outcome)
            )
        elif is_settled or response.error.get("definite"):
            self._context.served_without_order.append(path)
        elif not key:  # with a key, the test repeats the request
            attempts.undecided.append((item, quantity))
        return response

    def order(
        self, item: str, quantity: int, side: str = BUY, *, to: str = FRONTEND, key: str = ""
    ) -> Placed:
        """Like `post_order`, for an order that should succeed."""
        response = self.post_order(item, quantity, side, to=to, key=key)
        return Placed(response.parsed(self.formats.number_in), item, quantity, side)

    def check_orders(self, check: str, orders: Sequence[Placed], to: str = FRONTEND) -> None:
        """Check that each order got a number of its own, and is read back as it was placed."""
        path = self.formats.order if to == FRONTEND else "/query/"
        wrong = [
            each
            for each in orders
            if each.number is None
            or self.send("GET", f"{path}{each.number}", to=to).parsed(self.formats.order_in)
            != (each.item, each.quantity, each.side)
        ]
        distinct = len({each.number for each in orders}) == len(orders)
        numbers = ", ".join(str(each.number or "failed") for each in wrong or orders)
        self._context.check(check, distinct and not wrong, f"order {numbers}")

    def check_stock(self, check: str, item: str, stock: int) -> None:
        """Check the result of a lookup."""
        found, _ = self.look_up(item)
        self.check(check, item, found == stock, f"stock {found}")

    def check(self, check: str, item: str, passed: object, detail: str = "") -> None:
        """Add a check that holds only if no other client orders `item`."""
        self._context.check(check, passed, detail)
        self._context.assumed_unordered[check] = item

    def commit_index(self, item: str) -> int:
        """The catalog's commit index when an item was read. For a cache hit, that was at the fill.
        The request is not in the transcript."""
        self._sent.append(f"/v1/items/{item}")
        with self._context.operator() as operator:
            return operator.lookup(item).commit_index

    def cache_requests_of_others(self) -> int:
        """How many requests of a shared store's other clients may have used the cache since
        `items`."""
        served = other_clients.requests(self._context, CACHE_ROUTES) - self._served_before
        return max(0, served - sum(path.startswith(CACHE_ROUTES) for path in self._sent))


def until_undisturbed[T](
    context: ScenarioContext, attempt: Callable[[], T], disturbed: Callable[[T], object]
) -> T:
    """Repeat an attempt that a timer or another client has disturbed, a few times at most. The
    result and the transcript are those of the last attempt."""
    transcript = context.result.transcript
    length = len(transcript)
    found = attempt()
    for _ in range(ATTEMPTS - 1):
        if not disturbed(found):
            break
        del transcript[length:]
        found = attempt()
    return found
