"""A frontend's routes on the event loop, behind the worker's protocol."""

from contextlib import ExitStack
from unittest.mock import Mock

import pytest

from emporium.core.contracts.messages.batches import Batch
from emporium.core.contracts.messages.failures import Unavailable
from emporium.core.contracts.messages.order_requests import Purchase
from emporium.core.http.overload.request_queue import Line
from emporium.core.http.server import dispatcher
from emporium.core.http.web import access
from emporium.core.http.web.loop_routes import LOOP_ROUTES
from emporium.roles.frontend.routing import purchasing
from emporium.roles.frontend.wsgi import LOOP_PERMITS
from tests.support.in_memory import frontend as frontends
from tests.support.in_memory.cart_frontend import CART_KEY, cart_frontend
from tests.support.in_memory.frontend import OPERATOR, make_frontend
from tests.support.in_memory.loop_server import THREADS, Server
from tests.unit.roles.frontend.test_event_feed import END, Bench

ORDER = b'{"item":"1","quantity":1}'
KEY = "k" * 20
JSON = {"Content-Type": "application/json", "Idempotency-Key": KEY}
TRACE = "0af7651916cd43dd8448eb211c80319c"


def request(line, headers=None, body=b""):
    """A request as bytes. `line` is its method and target."""
    fields = {"Host": "localhost", "Content-Length": len(body), **(headers or {})}
    lines = [f"{line} HTTP/1.1", *(f"{name}: {value}" for name, value in fields.items())]
    return "\r\n".join([*lines, "", ""]).encode() + body


@pytest.fixture
def serve():
    """Starts a server for a frontend."""
    with ExitStack() as stack:
        yield lambda shop: stack.enter_context(Server(shop.client.application, 2_048))


def purchases(shop):
    """The replicas that were asked for a purchase."""
    return [replica for _, replica, each in shop.connections.calls if isinstance(each, Purchase)]


def writes_sent(shop):
    """The number of writes in all calls to order replicas."""
    sent = [each for role, _, each in shop.connections.calls if role == "order"]
    return sum(
        len(getattr(each, "writes", [each])) for each in sent if type(each) in (Batch, Purchase)
    )


def test_flask_routes_are_served_while_more_orders_than_threads_are_in_flight(serve):
    shop, count = make_frontend(), 50 * THREADS
    server, shop.connections.held = serve(shop), []
    keys = [f"{number:020}" for number in range(count)]
    clients = [
        server.connect(request("POST /v1/orders", JSON | {"Idempotency-Key": key}, ORDER))
        for key in keys
    ]
    server.until(lambda: writes_sent(shop) == count)
    assert server.ask(request("GET /v1/openapi.json")).status == 200
    held, shop.connections.held = shop.connections.held, None
    for done in reversed(held):
        done()
    responses = [client.responses()[0] for client in clients]
    assert {each.status for each in responses} <= {201, 409}
    assert [each.json["request_id"] for each in responses] == keys


WRITES = [
    ("", ORDER),
    *((f"/1/{verb}?request_id={CART_KEY}", b"") for verb in ("confirm", "cancel")),
]


@pytest.mark.parametrize(("path", "body"), WRITES)
def test_route_matching_the_token_check_and_queue_admission_each_run_once_per_write(
    serve, monkeypatch, path, body
):
    """This holds even if the write makes several calls and the rate limit exempts some tokens."""
    shop = cart_frontend(purchases=9, sell_token="s", ordering_needs_token=True)
    server, headers = serve(shop), JSON | {"Authorization": "Bearer s"}
    assert server.ask(request("POST /v1/orders", headers, ORDER)).status == 201
    routes = shop.client.application.extensions[LOOP_ROUTES]
    steps = [(routes, "_match"), (access, "_holder_of"), (shop.writer.line, "request")]
    for owner, name in steps:
        monkeypatch.setattr(owner, name, Mock(wraps=getattr(owner, name)))
    monkeypatch.delattr(Line, "__aenter__")
    assert server.ask(request(f"POST /v1/orders{path}", headers, body)).status == 200
    assert [getattr(owner, name).call_count for owner, name in steps] == [1, 1, 1]


