"""Carts and item batches have a larger body limit and a shared memory budget."""

import threading

import pytest

from emporium.http import batch_bodies
from tests.support.loop_server import Echo, Server

DEFAULT = 65_536


def headers(route, length):
    """The start of a request with a body of this length."""
    return f"{route} HTTP/1.1\r\nHost: a\r\nContent-Length: {length}\r\n\r\n".encode()


@pytest.mark.parametrize(
    ("route", "setting", "limit"),
    [
        ("POST /v1/orders", DEFAULT, 2**20),
        ("POST http://a/v1/orders?x", DEFAULT, 2**20),
        ("PATCH /v1/items", DEFAULT, 2**20),
        ("PATCH /v1/items/1", DEFAULT, DEFAULT),
        ("POST /v1/items", 1_000, 1_000),
        ("POST /v1/items", 2**22, 2**22),
    ],
)
def test_the_limit_depends_on_the_route_and_the_setting(route, setting, limit):
    """A changed setting applies to batches too."""
    with Server(max_body_bytes=setting) as server:
        assert server.ask(headers(route, limit)) is None
        assert server.ask(headers(route, limit + 1)).status == 413


LARGE = headers("POST /v1/orders", 2 * DEFAULT) + b" " * 2 * DEFAULT


@pytest.fixture
def budget(monkeypatch):
    """A budget for one `LARGE` request."""
    monkeypatch.setattr(batch_bodies, "PROCESS", batch_bodies.Budget(DEFAULT))
    return batch_bodies.PROCESS


@pytest.mark.parametrize("end", [lambda client: client.send(b" "), lambda client: client.abort()])
def test_an_exhausted_budget_rejects_only_large_bodies_until_a_request_ends(end, budget):
    """Both a response and a closed connection return the budget."""
    with Server() as server:
        first = server.connect(LARGE[:-1])
        assert server.ask(LARGE[:-1]).status == 503
        assert server.ask(headers("POST /v1/orders", 2) + b"{}").status == 200
        end(first)
        server.until(lambda: budget.free == DEFAULT)
        assert server.ask(LARGE).status == 200


def test_a_running_request_keeps_its_budget_after_a_reset(budget):
    """Its body stays in memory until the application returns."""
    started, finish = threading.Event(), threading.Event()

    def app(environ, start):
        started.set()
        finish.wait(10)
        return Echo()(environ, start)

    with Server(app) as server:
        client = server.connect(LARGE)
        server.until(started.is_set)
        client.abort()
        server.until(lambda: not len(server.table))
        assert budget.free == 0
        finish.set()
        server.until(lambda: budget.free == DEFAULT)
