"""A stock bazaar or toy store over HTTP that speaks as the default or as one of the seeds, for the
customers' tests. A planted bug shows what the customers notice."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

LOSE, CHANGE, UNAVAILABLE, RESET = "lose", "change", "unavailable", "reset"
Reply = tuple[int, Any]


class FakeShop:
    """Three items of 100 each. `dialect` is `course`, `002`, `003` or `004`."""

    def __init__(self, edition: str, dialect: str = "course", bug: str = "") -> None:
        self.edition = edition
        self.dialect = dialect
        self.bug = bug
        self.lock = threading.Lock()
        self.stock = {"Tux": 100, "Whale": 100, "Fox": 100}
        self.orders: dict[str, dict[str, Any]] = {}  # by request id
        self.purchases = 0  # tries included
        self.traded = threading.Event()

    def answer(self, method: str, path: str, key: str, body: dict[str, Any]) -> Reply:
        """The status and the content for one request; status 0 closes the connection."""
        parts = urlsplit(path)
        if parts.path == "/v1/cluster":
            return 200, {"edition": self.edition}
        if parts.path == "/v1/items":  # one item on each page
            names = list(self.stock)
            after = parse_qs(parts.query).get("after", [""])[0]
            at = names.index(after) + 1 if after else 0
            fields = {"item": names[at], "title": "", "topic": "", "price": 1, "stock": 1}
            return 200, {"items": [fields], "next": names[at] if at < 2 else None}
        if method == "POST":
            return self.trade(key, body)
        _, room, name = parts.path.split("/")
        if room == "orders":
            return self.order(int(name))
        return self.item(name) if room == self.room else (404, {})

    @property
    def room(self) -> str:
        """The first part of an item's path."""
        return {"stocks": "stocks", "toys": "products"}[self.edition]

    def item(self, name: str) -> Reply:
        """An item in the shop's dialect."""
        stock = self.stock[name]
        return 200, {
            "course": {"data": {"name": name, "price": 9.99, "quantity": stock}},
            "002": {"stock_name": name, "price": 9.99, "trade_volume": 7, "quantity": stock},
            "003": {"data": {"name": name, "price": 9.99, "stock": stock}},
            "004": {"name": name, "price": 9.99, "quantity": stock},
        }[self.dialect]

    def trade(self, key: str, body: dict[str, Any]) -> Reply:
        """Record an order once for each request id. The planted bugs hit every second try."""
        self.traded.set()
        with self.lock:
            self.purchases += 1
            order = self.orders.get(key)
            if order is None:
                change = body["quantity"] * (1 if body.get("type") == "sell" else -1)
                if self.stock[body["name"]] + change < 0:
                    return self.error("not enough stock")
                self.stock[body["name"]] += change
                order = self.orders[key] = {"number": len(self.orders) + 1, **body}
            if self.purchases % 2 and self.bug in (UNAVAILABLE, RESET):
                return (503 if self.bug == UNAVAILABLE else 0), {}
        number = order["number"]
        name = {"stocks": "transaction_number", "toys": "order_number"}[self.edition]
        return 200, {
            "course": {"data": {name: number}},
            "002": {"order_no": number},
            "003": {"data": {"order_number": number}},
            "004": number,
        }[self.dialect]

    def order(self, number: int) -> Reply:
        """An order in the shop's dialect."""
        found = next((each for each in self.orders.values() if each["number"] == number), None)
        if found is None or (self.bug == LOSE and number == 1):
            return self.error("order not found")
        order = dict(found)
        if self.bug == CHANGE and number == 1:
            order["quantity"] += 1
        if self.dialect == "002":
            side = {"trade_type": order["type"].capitalize()}
            order = {"order_no": number, "stock_name": order["name"], **side} | {
                "quantity": str(order["quantity"])
            }
        return 200, order if self.dialect == "004" else {"data": order}

    def error(self, text: str) -> Reply:
        """A 404, which two of the dialects put into a 200."""
        if self.dialect == "002" and "stock" in text:
            return 404, {"order_no": -1, "message": text}
        status = 200 if self.dialect in ("003", "004") else 404
        return status, {"error": {"code": 404, "message": text}}

    @contextmanager
    def served(self) -> Iterator[str]:
        """Serve the shop on loopback. Yields its URL."""
        shop = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            wbufsize = -1  # an answer in one packet, with no delay between two

            def do_GET(self) -> None:
                body = json.loads(
                    self.rfile.read(int(self.headers.get("Content-Length") or 0)) or b"{}"
                )
                key = self.headers.get("Idempotency-Key", "")
                status, content = shop.answer(self.command, self.path, key, body)
                if not status:
                    self.close_connection = True
                    return
                text = json.dumps(content).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.send_header("X-Request-Id", "trace")
                self.send_header("Idempotency-Key", key)
                self.end_headers()
                self.wfile.write(text)

            def do_POST(self) -> None:
                self.do_GET()

            def log_message(self, *_: object) -> None:
                """Print nothing."""

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.daemon_threads = True
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()
            server.server_close()
