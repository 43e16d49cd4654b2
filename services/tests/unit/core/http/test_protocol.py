"""How the worker's protocol treats the variants of HTTP that ordinary clients use."""

import socket
import threading

import pytest

from emporium.core.http.server.connection import UNREAD_BYTES
from emporium.core.http.server.connection_table import State, Timeouts
from tests.support.in_memory.frontend import make_frontend
from tests.support.in_memory.loop_server import SCHEMES, Echo, Server

GET = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
H2C = b"Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\n"
BIG = 4_000_000


def post(body, headers=b"", version=b"1.1"):
    """A request with a body."""
    return b"POST / HTTP/%b\r\n%bContent-Length: %d\r\n\r\n%b" % (version, headers, len(body), body)


@pytest.fixture(params=SCHEMES)
def server(request):
    """An echo server."""
    with Server(scheme=request.param) as made:
        yield made


def test_an_http_1_0_connection_ends_after_its_response(server):
    """The client gets no 100 Continue."""
    client = server.connect(post(b"body", b"Expect: 100-continue\r\n", b"1.0"))
    assert [each.body for each in client.responses()] == [b"body"]
    assert client.output.startswith(b"HTTP/1.1 200 ")
    assert client.ended


def test_a_client_that_expects_100_continue_gets_it_once(server):
    """The final response follows the body."""
    client = server.connect(post(b"body", b"Expect: 100-Continue\r\n")[:-4])
    assert server.until(lambda: client.output) == b"HTTP/1.1 100 Continue\r\n\r\n"
    client.send(b"body")
    assert [each.body for each in client.responses()] == [b"body"]
    assert client.output.count(b"Continue") == 1


def test_a_client_that_does_not_even_take_100_continue_is_disconnected(server):
    """Its output was blocked before the response began."""
    client = server.connect()
    client.get_write_buffer_size = lambda: 1
    client.protocol.pause_writing()
    client.send(post(b"body", b"Expect: 100-continue\r\n"))
    server.until(lambda: client.output.endswith(b"body"))
    server.clock.advance(Timeouts().response_ms + 1)
    server.table.expire()
    assert client.closed


def test_a_half_closed_client_gets_the_responses_to_its_complete_requests(server):
    """The incomplete last request is dropped."""
    client = server.connect(post(b"1") + post(b"2") + post(b"33")[:-1])
    client.half_close()
    assert [each.body for each in client.responses()] == [b"1", b"2"]
    assert client.closed


def test_a_rejection_follows_the_responses_to_earlier_requests(server):
    """A pipelining client cannot mistake it for the response to a request that ran."""
    client = server.connect(post(b"1") + post(b"2") + b"nonsense\r\n\r\n" + post(b"3"))
    assert [each.status for each in client.responses()] == [200, 200, 400]
    assert [body for _, body in server.app.requests] == [b"1", b"2"]


def test_reading_pauses_behind_a_long_pipeline(server):
    """Reading resumes when the requests have been served."""
    client = server.connect(post(b"1") + post(b"x" * UNREAD_BYTES))
    assert client.paused
    assert len(client.responses()) == 2
    assert not client.paused


@pytest.mark.parametrize(
    "data",
    [
        post(b"body", H2C),
        b"POST / HTTP/1.1\r\n%bTransfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n0\r\n\r\n" % H2C,
    ],
)
def test_an_upgrade_to_h2c_is_ignored(server, data):
    """The body arrives, and the connection stays usable."""
    assert [each.body for each in server.connect(data * 2).responses()] == [b"body"] * 2


def test_an_oversized_body_with_an_upgrade_gets_413(server):
    """The upgrade does not hide the reason for the rejection."""
    assert server.ask(post(b"x" * 70_000, H2C)).status == 413


def test_head_gets_the_length_without_the_body(server):
    """The next response follows the headers directly."""
    client = server.connect(post(b"body").replace(b"POST", b"HEAD") + post(b"next"))
    head, following = client.responses(head=True)
    assert (head.headers["Content-Length"], following.body) == ("4", b"next")


