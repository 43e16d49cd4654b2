"""An adapter for `requests` whose connections keep a deadline in the caller's thread.

The timeouts of `requests` apply to each socket operation, so they bound neither a DNS lookup nor a
response that arrives byte by byte. These connections ask `TIME_LEFT` before every wait. They are
opened in a temporary thread, which can be abandoned during a lookup or a handshake.
"""

import contextlib
import functools
import http.client
import math
import queue
import socket
import ssl
import time
import weakref
from collections import deque
from collections.abc import Callable
from concurrent import futures
from contextvars import ContextVar
from typing import Any, Final

from requests.adapters import HTTPAdapter
from urllib3.connection import HTTPConnection
from urllib3.exceptions import ConnectTimeoutError
from urllib3.util import wait_for_read

from emporium.client._transports import tls
from emporium.client._transports.transport import POLL_S, TimeLeft, in_thread, origin_of

MAX_IDLE: Final = 40
"""The maximum number of idle connections to a frontend. It is FastAPI's number of threads."""
TIME_LEFT: Final[ContextVar[TimeLeft | None]] = ContextVar("time_left", default=None)
"""The limit of the current request. Without one, only the timeouts of `requests` apply."""


class CallerError(BaseException):
    """Carries an OSError from a signal handler, such as the caller's own timeout, past urllib3,
    which would take it for a network failure."""


def _wait(wait: Callable[[Any, float], object], awaited: object, seconds: float) -> None:
    try:
        wait(awaited, min(seconds, POLL_S))
    except OSError as error:
        raise CallerError(error) from None


def _receive(sock: socket.socket, time_left: TimeLeft, buffer: memoryview) -> int:
    # The socket must not block: under gevent, its timeout restarts with each piece of a TLS record.
    timeout = sock.gettimeout()
    ends = time.monotonic() + (timeout or math.inf)
    sock.settimeout(0)
    try:
        while (seconds := min(time_left(), ends - time.monotonic())) > 0:
            try:
                return sock.recv_into(buffer)
            except BlockingIOError, ssl.SSLWantReadError:
                _wait(wait_for_read, sock, seconds)
        raise TimeoutError
    finally:
        sock.settimeout(timeout)


class _Response(http.client.HTTPResponse):
    def __init__(self, sock: socket.socket, *arguments: Any, **named: Any) -> None:
        super().__init__(sock, *arguments, **named)
        raw = getattr(self.fp, "raw", None)  # a mocked socket has another kind of file
        if (time_left := TIME_LEFT.get()) and isinstance(raw, socket.SocketIO):
            vars(raw)["readinto"] = functools.partial(_receive, sock, time_left)


@functools.lru_cache
def _connection_class(base: Any, ca_file: str, bundle: str) -> type:
    """Extend a pool's connection class, which may be plain, TLS, SOCKS or a mock."""

    class Connection(base):  # type: ignore[misc]
        response_class = _Response

        def connect(self) -> None:
            if not (time_left := TIME_LEFT.get()):
                self._set_up()
                return
            setup = in_thread(self._set_up)
            try:
                while (seconds := time_left()) and not setup.done():
                    _wait(futures.wait, [setup], seconds)
            finally:
                if not setup.done():
                    setup.add_done_callback(lambda _: self.close())
            if not seconds:
                raise ConnectTimeoutError
            setup.result()

        def _set_up(self) -> None:
            if ca_file or bundle:
                # urllib3 adds a client certificate and these CAs to the context.
                load = tls.new_context if getattr(self, "cert_file", None) else tls.shared_context
                self.ssl_context = load(ca_file, bundle)
                self.ca_certs = self.ca_cert_dir = None
            with tls.handshake():
                super().connect()

        def send(self, data: Any) -> None:
            if (time_left := TIME_LEFT.get()) and self.sock:
                if not (seconds := time_left()):
                    raise TimeoutError
                self.sock.settimeout(seconds)
            super().send(data)

    return Connection


class _IdleConnections:
    """Replaces the queue of a urllib3 pool. It has no lock that a fork could leave held, and closes
    surplus connections without urllib3's warning."""

    def __init__(self) -> None:
        self.limit = MAX_IDLE
        self._idle: deque[HTTPConnection] = deque()

    def get(self, **_: object) -> HTTPConnection:
        try:
            return self._idle.pop()
        except IndexError:
            raise queue.Empty from None

    def put(self, connection: HTTPConnection | None, **_: object) -> None:
        if connection:
            self._idle.append(connection)
            self.trim(self.limit)

    def trim(self, size: int) -> None:
        with contextlib.suppress(IndexError):  # another thread took the last connection
            while len(self._idle) > size:
                self._idle.popleft().close()


class Adapter(HTTPAdapter):
    """Pools connections for all threads. It trusts only `ca_file`, unless that is empty."""

    def __init__(self, ca_file: str) -> None:
        super().__init__()
        self._ca_file = ca_file
        self._pools: dict[tuple[str, str], Any] = {}  # by origin and options

    def get_connection_with_tls_context(
        self, request: Any, verify: Any, proxies: Any = None, cert: Any = None
    ) -> Any:
        """Return the pool for a request (plain, TLS or proxied), and set it up on first use."""
        key = origin_of(request.url), repr((verify, proxies, cert))
        pool: Any = self._pools.get(key)
        if pool is None:
            pool = super().get_connection_with_tls_context(request, verify, proxies, cert)
            pool.pool = idle = _IdleConnections()
            weakref.finalize(pool, idle.trim, 0)
            self._pools[key] = pool
        return pool

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        """Tell the pool `conn` which CAs to trust. `requests` also calls this without TLS."""
        bundle = ""
        if self._ca_file:
            conn.cert_reqs = "CERT_REQUIRED"
        else:
            super().cert_verify(conn, url, verify, cert)  # type: ignore[no-untyped-call]
            if not (conn.proxy and conn.proxy.scheme == "https"):  # which needs the bundle's path
                bundle = conn.ca_certs or conn.ca_cert_dir or ""
        conn.ConnectionCls = _connection_class(type(conn).ConnectionCls, self._ca_file, bundle)

    def request_url(self, request: Any, proxies: Any) -> Any:
        """The target in the request line. The shortcut saves parsing the URL twice."""
        return super().request_url(request, proxies) if proxies else request.path_url

    def drop_idle(self, url: str) -> None:
        """Close the idle connections to the server of `url`."""
        for (origin, _), pool in self._pools.copy().items():
            if origin == origin_of(url):
                pool.pool.trim(0)

    def close(self) -> None:
        """Close the idle connections, and the others after their requests."""
        pools, self._pools = self._pools.copy(), {}
        for pool in pools.values():
            pool.pool.limit = 0
            pool.pool.trim(0)
        super().close()