def test_a_full_write_queue_returns_503_before_parsing_and_does_not_block_reads(serve):
    """An unauthorized caller takes no slot in the queue, and reads have their own permits."""
    shop = make_frontend(ordering_needs_token=True)
    server, shop.connections.held = serve(shop), []
    for _ in range(LOOP_PERMITS + frontends.MAX_WAITING):
        server.connect(request("POST /v1/orders", JSON | OPERATOR, ORDER))
    server.until(lambda: writes_sent(shop) == LOOP_PERMITS)
    held, shop.connections.held = shop.connections.held, None
    for path, _ in WRITES:
        assert server.ask(request(f"POST /v1/orders{path}", JSON | OPERATOR, b"{")).status == 503
        assert server.ask(request(f"POST /v1/orders{path}", JSON, b"{")).status in (400, 401)
    assert server.ask(request("GET /v1/items/1")).status == 200
    for done in held:
        done()
    server.until(lambda: not server.dispatcher.orders)


REQUESTS = [
    ("POST /v1/orders", JSON, ORDER),
    ("POST /v1/orders", JSON | {"X-Forwarded-Prefix": "/shop"}, ORDER),
    ("POST /v1/orders", JSON, b'{"item":"1","quantity":2}'),
    ("POST /v1/orders", JSON, b"{"),
    ("POST /v1/orders", JSON, b""),
    ("POST /v1/orders", JSON, b'{"item":"1","extra":1}'),
    ("POST /v1/orders?x=1", JSON, ORDER),
    ("POST /v1/orders", JSON | {"Idempotency-Key": "?"}, ORDER),
    ("POST /v1/orders", JSON | {"Content-Type": "text/plain"}, ORDER),
    ("POST /v1/orders", JSON | {"Content-Encoding": "gzip"}, ORDER),
    ("POST /v1/orders", JSON | {"Sec-Fetch-Site": "cross-site"}, ORDER),
    ("POST /v1/orders/1/cancel", {}, b""),
    ("POST /v1/orders/x/confirm", OPERATOR, b""),
    *(("GET /v1/orders", each, b"") for each in ({}, OPERATOR, {"Host": "other.example"})),
    *((f"GET /v1/orders/{each}", OPERATOR, b"") for each in ("1", "99", "0")),
    *((f"GET /v1/purchases/{each}", {}, b"") for each in (KEY, "%20")),
    *((f"GET /v1/items/{each}", {}, b"") for each in ("1", "1", "99", "%ff", "1?read=x")),
    ("GET /v1/items?limit=1", {"X-Forwarded-Prefix": "/shop"}, b""),
    ("GET /v1/items/1", {"Host": "other.example"}, b""),
    ("HEAD /v1/items/1", {}, b""),
    ("GET /v1/events?wait=x", OPERATOR, b""),
    ("GET /v1/cluster/events", {"Last-Event-ID": "x"}, b""),
]


def test_the_event_loop_and_flask_return_the_same_responses_except_for_timings(serve):
    shops = [make_frontend(hosts=frozenset({"localhost"})) for _ in range(2)]
    del shops[1].client.application.extensions[LOOP_ROUTES]
    servers, statuses = [serve(shop) for shop in shops], set()
    for line, headers, body in REQUESTS:
        data = request(line, headers | {"X-Request-Id": "same"}, body)
        on_loop, in_flask = (server.ask(data) for server in servers)
        for response in (on_loop, in_flask):
            response.headers["Server-Timing"] = "Server-Timing" in response.headers
        assert on_loop == in_flask, data
        statuses.add(on_loop.status)
    assert statuses >= {200, 201, 400, 401, 403, 404, 415}


def test_pipelined_requests_do_not_share_a_trace_id(serve):
    traced = request("GET /v1/items/1", {"traceparent": f"00-{TRACE}-b7ad6b7169203331-01"})
    first, second = serve(make_frontend()).connect(traced + request("GET /v1/items/1")).responses()
    assert first.headers["X-Request-Id"] == TRACE != second.headers["X-Request-Id"]


def test_an_unanswered_order_times_out_with_an_unknown_outcome(serve):
    """The replica may have recorded the order."""
    shop = make_frontend(timeout_ms=20)
    shop.connections.held = []
    problem = serve(shop).ask(request("POST /v1/orders", JSON, ORDER)).json
    assert (problem["definite"], problem["request_id"]) == (False, KEY)


