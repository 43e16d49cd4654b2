"""The threaded gunicorn worker of release 0.1.1. Deprecated: roles use `AsgiWorker`.

gunicorn closes its listener first when it stops. But a replica must keep serving while it transfers
its leadership, and a frontend must keep serving, while reporting that it is not ready, until the
load balancer has noticed (PROTOCOL 5.3). SIGTERM therefore first runs the graceful shutdown in a
thread, and then starts gunicorn's own shutdown.

The worker also keeps slow clients from tying up threads. gunicorn blocks a thread while a client
sends its request, reads the response and closes the connection. Here, one polling thread does all
of that without blocking. It buffers a request, submits it to the thread pool once it is complete,
and sends any part of the response that could not be sent at once. Only then does the connection's
next request start. The polling thread also writes the event streams (`http/web/feeds.py`), whose
clients are called viewers. Connections that exceed their deadlines are closed.

A request needs a concurrency permit before it calls another process. If no permit is free, it waits
in a queue without holding a thread (`http/overload/request_queue.py`).
"""

from __future__ import annotations

import contextlib
import io
import itertools
import selectors
import signal
import socket
import threading
from collections.abc import Callable
from functools import partial
from http import HTTPStatus
from typing import Any, ClassVar

from gunicorn.workers.gthread import ThreadWorker

from emporium._core.http.overload.request_queue import Line, Queued, QueuedRequest, serving
from emporium._core.http.process.parent_death import die_with_parent
from emporium._core.http.server.malformed import RequestRefused
from emporium._core.http.server.request_threads import RequestThreads
from emporium._core.http.web.documents import ERROR_FORM
from emporium._core.http.web.feeds import Follows
from emporium._core.ops import descriptors
from emporium._core.ops.clock import SYSTEM
from emporium._core.ops.errors import FatalError
from emporium._core.ops.lifecycle import PROCESS, leave_at_once
from emporium._core.ops.telemetry import logs
from emporium._core.ops.telemetry.request_load import REQUEST_LOAD
from emporium.compat.malformed import parse_head, write_problem
from emporium.compat.request_buffer import BufferState
from emporium.compat.threaded_connections import READ_BYTES, Connection

ARRIVAL_MS = 10_000.0
"""How long a request may take to arrive. The timer starts when the connection is accepted, and
restarts at the request's first byte."""
STOPPING_MS = 2_000.0
"""How long a stopping worker waits for requests that may already be in transit."""
CLOSING_MS = 2_000.0
"""How long a closing connection is still read, so that its client gets the last response."""
CLOSING_BYTES = 32 * 1024 * 1024
"""How much input a closing connection reads and discards. Many clients send all of an oversized
request body before they read the 413."""
LOOK_MS = 250.0
"""The interval between checks for timed-out connections."""
LONGEST_POLL_S = 0.25
MOST_KNOWN = 256
"""How many request lines the worker remembers as needing a concurrency permit."""
_CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
DRAIN_MS = 3_000.0
"""How long a frontend stays open after SIGTERM (PROTOCOL 5.3)."""

_log = logs.logger("worker")


