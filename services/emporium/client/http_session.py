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


class _OpenSockets:
    """The sockets of one session. Safe for several threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
        self._closed = False

    def add(self, connected: Any) -> None:
        """Raises ConnectionAbortedError after `shut_down`, so an abandoned request is not sent."""
        with self._lock:
            if self._closed:
                raise ConnectionAbortedError("the request was abandoned")
            # TLS through an HTTPS proxy is a wrapper around the socket.
            self._sockets.add(getattr(connected, "socket", connected))

    def shut_down(self) -> None:
        """Wake every thread that is blocked on one of the sockets."""
        with self._lock:
            self._closed = True
            for each in self._sockets:
                with contextlib.suppress(OSError):
                    socket.socket.shutdown(each, socket.SHUT_RDWR)  # leaves the TLS state alone


class _AbortableAdapter(HTTPAdapter):
    """Closes connections that are in use, too."""

    def __init__(self) -> None:
        super().__init__()
        self._sockets = _OpenSockets()

    def get_connection_with_tls_context(self, *arguments: Any, **named: Any) -> Any:
        """The pool for a request (plain, TLS or proxied), set up to register its sockets."""
        pool: Any = super().get_connection_with_tls_context(*arguments, **named)
        if "ConnectionCls" not in vars(pool):
            base, sockets = pool.ConnectionCls, self._sockets

            def connect(connection: Any) -> None:
                base.connect(connection)
                sockets.add(connection.sock)

            pool.ConnectionCls = type(base.__name__, (base,), {"connect": connect})
        return pool

    def close(self) -> None:
        """End the requests in flight and close the idle connections."""
        self._sockets.shut_down()
        super().close()


_Jobs = queue.SimpleQueue[Callable[[], None] | None]


def _work(jobs: _Jobs) -> None:
    while job := jobs.get():
        job()
        del job  # its traceback may refer to the session's owner, which must stay collectable


class _SessionWorker:
    """A session and its thread, which ends on `stop` or when this object is collected."""

    def __init__(self) -> None:
        self.session = requests.Session()
        for scheme in ("http://", "https://"):
            self.session.mount(scheme, _AbortableAdapter())
        self.jobs = _Jobs()
        self.stop = weakref.finalize(self, self.jobs.put, None)
        self.stop.atexit = False  # an exit handler may still send requests
        # A daemon, unlike an executor's thread: a hanging DNS lookup must not delay the exit.
        self.thread = threading.Thread(target=_work, args=(self.jobs,), name="http", daemon=True)
        self.thread.start()


class AbortableSession:
    """Keeps connections between requests. It can be used again after `close`."""

    def __init__(self) -> None:
        self._worker: _SessionWorker | None = None

    def start(self, method: str, url: str, **options: Any) -> Future[requests.Response]:
        """Begin `requests.request`. The future is done when the whole body has arrived."""
        if self._worker is None or not self._worker.thread.is_alive():  # a fork copies no thread
            self._worker = _SessionWorker()
        session, future = self._worker.session, Future[requests.Response]()

        def run() -> None:
            try:
                future.set_result(session.request(method, url, **options))
            except Exception as error:  # noqa: BLE001 (the future raises it in the caller)
                future.set_exception(error)

        self._worker.jobs.put(partial(contextvars.copy_context().run, run))
        return future

    def close(self) -> None:
        """Abandon the request in flight, if any, and close all connections."""
        worker, self._worker = self._worker, None
        if worker is not None and worker.thread.is_alive():  # after a fork, the parent's sockets
            worker.session.close()
            worker.stop()
