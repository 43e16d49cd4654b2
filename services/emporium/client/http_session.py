"""HTTP requests that the caller can abandon at any moment.

The timeouts of `requests` apply to each socket operation, so they bound neither a DNS lookup nor a
response that arrives byte by byte. Here a request runs in a worker thread, and the caller waits for
its future. Closing the session shuts its sockets down, which ends that thread.
"""

from __future__ import annotations

import contextlib
import contextvars
import queue
import socket
import threading
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from emporium.client import _tls


class _OpenSockets:
    """The sockets of one session. Safe for several threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
        self._closed = False

    def add(self, connected: Any) -> None:
        """Register a connected socket. Raises ConnectionAbortedError after `shut_down`, so an
        abandoned request is not sent."""
        with self._lock:
            if self._closed:
                raise ConnectionAbortedError("the request was abandoned")
            # For TLS through an HTTPS proxy, `connected` is a wrapper, so register the socket
            # inside it.
            self._sockets.add(getattr(connected, "socket", connected))

    def shut_down(self) -> None:
        """Wake every thread that is blocked on one of the sockets."""
        with self._lock:
            self._closed = True
            for each in self._sockets:
                with contextlib.suppress(OSError):
                    # Bypass `SSLSocket.shutdown`, which would discard the TLS state that another
                    # thread is using.
                    socket.socket.shutdown(each, socket.SHUT_RDWR)


class _AbortableAdapter(HTTPAdapter):
    """An adapter whose `close` also aborts the connections that are in use."""

    def __init__(self, ca_file: str) -> None:
        super().__init__()
        self._sockets, self._ca_file = _OpenSockets(), ca_file

    def get_connection_with_tls_context(self, *arguments: Any, **named: Any) -> Any:
        """Return the connection pool for a request (plain, TLS or proxied). Its connections
        register their sockets, so that `close` can abort them."""
        pool: Any = super().get_connection_with_tls_context(*arguments, **named)
        if "ConnectionCls" not in vars(pool):
            base, sockets, ca_file = pool.ConnectionCls, self._sockets, self._ca_file

            def connect(connection: Any) -> None:
                if ca_file:
                    connection.ssl_context = _tls.connection_context(ca_file)
                with _tls.handshake():
                    base.connect(connection)
                sockets.add(connection.sock)

            pool.ConnectionCls = type(base.__name__, (base,), {"connect": connect})
        return pool

    def cert_verify(self, conn: Any, url: str, verify: Any, cert: Any) -> None:
        """Configure certificate verification. With a CA file, trust neither the public CAs nor the
        CA bundle that the environment names."""
        if self._ca_file:
            conn.cert_reqs, conn.ca_certs, conn.ca_cert_dir = "CERT_REQUIRED", None, None
        else:
            super().cert_verify(conn, url, verify, cert)  # type: ignore[no-untyped-call]

    def close(self) -> None:
        """End the requests in flight and close the idle connections."""
        self._sockets.shut_down()
        super().close()


def new_session(ca_file: str) -> requests.Session:
    """A session that trusts only `ca_file`, unless that is empty."""
    session = requests.Session()
    for scheme in ("http://", "https://"):
        session.mount(scheme, _AbortableAdapter(ca_file))
    return session


def _request(
    session: requests.Session, method: str, url: str, options: dict[str, Any]
) -> requests.Response:
    """Send a request. If the options override all proxies and `auth`, skip the two scans of the
    environment that `requests` would make."""
    overridden = {"http", "https", "all"} <= set(options.get("proxies") or ())
    session.trust_env = not (overridden and options.get("auth"))
    return session.request(method, url, **{"verify": _tls.environment_bundle() or True} | options)


_Jobs = queue.SimpleQueue[Callable[[], None] | None]


def _work(jobs: _Jobs) -> None:
    while job := jobs.get():
        job()
        # Drop the finished job before blocking. Its error's traceback may refer to the session's
        # owner, which could then never be garbage-collected.
        del job


class _SessionWorker:
    """A session and its thread, which ends on `stop` or when this object is collected."""

    def __init__(self, ca_file: str) -> None:
        self.session = new_session(ca_file)
        self.jobs = _Jobs()
        self.stop = weakref.finalize(self, self.jobs.put, None)
        self.stop.atexit = False  # an exit handler may still send requests
        # Use a daemon thread instead of an executor, whose threads Python joins at exit. A hanging
        # DNS lookup must not delay the exit.
        self.thread = threading.Thread(target=_work, args=(self.jobs,), name="http", daemon=True)
        self.thread.start()


class AbortableSession:
    """Runs requests in a worker thread, and keeps its connections between them. It can be used
    again after `close`."""

    def __init__(self, ca_file: str = "") -> None:
        self._ca_file = ca_file
        self._worker: _SessionWorker | None = None

    def start(self, method: str, url: str, **options: Any) -> Future[requests.Response]:
        """Begin `requests.request`. The future is done when the whole body has arrived."""
        if self._worker is None or not self._worker.thread.is_alive():  # a fork copies no thread
            self._worker = _SessionWorker(self._ca_file)
        session, future = self._worker.session, Future[requests.Response]()

        def run() -> None:
            try:
                future.set_result(_request(session, method, url, options))
            except Exception as error:  # noqa: BLE001 (the future raises it in the caller)
                future.set_exception(error)

        self._worker.jobs.put(partial(contextvars.copy_context().run, run))
        return future

    def close(self) -> None:
        """Abandon the request in flight, if any, and close all connections."""
        worker, self._worker = self._worker, None
        # After a fork the thread is gone, and the sockets belong to the parent.
        if worker is not None and worker.thread.is_alive():
            worker.session.close()
            worker.stop()
