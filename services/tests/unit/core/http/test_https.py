"""Handshakes and their limits. `test_protocol` and `test_unread_output` also run over HTTPS."""

import contextlib
import socket
import ssl

import pytest

from emporium.core.http.server import connection_table
from emporium.core.http.server.connection_table import HANDSHAKE_GRACE_MS, HTTPS_WEIGHT, Timeouts
from emporium.core.http.server.listener import Listener
from tests.support.certificates import needs_openssl
from tests.support.in_memory.loop_server import Client, Server, TlsClient, tls_pair

GET = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
PARTIAL_HELLO = b"\x16\x03\x01\x02\x00\x01"
pytestmark = needs_openssl


@pytest.fixture
def server():
    """An echo server."""
    with Server(scheme="https") as made:
        yield made


def test_the_scheme_is_https_and_the_end_is_announced(server):
    """Without `close_notify`, a client could not tell the end from a truncation."""
    client = server.connect(b"GET / HTTP/1.0\r\n\r\n")
    assert client.responses()[0].status == 200
    assert server.app.requests[0][0]["wsgi.url_scheme"] == "https"
    assert client.notified


@pytest.mark.parametrize("data", [GET, PARTIAL_HELLO + bytes(20_000)], ids=["plain", "long"])
def test_other_input_closes_the_connection(server, data):
    """It never reaches the application."""
    client = Client(server)
    client.send(data)
    assert client.closed
    assert not server.app.requests


def test_a_request_may_come_with_the_end_of_the_handshake(server):
    """The client's `close_notify` then frees the connection."""
    client = TlsClient(server)
    client.send(GET)
    assert client.responses()[0].status == 200
    client.half_close()
    server.until(lambda: not len(server.table))


@pytest.mark.parametrize("data", [b"", GET], ids=["unused", "used"])
def test_an_idle_connection_ends_with_close_notify(server, data):
    """Clients otherwise report an unexpected EOF."""
    client = server.connect(data)
    client.settle()
    server.elapse(Timeouts().idle_ms + 1)
    assert client.closed and client.notified


def test_close_notify_leaves_before_a_real_socket_closes(server):
    """The event loop would drop it if it deferred the write."""
    sock, _ = server.connect_socket()
    sock.settimeout(0)
    options = {"do_handshake_on_connect": False, "suppress_ragged_eofs": False}

    def finishes(step):
        with contextlib.suppress(ssl.SSLWantReadError):
            return not step()

    with tls_pair()[1].wrap_socket(sock, server_hostname="127.0.0.1", **options) as client:
        server.until(lambda: finishes(client.do_handshake))
        server.until(lambda: finishes(client.recv) or client.session.has_ticket)
        server.elapse(Timeouts().idle_ms + 1)
        client.settimeout(30)
        assert client.recv() == b""


def test_only_aead_suites_are_offered():
    """TLS 1.2 stays available with both kinds of key."""
    suites = tls_pair()[0].value.get_ciphers()
    assert all(each["aead"] for each in suites)
    assert {"auth-rsa", "auth-ecdsa"} <= {each["auth"] for each in suites}


def test_a_slow_handshake_times_out(server):
    """Further bytes do not extend its time."""
    client = Client(server)
    for data in (PARTIAL_HELLO, b"\x00"):
        client.send(data)
        assert not client.closed
        server.elapse(Timeouts().request_ms / 2 + 1)
    assert client.closed


def test_a_request_does_not_wait_for_a_storm_of_handshakes(server):
    """They all finish later."""
    kept = server.connect()
    storm = [TlsClient(server) for _ in range(100)]
    kept.send(b"nonsense\r\n\r\n")  # its response needs no thread
    assert kept.output
    assert not storm[-1].shake_hands()
    server.until(lambda: all(each.shake_hands() for each in storm))


def test_at_the_limit_stalled_handshakes_give_way_before_idle_clients(server, monkeypatch):
    """A new client waits in the backlog until they have had their time."""
    monkeypatch.setattr(connection_table, "MOST_PUBLIC", 3 * HTTPS_WEIGHT)
    monkeypatch.setattr(connection_table, "MANY_HANDSHAKES", 2)
    kept = server.connect(GET)
    kept.settle()
    first, second = Client(server), Client(server)
    assert not server.table.make_room()
    sock = socket.create_server(("127.0.0.1", 0))

    async def listen():
        return Listener(sock, server.table, 100, server.protocol, server.handshakes)

    listener = server.finish(server.start(listen()))
    with contextlib.closing(listener), socket.create_connection(sock.getsockname()):
        server.elapse(HANDSHAKE_GRACE_MS + 1)
        server.until(lambda: first.closed and len(server.table) == 3)
        assert (kept.closed, second.closed) == (False, False)
