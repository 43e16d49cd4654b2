"""The ASGI application of every role: routes on the event loop first, then Flask in threads."""

from __future__ import annotations

import asyncio
import io
import sys
from collections.abc import Awaitable, Callable
from functools import lru_cache, partial
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import unquote_to_bytes

from emporium.http.documents import ERROR_FORM
from emporium.http.feeds import Viewer
from emporium.http.long_polls import ON_INTERRUPT
from emporium.http.loop_routes import LOOP_ROUTES, LoopRoutes
from emporium.http.malformed import RequestRefused, problem_parts
from emporium.http.protocol import CONNECTION, GuardedProtocol
from emporium.http.replies import Reply
from emporium.http.wsgi_adapter import WsgiAdapter
from emporium.ops.coroutines import Wakeup
from emporium.ops.telemetry import logs

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIApplication, WSGIEnvironment

Message = dict[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

VIEWER_CHECK_MS: Final = 1_000.0
_WITHOUT_BODY: Final = (HTTPStatus.NO_CONTENT, HTTPStatus.NOT_MODIFIED)
_CONSTANTS: Final = {
    "SCRIPT_NAME": "",
    "wsgi.version": (1, 0),
    "wsgi.url_scheme": "http",
    "wsgi.errors": sys.stderr,
    "wsgi.input_terminated": True,
    "wsgi.multithread": True,
    "wsgi.multiprocess": False,
    "wsgi.run_once": False,
}
_log = logs.logger("worker")


class Application:
    """Serves a WSGI application over `GuardedProtocol`."""

    def __init__(self, app: WSGIApplication, threads: int, queue_timeout_ms: float) -> None:
        """Raises RuntimeError if the threads cannot be started."""
        extensions = getattr(app, "extensions", {})
        self._routes: LoopRoutes | None = extensions.get(LOOP_ROUTES)
        self._error_form = extensions.get(ERROR_FORM)
        self._adapter = WsgiAdapter(app, threads, queue_timeout_ms)
        self._viewers: dict[Viewer, Wakeup] = {}

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        """Serve one request."""
        try:
            message = await receive()
            if message.get("more_body"):
                message = await _whole_request(message, receive)
            if message["type"] == "http.request":
                await self._serve(scope, message["body"], send)
        except asyncio.CancelledError:  # the worker quits; uvicorn would send a plain-text 500
            scope[CONNECTION].abort()

    async def _serve(self, scope: Message, body: bytes, send: Send) -> None:
        if body:
            scope[CONNECTION].hold_body()
        environ = environ_of(scope, body)
        try:
            reply = self._routes and await self._routes.respond(environ)
            reply = reply or await self._call_wsgi(environ)
        except RequestRefused as refused:
            reply = self.problem(scope["path"], refused)
        except Exception:  # noqa: BLE001 (logged)
            _log.exception("a request failed outside of the application")
            reply = self.problem(
                scope["path"], RequestRefused(HTTPStatus.INTERNAL_SERVER_ERROR, "")
            )
            reply.headers.append(("Connection", "close"))
        headers = [(name.encode(), value.encode("latin-1")) for name, value in reply.headers]
        if reply.viewer is None and scope["method"] != "HEAD" and reply.status not in _WITHOUT_BODY:
            headers.append((b"content-length", b"%d" % len(reply.body)))
        await send({"type": "http.response.start", "status": reply.status, "headers": headers})
        if reply.viewer is None:
            await send({"type": "http.response.body", "body": reply.body})
            if reply.sent is not None:
                reply.sent()
        else:
            await self._stream(reply.body, reply.viewer, scope[CONNECTION], send)

    def problem(self, path: str, refused: RequestRefused) -> Reply:
        """The response to a request that no route has answered, in the edition's form."""
        options: dict[str, Any] = {"retry_after_ms": refused.retry_after_ms}
        if self._error_form is not None:
            options["form"] = partial(self._error_form, path)
        definite = refused.status != HTTPStatus.INTERNAL_SERVER_ERROR
        return Reply(*problem_parts(refused.status, refused.detail, definite=definite, **options))

    async def _call_wsgi(self, environ: WSGIEnvironment) -> Reply:
        reply = await self._adapter.respond(environ)
        if environ["REQUEST_METHOD"] != "HEAD":  # otherwise the length is that of the GET
            reply.headers = [each for each in reply.headers if each[0].lower() != "content-length"]
        return reply

    async def _stream(
        self, events: bytes, viewer: Viewer, connection: GuardedProtocol, send: Send
    ) -> None:
        """Send events until the stream is over. A slow client skips intermediate states, because
        new events are collected only after it has taken the previous events."""
        viewer.feed.on_news(self._wake_viewers)
        connection.client_transport.shrink_buffer()
        connection.on_interrupt(self._wake_viewers)
        over = False
        try:
            while True:
                await send({"type": "http.response.body", "body": events, "more_body": True})
                await connection.flow.drain()
                if over or connection.interrupted:
                    break
                self._viewers[viewer] = wakeup = Wakeup()
                over, events = viewer.over, viewer.new_events()
                if not (over or events):
                    await wakeup.wait(VIEWER_CHECK_MS)
        finally:
            self._viewers.pop(viewer, None)
            viewer.leave()
        connection.close_after_response()
        await send({"type": "http.response.body"})

    def _wake_viewers(self) -> None:
        for wakeup in tuple(self._viewers.values()):
            wakeup.set()


async def _whole_request(message: Message, receive: Receive) -> Message:
    """The last message of a request, with all of its body, or the message of a disconnect."""
    body = bytearray()
    while message.get("more_body"):
        body += message["body"]
        message = await receive()
    return message | {"body": bytes(body + message.get("body", b""))}


def environ_of(scope: Message, body: bytes) -> WSGIEnvironment:
    """The WSGI environment of a request. No header changes its address or path."""
    raw_path, query = scope["raw_path"], scope["query_string"].decode("latin-1")
    path = raw_path.decode("latin-1")
    server, client = scope["server"] or ("", 0), scope["client"] or ("", 0)
    environ: WSGIEnvironment = {
        **_CONSTANTS,
        "REQUEST_METHOD": scope["method"],
        "PATH_INFO": unquote_to_bytes(raw_path).decode("latin-1") if "%" in path else path,
        "QUERY_STRING": query,
        "RAW_URI": f"{path}?{query}" if query else path,
        "SERVER_NAME": server[0],
        "SERVER_PORT": str(server[1]),
        "SERVER_PROTOCOL": f"HTTP/{scope['http_version']}",
        "REMOTE_ADDR": client[0],
        "wsgi.input": io.BytesIO(body),
        ON_INTERRUPT: scope[CONNECTION].on_interrupt,
    }
    for name, value in scope["headers"]:
        if key := _environ_key(name):
            text = value.decode("latin-1")
            environ[key] = f"{environ[key]},{text}" if key in environ else text
    return environ


@lru_cache(256)
def _environ_key(name: bytes) -> str:
    """Empty for a name with an underscore, which could pass for another header."""
    if b"_" in name:
        return ""
    key = name.decode("latin-1").upper().replace("-", "_")
    return key if key in ("CONTENT_TYPE", "CONTENT_LENGTH") else f"HTTP_{key}"
