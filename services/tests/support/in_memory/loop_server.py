"""The worker's protocol and application on an event loop that the test runs step by step."""

import asyncio
import contextlib
import functools
import http.client
import io
import json
import socket
import ssl
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.parse import quote

import pytest
import uvloop
from flask.testing import FlaskClient
from werkzeug.datastructures import EnvironHeaders, Headers

from emporium.core.http.overload.lanes import Lane
from emporium.core.http.server.connection import ClientConnection
from emporium.core.http.server.connection_table import ConnectionTable, State, Timeouts
from emporium.core.http.server.dispatcher import Dispatcher, Responder
from emporium.core.http.server.https import HttpsConnection, certificate_of
from emporium.core.http.web import request_log
from emporium.core.http.web.loop_routes import LOOP_ROUTES
from emporium.core.ops import coroutines
from emporium.core.ops.clock import ManualClock
from emporium.core.ops.config.settings import read
from tests.support.certificates import Authority, needs_openssl

SCHEMES = ("http", pytest.param("https", marks=needs_openssl))
THREADS = 2
TIMEOUT_S = 60.0


class Loop:
    """An event loop that runs only within `until`."""

    def __init__(self) -> None:
        self.loop = uvloop.new_event_loop()

    def __enter__(self):
        return self

    def __exit__(self, *_) -> None:
        self.cancel_tasks()
        request_log.flush()
        self.loop.close()

    def start(self, coroutine) -> asyncio.Task:
        """Run a coroutine until it first waits."""
        task = self.loop.create_task(coroutine)
        self.until(lambda: True)
        return task

    def finish(self, task):
        """The result of a task."""
        self.until(task.done)
        return task.result()

    def until(self, condition):
        """Run at least one iteration, and return the first true value of `condition`."""
        deadline = time.monotonic() + TIMEOUT_S
        coroutines.use_loop(self.loop)
        try:
            while True:
                self.loop.call_soon(self.loop.stop)
                self.loop.run_forever()
                if value := condition():
                    return value
                assert time.monotonic() < deadline, "the condition was not met in time"
        finally:
            coroutines.use_loop(None)

    def cancel_tasks(self) -> None:
        """End all tasks, as the worker does when it quits."""
        for task in asyncio.all_tasks(self.loop):
            task.cancel()
        self.until(lambda: not asyncio.all_tasks(self.loop))


class Echo:
    """A WSGI application that records each request and responds with its body."""

    def __init__(self) -> None:
        self.requests: list[tuple[dict[str, Any], bytes]] = []

    def __call__(self, environ, start):
        body = environ["wsgi.input"].read()
        self.requests.append((environ, body))
        start("200 OK", [("Content-Length", str(len(body))), ("ETag", '"e"')])
        return [body]


class Server(Loop):
    """Serves a WSGI application. Connection timeouts follow a manual clock."""

    def __init__(self, app=None, max_body_bytes: int = 65_536, scheme: str = "http") -> None:
        super().__init__()
        self.secure = scheme == "https"
        self.handshakes = Lane(self.loop, HttpsConnection.shake_hands)
        self.app, self.max_body_bytes, self.clock = app or Echo(), max_body_bytes, ManualClock()
        self.table = ConnectionTable(Timeouts(), self.clock)
        self._application = Responder(self.app, THREADS, 60_000.0)
        self.dispatcher = Dispatcher(
            self._application, self.loop, self.table, max_body_bytes, self.clock
        )

    def __exit__(self, *_) -> None:
        for connection in tuple(self.table._states):
            connection.abort()
        self._application._adapter._threads.shutdown()
        super().__exit__()

    def elapse(self, ms: float) -> None:
        """Advance the clock, and apply the connections' timeouts."""
        self.clock.advance(ms)
        self.table.expire()
        self.until(lambda: True)

    def protocol(self) -> ClientConnection:
        """The protocol for a new connection."""
        self.dispatcher.max_body_bytes = self.max_body_bytes
        if self.secure:
            return HttpsConnection(self.dispatcher, tls_pair()[0], self.handshakes)
        return ClientConnection(self.dispatcher)

    def connect(self, data: bytes = b"") -> Client:
        """A client that has sent `data`. The loop has not run since."""
        client = TlsClient(self) if self.secure else Client(self)
        if self.secure:
            self.until(client.shake_hands)
        if data:
            client.send(data)
        return client

    def connect_socket(self) -> tuple[socket.socket, socket.socket]:
        """The client's and the server's end of a connection with uvloop's own transport."""
        client, accepted = socket.socketpair()
        self.finish(self.start(self.loop.connect_accepted_socket(self.protocol, accepted)))
        return client, accepted

    def ask(self, data: bytes) -> Response | None:
        """The first response on a new connection, or None if the request is incomplete."""
        client = self.connect(data)
        responses = client.responses(head=data.lstrip().startswith(b"HEAD "))
        client.abort()
        return responses[0] if responses else None


