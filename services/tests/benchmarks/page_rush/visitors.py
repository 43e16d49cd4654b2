"""Simulates the visitors of the example shop's page, on the load generator's event loop.

Buyers send their forms on a fixed schedule, however slow the shop is. Each acts like a browser,
with cookies and a loopback address of its own. The other visitors share connections, and only view
the page. Once every scheduled form has an answer, late buyers take the seats that others release.
"""

import gzip
import math
import random
import re
import time
import uuid
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from functools import lru_cache
from html.parser import HTMLParser
from http import HTTPStatus
from ipaddress import IPv4Address
from typing import Final
from urllib.parse import urlencode, urljoin, urlsplit

from emporium.core.contracts.messages.events import HELD
from emporium.lab.workload import crowd, event_loop
from emporium.lab.workload.connection import LoadConnection, LoadRequest, LoadResponse
from emporium.lab.workload.crowd import CANCEL, CHECKOUTS, CONFIRM, LIMIT, TICKET, Size
from emporium.lab.workload.event_loop import Steps, sleep

FIRST_ADDRESS: Final = IPv4Address("127.1.0.1")
HEADERS: Final = {"Accept-Encoding": "gzip"}
VIEW: Final = ("GET", "/", None, HEADERS)
COOKIE: Final = re.compile(r"(?i)\r\nset-cookie: *([^=]+)=([^;\r]*)")
USED_TAGS: Final = re.compile(r"<(?:section|form|input|select|option)\b[^>]*>")
SOLD_OUT: Final = "too few are left"
BUSY: Final = {0, HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE}
CLOSE_TAB: Final = 0.05  # the fraction of paying buyers who close the tab on the payment page
NO_SCRIPT: Final = 0.05  # the fraction of buyers without JavaScript
TIMEOUT_S: Final = 200.0
RETRY_S: Final = (3.0, 10.0)  # the range of delays after which the "busy" page reloads itself
RELOAD_S: Final = (1.0, 3.0)  # the range of a late buyer's pauses
PACED_CONNECTIONS: Final = 100  # a connection in frequent use need not parse the page again
LOAD_SHARE: Final = 0.2  # the time in which buyers open the page, as a fraction of the forms' time


@dataclass(frozen=True, slots=True)
class Arrivals:
    """The schedule of the forms. `views_per_s` paces the other visitors until every form has an
    answer; 0 means as fast as possible."""

    forms_per_s: int = 80
    seconds: float = 30
    views_per_s: int = 1_000

    @property
    def start_s(self) -> float:
        """When the first form is due."""
        return 1 + LOAD_SHARE * self.seconds


class Page(HTMLParser):
    """A parsed HTML page: form fields by action, option counts by ticket, and order states."""

    def __init__(self, body: bytes) -> None:
        super().__init__()
        self.forms: dict[str, dict[str, str]] = {}
        self.options: Counter[str] = Counter()
        self.states: list[str] = []
        self._form: dict[str, str] = {}
        self._select = ""
        text = (gzip.decompress(body) if body.startswith(b"\x1f\x8b") else body).decode()
        self.says_sold_out = SOLD_OUT in text
        self.feed("".join(USED_TAGS.findall(text)))  # parsing all tags would take the shop's CPU

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        """Record the tag if it is part of a form, or shows an order's state."""
        values = {name: value or "" for name, value in attrs}
        if "data-state" in values:
            self.states.append(values["data-state"])
        elif tag == "form":
            self._form = self.forms.setdefault(values.get("action", ""), {})
        elif tag == "input":
            self._form[values["name"]] = values["value"]
        elif tag == "select":
            self._select = values["name"]
        elif tag == "option":
            self.options[self._select] += 1


_page = lru_cache(64)(Page)  # most responses are identical, so parse each distinct body only once


@dataclass(slots=True)
class Buyer:
    """A visitor who has submitted the order form. `session` is the id of their Stripe checkout
    session, if they reached the payment page."""

    address: str
    quantity: int
    session: str = ""
    has_paid: bool = False
    states: list[str] = field(default_factory=list)  # the order states on their last page
    # Whether the buyer closes the tab after paying, instead of returning to the shop. Only Stripe's
    # webhook can then confirm the order.
    closes_tab: bool = False
    cookies: dict[str, str] = field(default_factory=dict)
    # The delays from the form's planned time to the hold or rejection, and to the payment page.
    answer_s: float = math.inf
    checkout_s: float = math.inf


