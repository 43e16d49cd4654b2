"""The editions' purchases and order reads on a frontend's event loop."""

import logging
from contextlib import ExitStack

import flask
import pytest

from emporium.core.ops import errors
from emporium.editions.bookstore import Bookstore
from emporium.roles.frontend.wsgi import LOOP_PERMITS
from tests.support.in_memory.frontend import MAX_WAITING, make_frontend
from tests.support.in_memory.loop_server import THREADS, Server
from tests.unit.roles.frontend.api.test_loop_routes import (
    JSON,
    ORDER,
    purchases,
    request,
    writes_sent,
)

PURCHASES = [
    ("bookstore", "GET /buy?item_number=1", b""),
    ("bookstore", "GET /buy/1", b""),
    ("stocks", "POST /orders", b'{"name":"1","quantity":1}'),
    ("toys", "POST /orders/1", b'{"name":"1","quantity":1}'),
]
READS = [("stocks", "GET /orders/1", b""), ("toys", "GET /orders?order_number=1", b"")]
TYPE = {"Content-Type": "application/json"}


@pytest.fixture
def serve():
    """Starts a server for a frontend."""
    with ExitStack() as stack:
        yield lambda shop: stack.enter_context(Server(shop.client.application, 2_048))


def release(shop):
    """Let the replicas answer."""
    held, shop.connections.held = shop.connections.held, None
    for done in held:
        done()


@pytest.mark.parametrize(("edition", "line", "body"), PURCHASES + READS)
def test_many_more_requests_than_threads_are_in_flight(serve, edition, line, body):
    """So purchases can share a batch."""
    shop, count = make_frontend(edition=edition), 50 * THREADS
    server, shop.connections.held = serve(shop), []
    clients = [server.connect(request(line, TYPE, body)) for _ in range(count)]
    server.until(lambda: count in (writes_sent(shop), len(shop.connections.held)))
    release(shop)
    assert {client.responses()[0].status for client in clients} <= {200, 404}


@pytest.mark.parametrize(("edition", "line", "body"), PURCHASES)
def test_purchases_share_the_queue_of_v1(serve, edition, line, body):
    """They wait without being parsed, and the excess gets a definite rejection in the edition's
    format. A caller who may not order takes no place."""
    shop = make_frontend(edition=edition, sell_token="s", ordering_needs_token=True)
    server, shop.connections.held = serve(shop), []
    token = {"Authorization": "Bearer s"}
    v1, own = request("POST /v1/orders", JSON | token, ORDER), request(line, TYPE | token, body)
    for _ in range(LOOP_PERMITS):
        server.connect(v1)
    server.until(lambda: writes_sent(shop) == LOOP_PERMITS)
    waiting = [server.connect(own) for _ in range(MAX_WAITING)]
    server.until(lambda: server.dispatcher.orders == LOOP_PERMITS + MAX_WAITING)

    assert server.ask(request(line, TYPE, body)).status == 401
    assert server.ask(v1).json["type"].endswith(":overloaded")
    rejected = server.ask(own)
    error = rejected.json if edition == "bookstore" else rejected.json["error"]
    assert (rejected.status, error["definite"]) == (503, True)
    assert "Retry-After" in rejected.headers
    assert writes_sent(shop) == LOOP_PERMITS

    release(shop)
    assert {client.responses()[0].status for client in waiting} <= {200, 404}
    assert writes_sent(shop) == LOOP_PERMITS + MAX_WAITING


@pytest.mark.parametrize(("edition", "line", "body"), PURCHASES)
def test_only_the_bookstore_buys_round_robin(serve, edition, line, body):
    """The other editions send to the leader."""
    shop = make_frontend(edition=edition)
    server = serve(shop)
    for _ in range(6):
        server.ask(request(line, TYPE, body))
    assert sorted(purchases(shop)) == ([0, 0, 1, 1, 2, 2] if edition == "bookstore" else [0] * 6)


@pytest.mark.parametrize(("edition", "line", "body"), PURCHASES)
def test_the_request_log_has_a_generated_key(serve, caplog, edition, line, body):
    """So a purchase is logged at level info even if its method is GET."""
    caplog.set_level(logging.INFO, "emporium.web")
    server = serve(make_frontend(edition=edition))
    key = server.ask(request(line, TYPE, body)).headers["Idempotency-Key"]
    server.until(lambda: caplog.records)
    assert [x.fields()["purchase"] for each in caplog.records for x in each.lines] == [key]


def test_an_error_of_v1_is_a_problem_document_in_every_edition(serve):
    """Also with a doubled slash, which the router ignores."""
    server = serve(make_frontend(edition="toys"))
    for path in ("/v1/orders/x", "//v1/orders/x"):
        assert server.ask(request(f"GET {path}")).json["status"] == 400


def teapot(*_):
    """A hook's response."""
    return flask.Response(flask.request.path, 418)


@pytest.mark.parametrize(
    "add_hook",
    [
        lambda routes: routes.before_request(teapot),
        lambda routes: routes.after_request(teapot),
        lambda routes: routes.after_app_request(teapot),
        lambda routes: routes.url_value_preprocessor(lambda *_: flask.abort(teapot())),
        lambda routes: routes.errorhandler(errors.BadRequest)(teapot),
    ],
)
def test_the_hooks_of_a_derived_edition_still_apply(serve, monkeypatch, add_hook):
    """An edition that extends the bookstore may guard `/buy` with them."""
    inherited = Bookstore.routes

    def routes(*arguments):
        add_hook(blueprint := inherited(*arguments))
        return blueprint

    monkeypatch.setattr(Bookstore, "routes", routes)
    response = serve(make_frontend()).ask(request("GET /buy"))
    assert (response.status, response.body) == (418, b"/buy")
