"""Serves the requests of every role: routes on the event loop first, then Flask in threads."""

import asyncio
import contextvars
import math
from collections.abc import Callable
from email.utils import formatdate
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

from emporium.core.contracts.messages.failures import RETRY_AFTER_MS
from emporium.core.contracts.rules.limits import MAX_STALL_MS
from emporium.core.http.overload.admission import Admission
from emporium.core.http.overload.lanes import Lane
from emporium.core.http.overload.passes import IN_PASSES, MIN_ORDERS, next_pass
from emporium.core.http.overload.request_queue import HELD_PERMIT, Line, QueuedRequest
from emporium.core.http.server.connection import STREAM_BUFFER_BYTES, ClientConnection
from emporium.core.http.server.connection_table import ConnectionTable
from emporium.core.http.server.input_budget import InputBudget
from emporium.core.http.server.long_bodies import REST, LongBodies
from emporium.core.http.server.malformed import RequestRefused, problem_parts
from emporium.core.http.server.request_limits import SMALL_BODY_BYTES
from emporium.core.http.server.wsgi_adapter import WsgiAdapter
from emporium.core.http.web.documents import ERROR_FORM
from emporium.core.http.web.feeds import Viewer
from emporium.core.http.web.loop_routes import LOOP_ROUTES, LoopRoutes
from emporium.core.http.web.replies import Reply
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.coroutines import Wakeup
from emporium.core.ops.errors import Overloaded
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.request_load import REQUEST_LOAD

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIApplication, WSGIEnvironment

VIEWER_CHECK_MS: Final = 1_000.0
LARGE_BODY_BYTES: Final = SMALL_BODY_BYTES
BYTES_PER_COST: Final = 256
"""The number of body bytes that count as one unit of cost in a `Lane`, which limits the work per
iteration of the loop. Parsing them takes about as long as serving a small request."""
PROMPT_REJECTIONS: Final = 20
"""How many responses with `Retry-After` are sent immediately in each second. Further responses are
delayed, so that clients that ignore the header cannot retry in a tight loop."""
_REJECTION_COST: Final = 4
"""The cost of sending a rejection in its `Lane`, where a small request costs 1. The higher cost
spreads rejections over more iterations of the loop, because thousands of requests can time out
together, and each may be retried immediately."""
_INVALID: Final = range(400, 406)
_RETRYABLE: Final = 429  # the lowest status that may have `Retry-After`

_log = logs.logger("worker")

_Request = tuple[ClientConnection, float]  # the request's connection and arrival time in ms


class Responder:
    """Produces the response to a request, on the event loop or else in a request thread."""

    # Streams large responses. `Dispatcher` sets it; while it is None, every body is buffered.
    long_bodies: LongBodies | None = None

    def __init__(self, app: WSGIApplication, threads: int, queue_timeout_ms: float) -> None:
        """Start the request threads. Raises RuntimeError if they cannot be started."""
        extensions = getattr(app, "extensions", {})
        self.queue_timeout_ms = queue_timeout_ms
        self.routes: LoopRoutes | None = extensions.get(LOOP_ROUTES)
        self._error_form = extensions.get(ERROR_FORM)
        self._adapter = WsgiAdapter(app, threads, queue_timeout_ms)

    async def respond(self, environ: WSGIEnvironment) -> Reply:
        """Run the request's route, and return its response. Raises RequestRefused under overload,
        and whatever the application raises."""
        reply = (self.routes and await self.routes.respond(environ)) or await self._flask(environ)
        if reply.more and self.long_bodies and self.long_bodies.full:
            REQUEST_LOAD.refuse("queue-full")
            raise RequestRefused(503, "too many large responses are in progress; set a limit")
        return reply

    async def _flask(self, environ: WSGIEnvironment) -> Reply:
        if self.long_bodies:
            environ[REST] = []
        reply = await self._adapter.respond(environ)
        if self.long_bodies and environ[REST] and reply.status == HTTPStatus.OK:
            reply.more = partial(self.long_bodies.next_chunk, *environ[REST])
        # `Content-Length` is computed from the body when it is sent. A HEAD response has no body,
        # so it keeps Flask's header, which has the length of the GET response.
        if environ["REQUEST_METHOD"] != "HEAD":
            reply.headers = [each for each in reply.headers if each[0].lower() != "content-length"]
        return reply

    def problem(self, path: str, refused: RequestRefused) -> Reply:
        """The error response to a request that no route has handled, in the edition's format."""
        options: dict[str, Any] = {"retry_after_ms": refused.retry_after_ms}
        if self._error_form is not None:
            options["form"] = partial(self._error_form, path)
        definite = refused.status != HTTPStatus.INTERNAL_SERVER_ERROR
        return Reply(*problem_parts(refused.status, refused.detail, definite=definite, **options))


