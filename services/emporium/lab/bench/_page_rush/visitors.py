"""Simulates the visitors of the example shop's page, on the load generator's event loop.

Each connection serves one visitor at a time. A visitor who is offered enough tickets continues like
a browser, with cookies and a loopback address of their own, until the purchase has ended.
"""

from __future__ import annotations

import gzip
import random
import re
import time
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

from emporium.lab.workload import _crowd, event_loop
from emporium.lab.workload._crowd import CANCEL, CHECKOUTS, CONFIRM, LIMIT, TICKET, Size
from emporium.lab.workload.connection import LoadConnection, LoadRequest, LoadResponse
from emporium.lab.workload.event_loop import Steps, sleep

FIRST_ADDRESS: Final = IPv4Address("127.1.0.1")
HEADERS: Final = {"Accept-Encoding": "gzip"}
VIEW: Final = ("GET", "/", None, HEADERS)
COOKIE: Final = re.compile(r"(?i)\r\nset-cookie: *([^=]+)=([^;\r]*)")
BUSY: Final = {0, HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE}
CLOSE_TAB: Final = 0.05  # the fraction of paying buyers who close the tab on the payment page
TIMEOUT_S: Final = 200.0
RETRY_S: Final = (3.0, 10.0)  # the range of delays after which the "busy" page reloads itself


class Page(HTMLParser):
    """A parsed HTML page: form fields by action, option counts by ticket, and order states."""

    def __init__(self, body: bytes) -> None:
        super().__init__()
        self.forms: dict[str, dict[str, str]] = {}
        self.options: Counter[str] = Counter()
        self.states: list[str] = []
        self._form: dict[str, str] = {}
        self._select = ""
        self.feed((gzip.decompress(body) if body.startswith(b"\x1f\x8b") else body).decode())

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


