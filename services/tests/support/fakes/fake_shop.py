"""The fake store as a stock bazaar or toy store, for tests of simulated customers."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from werkzeug import Request, Response

from emporium.core.contracts.messages.catalog_requests import ItemView
from tests.support.fakes.fake_server import forward, json_response, serve
from tests.support.fakes.fake_store import INDEX, FakeStore
from tests.support.in_memory.frontend import make_frontend

UNAVAILABLE, RESET = "unavailable", "reset"
"""Injected bugs: every second attempt to purchase is executed, but its response is lost."""
ITEMS = [ItemView(name, name, "toys", 999, 100, INDEX) for name in ("Tux", "Whale", "Fox")]


class FakeShop(FakeStore):
    """Three items with 100 units each, one on each page of the list."""

    def __init__(self, edition: str, dialect: str = "course", bug: str = "") -> None:
        super().__init__(ITEMS, bug)
        self.longest_page = 1
        self.purchases = 0  # including retries
        self.traded = threading.Event()
        self._frontend = make_frontend(store=self, edition=edition, dialect=dialect)

    def handle(self, request: Request) -> Response | None:
        with self.lock:
            response = forward(self._frontend, request)
            if request.method == "POST":
                self.traded.set()
                self.purchases += 1
                if self.purchases % 2 and self.bug in (UNAVAILABLE, RESET):
                    return json_response({}, 503) if self.bug == UNAVAILABLE else None
            return response

    @contextmanager
    def served(self) -> Iterator[str]:
        """Yields the shop's URL."""
        with serve(self.handle) as address:
            yield f"http://{address}"