def test_trailers_do_not_become_headers(server):
    """A proxy that filters headers may not filter trailers."""
    server.ask(b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX-Late: 1\r\n\r\n")
    assert "HTTP_X_LATE" not in server.app.requests[0][0]


@pytest.mark.parametrize(
    ("target", "path", "query"),
    [
        (b"http://a:1/b%20c?d=e", "/b c", "d=e"),
        (b"http://a?d=e", "/", "d=e"),
    ],
)
def test_absolute_targets_are_accepted(server, target, path, query):
    """Proxies send this form."""
    assert server.ask(b"GET %b HTTP/1.1\r\n\r\n" % target).status == 200
    environ, _ = server.app.requests[0]
    assert (environ["PATH_INFO"], environ["QUERY_STRING"]) == (path, query)


def test_header_names_are_capitalized(server):
    """Some clients compare them case-sensitively."""
    assert set(server.ask(GET).headers) == {"Content-Length", "ETag"}


def big(_environ, start):
    """A response that exceeds the socket's buffers."""
    start("200 OK", [])
    return [b"x" * BIG]


@pytest.mark.parametrize("early", [True, False], ids=["before the response", "after"])
def test_a_half_closed_client_that_never_reads_is_disconnected(early):
    """The timeout frees the descriptor and the unsent response."""
    with Server(big) as server:
        client, accepted = server.connect_socket()
        with client:
            client.sendall(GET.replace(b"1.1", b"1.0"))
            if not early:
                server.until(lambda: State.SENDING in server.table._states.values())
            client.shutdown(socket.SHUT_WR)
            server.until(lambda: State.SENDING in server.table._states.values())
            server.until(lambda: all(each._eof for each in server.table._states))
            server.clock.advance(Timeouts().response_ms + 1)
            server.table.expire()
            server.until(lambda: accepted.fileno() < 0)


def test_a_half_closed_client_gets_all_of_a_large_response():
    """The connection closes after the client has taken the response."""
    received = bytearray()
    with Server(big) as server:
        client, accepted = server.connect_socket()
        with client:
            client.sendall(GET.replace(b"1.1", b"1.0"))
            client.shutdown(socket.SHUT_WR)
            client.settimeout(10)

            def read():
                while data := client.recv(65_536):
                    received.extend(data)

            server.until(lambda: State.SENDING in server.table._states.values())
            reader = threading.Thread(target=read)
            reader.start()
            server.until(lambda: not reader.is_alive())
            server.elapse(Timeouts().closing_ms + 1)
            server.until(lambda: accepted.fileno() < 0)
    assert received.endswith(b"\r\n\r\n" + b"x" * BIG)


def test_a_base_exception_in_a_thread_is_an_indefinite_error():
    """The request may have had an effect, and the thread stays available."""

    def app(_environ, _start):
        raise SystemExit

    with Server(app) as server:
        for _ in range(3):
            response = server.ask(GET)
            assert (response.status, response.json["definite"]) == (500, False)


def test_quitting_closes_open_requests_without_a_response(caplog):
    """SIGINT logs no traceback for them."""
    started, finish = threading.Event(), threading.Event()

    def app(environ, start):
        started.set()
        finish.wait(10)
        return Echo()(environ, start)

    with Server(app) as server:
        client = server.connect(GET)
        server.until(started.is_set)
        server.cancel_tasks()
        finish.set()
        assert (client.output, client.closed) == (b"", True)
    assert not caplog.records


@pytest.mark.parametrize(
    ("host", "status"),
    [
        *((each, 200) for each in ("", "a_b.c.:80", "a:", "[fe80::1%lo]:80", "::1:80", "bücher")),
        *((each, 400) for each in ("a b", "a/b.localhost", "a@b", "a?b", "a#b", "a:x", "[::1")),
    ],
)
def test_host_must_be_a_name_with_an_optional_port(server, host, status):
    """Unambiguous forms that careless clients send are accepted."""
    assert server.ask(f"GET / HTTP/1.1\r\nHost: {host}\r\n\r\n".encode()).status == status


@pytest.mark.parametrize("rest", [b"", b"Host: localhost\r\n", H2C])
def test_the_host_of_an_absolute_target_replaces_the_header(server, rest):
    """The application checks that name."""
    server.ask(b"GET http://user@shop.example:1/ HTTP/1.1\r\n%b\r\n" % rest)
    assert server.app.requests[0][0]["HTTP_HOST"] == "shop.example:1"


@pytest.mark.parametrize(
    "start",
    [
        b"GET / RTSP/1.0",
        b"\r\nSOURCE / ICE/1.0",
        b"GET http:/// HTTP/1.1",
        b"GET ftp://a/ HTTP/1.1",
    ],
)
def test_other_protocols_and_targets_without_a_host_are_rejected(server, start):
    """The parser accepts them."""
    assert server.ask(start + b"\r\nX: a HTTP/1.1\r\n\r\n").status == 400


@pytest.mark.parametrize("method", [b"GET", b"HEAD"])
@pytest.mark.parametrize("header", [b"X: " + b"x" * 17_000, b"Expect: x"], ids=["431", "417"])
def test_an_early_rejection_is_a_regular_response(server, method, header):
    """It has a date, and no body for HEAD."""
    server.dispatcher.tick()
    output = server.connect(b"%b / HTTP/1.1\r\n%b\r\n\r\n" % (method, header)).output
    assert b"\r\nDate: " in output
    assert output.endswith(b"\r\n\r\n") == (method == b"HEAD")


def test_a_trailer_that_stops_the_parser_closes_the_connection(server):
    """The next request would get no response."""
    head = b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
    response = server.ask(head + b"0\r\nProxy-Connection: close\r\n\r\n")
    assert (response.status, response.headers.get("Connection")) == (200, "close")


def test_an_event_stream_announces_that_it_closes_the_connection():
    """Otherwise a client would send its next request there."""
    with Server(make_frontend().client.application) as server:
        client = server.connect(b"GET /v1/cluster/events HTTP/1.1\r\n\r\n")
        assert server.until(lambda: client.output).startswith(b"HTTP/1.1 200 ")
        assert b"\r\nConnection: close\r\n" in client.output
