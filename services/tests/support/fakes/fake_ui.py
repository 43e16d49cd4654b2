"""The fake store for browser tests: the real frontend app, a scripted cluster view, and injected
failures of requests."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property

from werkzeug import Request, Response

from emporium.core.http.web.documents import problem_document
from emporium.lab.scenarios.items import SEED_ITEMS
from emporium.roles.frontend.monitor.audit import FRESH_MS
from emporium.roles.frontend.ui import page_files
from tests.support.fakes import fake_server
from tests.support.fakes.fake_server import forward, json_response
from tests.support.fakes.fake_store import FakeStore, items_in
from tests.support.fakes.scripted_cluster import Document, ScriptedCluster
from tests.support.in_memory.frontend import Frontend, make_frontend


def problem(status: int, slug: str, detail: str = "injected") -> Document:
    """A problem document in the store's format."""
    return problem_document(status, slug, "", detail, definite=status < 500)


class FakeFrontend(ScriptedCluster):
    """Tests set its fields; `sides`, `needs_token` and `private` only before the first request."""

    def __init__(self) -> None:
        super().__init__()
        self.store = FakeStore(items_in(SEED_ITEMS))
        for item in self.store.items:
            self.store.set_item(item, stock=0 if item == "6" else 998)
        self.private = False  # only the operator sees the orders
        self.unknown = 0  # this many writes get a 503 and are not executed
        self.lost_answers = 0  # then this many are executed, but get no response
        self.forbidden = 0  # then this many get a 403
        self.requests: list[tuple[str, str, str]] = []  # POSTs and key lookups: method, path, key

    @cached_property
    def _app(self) -> Frontend:
        app = make_frontend(
            store=self.store,
            edition="stocks" if "sell" in self.sides else "bookstore",
            faults=not self.needs_token,
            private=self.private,
            supervised=True,
            waiters=64,
        )
        app.connections.rule = lambda role, replica, payload: (
            None if f"{role}-{replica}" in self.silent else self.store(role, replica, payload)
        )
        return app

    def handle(self, request: Request) -> Response | None:
        if self.dead:
            return None
        path = request.path
        if request.method == "POST":
            self.requests.append(("POST", path, request.headers.get("Idempotency-Key", "")))
        elif path.startswith("/v1/purchases/"):
            self.requests.append(("GET", path, path.rpartition("/")[2]))
        if path.startswith("/v1/cluster"):
            return self._handle_cluster(request)
        if "Idempotency-Key" in request.headers:
            return self._handle_write(request)
        self._app.clock.advance(FRESH_MS)  # otherwise the previous audit would be reused
        response = forward(self._app, request)
        if path == "/":
            ports = [each["address"].rpartition(":")[2] for each in self.frontends[1:]]
            response.headers.update(page_files.headers(f"http://127.0.0.1:{p}" for p in ports))
        return response

    def _handle_write(self, request: Request) -> Response | None:
        if self.unknown:
            self.unknown -= 1
            return json_response(problem(503, "outcome-unknown"), 503)
        if self.lost_answers:
            self.lost_answers -= 1
            forward(self._app, request)
            return None
        if self.forbidden:
            self.forbidden -= 1
            return json_response(problem(403, "forbidden"), 403)
        return forward(self._app, request)

    def _handle_cluster(self, request: Request) -> Response:
        route = request.path.removeprefix("/v1/cluster")
        if route == "/events" and self.refuses_streams:
            return json_response(problem(503, "overloaded"), 503)
        if route == "/events":
            events = self.follow(request.headers.get("Last-Event-ID"))
            return Response((_encode(*each) for each in events), content_type="text/event-stream")
        if request.method == "GET":
            return json_response(self.history() if route == "/history" else self.cluster())
        response = forward(self._app, request)
        if (route, response.status_code) == ("/faults", 202):
            self.fault(request.json["action"], request.json["target"])
        elif (route, response.status_code) == ("/load", 202):
            self.clients = request.json["clients"]
        return response


def _encode(name: str, document: Document) -> str:
    number = f"id: {document['number']}\n" if name == "change" else ""
    return f"{number}event: {name}\ndata: {json.dumps(document)}\n\n"


@contextmanager
def serve(fake: FakeFrontend) -> Iterator[str]:
    """Yields the URL of the web UI."""
    ended = threading.Event()

    def keep_selling() -> None:
        while not ended.wait(1.0):
            fake.tick()

    with fake_server.serve(fake.handle) as address:
        fake.frontends[0]["address"] = address
        threading.Thread(target=keep_selling, daemon=True).start()
        try:
            yield f"http://{address}/"
        finally:
            ended.set()
