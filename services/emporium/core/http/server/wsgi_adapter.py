"""Runs a WSGI application in request threads, for the event loop.

A thread gets a complete request and returns a complete response, so a slow client never holds a
thread. Unlike general-purpose adapters, this one also frees the thread of a request that has to
wait under the concurrency limit, and restarts the request later (`overload/request_queue.py`).
"""

import io
import operator
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final

from emporium.core.http.overload.request_queue import Line, Queued, QueuedRequest, serving
from emporium.core.http.server.malformed import RequestRefused
from emporium.core.http.server.request_threads import RequestThreads
from emporium.core.http.web.replies import Reply
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.coroutines import Wakeup
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.request_load import REQUEST_LOAD

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIApplication, WSGIEnvironment

MAX_KNOWN_TARGETS: Final = 256
_log = logs.logger("worker")


@dataclass(slots=True)
class _Job:
    environ: WSGIEnvironment
    request: QueuedRequest
    submitted_ms: float
    done: Wakeup = field(default_factory=Wakeup)
    outcome: Reply | Exception | None = None  # None if the request was queued


class WsgiAdapter:
    """Lets the event loop call a WSGI application, which runs in a thread pool."""

    def __init__(self, app: WSGIApplication, threads: int, queue_timeout_ms: float) -> None:
        """Start the request threads. Raises RuntimeError if they cannot be started."""
        self._app, self._queue_timeout_ms = app, queue_timeout_ms
        self._threads = RequestThreads(threads, operator.call)
        self._lines: dict[tuple[str, str], Line] = {}  # the queue last used, by method and URI

    async def respond(self, environ: WSGIEnvironment) -> Reply:
        """Run the application in a thread, and return its response. Raises RequestRefused under
        overload, and whatever the application raises."""
        granted = Wakeup()
        request, target = (
            QueuedRequest(granted.set),
            (environ["REQUEST_METHOD"], environ["RAW_URI"]),
        )
        try:
            # If this method and URI had to queue before, join that queue without using a thread.
            line = self._lines.get(target)
            reason = None if line is None else line.join(request)
            if reason is None:
                if reply := await self._attempt(environ, request):
                    return reply
                line = self._remember(target, request)
            if not reason:
                reason = "" if await request.await_permit(granted) else "long-wait"
            if not reason and (reply := await self._attempt(environ, request, restart=True)):
                return reply
        finally:
            request.end()
        REQUEST_LOAD.refuse(reason or "no-permit")
        wait_ms = 0.0 if line is None else line.wait_ms
        raise RequestRefused(HTTPStatus.SERVICE_UNAVAILABLE, "the request queue is full", wait_ms)

    def _remember(self, target: tuple[str, str], request: QueuedRequest) -> Line | None:
        if request.line is not None:
            if len(self._lines) >= MAX_KNOWN_TARGETS:
                self._lines.clear()
            self._lines[target] = request.line
        return request.line

    async def _attempt(
        self, environ: WSGIEnvironment, request: QueuedRequest, *, restart: bool = False
    ) -> Reply | None:
        environ = dict(environ)
        if restart:
            environ["wsgi.input"] = io.BytesIO(environ["wsgi.input"].getvalue())
        job = _Job(environ, request, SYSTEM.now_ms())
        REQUEST_LOAD.handed_over()
        self._threads.submit(partial(self._work, job))
        await job.done.wait()
        if isinstance(job.outcome, Exception):
            raise job.outcome
        return job.outcome

    def _work(self, job: _Job) -> None:
        REQUEST_LOAD.begun()
        try:
            if SYSTEM.now_ms() - job.submitted_ms > self._queue_timeout_ms:
                REQUEST_LOAD.refuse("no-thread")
                detail = "the request timed out in the queue"
                job.outcome = RequestRefused(HTTPStatus.SERVICE_UNAVAILABLE, detail)
            else:
                with serving(job.request):
                    job.outcome = self._call(job.environ)
        except Queued:
            job.outcome = None
        except Exception as error:  # noqa: BLE001 (raised again on the loop)
            job.outcome = error
        except BaseException as error:  # noqa: BLE001 (must not end the thread or the loop)
            job.outcome = RuntimeError(f"the application raised {error!r}")
            job.outcome.__cause__ = error
        finally:
            job.done.set()

    def _call(self, environ: WSGIEnvironment) -> Reply:
        reply = Reply(HTTPStatus.INTERNAL_SERVER_ERROR, [], b"")
        parts: list[bytes] = []

        def start(status: str, headers: list[tuple[str, str]], *_: Any) -> Callable[[bytes], None]:
            reply.status, reply.headers = int(status[:3]), headers
            return parts.append

        body = self._app(environ, start)
        close = getattr(body, "close", None)
        try:
            parts.extend(body)
        except BaseException:
            if close is not None:
                close()
            raise
        # Close the body only after the response has been sent. Closing runs the route's
        # `call_on_close` callbacks, and the fault route uses one to kill this process.
        if close is not None:
            reply.sent = partial(self._threads.submit, partial(_close, close))
        reply.body = b"".join(parts)
        return reply


def _close(close: Callable[[], object]) -> None:
    try:
        close()
    except Exception:  # noqa: BLE001 (logged)
        _log.exception("closing a response failed")
