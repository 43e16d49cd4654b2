"""The threaded gunicorn worker of release b93e8d8. Deprecated: roles use `AsgiWorker`.

gunicorn closes its listener first when it stops; a replica has to transfer its leadership while it
still answers, and a frontend stays open for a drain period, unready and answering, until the load
balancer knows (PROTOCOL 5.3). So SIGTERM here first shuts down gracefully in a thread, then starts
gunicorn's own stop.

The worker also keeps clients from holding threads. gunicorn takes a thread for a connection and
waits in it for the request, for the client to take the answer, and for the client's end. Here the
worker's one polling thread does all of that without waiting: it buffers a request, gives it to a
thread when it is complete, and sends the part of the answer that the client didn't take at once;
only then does the next request of the same connection begin. It also writes the answers to viewers
of events (`feeds.py`). Connections that take too long are closed.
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

from emporium.compat.malformed import parse_head, write_problem
from emporium.compat.request_buffer import BufferState
from emporium.compat.threaded_connections import READ_BYTES, Connection
from emporium.http._overload.request_queue import Line, Queued, QueuedRequest, serving
from emporium.http._process.parent_death import die_with_parent
from emporium.http._server.malformed import RequestRefused
from emporium.http._server.request_threads import RequestThreads
from emporium.http._web.documents import ERROR_FORM
from emporium.http._web.feeds import Follows
from emporium.ops import descriptors
from emporium.ops.clock import SYSTEM
from emporium.ops.errors import FatalError
from emporium.ops.lifecycle import PROCESS, leave_at_once
from emporium.ops.telemetry import logs
from emporium.ops.telemetry.request_load import REQUEST_LOAD

ARRIVAL_MS = 10_000.0
"""How long a request may take to arrive, from the connection or its first byte."""
STOPPING_MS = 2_000.0
"""How long a worker that stops waits for requests that its clients may be sending already."""
CLOSING_MS = 2_000.0
"""How long a closing connection is still read, so that its client gets the last answer."""
CLOSING_BYTES = 32 * 1024 * 1024
"""Many clients send all of an oversized batch before they read the 413."""
LOOK_MS = 250.0
"""Between two checks for connections that take too long."""
LONGEST_POLL_S = 0.25
MOST_KNOWN = 256
"""Request lines that are known to need a permit."""
_CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
DRAIN_MS = 3_000.0
"""How long a frontend stays open after SIGTERM (PROTOCOL 5.3)."""

_log = logs.logger("worker")


class EmporiumWorker(ThreadWorker):  # type: ignore[misc]
    """gunicorn's threaded worker with a graceful shutdown and time limits."""

    drain_ms: ClassVar[float] = 0.0

    def __init__(self, *arguments: Any, **named: Any) -> None:
        """Made by the master, before the fork."""
        super().__init__(*arguments, **named)
        self._shutdown_thread: threading.Thread | None = None
        self._longest_body = 0
        self._patience_ms = 0.0
        # Connections by state, each with an `until`, in the order in which they entered it.
        self._coming: dict[Connection, None] = {}  # receiving a request
        self._going: dict[Connection, None] = {}  # sending an answer, or closing
        self._queued: dict[Connection, None] = {}  # a whole request waits for a permit
        self._viewers: dict[Connection, None] = {}  # viewers of events; no `until`
        self._lines: dict[str, Line] = {}  # where requests waited, by their request line
        self._resting_until = 0.0  # no connection is accepted before (ms)
        self._looked = 0.0
        self._stop_by = 0.0

    def init_process(self) -> None:
        """In the new process: die with the master, then load the role and serve."""
        die_with_parent()
        self._longest_body = self.app.found.max_body_bytes
        self._patience_ms = self.app.found.patience_ms
        # As plain attributes: each request reads twenty settings, and gunicorn searches for each.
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
        """Start the threads that answer requests."""
        try:
            return RequestThreads(self.cfg.threads, self._work)
        except RuntimeError as error:
            leave_at_once(f"cannot start {self.cfg.threads} threads: {error}", FatalError.exit_code)

    # --- the graceful shutdown ---

    def handle_exit(self, sig: int, frame: Any) -> None:
        """SIGTERM: shut down gracefully while still answering; gunicorn's stop follows."""
        if self._shutdown_thread is None:
            self._shutdown_thread = threading.Thread(
                target=self._leave, args=(sig, frame), name="leave", daemon=True
            )
            try:
                self._shutdown_thread.start()
            except RuntimeError:  # the system has no thread: only gunicorn's own stop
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
        """End the connection that is least likely in use: the one that has been receiving a request
        for the longest; else one that is closing; else the one that hasn't taken its answer for the
        longest. False when all are in use."""
        closing = (conn for conn in self._going if not conn.sock.behind)
        conn = next(itertools.chain(self._coming, closing, self._going), None)
        if conn is not None:
            self._drop(conn)
        return conn is not None

    def _rest(self, error: OSError) -> None:
        """The system has no descriptor or no memory for a connection: accept none for a moment."""
        _log.warning("temporarily unable to accept connections", extra=logs.fields(error=error))
        self._resting_until = SYSTEM.now_ms() + descriptors.REST_MS
        self.set_accept_enabled(False)

    def set_accept_enabled(self, enabled: bool) -> None:  # noqa: FBT001 (the base's)
        """gunicorn calls this in each iteration of the loop."""
        super().set_accept_enabled(enabled and SYSTEM.now_ms() >= self._resting_until)

    def wait_for_and_dispatch_events(self, timeout: float) -> None:
        """One iteration of the loop. An error ends neither the loop nor the process; the remaining
        events are found again at once."""
        try:
            super().wait_for_and_dispatch_events(min(timeout, LONGEST_POLL_S))
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("an iteration of the loop failed")
        if self.alive and self.nr_conns >= self.worker_connections:  # nobody else is accepted
            self._make_room()

    def _await(self, conn: Connection, within_ms: float) -> None:
        """Expect a request, or more of it."""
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
        """Give a complete request to a thread; refuse one that can't become valid."""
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
        """Whether the request joins others that wait for a permit, or is refused because there are
        too many. No thread begins it for that: one like it has waited before."""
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
        """The request waits for a permit."""
        if request.line is not None:
            if len(self._lines) >= MOST_KNOWN:
                self._lines.clear()
            self._lines[conn.request_line] = request.line
        conn.until = request.until
        self._queued[conn] = None

    def _refuse(self, conn: Connection, reason: str) -> None:
        """Answer a request that has done nothing that there is too much to do. The connection
        stays: to make a new one would cost more than the answer."""
        REQUEST_LOAD.refuse(reason)
        close = conn.buffered.head is None or conn.buffered.head.should_close()
        line = self._lines.get(conn.request_line)  # a retry before its end would be refused, too
        how = {"close": close, "retry_after_ms": line.wait_ms if line is not None else 0.0}
        status = HTTPStatus.SERVICE_UNAVAILABLE
        self._write_problem(conn, status, "the request queue is full", **how)
        conn.buffered.next()
        self._answered(conn, keep=not close)

    # --- answering ---

    def _submit(self, conn: Connection) -> None:
        """A thread of the pool answers the request."""
        conn.handed_over = SYSTEM.now_ms()
        REQUEST_LOAD.handed_over()
        self.tpool.submit(conn)

    def _work(self, conn: Connection) -> None:
        """Answer one request, in a thread of the pool; the polling thread continues."""
        conn.sock.begin_answer()
        keep = self.handle(conn)
        keep = keep if conn.sock.end_answer() else False
        self.method_queue.defer(self._safely, partial(self._finish, keep), conn)

    def handle(self, conn: Any) -> Any:
        """One request, in a thread of the pool: whether the connection may be kept; None when the
        request waits for a permit."""
        REQUEST_LOAD.begun()
        if SYSTEM.now_ms() - conn.handed_over > self._patience_ms:
            REQUEST_LOAD.refuse("no-thread")
            self._write_problem(
                conn, HTTPStatus.SERVICE_UNAVAILABLE, "the request timed out in the queue"
            )
            return False
        request = conn.buffered.head
        request.body = io.BytesIO(conn.buffered.body)
        request._expected_100_continue = False  # noqa: SLF001 - the client was told, if it asked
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
        """Send an error, in the app's form where it has one."""
        form = getattr(self.wsgi, "extensions", {}).get(ERROR_FORM)
        if form is not None:
            how["form"] = partial(form, conn.buffered.path)
        write_problem(conn.sock, status, detail, **how)

    def _finish(self, keep: bool | None, conn: Connection) -> None:  # noqa: FBT001 (a result)
        """A thread has answered the request, or has left it until it has a permit."""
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
        """A queued request has its permit. If its thread isn't back yet, `_finish`
        continues."""
        if conn in self._queued and conn.request is request:
            self._forget(conn)
            self._submit(conn)

    # --- sending ---

    def _answered(self, conn: Connection, *, keep: bool) -> None:
        """Send the answer. The next request begins when the client has taken it."""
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
        """End the sending side, and read for a while: after an immediate close with unread bytes,
        the system would discard the answer (RFC 9112, 9.6)."""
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
        """There are new events; called in any thread."""
        if self.alive:
            self.method_queue.defer(self._show_all)

    def _show_all(self) -> None:
        for conn in tuple(self._viewers):
            self._safely(self._show, conn)

    def _show(self, conn: Connection) -> None:
        """Send a viewer its new events; bytes that it sends are ignored."""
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
        """Handle the socket's event, unless the connection was ended or changed its state in this
        very iteration."""
        if conn.polled is not None:
            self._safely(conn.polled[1], conn)

    def _safely(self, what: Callable[[Connection], None], conn: Connection) -> None:
        """A connection that can't be handled (no memory, no thread) is ended: its socket would
        wake the loop again and again."""
        try:
            what(conn)
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("a connection could not be handled")
            self._drop(conn)

    def _forget(self, conn: Connection) -> None:
        """Remove the connection from its state and from the poller."""
        for table in (self._coming, self._going, self._queued, self._viewers):
            table.pop(conn, None)
        if conn.polled is not None:
            conn.polled = None
            with contextlib.suppress(OSError, KeyError, ValueError):
                self.poller.unregister(conn.sock)

    def _drop(self, conn: Connection) -> None:
        """End the connection."""
        self._forget(conn)
        self.nr_conns -= 1
        conn.close()

    def murder_keepalived(self, force: bool = False) -> None:  # noqa: FBT001, FBT002 (the base's)
        """gunicorn calls this in each iteration: now and then, end the connections that take too
        long."""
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
    """A frontend stays open for a while after SIGTERM."""

    drain_ms = DRAIN_MS