def test_an_unanswered_order_is_retried_at_the_new_leader(serve):
    """The change of leader abandons the first call."""
    shop = make_frontend()
    server, shop.connections.held = serve(shop), []
    client = server.connect(request("POST /v1/orders", JSON, ORDER))
    (abandoned,) = server.until(lambda: shop.connections.held)
    shop.connections.held = None
    shop.connections.heartbeat("order", 1, epoch=2, leading=True)
    abandoned()  # a real call does this when it is abandoned
    assert client.responses()[0].json["request_id"] == KEY
    assert purchases(shop) == [0, 1]


def test_a_read_that_times_out_is_retried_at_another_replica(serve):
    shop = make_frontend()
    server, shop.connections.held = serve(shop), []
    client = server.connect(request("GET /v1/items/1"))
    server.until(lambda: shop.connections.held)
    shop.connections.held = None
    assert client.responses()[0].status == 200
    first, second = (replica for _, replica, _ in shop.connections.calls[-2:])
    assert first != second


def test_a_repeated_toy_store_read_bypasses_flask_and_keeps_the_toy_stores_error_format(serve):
    """An edition adds its own routes, such as `/products/1`, and its own error format."""
    shop = make_frontend(edition="toys", timeout_ms=20)
    server, read = serve(shop), request("GET /products/1")
    assert server.ask(read).status == 200
    shop.connections.rule = lambda *_: Unavailable("no majority")
    shop.client.application.view_functions.clear()
    response = server.ask(read)
    assert (response.status, response.json["error"]["code"]) == (503, 503)
    assert response.headers["Content-Type"] == "application/json"


def test_an_event_stream_frees_its_viewer_slot_when_the_client_disconnects(serve):
    """An HTTP/1.0 client gets the events without chunked encoding."""
    server, watch = serve(make_frontend()), request("GET /v1/cluster/events")
    first = server.connect(watch.replace(b"1.1", b"1.0"))
    assert b"\r\n\r\nretry: " in server.until(lambda: first.output)
    assert server.ask(watch).status == 503
    first.half_close()
    server.until(lambda: first.closed)
    second = server.connect(watch)
    assert server.until(lambda: second.output).startswith(b"HTTP/1.1 200 ")


def test_a_head_request_for_events_returns_200_without_long_polling(serve, monkeypatch):
    """Flask serves HEAD, so a few long polls would take all threads."""
    monkeypatch.setattr("emporium.roles.frontend.events.watcher.FeedWatcher.add", lambda *_: None)
    server = serve(Bench(None).frontend)
    assert server.ask(request(f"HEAD /v1/events?after={END}&wait=60", OPERATOR)).status == 200


@pytest.mark.parametrize("limit_ms", [1.0, 1e6])
def test_orders_gather_behind_a_batch_until_it_ends_or_takes_long(serve, monkeypatch, limit_ms):
    monkeypatch.setattr(purchasing, "MAX_GATHER_MS", limit_ms)
    monkeypatch.setattr(dispatcher, "MIN_ORDERS", 0)
    shop = make_frontend()
    server, shop.connections.held, clients = serve(shop), [], []
    for count in range(1, 4):
        headers = JSON | {"Idempotency-Key": f"{count:020}"}
        clients.append(server.connect(request("POST /v1/orders", headers, ORDER)))
        server.until(
            lambda count=count: (
                writes_sent(shop) == count
                or (limit_ms > 1 and sum(len(x.writes) for x in forming(shop)) == count - 1 > 0)
            )
        )
    held, shop.connections.held = shop.connections.held, None
    for done in held:
        done()
    assert {client.responses()[0].status for client in clients} == {201}
    assert len(purchases(shop)) == (3 if limit_ms == 1 else 1)


def forming(shop):
    """The batches that have not been sent."""
    return list(shop.writer._forming.values())


def test_paths_that_differ_in_a_number_keep_their_own_arguments():
    routes = make_frontend().client.application.extensions[LOOP_ROUTES]
    for path, arguments in {
        "/v1/orders/0": {"number": "0"},
        "/v1/orders/017": {"number": "017"},
        "/v1/orders/17x": {"number": "17x"},
        "/v1/purchases/12": {"request_id": "12"},
    }.items():
        assert routes._match(path, "GET").arguments == arguments
