"""Runs the simulated customers in one thread, on the fast load generator's connections.

Threads that share an interpreter wait for each other, so with the SDK most of a cache hit's latency
would be the customers' own CPU time.
"""

import random
import re
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from functools import lru_cache
from urllib.parse import urlsplit

import msgspec

from emporium.client.addresses import base_url
from emporium.client.connection_errors import BROKEN, TIME_OUT
from emporium.client.responses import KEY_HEADER, HttpAnswer
from emporium.lab.report.customers import CustomerReport
from emporium.lab.workload import customers, event_loop
from emporium.lab.workload.connection import LoadConnection
from emporium.lab.workload.customers import Attempt, Body, Customer, CustomerSettings, Visit
from emporium.lab.workload.event_loop import Steps, sleep
from emporium.lab.workload.generator import RECONNECT_S, TIMEOUT_S

TICK_S = 1.0
"""How often timeouts are checked. With slow storage, frequent checks would outnumber requests."""
_CACHE_STATUS = re.compile(rb"\r\nCache-Status: [^\r]*")


def _answer(status: int, headers: bytes, body: bytes) -> HttpAnswer:
    lines = (line.partition(":") for line in headers.decode("latin-1").split("\r\n"))
    received = {name.title(): value.strip() for name, _, value in lines}
    try:
        return HttpAnswer(status, msgspec.json.decode(body), received)
    except ValueError:
        return HttpAnswer(status, {}, received)


@lru_cache(maxsize=1024)
def _lookup(path: str, status: int, cache_status: bytes, body: bytes) -> Attempt:
    """Interpret a lookup's response, which repeats until its item changes. No other header matters
    if there is a Cache-Status."""
    return Attempt.of(_answer(status, cache_status, body), path, "", None)


class _FastTransport:
    """A `customers.Transport` with a keep-alive connection to each frontend."""

    def __init__(self, addresses: Sequence[str], first: int) -> None:
        self._connections = [LoadConnection(address, TIMEOUT_S) for address in addresses]
        self._current = first % len(addresses)

    def connect(self) -> Steps[None]:
        """Connect before the first request, which reports any failure."""
        with suppress(OSError):
            yield from self._connections[self._current].connect()

    def attempt(self, method: str, path: str, request_id: str, body: Body) -> Steps[Attempt]:
        headers = {KEY_HEADER: request_id} if request_id else {}
        if body:
            headers["Content-Type"] = "application/json"
        connection = self._connections[self._current]
        payload = msgspec.json.encode(body) if body else None
        response = yield from connection.exchange((method, path, payload, headers))
        if not response.status:
            return Attempt(None, TIME_OUT if connection.latency_ms >= 1000 * TIMEOUT_S else BROKEN)
        if not request_id and (found := _CACHE_STATUS.search(response.headers)):
            return _lookup(path, response.status, found[0], connection.body())
        answer = _answer(response.status, response.headers, connection.body())
        return Attempt.of(answer, path, request_id, body)

    def next_frontend(self, _answer: HttpAnswer | None) -> Steps[None]:
        self._current = (self._current + 1) % len(self._connections)
        yield from sleep(RECONNECT_S)

    def close(self) -> None:
        for connection in self._connections:
            connection.close()


def run(
    frontends: Sequence[str],
    settings: CustomerSettings,
    meanwhile: Callable[[], None] | None = None,
) -> CustomerReport:
    """Like `customers.run`, which it calls if a frontend's URL is more than http://HOST:PORT.
    Raises StoreError."""
    urls = [base_url(each) for each in frontends]
    addresses = [urlsplit(url).netloc.rpartition("@")[2] for url in urls]
    if urls != [f"http://{address}" for address in addresses]:
        return customers.run(frontends, settings, meanwhile=meanwhile)
    visit = Visit(frontends, settings, None)
    if meanwhile is None:
        return _run(visit, addresses, lambda done: done < settings.iterations)
    stopping = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        report = pool.submit(_run, visit, addresses, lambda _done: not stopping.is_set())
        try:
            meanwhile()
            stopping.set()
            return report.result()
        finally:
            visit.aborted = True
            stopping.set()


def _run(
    visit: Visit, addresses: Sequence[str], continues: Callable[[int], bool]
) -> CustomerReport:
    """`continues` gets the number of lookups that a customer has done."""
    settings = visit.settings

    def session(customer: Customer) -> Steps[None]:
        done = 0
        while continues(done):
            yield from customer.look_up()
            done += 1
            if settings.pause_s:
                yield from sleep(settings.pause_s)
        yield from customer.check_orders()

    with ExitStack() as stack:
        transports = [
            stack.enter_context(closing(_FastTransport(addresses, number)))
            for number in range(settings.clients)
        ]
        event_loop.run(transport.connect() for transport in transports)
        # Built first, because seeding one customer would delay the responses of the others.
        sessions = [
            session(Customer(number, each, random.Random(f"{settings.seed}-{number}"), visit))
            for number, each in enumerate(transports)
        ]
        used_s = time.thread_time()
        event_loop.run(sessions, tick_s=TICK_S)
        return visit.report(time.thread_time() - used_s)
