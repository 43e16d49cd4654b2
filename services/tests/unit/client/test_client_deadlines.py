"""`deadline_s` bounds a whole call. Without it, these servers would hold a call indefinitely."""

import contextlib
import itertools
import socket
import threading
from unittest.mock import Mock

import pytest
from urllib3.connection import HTTPConnection
from werkzeug import Request, Response

from emporium import Client, NoAnswerError, Recorded, StoreError, Unknown
from emporium import Client as BlockingClient
from emporium.client import _calls
from emporium.client._transports import connections
from tests.support.fakes.fake_server import json_response, serve
from tests.support.fakes.gateway import forward, gateway, respond
from tests.support.in_memory.frontend import TOKEN, Frontend
from tests.support.waiting import eventually

HOUR_S = 3600
pytestmark = pytest.mark.timeout(60)


def test_a_silent_frontend_costs_one_deadline(shop: Frontend) -> None:
    """The next call starts at the next frontend."""
    with socket.create_server(("127.0.0.1", 0)) as silent, gateway(forward(shop)) as good:
        addresses = [f"127.0.0.1:{silent.getsockname()[1]}", good]
        with Client(addresses, first=0, answer_timeout_s=HOUR_S) as client:
            assert isinstance(client.buy("1", deadline_s=0.2), Unknown)
            assert isinstance(client.buy("1"), Recorded)


@pytest.mark.parametrize("start", [b"X-Slow: ", b"Content-Length: 99999\r\n\r\n", b"\r\n"])
def test_a_trickling_response_is_abandoned(start: bytes) -> None:
    """In the headers or in the body; its connection is closed."""

    def trickle() -> None:
        with server.accept()[0] as connection, contextlib.suppress(OSError):
            connection.sendall(b"HTTP/1.1 200 OK\r\n" + start)
            while not threading.Event().wait(0.02):
                connection.sendall(b"x")

    with socket.create_server(("127.0.0.1", 0)) as server:
        thread = threading.Thread(target=trickle, daemon=True)
        thread.start()
        with Client(f"127.0.0.1:{server.getsockname()[1]}", answer_timeout_s=HOUR_S) as client:
            with pytest.raises(NoAnswerError):
                client.lookup("1", deadline_s=0.2)
            eventually(lambda: not thread.is_alive(), "the connection is closed")


def test_a_hanging_name_lookup_is_abandoned(monkeypatch: pytest.MonkeyPatch) -> None:
    """No socket timeout covers it."""
    released = threading.Event()
    with Client("shop.localhost", answer_timeout_s=HOUR_S) as client:
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_: released.wait() and [])
        assert isinstance(client.buy("1", deadline_s=0.2), Unknown)
        released.set()


def test_all_pages_share_the_deadline() -> None:
    """Each page of this endless list is quick."""
    numbers = itertools.count(1)

    def page(request: Request) -> Response:
        return respond(200, {"items": [], "next": str(next(numbers))})(request)

    with (
        gateway(page) as address,
        Client(address, deadline_s=0.2) as client,
        pytest.raises(NoAnswerError),
    ):
        client.items()


def test_default_limits_grow_for_a_slow_store(
    shop: Frontend, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The purchase takes longer than both the attempt timeout and the retry period."""
    monkeypatch.setattr(_calls, "ANSWER_TIMEOUT_S", 3.0)

    def slow(request: Request) -> Response:
        if request.path == "/v1/cluster":
            assert request.authorization.token == TOKEN  # a private shop requires it
            return respond(200, {"request_timeout_ms": 50_000})(request)
        threading.Event().wait(3.2)
        return forward(shop)(request)

    with gateway(slow) as address, Client(address, retry_s=3.0, token=TOKEN) as client:
        assert isinstance(client.buy("1"), Recorded)


@pytest.mark.parametrize("status", [200, 302, 503])
def test_errors_do_not_contain_an_orders_key(status: int) -> None:
    """They end up in logs, and the key confirms and cancels the order."""
    key = "the-secret-key-of-an-order"

    def echo(request: Request) -> Response:
        response = json_response({"request_id": key}, status)
        response.location = request.url
        return response

    with serve(echo) as url, Client(url, deadline_s=0) as client:
        for read in (lambda: client.order(1, request_id=key), lambda: client.purchase(key)):
            with pytest.raises(StoreError, match="/v1/") as raised:
                read()
            assert key not in str(raised.value)


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # aiohttp dislikes the size
def test_a_server_that_reads_nothing_costs_one_deadline() -> None:
    """The request is larger than the sockets' buffers."""
    with (
        socket.create_server(("127.0.0.1", 0)) as silent,
        Client(f"127.0.0.1:{silent.getsockname()[1]}", answer_timeout_s=HOUR_S) as client,
        pytest.raises(NoAnswerError, match="time-out"),
    ):
        client.change("1", title="x" * 20_000_000, deadline_s=0.5)


def test_nothing_is_sent_after_a_late_connect(monkeypatch: pytest.MonkeyPatch) -> None:
    """The deadline covers all of the connection's setup, such as a handshake that drips."""
    released, connect = threading.Event(), HTTPConnection.connect
    monkeypatch.setattr(HTTPConnection, "connect", lambda self: released.wait() and connect(self))
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        BlockingClient(f"127.0.0.1:{server.getsockname()[1]}") as client,
    ):
        assert isinstance(client.confirm(1, deadline_s=0.5), Unknown)
        released.set()
        with server.accept()[0] as late:
            assert late.recv(1) == b""


def test_the_callers_own_timeout_is_not_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    """A signal handler raises it while the client waits."""
    monkeypatch.setattr(connections, "wait_for_read", Mock(side_effect=TimeoutError("alarm")))
    with (
        socket.create_server(("127.0.0.1", 0)) as silent,
        BlockingClient(f"127.0.0.1:{silent.getsockname()[1]}", deadline_s=0) as client,
        pytest.raises(TimeoutError, match="alarm"),
    ):
        client.buy("1")