class Dispatcher:
    """Schedules the requests of all connections on one event loop. The `on_stall` callbacks run
    after the process was suspended (see `_notice_stall`), and must discard the connections that
    wait to be accepted."""

    def __init__(
        self,
        responder: Responder,
        loop: asyncio.AbstractEventLoop,
        table: ConnectionTable,
        max_body_bytes: int,
        clock: Clock = SYSTEM,
    ) -> None:
        self.loop, self.table, self.max_body_bytes = loop, table, max_body_bytes
        self.problem: Callable[[str, RequestRefused], Reply] = responder.problem
        self.budget = InputBudget(clock)
        self.date = ""  # the cached `Date` header line
        self.stalls = 0
        self.orders = 0  # the requests that are queued in `_admissions`, or admitted and running
        self.on_stall: list[Callable[[], object]] = []
        self._responder, self._clock = responder, clock
        self._writes, self._large, self._others = (Lane(loop, self._start) for _ in range(3))
        self._admissions: dict[Line, Admission[_Request]] = {}
        self._rejections = Lane(loop, _send)
        self._long_bodies = responder.long_bodies = LongBodies()
        self._ticked = math.inf
        self._prompt, self._prompt_until = 0, -math.inf
        self._viewers: dict[Viewer, Wakeup] = {}

    def tick(self) -> None:
        """Detect stalls, refresh `date` and expire connections. Call this at least once a
        second."""
        self._notice_stall(now := self._clock.now_ms())
        self._ticked = now
        self.date = f"Date: {formatdate(self._clock.stamp_ms() / 1000, usegmt=True)}"
        self.table.expire()

    def _notice_stall(self, now: float) -> None:
        """Detect that the process was suspended, so that requests sent before then are not served.

        Such a request may have waited in the kernel for any length of time. Meanwhile, the store
        may have rejected a retry with the same idempotency key, and later forgotten that key.
        Serving the request could then place an order that the client saw rejected (PROTOCOL 3.3).
        """
        if now - self._ticked > MAX_STALL_MS:
            self._ticked = now
            self.stalls += 1
            for discard in self.on_stall:
                discard()

    def submit(self, connection: ClientConnection, body_bytes: int) -> None:
        """Serve the connection's complete request."""
        request = (connection, self._clock.now_ms())
        routes, environ = self._responder.routes, connection.environ
        if body_bytes > LARGE_BODY_BYTES:
            self._large.add(request, body_bytes // BYTES_PER_COST)
        elif connection.status in _INVALID:
            self._others.add(request, 1)
        elif routes and (line := routes.line_for(environ)):
            if line not in self._admissions:
                reject = partial(self._reject, routes)
                self._admissions[line] = Admission(self.loop, line, self._start_admitted, reject)
            self.orders += 1
            self._admissions[line].add(request)
        elif environ["REQUEST_METHOD"] == "POST":
            self._writes.add(request, 1)
        else:
            self._others.add(request, 1)

    def _start_admitted(self, request: _Request, permit: QueuedRequest) -> None:
        self._start(request, 1, permit)

    def _start(self, request: _Request, cost: int, permit: QueuedRequest | None = None) -> int:
        connection, arrived = request
        self._notice_stall(now := self._clock.now_ms())
        late = permit is None and now - arrived > self._responder.queue_timeout_ms
        if connection.stalls != self.stalls:
            connection.close_after_response()
            late = True
        serving = self._serve(connection, arrived, permit, late=late)
        asyncio.Task(serving, loop=self.loop, context=contextvars.Context(), eager_start=True)
        return 1 if late else cost

    async def _serve(
        self,
        connection: ClientConnection,
        arrived: float,
        permit: QueuedRequest | None,
        *,
        late: bool,
    ) -> None:
        environ, connection.status = connection.environ, 0
        if permit is not None:
            HELD_PERMIT.set(permit)
            IN_PASSES.set(self.orders >= MIN_ORDERS)
        try:
            try:
                reply = self._too_late(environ) if late else await self._responder.respond(environ)
            except RequestRefused as refused:
                reply = self.problem(environ["PATH_INFO"], refused)
            finally:
                if permit is not None:
                    self.orders -= 1
                    permit.end()
            await next_pass()
            if reply.status >= _RETRYABLE and (delay_ms := self._delay_ms(reply, arrived)):
                await Wakeup().wait(delay_ms)
            if reply.viewer is not None:
                await self._stream(connection, reply, reply.viewer)
            elif reply.more is not None:
                await self._long_bodies.send(connection, reply, reply.more)
            else:
                connection.respond(reply)
            if reply.sent is not None:
                reply.sent()
        except asyncio.CancelledError:  # the worker quits
            connection.abort()
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("a request failed outside of the application")
            connection.close_after_response()
            if not connection.status:  # nothing has been sent
                connection.respond(self.problem(environ["PATH_INFO"], RequestRefused(500, "")))
        connection.on_response_complete()

    def _reject(self, routes: LoopRoutes, requests: list[_Request], error: Overloaded) -> None:
        self.orders -= len(requests)
        environs = [(connection.environ, arrived) for connection, arrived in requests]
        replies = contextvars.Context().run(routes.rejections, environs, error)
        now, timeout_ms = self._clock.now_ms(), routes.limits.request_timeout_ms
        longest_ms = min(2 * self._responder.queue_timeout_ms, timeout_ms)
        for (connection, arrived), reply in zip(requests, replies, strict=True):
            delay_ms = self._delay_ms(reply, arrived)
            if arrived < connection.retry_at:  # this client ignores `Retry-After`, so slow it down
                delay_ms = max(delay_ms, arrived + longest_ms - now)
            connection.retry_at = now + delay_ms + RETRY_AFTER_MS
            self.loop.call_later(
                delay_ms / 1000, self._rejections.add, (connection, reply), _REJECTION_COST
            )

    def _too_late(self, environ: WSGIEnvironment) -> Reply:
        REQUEST_LOAD.refuse("long-wait")
        refused = RequestRefused(503, "the request timed out in the queue")
        return self.problem(environ["PATH_INFO"], refused)

    def _delay_ms(self, reply: Reply, arrived: float) -> float:
        """How long to delay a response that has `Retry-After` (see `PROMPT_REJECTIONS`)."""
        now = self._clock.now_ms()
        wait_ms = arrived + RETRY_AFTER_MS - now
        if wait_ms <= 0 or not any(name == "Retry-After" for name, _ in reply.headers):
            return 0.0
        if now >= self._prompt_until:
            self._prompt, self._prompt_until = 0, now + 1000
        self._prompt += 1
        return wait_ms if self._prompt > PROMPT_REJECTIONS else 0.0

    async def _stream(self, connection: ClientConnection, reply: Reply, viewer: Viewer) -> None:
        """Send server-sent events until the stream ends. A slow client skips intermediate snapshots
        of the cluster's state, because new events are collected only after the previous events have
        been sent."""
        viewer.feed.on_news(self._wake_viewers)
        connection.set_send_buffer(STREAM_BUFFER_BYTES)
        connection.on_interrupt(self._wake_viewers)
        connection.close_after_response()
        events, over = reply.body, False
        try:
            connection.respond(reply, stream=True)
            while True:
                if events:
                    connection.write_chunk(events)
                await connection.drain()
                if over or connection.interrupted:
                    break
                self._viewers[viewer] = wakeup = Wakeup()
                over, events = viewer.over, viewer.new_events()
                if not (over or events):
                    await wakeup.wait(VIEWER_CHECK_MS)
        finally:
            self._viewers.pop(viewer, None)
            viewer.leave()
        connection.write_chunk(b"")

    def _wake_viewers(self) -> None:
        for wakeup in tuple(self._viewers.values()):
            wakeup.set()


def _send(response: tuple[ClientConnection, Reply], cost: int) -> int:
    connection, reply = response
    connection.respond(reply)
    connection.on_response_complete()
    return cost
