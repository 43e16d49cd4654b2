"""Visitors who use a Service or an Ingress. Unlike a port-forward, these need a ready frontend."""

import threading
import uuid
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from typing import Any, Final

import requests

from emporium.client.addresses import direct_request
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e._namespaces import thread_in
from emporium_e2e.client import ASK_S, wait_until
from emporium_e2e.steps import report
from emporium_e2e.workload import FRONTEND_PORT, READY_S, STORE, Shop
from emporium_tools.errors import ToolError

OK, UNAVAILABLE = "ok", "the store's 503"
PAGES: Final = (f"/v1/items/{LOAD_ITEMS[0]}", "/", "/v1/cluster")
PAUSE_S: Final = 0.3
NODE: Final = "node-1"
"""Only nodes and pods can connect to a Service."""


class Visitors:
    """A reader and a buyer. Each request has a new connection, and none is retried."""

    def __init__(self, url: str) -> None:
        """`url` is the base URL."""
        self.url = url
        self.reads: Counter[str] = Counter()
        self.orders: Counter[str] = Counter()

    def wait_for_orders(self, outcome: str, count: int = 1) -> None:
        """Wait until this many further orders have had the outcome. Raises DeadlineError."""
        goal = self.orders[outcome] + count
        what = f"orders end with: {outcome}"
        wait_until(what, READY_S, lambda: self.orders[outcome] >= goal, lambda: str(self.orders))

    def read(self, done: threading.Event) -> None:
        """Read the pages until `done`."""
        while not done.wait(PAUSE_S):
            self.reads.update([self._outcome("GET", path) for path in PAGES])

    def buy(self, done: threading.Event) -> None:
        """Place orders until `done`."""
        body = {"item": LOAD_ITEMS[0], "quantity": 1}
        while not done.wait(PAUSE_S):
            headers = {"Idempotency-Key": uuid.uuid4().hex}
            self.orders[self._outcome("POST", "/v1/orders", json=body, headers=headers)] += 1

    def _outcome(self, method: str, path: str, **options: Any) -> str:
        try:
            response = direct_request(method, self.url + path, timeout=ASK_S, **options)
        except requests.RequestException as error:
            return f"{path}: {type(error).__name__}"
        if response.status_code == HTTPStatus.SERVICE_UNAVAILABLE and '"definite"' in response.text:
            return UNAVAILABLE
        return OK if response.ok else f"{path}: {response.status_code} {response.text[:80]}"


@contextmanager
def visiting(shop: Shop, proxy: str = "") -> Iterator[Visitors]:
    """Visit the frontends' Service, or a proxy's URL in the fabric, from a sale before the block to
    one after it. Raises ToolError if a read failed, or an order failed without the store's 503."""
    address = shop.kubectl.get("service", f"{STORE}-frontend")["spec"]["clusterIP"]
    visitors, done = Visitors(proxy or f"http://{address}:{FRONTEND_PORT}"), threading.Event()
    place = "fabric" if proxy else NODE
    with thread_in(shop.cluster, place) as reader, thread_in(shop.cluster, place) as buyer:
        running = (reader.submit(visitors.read, done), buyer.submit(visitors.buy, done))
        try:
            visitors.wait_for_orders(OK)
            yield visitors
            visitors.wait_for_orders(OK)
        finally:
            done.set()
            for each in running:
                each.result()
            summary = f"reads: {dict(visitors.reads)}; orders: {dict(visitors.orders)}"
            report(summary)
    if visitors.reads.keys() != {OK} or visitors.orders.keys() - {OK, UNAVAILABLE}:
        raise ToolError("visitors could not use the store", summary)


@contextmanager
def order_group_scaled(shop: Shop, replicas: int) -> Iterator[None]:
    """Keep only this many of the order pods during the block."""
    group = f"statefulset/{STORE}-order"
    size = shop.kubectl.get(group)["spec"]["replicas"]
    shop.kubectl.text("scale", group, f"--replicas={replicas}")
    try:
        yield
    finally:
        shop.kubectl.text("scale", group, f"--replicas={size}")