class EmporiumWorker(ThreadWorker):  # type: ignore[misc]
    """gunicorn's threaded worker with a graceful shutdown and time limits."""

    drain_ms: ClassVar[float] = 0.0

    def __init__(self, *arguments: Any, **named: Any) -> None:
        """Initialize the worker's state. This runs in the gunicorn master, before the fork."""
        super().__init__(*arguments, **named)
        self._shutdown_thread: threading.Thread | None = None
        self._longest_body = 0
        self._patience_ms = 0.0
        # One ordered set of connections per state, oldest first. Each connection's deadline for
        # leaving its state is `Connection.until`.
        self._coming: dict[Connection, None] = {}  # receiving a request
        self._going: dict[Connection, None] = {}  # sending a response, or closing
        self._queued: dict[Connection, None] = {}  # a complete request waits for a permit
        self._viewers: dict[Connection, None] = {}  # streaming events; no deadline
        # For each HTTP request line, the permit queue (`Line`) in which such a request last waited.
        self._lines: dict[str, Line] = {}
        self._resting_until = 0.0  # accepting is suspended until this time (ms)
        self._looked = 0.0
        self._stop_by = 0.0

    def init_process(self) -> None:
        """In the forked worker: arrange to exit with the master, then load the role and serve."""
        die_with_parent()
        self._longest_body = self.app.found.max_body_bytes
        self._patience_ms = self.app.found.patience_ms
        # Cache the settings as plain attributes: each request reads twenty of them, and gunicorn
        # would look each one up.
        self.cfg.__dict__.update((name, each.get()) for name, each in self.cfg.settings.items())
        super().init_process()

    def init_signals(self) -> None:
        """Keep SIGHUP ignored under `nohup`: gunicorn resets every signal in `SIGNALS`."""
        if self.app.nohup:
            self.SIGNALS = [number for number in ThreadWorker.SIGNALS if number != signal.SIGHUP]
            signal.signal(signal.SIGHUP, signal.SIG_IGN)
        super().init_signals()

    def run(self) -> None:
        """Serve until stopped, then close everything."""
        try:
            super().run()
        finally:
            PROCESS.stop()

    def get_thread_pool(self) -> Any:
        """Start the threads that handle requests."""
        try:
            return RequestThreads(self.cfg.threads, self._work)
        except RuntimeError as error:
            leave_at_once(f"cannot start {self.cfg.threads} threads: {error}", FatalError.exit_code)

    # --- the graceful shutdown ---

    def handle_exit(self, sig: int, frame: Any) -> None:
        """On SIGTERM, run the graceful shutdown while still serving, then let gunicorn stop."""
        if self._shutdown_thread is None:
            self._shutdown_thread = threading.Thread(
                target=self._leave, args=(sig, frame), name="leave", daemon=True
            )
            try:
                self._shutdown_thread.start()
            except RuntimeError:  # no thread can be started, so skip the graceful shutdown
                super().handle_exit(sig, frame)

    def _leave(self, sig: int, frame: Any) -> None:
        started = SYSTEM.now_ms()
        _log.info("shutting down")
        PROCESS.leave()
        SYSTEM.sleep_ms(self.drain_ms - (SYSTEM.now_ms() - started))
        super().handle_exit(sig, frame)

    # --- receiving ---

    def accept(self, listener: Any) -> None:
        """Accept a connection, and wait for its request without a thread."""
        try:
            sock, address = listener.accept()
        except OSError as error:
            if error.errno not in descriptors.PASSING and not self._make_room():
                self._rest(error)
            return
        self.nr_conns += 1
        if self.nr_conns >= self.worker_connections:
            self._make_room()
        parse = partial(parse_head, self.cfg, address)
        conn = Connection(sock, address, listener.getsockname(), parse, self._longest_body)
        self._await(conn, ARRIVAL_MS)
        self._safely(self._receive, conn)

    def _make_room(self) -> bool:
        """Close the connection that is least likely to be in use. The first choice is the oldest
        connection that waits for a request, then a closing connection, then the connection with the
        oldest unread response. Returns False if all are in use."""
        closing = (conn for conn in self._going if not conn.sock.behind)
        conn = next(itertools.chain(self._coming, closing, self._going), None)
        if conn is not None:
            self._drop(conn)
        return conn is not None

    def _rest(self, error: OSError) -> None:
        """Briefly stop accepting connections, because descriptors or memory have run out."""
        _log.warning("temporarily unable to accept connections", extra=logs.fields(error=error))
        self._resting_until = SYSTEM.now_ms() + descriptors.REST_MS
        self.set_accept_enabled(False)

    def set_accept_enabled(self, enabled: bool) -> None:  # noqa: FBT001 (the base's)
        """Keep accepting disabled until `_resting_until`. gunicorn calls this in each iteration."""
        super().set_accept_enabled(enabled and SYSTEM.now_ms() >= self._resting_until)

    def wait_for_and_dispatch_events(self, timeout: float) -> None:
        """Run one iteration of the loop. An error is only logged, and the next poll returns the
        unhandled events again."""
        try:
            super().wait_for_and_dispatch_events(min(timeout, LONGEST_POLL_S))
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("an iteration of the loop failed")
        if self.alive and self.nr_conns >= self.worker_connections:  # no free connection slot
            self._make_room()

    def _await(self, conn: Connection, within_ms: float) -> None:
        """Mark the connection as waiting for a request, which must arrive in `within_ms`."""
        conn.told = False
        conn.until = SYSTEM.now_ms() + within_ms
        self._coming[conn] = None

    def _receive(self, conn: Connection) -> None:
        """Read the bytes that have arrived."""
        begun = conn.buffered.begun
        try:
            conn.buffered.data += (data := conn.sock.recv(READ_BYTES))
        except BlockingIOError:
            data = None
        except OSError:
            data = b""
        if data == b"":
            self._drop(conn)
            return
        if data and not begun:
            conn.until = SYSTEM.now_ms() + ARRIVAL_MS
        self._dispatch(conn)

    def _dispatch(self, conn: Connection) -> None:
        """Submit or queue a complete request, reject an invalid request, or wait for more bytes."""
        try:
            state = conn.buffered.look()
        except RequestRefused as refused:
            too_large = refused.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE
            REQUEST_LOAD.refuse("too-large" if too_large else "malformed")
            self._write_problem(conn, refused.status, refused.detail)
            self._answered(conn, keep=False)
            return
        if state is BufferState.WHOLE:
            self._forget(conn)
            if not self._joins(conn, self._new_request(conn)):
                self._submit(conn)
            return
        if state is BufferState.ASKS and not conn.told:
            conn.told = True
            with contextlib.suppress(OSError):
                conn.sock.sendall(_CONTINUE)
        self._poll(conn, selectors.EVENT_READ, self._receive)

    def _new_request(self, conn: Connection) -> QueuedRequest:
        conn.request = QueuedRequest(partial(self.method_queue.defer, self._resume, conn))
        return conn.request

    # --- overload ---

    def _joins(self, conn: Connection, request: QueuedRequest) -> bool:
        """Try to queue the request for a permit without running it in a thread first. The right
        queue is known only if a request with the same method and target has waited before. Returns
        True if the request was queued, or was rejected because the queue is full."""
        line = self._lines.get(conn.request_line)
        reason = None if line is None else line.join(request)
        if reason is None:
            return False
        if reason:
            self._refuse(conn, reason)
        else:
            self._queue(conn, request)
        return True

    def _queue(self, conn: Connection, request: QueuedRequest) -> None:
        """Park the connection until its request gets a permit, and remember which queue it uses."""
        if request.line is not None:
            if len(self._lines) >= MOST_KNOWN:
                self._lines.clear()
            self._lines[conn.request_line] = request.line
        conn.until = request.until
        self._queued[conn] = None

    def _refuse(self, conn: Connection, reason: str) -> None:
        """Reject a request with 503 before it has had any effect. The connection stays open,
        because a reconnect would cost more than the response."""
        REQUEST_LOAD.refuse(reason)
        close = conn.buffered.head is None or conn.buffered.head.should_close()
        # Retry-After is the queue's waiting time, because an earlier retry would be futile.
        line = self._lines.get(conn.request_line)
        how = {"close": close, "retry_after_ms": line.wait_ms if line is not None else 0.0}
        status = HTTPStatus.SERVICE_UNAVAILABLE
        self._write_problem(conn, status, "the request queue is full", **how)
        conn.buffered.next()
        self._answered(conn, keep=not close)

    # --- handling requests ---

    def _submit(self, conn: Connection) -> None:
        """Submit the request to the thread pool."""
        conn.handed_over = SYSTEM.now_ms()
        REQUEST_LOAD.handed_over()
        self.tpool.submit(conn)

    def _work(self, conn: Connection) -> None:
        """Handle one request in a pool thread, then return the connection to the polling thread."""
        conn.sock.begin_answer()
        keep = self.handle(conn)
        keep = keep if conn.sock.end_answer() else False
        self.method_queue.defer(self._safely, partial(self._finish, keep), conn)

    def handle(self, conn: Any) -> Any:
        """Run the application in a pool thread. Returns whether to keep the connection alive, or
        None if the request has to wait for a permit."""
        REQUEST_LOAD.begun()
        if SYSTEM.now_ms() - conn.handed_over > self._patience_ms:
            REQUEST_LOAD.refuse("no-thread")
            self._write_problem(
                conn, HTTPStatus.SERVICE_UNAVAILABLE, "the request timed out in the queue"
            )
            return False
        request = conn.buffered.head
        request.body = io.BytesIO(conn.buffered.body)
        request._expected_100_continue = False  # noqa: SLF001 - 100 Continue was already handled
        try:
            with serving(conn.request):
                return bool(self.handle_request(request, conn))
        except Queued:
            return None
        except Follows as follows:
            conn.follow(follows.viewer, chunked=request.version >= (1, 1))
            return False
        except (OSError, StopIteration) as error:
            if isinstance(error, TimeoutError):
                REQUEST_LOAD.refuse("slow-reader")
            return False
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("a request failed outside of the application")
            self._write_problem(conn, HTTPStatus.INTERNAL_SERVER_ERROR, "", definite=False)
            return False

    def _write_problem(self, conn: Connection, status: HTTPStatus, detail: str, **how: Any) -> None:
        """Send an error response, in the application's own error format if it has one."""
        form = getattr(self.wsgi, "extensions", {}).get(ERROR_FORM)
        if form is not None:
            how["form"] = partial(form, conn.buffered.path)
        write_problem(conn.sock, status, detail, **how)

    def _finish(self, keep: bool | None, conn: Connection) -> None:  # noqa: FBT001 (a result)
        """Continue after a pool thread has handled the request, or has queued it for a permit."""
        request = conn.request
        if request is None:
            return
        if keep is not None:
            request.end()
            conn.buffered.next()
            if conn.viewer is None:
                self._answered(conn, keep=keep)
            else:
                conn.viewer.feed.on_news(self._news)
                self._viewers[conn] = None
                self._show(conn)
        elif request.queued:
            self._queue(conn, request)
        else:
            self._submit(conn)

    def _resume(self, conn: Connection, request: QueuedRequest) -> None:
        """Resubmit a queued request that has received its permit. If its pool thread has not
        returned yet, `_finish` does that instead."""
        if conn in self._queued and conn.request is request:
            self._forget(conn)
            self._submit(conn)

    # --- sending ---

    def _answered(self, conn: Connection, *, keep: bool) -> None:
        """Send the rest of the response. The next request starts only once all of it is sent."""
        conn.keep = keep
        self._forget(conn)
        self._write_on(conn)

    def _write_on(self, conn: Connection) -> None:
        try:
            conn.sock.flush()
        except OSError:
            self._drop(conn)
            return
        if conn.sock.behind:
            conn.until = conn.sock.since + conn.sock.taking_ms
            self._going[conn] = None
            self._poll(conn, selectors.EVENT_WRITE, self._write_on)
            return
        self._forget(conn)
        if not conn.keep:
            self._close_gently(conn)
        elif conn.buffered.begun:
            self._await(conn, ARRIVAL_MS)
            self._dispatch(conn)
        else:
            self._await(conn, self.cfg.keepalive * 1_000.0)
            self._poll(conn, selectors.EVENT_READ, self._receive)

    def _close_gently(self, conn: Connection) -> None:
        """Shut down the sending side, and read for a while: after an immediate close with unread
        bytes, the kernel would discard the response (RFC 9112, 9.6)."""
        try:
            conn.sock.shutdown(socket.SHUT_WR)
        except OSError:
            self._drop(conn)
            return
        conn.until = SYSTEM.now_ms() + CLOSING_MS
        self._going[conn] = None
        self._poll(conn, selectors.EVENT_READ, self._drain)

    def _drain(self, conn: Connection) -> None:
        try:
            data = conn.sock.recv(READ_BYTES)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        conn.drained += len(data)
        if not data or conn.drained > CLOSING_BYTES:
            self._drop(conn)

    # --- viewers ---

    def _news(self) -> None:
        """Schedule the delivery of new events. Any thread may call this."""
        if self.alive:
            self.method_queue.defer(self._show_all)

    def _show_all(self) -> None:
        for conn in tuple(self._viewers):
            self._safely(self._show, conn)

    def _show(self, conn: Connection) -> None:
        """Send new events to an event stream's client. Input from that client is discarded."""
        viewer = conn.viewer
        if viewer is None:
            return
        try:
            over = conn.show(viewer)
        except OSError:
            self._drop(conn)
            return
        if over:
            conn.end_viewer()
            self._answered(conn, keep=False)
        elif conn.sock.behind:
            self._poll(conn, selectors.EVENT_WRITE, self._show)
        else:
            self._poll(conn, selectors.EVENT_READ, self._drain)

    # --- connections ---

    def _poll(self, conn: Connection, events: int, then: Callable[[Connection], None]) -> None:
        """Call `then` when the socket is ready for `events`."""
        asked = (events, then)
        if conn.polled is None:
            self.poller.register(conn.sock, events, partial(self._ready, conn))
        elif conn.polled[0] != events:
            self.poller.modify(conn.sock, events, partial(self._ready, conn))
        conn.polled = asked

    def _ready(self, conn: Connection, _sock: Any) -> None:
        """Run the callback that `_poll` registered for the socket. Does nothing if an earlier event
        in the same loop iteration has removed the connection from the poller."""
        if conn.polled is not None:
            self._safely(conn.polled[1], conn)

    def _safely(self, what: Callable[[Connection], None], conn: Connection) -> None:
        """Call `what`, and close the connection if the call fails, for example for lack of memory
        or threads. If the socket stayed open, its unhandled event would keep waking the loop."""
        try:
            what(conn)
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("a connection could not be handled")
            self._drop(conn)

    def _forget(self, conn: Connection) -> None:
        """Remove the connection from the per-state sets and from the poller."""
        for table in (self._coming, self._going, self._queued, self._viewers):
            table.pop(conn, None)
        if conn.polled is not None:
            conn.polled = None
            with contextlib.suppress(OSError, KeyError, ValueError):
                self.poller.unregister(conn.sock)

    def _drop(self, conn: Connection) -> None:
        self._forget(conn)
        self.nr_conns -= 1
        conn.close()

    def murder_keepalived(self, force: bool = False) -> None:  # noqa: FBT001, FBT002 (the base's)
        """Close timed-out connections. gunicorn calls this in each iteration, but the check runs
        only every `LOOK_MS`."""
        now = SYSTEM.now_ms()
        if now - self._looked < LOOK_MS and not force:
            return
        self._looked = now
        if not self.alive and not self._stop_by:
            self._stop_by = now + STOPPING_MS
        for conn in tuple(self._queued):
            if conn.request is not None and conn.request.expire(now):
                self._refuse(conn, "long-wait")
        for conn in (*self._coming, *self._going):
            idle = not conn.buffered.begun and conn in self._coming
            if force or now > conn.until or (idle and 0 < self._stop_by < now):
                self._give_up(conn, idle=idle or force)
        for conn in tuple(self._viewers):
            if force or conn.sock.late(now):
                self._give_up(conn, idle=force)
            else:
                self._safely(self._show, conn)

    def _give_up(self, conn: Connection, *, idle: bool) -> None:
        if not idle and conn.sock.behind:
            REQUEST_LOAD.refuse("slow-reader")
            _log.info("client did not read the response", extra=logs.fields(of=str(conn.client)))
        elif not idle and conn in self._coming:
            REQUEST_LOAD.refuse("slow-request")
            _log.info("a request took too long", extra=logs.fields(of=str(conn.client)))
        self._drop(conn)


class FrontendWorker(EmporiumWorker):
    """The frontend's worker, which keeps serving for `DRAIN_MS` after SIGTERM."""

    drain_ms = DRAIN_MS
