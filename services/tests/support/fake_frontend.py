"""A frontend that speaks the page's part of `/v1` over a `FakeStore`."""

from __future__ import annotations

import contextlib
import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import ClassVar

from emporium.frontend.ui import page_files
from tests.support.fake_ui_store import BOOKS, Document, FakeStore, now_ms, problem

SCENARIOS = [
    {
        "number": 5,
        "name": "The primary catalog crashes",
        "teaches": "A backup takes over; what was sold stays sold.",
        "playable": True,
    },
    {
        "number": 12,
        "name": "A zombie returns",
        "teaches": "An old primary that was only paused must not sell.",
        "playable": True,
    },
]


class Handler(BaseHTTPRequestHandler):
    """The routes."""

    store: ClassVar[FakeStore]
    files: ClassVar[dict[str, page_files.PageFile]]
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: object) -> None:
        """Print nothing."""

    def answer(self, document: object, status: int = 200, more: Document | None = None) -> None:
        """Send JSON."""
        if status >= 400 and isinstance(document, dict):
            document = document | {"status": status}
        self.send(json.dumps(document).encode(), "application/json", status, more or {})

    def send(self, content: bytes, kind: str, status: int, headers: Document) -> None:
        """Send an answer."""
        self.send_response(status)
        for name, value in {"Content-Type": kind, **headers}.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def parse_request(self) -> bool:
        """A dead frontend closes the connection."""
        return super().parse_request() and not self.store.dead

    def do_GET(self) -> None:
        """Files, documents, events."""
        store, (path, _, query) = self.store, self.path.partition("?")
        if path == "/" or path.startswith("/page/"):
            file = self.files[path.removeprefix("/page/") if path != "/" else page_files.FIRST]
            return self.send(file.content, file.kind, 200, self.page_headers())
        if path == "/v1/cluster/events":
            return self.stream()
        if path.startswith("/v1/purchases/"):
            key = path.rpartition("/")[2]
            store.requests.append(("GET", path, key))
            order = store.by_key.get(key)
            state = {"state": "recorded", "number": order["number"]} if order else {}
            return self.answer({"request_id": key, "state": "unknown", **state})
        if path in {"/v1/ledger", "/v1/audit"} and store.private and not self.may_operate():
            return None
        if path.startswith("/v1/orders/"):
            return self.answer(store.orders[int(path.rpartition("/")[2]) - 1])
        documents: dict[str, object] = {
            "/v1/cluster": store.cluster(),
            "/v1/cluster/history": store.history(),
            "/v1/items": self.page_after(query.removeprefix("after=")),
            "/v1/ledger": {"orders": store.orders[::-1][:25], "next": None},
            "/v1/audit": store.audit(),
            "/v1/scenarios": SCENARIOS,
        }
        if path in documents:
            return self.answer(documents[path])
        return self.answer(problem("not-found", "there is nothing here"), 404)

    def page_headers(self) -> Document:
        """The page may ask whether the other frontends answer."""
        others = [each["address"] for each in self.store.frontends if not each["self"]]
        origins = [f"http://127.0.0.1:{address.rpartition(':')[2]}" for address in others]
        return page_files.headers(origins)

    def page_after(self, item: str) -> Document:
        """A page of the items."""
        rest = [each for each in self.items() if each["item"] > item]
        page = rest[: self.store.longest_page]
        after = page[-1]["item"] if len(rest) > len(page) else None
        return {"items": page, "next": after, "commit_index": self.store.index}

    def items(self) -> Iterator[Document]:
        """The shop."""
        for number, _, topic, price in BOOKS:
            found = {"item": number, "title": self.store.titles[number], "topic": topic}
            yield {**found, "price": price, "stock": self.store.stock[number]}

    def stream(self) -> None:
        """Send events until the viewer goes."""
        store = self.store
        if store.refuses_streams:
            return self.answer(problem("overloaded", "there are too many viewers"), 503)
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Connection", "close")
        self.end_headers()
        self.close_connection = True
        with contextlib.suppress(OSError):
            for name, document in store.follow(self.headers.get("Last-Event-ID")):
                number = f"id: {document['number']}\n" if name == "change" else ""
                data = json.dumps(document)
                self.wfile.write(f"{number}event: {name}\ndata: {data}\n\n".encode())
        return None

    def do_PATCH(self) -> None:
        """Restock."""
        wanted, number = self.body(), self.path.rpartition("/")[2]
        if not self.may_operate():
            return None
        key = self.headers.get("Idempotency-Key", str(len(self.store.restocked)))
        if key not in self.store.restocked:
            self.store.stock[number] += wanted["restock"]
            self.store.restocked.add(key)
        if self.store.lost_answers:
            self.store.lost_answers -= 1
            self.close_connection = True
            return None
        changed = next(item for item in self.items() if item["item"] == number)
        return self.answer(changed, 200, {"Idempotency-Key": key})

    def may_operate(self) -> bool:
        """Whether the operator asks; else the answer is 401."""
        token = self.store.token
        if token is None or self.headers.get("Authorization") == f"Bearer {token}":
            return True
        self.answer(problem("unauthorized", "this route needs an operator's bearer token"), 401)
        return False

    def do_POST(self) -> None:
        """Purchases, faults, load."""
        store, wanted = self.store, self.body()
        key = self.headers.get("Idempotency-Key", "")
        store.requests.append(("POST", self.path, key))
        if self.path != "/v1/orders" and not self.may_operate():
            return None
        if self.path == "/v1/cluster/faults":
            store.fault(wanted["action"], wanted["target"])
        elif self.path == "/v1/cluster/load":
            store.clients = wanted["clients"]
        elif self.path == "/v1/orders":
            status, document = store.purchase(key, wanted)
            if status:
                timing = "frontend;dur=20.614, catalog;dur=11.644, order;dur=20.348"
                return self.answer(document, status, {"Server-Timing": timing})
            self.close_connection = True
            return None
        return self.answer(wanted, 202)

    def body(self) -> Document:
        """The request's document."""
        length = int(self.headers.get("Content-Length", 0))
        found: Document = json.loads(self.rfile.read(length) or b"{}")
        return found


class _Server(ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, *_: object) -> None:
        """A viewer that has gone is no error."""


@contextlib.contextmanager
def serve(store: FakeStore, port: int = 0) -> Iterator[str]:
    """Serve it while the block runs. Returns the address."""
    own = type("OwnHandler", (Handler,), {"store": store, "files": page_files.read_files()})
    server = _Server(("127.0.0.1", port), own)
    store.frontends[0]["address"] = f"127.0.0.1:{server.server_port}"
    threads = [threading.Thread(target=server.serve_forever, daemon=True)]
    ended = threading.Event()
    threads.append(threading.Thread(target=_sell, args=(store, ended), daemon=True))
    for thread in threads:
        thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_port}/"
    finally:
        ended.set()
        server.shutdown()
        server.server_close()


def _sell(store: FakeStore, ended: threading.Event) -> None:
    """The store's own customers: a line of history for each second."""
    while not ended.wait(1.0):
        if not store.stopped_since:
            store.index += store.rate
            at = now_ms() // 1000 * 1000 - 1000
            store.seconds.append(store.second(at, store.rate, at // 1000 * 7919 % 11 - 5))
            store.tell("second", store.seconds[-1])