class Visitors:
    """The visitors of one rush, and everything that they observed."""

    def __init__(self, size: Size, shop_url: str, stripe_url: str, stripe_key: str) -> None:
        self.size = size
        self.buyers: list[Buyer] = []
        self.views_ms: list[float] = []
        self.checkouts_ms: list[float] = []  # from the form to the payment page or rejection
        self.retries: Counter[int] = Counter()  # by status
        self.wrong: list[str] = []  # responses that no visitor should get
        self.answered = self.confirmed = 0  # visitors served, and tickets confirmed
        self.last_sale_s = 0.0
        self._shop, self._stripe, self._stripe_key = shop_url, stripe_url, stripe_key
        self._random = random.Random(_crowd.SEED)
        self._arriving = iter(range(1, size.buyers + 1))
        self._serving = size.connections
        self._began = time.monotonic()
        self._progress_s = 0.0
        self._stalled = False

    def now(self) -> float:
        """The seconds since the first request."""
        return time.monotonic() - self._began

    def run(self, tick: Callable[[], None]) -> None:
        """Run the sale until it ends or stalls. `tick` is called often and must not block."""
        self._began = time.monotonic()
        event_loop.run([self._supervise(tick), *map(self._serve, range(self.size.connections))])

    def _supervise(self, tick: Callable[[], None]) -> Steps[None]:
        while self._serving:
            tick()
            self._stalled |= self.now() > self._progress_s + TIMEOUT_S
            yield from sleep(event_loop.TICK_S)

    def _serve(self, number: int) -> Steps[None]:
        with closing(LoadConnection(urlsplit(self._shop).netloc, TIMEOUT_S)) as connection:
            try:
                yield from self._visit(connection, stays=number < _crowd.LATE_CONNECTIONS)
            except TimeoutError as error:
                self.wrong.append(str(error))
        self._serving -= 1

    def _visit(self, connection: LoadConnection, *, stays: bool) -> Steps[None]:
        """Simulate visitors one after another. With `stays`, the last visitor keeps reloading the
        page for tickets that others release."""
        seen, page = None, _page(b"")
        while (is_new := next(self._arriving, 0)) or (stays and self.confirmed < self.size.tickets):
            began = self.now()
            response = yield from self._exchange(connection, VIEW)
            self.views_ms.append(1000 * (self.now() - began))
            # Parse and check the page only if it has changed. For an unchanged page, the connection
            # returns the same response object as before.
            if response is not seen:
                seen, page = response, self._public_page(response, connection.body())
            if page.options and page.options[TICKET] > (units := self._random.randint(1, LIMIT)):
                connection.close()  # nginx would close the idle connection during the checkout
                self.buyers.append(Buyer(str(FIRST_ADDRESS + len(self.buyers)), units))
                yield from self._buy(self.buyers[-1], page.forms["/cart"] | {TICKET: str(units)})
            if is_new:
                self.answered += 1
                self._progress_s = self.now()
            else:
                yield from sleep(_crowd.POLL_S)

    def _public_page(self, response: LoadResponse, body: bytes) -> Page:
        page = _page(body)
        if response.status != HTTPStatus.OK or "/cart" not in page.forms:
            self.wrong.append(f"/ has the status {response.status}, and the forms {[*page.forms]}")
        elif page.states or response.header("Set-Cookie"):
            self.wrong.append("/ has an order or a cookie")
        return page

    def _buy(self, buyer: Buyer, form: dict[str, str]) -> Steps[None]:
        began = time.monotonic()
        url, page = yield from self._open(buyer, f"{self._shop}/cart", form)
        self.checkouts_ms.append(1000 * (time.monotonic() - began))
        if url.startswith(self._stripe):
            buyer.session = url.rpartition("/")[2]
            yield from sleep(self._random.uniform(*_crowd.CHECKOUT_SHARE) * self.size.hold_s)
            checkout = self._random.choices(list(CHECKOUTS), list(CHECKOUTS.values()))[0]
            if checkout == CONFIRM:
                buyer.has_paid, buyer.closes_tab = True, self._random.random() < CLOSE_TAB
                _, page = yield from self._open(buyer, url, {"action": "pay_by_card"})
            elif checkout == CANCEL:
                _, page = yield from self._open(buyer, f"{self._shop}/orders")
                form = page.forms.get("/release", {})
                _, page = yield from self._open(buyer, f"{self._shop}/release", form)
            else:  # the buyer leaves; expire the session now, as Stripe would after half an hour
                url = f"{self._stripe}/v1/checkout/sessions/{buyer.session}/expire"
                yield from self._open(buyer, url, {}, Authorization=f"Bearer {self._stripe_key}")
        buyer.states = page.states
        if buyer.has_paid:
            self.confirmed += buyer.quantity
            self.last_sale_s = self._progress_s = self.now()

    def _open(
        self, buyer: Buyer, url: str, form: dict[str, str] | None = None, **headers: str
    ) -> Steps[tuple[str, Page]]:
        """Open a page or send a form, and follow redirects to the shop. Returns the last URL, and
        its page if that was loaded."""
        while True:
            target = urlsplit(url)
            origin = f"{target.scheme}://{target.netloc}"
            sent = HEADERS | headers
            if buyer.cookies:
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
                return url, _page(connection.body())
            if (url := urljoin(url, location)).startswith(self._stripe) or buyer.closes_tab:
                return url, _page(b"")
            form = form if response.status == HTTPStatus.TEMPORARY_REDIRECT else None

    def _exchange(self, connection: LoadConnection, request: LoadRequest) -> Steps[LoadResponse]:
        """Retry a request while its status is in `BUSY`. Raises TimeoutError if the sale stalls."""
        while not self._stalled:
            response = yield from connection.exchange(request)
            if response.status not in BUSY:
                return response
            self.retries[response.status] += 1
            connection.close()
            yield from sleep(self._random.uniform(*RETRY_S))
        raise TimeoutError(f"the sale stalled before {request[0]} {request[1]}")
