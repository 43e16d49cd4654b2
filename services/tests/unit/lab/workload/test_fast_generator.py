"""The fast load generator against a scripted HTTP server."""

import socket
import sys
import threading
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import pytest

from emporium.lab.workload import event_loop, generator
from emporium.lab.workload.connection import LoadConnection, parse
from tests.support.waiting import eventually


def response(status, *headers):
    """A response with a body."""
    return "\r\n".join([f"HTTP/1.1 {status} X", *headers, "Content-Length: 2", "", "{}"]).encode()


OK = response(201, "Server-Timing: a;dur=1", "Cache-Status: a; hit")
CLOSING = response(201, "Connection: close")
DROPPED = b""


class Scripted(BaseHTTPRequestHandler):
    """Sends the responses in the server's `script`, then `OK`."""

    protocol_version = "HTTP/1.1"

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.keys.append(self.headers["Idempotency-Key"])
        self.server.peers.add(self.client_address)
        reply = next(self.server.script, OK)
        self.wfile.write(reply)
        self.close_connection = reply in (CLOSING, DROPPED)

    def do_GET(self):
        self.do_POST()


@pytest.fixture
def server():
    """A running server, with a `task` for one client."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Scripted) as running:
        running.script, running.keys, running.peers = iter(()), [], set()
        running.address = f"127.0.0.1:{running.server_port}"
        running.task = {"address": running.address, "requests_of": {"buy": ["1"]}, "clients": 1}
        threading.Thread(target=running.serve_forever, args=(0.01,), daemon=True).start()
        yield running
        running.shutdown()


@pytest.fixture
def refusing():
    """The address of a port that is bound but does not listen."""
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{sock.getsockname()[1]}"


@pytest.mark.parametrize(
    "data",
    [
        OK,
        b"HTTP/1.1 204 X\r\n\r\n",
        b"HTTP/1.1 200 X\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n0\r\n\r\n\r\n0\r\n\r\n",
    ],
)
def test_a_response_is_complete_only_with_its_last_byte(data):
    """A connection that ends earlier is an error."""
    assert not parse(data, ended=False).closes
    for size in range(len(data)):
        assert parse(data[:size], ended=False) is None
        with pytest.raises(ConnectionError):
            parse(data[:size], ended=True)


def test_a_body_without_a_length_ends_with_the_connection():
    """The client reads until the server closes."""
    data = b"HTTP/1.0 200 X\r\n\r\nabc"
    assert parse(data, ended=False) is None
    assert parse(data, ended=True).status == 200


def test_measure_excludes_the_warm_up_and_keeps_connections(server):
    """Each purchase has its own idempotency key."""
    task = server.task | {"clients": 3, "warm": 2, "requests": 20, "timings": True}
    found = generator.Measure(task).run()
    assert (len(found["latencies_ms"]), found["timings"]) == (20, ["a;dur=1"] * 20)
    assert (len(set(server.keys)), len(server.peers)) == (26, 3)


def test_measure_counts_failures_and_reconnects(server):
    """An announced close is not a failure."""
    server.script = iter([CLOSING, OK, DROPPED, response(503), b"not HTTP\r\n\r\n"])
    found = generator.Measure(server.task | {"requests": 6}).run()
    assert (len(found["latencies_ms"]), found["failed"]) == (3, 3)


def test_a_stalled_server_does_not_delay_other_clients(server):
    """The other client finishes while the first is still waiting."""
    statuses = []

    def client(address):
        with closing(LoadConnection(address, 30)) as connection:
            statuses.append((yield from connection.exchange(generator.get("/"))).status)
        stalled.close()

    with socket.create_server(("127.0.0.1", 0)) as stalled:
        address = f"127.0.0.1:{stalled.getsockname()[1]}"
        assert LoadConnection(address, 0.01).send(generator.get("/")) == (0, "")
        event_loop.run([client(address), client(server.address)])
    assert statuses == [201, 0]


def test_overload_counts_statuses_and_honors_retry_after(server, monkeypatch):
    """On a clock that ticks once per request, the first response falls into the warm-up."""
    server.script = iter([OK, OK, CLOSING, DROPPED, OK, response(503, "Retry-After: 1")])
    pauses, start = [], generator.time.monotonic() // 1 + 60
    clock = SimpleNamespace(monotonic=lambda: start + len(server.keys), process_time=float)
    monkeypatch.setattr(generator, "time", clock)
    monkeypatch.setattr(generator, "sleep", lambda seconds: pauses.append(seconds) or ())
    found = generator.ManyClients(server.task | {"warm": 2, "seconds": 5}).run()
    assert found["statuses"] == {"201": 3, "0": 1, "503": 1}
    assert len(found["latencies_ms"]) == 3
    assert pauses == [generator.RECONNECT_S, 1]


def test_buyers_retry_with_the_same_key_at_the_next_frontend(server, refusing, monkeypatch):
    """Input stops them even during a long pause."""
    server.script = iter([response(503)])
    stdin = SimpleNamespace(readline=lambda: eventually(lambda: len(server.keys) == 2, "a retry"))
    monkeypatch.setattr(sys, "stdin", stdin)
    task = server.task | {"addresses": [server.address, refusing], "pause": 3600}
    found = generator.ContinuousBuyers(task).run()
    assert [status for _, status in found["failures"]] == [503, 0]
    assert len(found["successes"]) == len(set(server.keys)) == 1


def test_cycle_counts_cache_hits(server):
    """The lookup that fills the cache is not measured."""
    server.script = iter([OK, OK, OK, response(200)])
    found = generator.Cycle(server.task | {"rounds": 2}).run()
    assert found["copies"] == {"hit": 2, "after": 1}
    assert [len(each) for each in found["latencies_ms"].values()] == [2, 2, 2]
