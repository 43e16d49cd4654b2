"""The limits on unread responses, over TCP, where the kernel buffers whole responses."""

import contextlib
import socket
import ssl

import pytest

from emporium.core.http.server.connection_table import State, Timeouts
from tests.support.in_memory.loop_server import SCHEMES, Server, tls_pair

BODY = b"x" * 60_000
RESET = (ConnectionResetError, ssl.SSLEOFError)
ENDINGS = pytest.mark.parametrize("ending", ["keep-alive", "close", "half-close"])


def app(environ, start):
    """Responds with as many bodies as the path says."""
    start("200 OK", [])
    return [BODY * int(environ["PATH_INFO"][1:]), b"end"]


class Reader:
    """A client with a small receive buffer, whose response has been written."""

    def __init__(self, server, ending="keep-alive", bodies=1):
        self.server, self.received = server, b""
        self.socket = server.sockets.enter_context(socket.socket())
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.socket.connect(listener.getsockname())
            connecting = server.loop.connect_accepted_socket(server.protocol, listener.accept()[0])
        self.socket.settimeout(0)
        self.connection = server.finish(server.start(connecting))[1]
        if server.secure:
            options = {"do_handshake_on_connect": False, "suppress_ragged_eofs": False}
            tls = tls_pair()[1].wrap_socket(self.socket, server_hostname="127.0.0.1", **options)
            self.socket = server.sockets.enter_context(tls)
            server.until(self._shake_hands)
        self.socket.sendall(f"GET /{bodies} HTTP/1.1\r\nConnection: {ending}\r\n\r\n".encode())
        if ending == "half-close":
            socket.socket.shutdown(self.socket, socket.SHUT_WR)
        self.read(1)

    def _shake_hands(self):
        with contextlib.suppress(ssl.SSLWantReadError):
            self.socket.do_handshake()
        return self.socket.version()

    def read(self, size=10**7):
        """Whether the response is complete after this many more bytes."""
        goal = len(self.received) + size

        def arrived():
            with contextlib.suppress(BlockingIOError, ssl.SSLWantReadError):
                self.received += self.socket.recv(min(goal - len(self.received), 65_536))
            return len(self.received) == goal or self.received.endswith(b"end")

        self.server.until(arrived)
        return self.received.endswith(b"end")


@pytest.fixture(params=SCHEMES)
def server(request, monkeypatch):
    """A server with room for ten unread bodies."""
    monkeypatch.setattr("emporium.core.http.server.connection_table.UNSENT_BYTES", 10 * len(BODY))
    with Server(app, scheme=request.param) as made, contextlib.ExitStack() as made.sockets:
        yield made


@ENDINGS
def test_an_unread_response_is_discarded_after_the_timeout(server, ending):
    """After an ordinary close, the kernel would keep it."""
    reader = Reader(server, ending)
    server.elapse(Timeouts().response_ms + 1)
    with pytest.raises(RESET):
        reader.read()


@ENDINGS
def test_the_longest_stalled_client_makes_room(server, ending):
    """Clients that have read their responses, and new clients, are not affected."""
    done = Reader(server)
    assert done.read()
    # A delayed ACK can count as progress once, so fill the budget more than twice.
    first, *_, last = [Reader(server, ending) for _ in range(30)]
    with pytest.raises(RESET):
        first.read()
    assert last.read()
    assert server.table._states[done.connection] is State.IDLE


@ENDINGS
@pytest.mark.parametrize("bodies", [1, 8])
def test_a_slow_reader_gets_everything(server, ending, bodies):
    """No timeout applies while it makes progress. Afterwards the connection is closed."""
    reader = Reader(server, ending, bodies)
    while not reader.read(16_000):
        server.elapse(Timeouts().response_ms - 1)
    assert reader.received.endswith(b"\r\n\r\n" + BODY * bodies + b"end")
    server.elapse(Timeouts().idle_ms + 1)
    server.elapse(Timeouts().idle_ms + 1)
    assert not len(server.table)