class DispatchedClient(FlaskClient):
    """Sends the requests that need admission through the HTTP server and its dispatcher."""

    def run_wsgi_app(self, environ, buffered=False):  # noqa: FBT002 - Werkzeug's signature
        routes = self.application.extensions[LOOP_ROUTES]
        if not routes.line_for(dict(environ)):
            return super().run_wsgi_app(environ, buffered)
        target = f"{quote(environ['PATH_INFO'], encoding='latin-1')}?{environ['QUERY_STRING']}"
        fields = Headers(list(EnvironHeaders(environ)))  # Werkzeug 3.1.0 cannot format the latter
        head = f"{environ['REQUEST_METHOD']} {target} HTTP/1.1\r\n{fields}".encode("latin-1")
        with Server(self.application, routes.limits.max_body_bytes) as server:
            client = Client(server, environ["REMOTE_ADDR"])
            client.send(head + environ["wsgi.input"].read())
            (response,) = client.responses()
        headers = Headers(response.headers)
        del headers["Date"], headers["Connection"]
        return [response.body], str(response.status), headers


@dataclass
class Response:
    """A parsed response. Header names keep their spelling."""

    status: int
    headers: dict[str, str]
    body: bytes

    @property
    def json(self):
        """The parsed body."""
        return json.loads(self.body)


class _Output(io.BytesIO):
    def makefile(self, _mode):
        return self

    def close(self) -> None:
        """Stay open for the next response."""


class _Socket:
    def fileno(self) -> int:
        return -1

    def getsockopt(self, *_) -> int:
        return 0

    def setsockopt(self, *_) -> None:
        pass


class Client(asyncio.Transport):
    """A fake transport, and the client at its other end."""

    def __init__(self, server: Server, host: str = "127.0.0.1") -> None:
        address = (host, 80)
        super().__init__({"socket": _Socket(), "sockname": address, "peername": address})
        self.server, self.protocol = server, server.protocol()
        self.output = b""
        self.closed = self.ended = self.paused = False  # `ended`: the server sends no more
        self.protocol.connection_made(self)

    def send(self, data: bytes) -> None:
        """Deliver one packet."""
        if not self.closed:
            self.protocol.data_received(data)

    def half_close(self) -> None:
        """Close the client's sending side."""
        if not self.protocol.eof_received():
            self.close()

    @property
    def unread(self) -> int:
        """The number of bytes that the parser has not seen."""
        return len(self.protocol._unread)

    def settle(self) -> None:
        """Run the loop until the server has nothing more to do for this client."""
        states = self.server.table._states
        self.server.until(lambda: states.get(self.protocol) != State.SERVING and not self.unread)

    def responses(self, *, head: bool = False) -> list[Response]:
        """All final responses so far. `head`: the first request was HEAD."""
        self.settle()
        output, found = _Output(self.output.removeprefix(b"HTTP/1.1 100 Continue\r\n\r\n")), []
        while output.tell() < len(output.getvalue()):
            method = "HEAD" if head and not found else "GET"
            response = http.client.HTTPResponse(output, method=method)
            response.begin()
            found.append(Response(response.status, dict(response.getheaders()), response.read()))
            if response.will_close:
                break
        return found

    def write(self, data) -> None:
        assert not self.ended
        self.output += data

    def write_eof(self) -> None:
        self.ended = True

    def close(self) -> None:
        if not self.closed:
            self.closed = self.ended = True
            self.server.loop.call_soon(self.protocol.connection_lost, None)

    abort = close

    def is_closing(self) -> bool:
        return self.closed

    def get_write_buffer_size(self) -> int:
        return 0

    def set_write_buffer_limits(self, high=None, low=None) -> None:
        pass

    def pause_reading(self) -> None:
        self.paused = True

    def resume_reading(self) -> None:
        self.paused = False


class TlsClient(Client):
    """A client that has begun its handshake. `output` is decrypted."""

    notified = False  # the server has sent `close_notify`

    def __init__(self, server: Server) -> None:
        super().__init__(server)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = tls_pair()[1].wrap_bio(
            self._incoming, self._outgoing, server_hostname="127.0.0.1"
        )
        self.shake_hands()

    def _run(self, step, *arguments) -> None:
        with contextlib.suppress(ssl.SSLWantReadError):
            step(*arguments)
        if self._outgoing.pending:
            super().send(self._outgoing.read())

    def shake_hands(self) -> bool:
        """Whether the handshake is complete after another step."""
        self._run(self._tls.do_handshake)
        return bool(self._tls.version())

    def send(self, data: bytes) -> None:
        self._run(self._tls.write, data)

    def half_close(self) -> None:
        self._run(self._tls.unwrap)

    def write(self, data) -> None:
        assert not self.ended
        self._incoming.write(data)
        with contextlib.suppress(ssl.SSLWantReadError, ssl.SSLZeroReturnError):
            while part := self._tls.read(65_536):
                self.output += part
            self.notified = True


@functools.cache
def tls_pair():
    """A server's certificate, and a client's context that trusts it."""
    with tempfile.TemporaryDirectory() as folder:
        authority = Authority(Path(folder) / "ca")
        certificate, key, _ = authority.files("server")
        environ = {"EMPORIUM_HTTPS_CERT_FILE": certificate, "EMPORIUM_HTTPS_KEY_FILE": key}
        context = certificate_of(read(environ, "frontend")).value
        return SimpleNamespace(value=context), authority.client_context()
