"""The ASGI protocol and application of release 0.2.0, implemented on the current HTTP server."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from emporium._core.http.server import messages
from emporium._core.http.server.connection import ClientConnection
from emporium._core.http.server.connection_table import ConnectionTable
from emporium._core.http.server.dispatcher import Dispatcher, Responder
from emporium._core.http.server.malformed import RequestRefused
from emporium._core.http.web.long_polls import ON_INTERRUPT
from emporium._core.http.web.replies import Reply

if TYPE_CHECKING:
    from _typeshed.wsgi import WSGIEnvironment

Message = dict[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]

CONNECTION: Final = "emporium.connection"
"""The key of the `GuardedProtocol` in an ASGI scope."""


class Application(Responder):
    """Serves a WSGI application over `GuardedProtocol`, also behind ASGI middleware."""

    async def __call__(self, scope: Message, receive: Receive, send: Send) -> None:
        """Serve one request."""
        reply = await self.respond(environ_of(scope, (await receive()).get("body", b"")))
        # ASGI messages cannot carry a reply's event stream (`viewer`) or its `sent` callback, so
        # the connection gets them directly, in a copy of the reply.
        scope[CONNECTION].reply = replace(reply)
        headers = [(name.encode(), value.encode("latin-1")) for name, value in reply.headers]
        await send({"type": "http.response.start", "status": reply.status, "headers": headers})
        await send({"type": "http.response.body", "body": reply.body})


def environ_of(scope: Message, body: bytes) -> WSGIEnvironment:
    """Build the WSGI environment of a request from its ASGI scope and body."""
    target = b"%b?%b" % (scope["raw_path"], scope["query_string"])
    environ = messages.environ(
        *(scope["method"], target, scope["http_version"], scope["headers"]),
        *(scope["server"], scope["client"]),
    )
    messages.add_body(environ, body)
    environ[ON_INTERRUPT] = scope[CONNECTION].on_interrupt
    return environ


class GuardedProtocol(ClientConnection):
    """A connection that serves the ASGI application in uvicorn's `config`. It buffers each response
    until the application has returned."""

    def __init__(
        self,
        table: ConnectionTable,
        max_body_bytes: int,
        problem: Callable[[str, RequestRefused], Reply],
        **uvicorn_arguments: Any,
    ) -> None:
        """`problem` builds the error response for a rejected request from its path and error."""
        self._app = uvicorn_arguments["config"].app
        loop = uvicorn_arguments.get("_loop") or asyncio.get_event_loop()
        responder = Responder.__new__(Responder)
        vars(responder).update(problem=problem, respond=self._call, queue_timeout_ms=float("inf"))
        responder.routes = None
        super().__init__(Dispatcher(responder, loop, table, max_body_bytes))

    def on_headers_complete(self) -> None:
        """Validate the request headers, and keep them for the ASGI scope."""
        self.headers = self._headers
        super().on_headers_complete()

    async def _call(self, environ: WSGIEnvironment) -> Reply:
        self.reply = Reply(500, [], b"")
        scope = {
            "type": "http",
            "asgi": {"version": "3.0", "spec_version": "2.3"},
            "http_version": environ["SERVER_PROTOCOL"].removeprefix("HTTP/"),
            "method": environ["REQUEST_METHOD"],
            "scheme": "http",
            "root_path": "",
            "path": environ["PATH_INFO"].encode("latin-1").decode(errors="replace"),
            "raw_path": environ["RAW_URI"].partition("?")[0].encode("latin-1"),
            "query_string": environ["QUERY_STRING"].encode("latin-1"),
            "headers": self.headers,
            "server": self._server,
            "client": self.client,
            CONNECTION: self,
        }
        received: asyncio.Queue[Message] = asyncio.Queue()
        received.put_nowait({"type": "http.request", "body": environ["wsgi.input"].getvalue()})
        self.on_interrupt(lambda: received.put_nowait({"type": "http.disconnect"}))
        await self._app(scope, received.get, self._send)
        return self.reply

    async def _send(self, message: Message) -> None:
        reply, is_head = self.reply, self.environ["REQUEST_METHOD"] == "HEAD"
        if message["type"] == "http.response.body":
            reply.body += message.get("body", b"")
            return
        reply.status, reply.body = message["status"], b""
        reply.headers = [
            (name.decode(), value.decode("latin-1"))
            for name, value in message.get("headers", ())
            if is_head or name.lower() != b"content-length"
        ]

    def shutdown(self) -> None:
        """Do nothing: `ConnectionTable.stop` ends connections."""

    def hold_body(self) -> None:
        """Do nothing: the current server always counts a request body as buffered input until the
        request ends."""
