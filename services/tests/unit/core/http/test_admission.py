"""Orders wait for their permit before their handler runs."""

import asyncio
import logging
from types import SimpleNamespace

import pytest

from emporium.core.http.overload.passes import MIN_ORDERS, next_pass
from emporium.core.http.overload.request_queue import RequestPermits
from emporium.core.http.web import web
from emporium.core.http.web.application import make_app
from emporium.core.http.web.limits import Limits
from emporium.core.http.web.loop_routes import LOOP_ROUTES, LoopRoutes, Queue, queued_route
from emporium.core.http.web.replies import Reply
from emporium.core.ops.errors import Unauthorized
from emporium.core.ops.telemetry.request_load import REQUEST_LOAD
from emporium.roles.frontend.routing.permits import SharedGate
from tests.support.in_memory.loop_server import Server

PATIENCE_MS, MAX_WAITING = 30, 2 * MIN_ORDERS


def post(name, path=b"/order"):
    """A request whose body and trace id are `name`."""
    head = b"POST %b HTTP/1.1\r\nX-Request-Id: %b\r\nContent-Length: %d\r\n\r\n"
    return head % (path, name, len(name)) + name


@pytest.fixture
def shop():
    """One permit, which the order `first` holds until `release` is set."""
    limits, permits = Limits(), RequestPermits(1, PATIENCE_MS, MAX_WAITING)
    app, line = make_app(__name__, limits), permits.line()
    made = SimpleNamespace(permits=permits, release=asyncio.Event(), routed=[], counted=[])
    queue = Queue(line, lambda each: each["HTTP_X_REQUEST_ID"] != "anonymous", made.counted.append)

    @app.post("/order")
    @queued_route(queue)
    async def order():
        made.routed.append(web.body(""))
        if made.routed[-1] in (b"invalid", b"anonymous"):
            raise Unauthorized
        await next_pass()
        async with SharedGate(line, line.now_ms, line) as waited_ms:
            await made.release.wait()
        return Reply(201, [], b"%d" % waited_ms)

    app.post("/operator")(lambda: "done")
    app.extensions[LOOP_ROUTES] = LoopRoutes(app, limits, None)
    with Server(app) as made.server:
        permits.clock = made.server.clock
        made.invalid = made.server.connect(post(b"invalid"))
        made.invalid.settle()
        made.routed.clear()
        made.server.connect(post(b"first"))
        made.server.until(lambda: made.routed)
        yield made
        made.release.set()
        made.server.until(lambda: permits.free == 1 and not made.server.dispatcher.orders)


def test_waiting_orders_are_routed_in_the_order_of_arrival(shop):
    """Their wait counts toward their timeout."""
    names = [b"%d" % number for number in range(MAX_WAITING)]
    *_, last = [shop.server.connect(post(name)) for name in names]
    assert shop.server.ask(post(b"x", b"/operator")).status == 200
    assert shop.routed == [b"first"]
    shop.server.clock.advance(7)
    shop.release.set()
    assert [(each.status, each.body) for each in last.responses()] == [(201, b"7")]
    assert shop.routed == [b"first", *names]


@pytest.mark.parametrize("reason", ["long-wait", "queue-full"])
def test_a_rejected_order_is_never_routed(shop, reason, caplog):
    """Its rejection is definite, counted and logged, and its connection stays usable."""
    caplog.set_level(logging.INFO, "emporium")
    before = REQUEST_LOAD.refused()[reason]
    for _ in range(MAX_WAITING * (reason == "queue-full")):
        shop.server.connect(post(b"ahead"))
    client = shop.server.connect(post(b"late"))
    shop.server.clock.advance((PATIENCE_MS + 1) * (reason == "long-wait"))
    (response,) = client.responses()
    assert (response.status, response.json["definite"]) == (503, True)
    assert (response.headers["X-Request-Id"], response.headers["Retry-After"]) == ("late", "1")
    assert (len(shop.counted), REQUEST_LOAD.refused()[reason] - before) == (1, 1)
    shop.server.until(lambda: 503 in [x.status for each in caplog.records for x in each.lines])
    shop.release.set()
    shop.server.until(lambda: shop.permits.free)
    client.send(post(b"again"))
    assert client.responses()[-1].status == 201
    assert b"late" not in shop.routed


def test_a_client_with_invalid_requests_takes_no_place_in_the_queue(shop):
    """Nor does its next valid order overtake others."""
    shop.invalid.send(post(b"invalid"))
    assert [each.status for each in shop.invalid.responses()] == [401, 401]
    earlier = shop.server.connect(post(b"earlier"))
    shop.invalid.send(post(b"valid"))
    shop.release.set()
    assert shop.invalid.responses()[-1].status == 201
    assert earlier.output


def test_a_client_that_may_not_order_takes_no_place_in_the_queue(shop):
    """Also on a new connection."""
    assert shop.server.ask(post(b"anonymous")).status == 401


@pytest.mark.parametrize(("pause_ms", "held"), [(0, True), (1_000, False)])
def test_the_next_rejection_is_late_for_a_client_that_ignores_retry_after(shop, pause_ms, held):
    """Another client's rejection overtakes it."""
    server = shop.server
    client = server.connect(post(b"once"))
    server.clock.advance(PATIENCE_MS + 1)
    assert len(client.responses()) == 1
    server.clock.advance(pause_ms)
    client.output = b""
    client.send(post(b"twice"))
    other = server.connect(post(b"other"))
    server.clock.advance(PATIENCE_MS + 1)
    assert [each.status for each in other.responses()] == [503]
    assert bool(client.output) != held