class Visitors:
    """The visitors of one rush, and everything that they observed."""

    def __init__(
        self, size: Size, arrivals: Arrivals, shop_url: str, stripe_url: str, stripe_key: str
    ) -> None:
        self.size = size
        self.buyers: list[Buyer] = []
        self.views_ms: list[float] = []
        self.views_during_forms = 0
        self.retries: Counter[int] = Counter()  # by status
        self.wrong: list[str] = []  # responses that no visitor should get
        self.answered = self.confirmed = 0  # visitors served, and tickets confirmed
        self.last_sale_s = 0.0
        self._shop, self._stripe, self._stripe_key = shop_url, stripe_url, stripe_key
        self._random = random.Random(crowd.SEED)
        self._arrivals = arrivals
        forms = round(arrivals.forms_per_s * arrivals.seconds)
        self.scheduled = [self._new_buyer() for _ in range(forms)]
        self._undecided = forms
        self._arriving = iter(range(size.buyers - forms))
        self._serving = 0
        self._began = time.monotonic()
        self._progress_s = 0.0
        self._stalled = False

    def now(self) -> float:
        """The seconds since the first request."""
        return time.monotonic() - self._began

    def run(self, tick: Callable[[], None]) -> None:
        """Run the sale until it ends or stalls. `tick` is called often and must not block."""
        self._began = time.monotonic()
        clients = [
            *map(self._buy_on_schedule, range(len(self.scheduled))),
            *(self._buy_late() for _ in range(min(crowd.LATE_CONNECTIONS, self.size.connections))),
            *map(self._browse, range(self.size.connections)),
        ]
        self._serving = len(clients)
        event_loop.run([self._supervise(tick), *map(self._serve, clients)])

    def _supervise(self, tick: Callable[[], None]) -> Steps[None]:
        while self._serving:
            tick()
            self._stalled |= self.now() > self._progress_s + TIMEOUT_S
            yield from sleep(event_loop.TICK_S)

    def _serve(self, client: Steps[None]) -> Steps[None]:
        try:
            yield from client
        except TimeoutError as error:
            self.wrong.append(str(error))
        self._serving -= 1

    def _new_buyer(self, most: int = LIMIT) -> Buyer:
        address = FIRST_ADDRESS + len(self.buyers)
        self.buyers.append(Buyer(str(address), self._random.randint(1, most)))
        return self.buyers[-1]

    def _connect(self) -> closing[LoadConnection]:
        return closing(LoadConnection(urlsplit(self._shop).netloc, TIMEOUT_S))

    def _browse(self, index: int) -> Steps[None]:
        """Simulate visitors who only view the page, one after another."""
        seen, plan = None, self._arrivals
        if plan.views_per_s and index >= PACED_CONNECTIONS:
            yield from sleep(plan.start_s + plan.seconds)
        with self._connect() as connection:
            for number in self._arriving:
                if self._undecided and plan.views_per_s:
                    # Views go in batches, 10 a second, because waking for each costs CPU time.
                    yield from sleep(round(number / plan.views_per_s, 1) - self.now())
                began = self.now()
                response = yield from self._exchange(connection, VIEW)
                self._progress_s = now = self.now()
                self.views_ms.append(1000 * (now - began))
                self.views_during_forms += 0 <= now - plan.start_s < plan.seconds
                self.answered += 1
                if response is not seen:  # the connection reuses the object for an unchanged page
                    seen = response
                    self._public_page(response, connection.body())

    def _view(self) -> Steps[Page]:
        with self._connect() as connection:
            response = yield from self._exchange(connection, VIEW)
            return self._public_page(response, connection.body())

    def _buy_on_schedule(self, number: int) -> Steps[None]:
        """Open the page before the rush, and send its form at the planned time."""
        buyer, offset_s = self.scheduled[number], number / self._arrivals.forms_per_s
        yield from sleep(LOAD_SHARE * offset_s)
        page = yield from self._view()
        planned_s = self._arrivals.start_s + offset_s
        yield from sleep(planned_s - self.now())
        try:
            refresh = yield from self._order(buyer, page, planned_s)
        finally:
            self._undecided -= 1
        self.answered += 1
        yield from self._check_out(buyer, refresh, planned_s)

    def _buy_late(self) -> Steps[None]:
        """Reload the page, and buy released seats as one new buyer after another."""
        while self.confirmed < self.size.tickets:
            yield from sleep(self._random.uniform(*RELOAD_S))
            if not self._undecided and (page := (yield from self._view())).options:
                buyer, began_s = self._new_buyer(page.options[TICKET] - 1), self.now()
                refresh = yield from self._order(buyer, page, began_s)
                yield from self._check_out(buyer, refresh, began_s)

    def _public_page(self, response: LoadResponse, body: bytes) -> Page:
        page = _page(body)
        if response.status != HTTPStatus.OK or "/cart" not in page.forms:
            self.wrong.append(f"/ has the status {response.status}, and the forms {[*page.forms]}")
        elif page.states or response.header("Set-Cookie"):
            self.wrong.append("/ has an order or a cookie")
        return page

    def _order(self, buyer: Buyer, page: Page, planned_s: float) -> Steps[str]:
        """Send the page's form. Returns the answer's Refresh header."""
        form = page.forms.get("/cart", {}) | {TICKET: str(buyer.quantity)}
        if self._random.random() >= NO_SCRIPT:  # the page's script sets this cookie on submit
            buyer.cookies[f"new-buyer-{uuid.uuid4()}"] = "1"
            form.pop("_noscript", None)
        _, answer, refresh = yield from self._open(buyer, f"{self._shop}/cart", form)
        buyer.states = answer.states
        if HELD in answer.states or answer.says_sold_out:
            buyer.answer_s = buyer.checkout_s = self.now() - planned_s
        else:
            self.wrong.append(f"{buyer.address} saw neither a hold nor that too few are left")
        return refresh

    def _check_out(self, buyer: Buyer, refresh: str, planned_s: float) -> Steps[None]:
        """Let a hold's page continue to the payment page, and then pay, release or leave."""
        if HELD not in buyer.states:
            return
        delay_s, _, path = refresh.partition("; url=")
        yield from sleep(float(delay_s or 0))
        url, page, _ = yield from self._open(buyer, urljoin(self._shop, path or "/"))
        if not url.startswith(self._stripe):
            self.wrong.append(f"{buyer.address} had a hold, but got no payment page")
            return
        buyer.session, buyer.checkout_s = url.rpartition("/")[2], self.now() - planned_s
        yield from sleep(self._random.uniform(*crowd.CHECKOUT_SHARE) * self.size.hold_s)
        checkout = self._random.choices(list(CHECKOUTS), list(CHECKOUTS.values()))[0]
        if checkout == CONFIRM:
            buyer.has_paid, buyer.closes_tab = True, self._random.random() < CLOSE_TAB
            _, page, _ = yield from self._open(buyer, url, {"action": "pay_by_card"})
        elif checkout == CANCEL:
            _, page, _ = yield from self._open(buyer, f"{self._shop}/orders")
            form = page.forms.get("/release", {})
            _, page, _ = yield from self._open(buyer, f"{self._shop}/release", form)
        else:  # the buyer leaves; expire the session now, as Stripe would after half an hour
            url = f"{self._stripe}/v1/checkout/sessions/{buyer.session}/expire"
            yield from self._open(buyer, url, {}, Authorization=f"Bearer {self._stripe_key}")
        buyer.states = page.states
        if buyer.has_paid:
            self.confirmed += buyer.quantity
            self.last_sale_s = self._progress_s = self.now()

    def _open(
        self, buyer: Buyer, url: str, form: dict[str, str] | None = None, **headers: str
    ) -> Steps[tuple[str, Page, str]]:
        """Open a page or send a form, and follow redirects. Returns the last URL, its page and its
        Refresh header."""
        while True:
            target = urlsplit(url)
            origin = f"{target.scheme}://{target.netloc}"
            sent = HEADERS | headers
            if buyer.cookies and origin == self._shop:
                sent["Cookie"] = "; ".join(map("=".join, buyer.cookies.items()))
            request: LoadRequest = "GET", url.removeprefix(origin), None, sent
            if form is not None:
                sent |= {"Origin": origin, "Content-Type": "application/x-www-form-urlencoded"}
                request = "POST", request[1], urlencode(form).encode(), sent
            with closing(LoadConnection(target.netloc, TIMEOUT_S, buyer.address)) as connection:
                response = yield from self._exchange(connection, request)
            buyer.cookies.update(COOKIE.findall(response.headers.decode()))
            if not (location := response.header("Location")):
                if response.status not in (HTTPStatus.OK, HTTPStatus.CONFLICT):
                    self.wrong.append(f"{target.path} has the status {response.status}")
                return url, _page(connection.body()), response.header("Refresh")
            url = urljoin(url, location)
            if buyer.closes_tab:
                return url, _page(b""), ""
            form = form if response.status == HTTPStatus.TEMPORARY_REDIRECT else None

    def _exchange(self, connection: LoadConnection, request: LoadRequest) -> Steps[LoadResponse]:
        """Retry a request while its status is in `BUSY`. Raises TimeoutError if the sale stalls."""
        while not self._stalled:
            response = yield from connection.exchange(request)
            if response.status not in BUSY:
                return response
            self.retries[response.status] += 1
            connection.close()
            delay_s = response.header("Refresh").partition(";")[0]
            yield from sleep(float(delay_s or self._random.uniform(*RETRY_S)))
        raise TimeoutError(f"the sale stalled before {request[0]} {request[1]}")
