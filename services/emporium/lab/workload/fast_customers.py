"""Runs the simulated customers in one thread, on the fast load generator's connections.

Threads that share an interpreter wait for each other, so with the SDK most of a cache hit's latency
would be the customers' own CPU time.
"""

import json
import random
import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from typing import Any
from urllib.parse import urlsplit

from emporium.client.addresses import base_url
from emporium.client.connection_errors import BROKEN, TIME_OUT
from emporium.client.responses import KEY_HEADER, HttpAnswer
from emporium.lab.report.customers import CustomerReport
from emporium.lab.workload import customers, event_loop
from emporium.lab.workload.connection import LoadConnection
from emporium.lab.workload.customers import Attempt, Customer, CustomerSettings, Visit
from emporium.lab.workload.event_loop import Steps, sleep
from emporium.lab.workload.generator import RECONNECT_S, TIMEOUT_S

TICK_S = 1.0
"""How often timeouts are checked. With slow storage, frequent checks would outnumber requests."""


class _FastTransport:
    """A `customers.Transport` with a keep-alive connection to each frontend."""

    def __init__(self, addresses: Sequence[str], first: int) -> None:
        self._connections = [LoadConnection(address, TIMEOUT_S) for address in addresses]
        self._current = first % len(addresses)

    def connect(self) -> Steps[None]:
        """Connect before the first request, which reports any failure."""
        with suppress(OSError):
            yield from self._connections[self._current].connect()

    def attempt(
        self, method: str, path: str, request_id: str, body: dict[str, Any] | None
    ) -> Steps[Attempt]:
        headers = {KEY_HEADER: request_id} if request_id else {}
        if body:
            headers["Content-Type"] = "application/json"
        connection = self._connections[self._current]
        payload = json.dumps(body).encode() if body else None
        response = yield from connection.exchange((method, path, payload, headers))
        if not response.status:
            return None, TIME_OUT if connection.latency_ms >= 1000 * TIMEOUT_S else BROKEN
        lines = (line.partition(":") for line in response.headers.decode("latin-1").split("\r\n"))
        received = {name.title(): value.strip() for name, _, value in lines}
        try:
            content = json.loads(connection.body())
        except ValueError:
            content = {}
        return HttpAnswer(response.status, content, received), str(response.status)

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

    def session(number: int, transport: _FastTransport) -> Steps[None]:
        rng = random.Random(f"{settings.seed}-{number}")
        customer, done = Customer(number, transport, rng, visit), 0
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
        used_s = time.thread_time()
        sessions = (session(number, each) for number, each in enumerate(transports))
        event_loop.run(sessions, tick_s=TICK_S)
        return visit.report(time.thread_time() - used_s)
