"""Carts and item batches have a larger body limit and a shared memory budget."""

import threading

import pytest

from emporium.core.http.server import batch_bodies
from tests.support.in_memory.loop_server import Echo, Server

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
        ("POST /v1/item-preview", DEFAULT, 2**20),
        ("PATCH /v1/items/1", DEFAULT, DEFAULT),
        ("POST /v1/items", 1_000, 1_000),
        ("POST /v1/orders", 2 * DEFAULT, 2**20),
        ("PATCH /v1/items/1", 2 * DEFAULT, 2 * DEFAULT),
        ("POST /v1/items", 2**22, 2**22),
    ],
)
def test_the_limit_depends_on_the_route_and_the_setting(route, setting, limit):
    """A lower setting applies to batches too, and a higher setting never lowers their limit."""
    with Server(max_body_bytes=setting) as server:
        assert server.ask(headers(route, limit)) is None
        assert server.ask(headers(route, limit + 1)).status == 413


BUDGET = 4 * DEFAULT
LARGE = headers("POST /v1/orders", 2 * DEFAULT) + b" " * 2 * DEFAULT


@pytest.fixture
def budget(monkeypatch):
    """A budget for one `LARGE` request."""
    monkeypatch.setattr(batch_bodies, "PROCESS", batch_bodies.Budget(BUDGET))
    return batch_bodies.PROCESS


@pytest.mark.parametrize("end", [lambda client: client.send(b" "), lambda client: client.abort()])
def test_an_exhausted_budget_rejects_only_large_bodies_until_a_request_ends(end, budget):
    """Both a response and a closed connection return the budget."""
    with Server() as server:
        first = server.connect(LARGE[:-1])
        assert server.ask(LARGE[:-1]).status == 503
        assert server.ask(headers("POST /v1/orders", 2) + b"{}").status == 200
        end(first)
        server.until(lambda: budget.free == BUDGET)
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
        assert budget.free < BUDGET - 2 * DEFAULT
        finish.set()
        server.until(lambda: budget.free == BUDGET)


@pytest.mark.parametrize(
    "unfinished",
    [
        headers("POST /v1/orders", DEFAULT) + b" " * (DEFAULT - 1),
        b"GET / HTTP/1.1\r\n" + b"x: %b\r\n" % (b"y" * 4_000) * 15,
        b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nffff\r\n" + b" " * 60_000,
    ],
    ids=["body", "headers", "chunk"],
)
def test_all_unfinished_input_shares_the_budget(unfinished, budget):
    """The excess gets a definite 503, and small requests are still served."""
    with Server() as server:
        clients = [server.connect(unfinished) for _ in range(20)]
        rejected = [each.responses()[0] for each in clients if each.ended]
        assert 17 <= len(rejected) < 20
        assert {(each.status, each.json["definite"]) for each in rejected} == {(503, True)}
        assert server.ask(headers("POST /v1/orders", 2) + b"{}").status == 200
        for each in clients:
            each.abort()
        server.until(lambda: budget.free == BUDGET)


def test_a_slow_upload_gives_way_to_a_new_request(budget):
    """Unfinished requests cannot keep large carts out."""
    with Server() as server:
        slow = server.connect(LARGE[:-1])
        server.clock.advance(1_000)
        assert server.ask(LARGE).status == 200
        assert [each.status for each in slow.responses()] == [503]
        server.until(lambda: budget.free == BUDGET)


def test_a_pipeline_beyond_the_budget_ends_after_the_current_response(budget):
    """Its later requests have no effect."""
    small = headers("POST /v1/orders", 2) + b"{}"
    with Server() as server:
        client = server.connect(small)
        client.send(small * (BUDGET // len(small) + 100))
        (response,) = client.responses()
        assert (response.status, response.headers["Connection"]) == (200, "close")
        assert (len(server.app.requests), budget.free) == (1, BUDGET)


def test_large_bodies_leave_room_for_the_headers_of_a_browser(budget):
    """Those exceed a connection's own allowance."""
    with Server() as server:
        for size in range(60_000, 3_000, -1_000):
            server.connect(headers("POST /v1/orders", DEFAULT) + b" " * size)
        assert budget.free < BUDGET / 3
        assert (
            server.ask(b"GET / HTTP/1.1\r\n%b\r\n" % (b"x: %b\r\n" % (b"y" * 99) * 30)).status
            == 200
        )
        assert not any(each._closed for each in server.dispatcher.budget._unfinished)
