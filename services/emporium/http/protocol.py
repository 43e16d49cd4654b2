"""uvicorn's HTTP protocol, with the limits that it lacks.

A connection is in one state at a time, and serves one request at a time:

    IDLE ──► RECEIVING ──► SERVING ──► SENDING ──► IDLE or CLOSING

The parser gets no byte of the next request until the client has taken the previous response. That
bounds the memory of a pipelining client, and keeps a rejection behind the responses before it.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final, cast

import httptools
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol

from emporium.http.client_transport import ClientTransport
from emporium.http.connection_table import ConnectionTable, State
from emporium.http.malformed import RequestRefused, raw_response
from emporium.http.replies import Reply
from emporium.http.request_limits import RequestLimits
from emporium.ops.telemetry.request_load import REQUEST_LOAD

CONNECTION: Final = "emporium.connection"
"""The key of the `GuardedProtocol` in an ASGI scope."""
UNREAD_BYTES: Final = 16 * 1024
"""Reading pauses while this much input waits behind a request."""
DISCARDED_BYTES: Final = 32 * 1024 * 1024
"""Read from a closing connection. Many clients send a whole oversized body before they read."""
PIECES_PER_ITERATION: Final = 512
"""Parsed before other connections run. A body of one-byte chunks has millions of pieces."""
_ORIGIN: Final = re.compile(rb"\Ahttps?://[^/?#]*/?", re.IGNORECASE)


class GuardedProtocol(HttpToolsProtocol):
    """One client connection."""

    url: bytes

    def __init__(
        self,
        table: ConnectionTable,
        max_body_bytes: int,
        problem: Callable[[str, RequestRefused], Reply],
        **uvicorn_arguments: Any,
    ) -> None:
        """`problem` makes the response to a rejected request for a path."""
        super().__init__(**uvicorn_arguments)
        self.interrupted = False  # the client has left, or has sent another request
        self._table, self._problem = table, problem
        self._limits = RequestLimits(max_body_bytes)
        self._unread = bytearray()
        self._receiving = True
        self._responded = False  # the response is complete, but the client has not taken it
        self._upgrade = self._eof = self._reading_paused = False
        self._yielded = False  # parsing continues in the next iteration of the loop
        self._discarded = 0
        self._on_interrupt: Callable[[], object] | None = None

    # --- the connection ---

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        """Wait for the first request."""
        self._raw = transport
        self.client_transport = ClientTransport(transport, self._linger)
        super().connection_made(self.client_transport)
        self._table.add(self)

    def connection_lost(self, exc: Exception | None) -> None:
        """Free the connection's buffers. A request that has arrived still runs to its end."""
        self._table.remove(self)
        self._receiving = False
        self._unread.clear()
        self._limits.reset()
        self._interrupt()
        super().connection_lost(exc)

    def eof_received(self) -> bool:  # type: ignore[override]
        """Stay open to respond to a client that has only closed its sending side."""
        self._eof = True
        self._interrupt()
        pending = not self._receiving or bool(self._unread)
        return pending and not self.client_transport.is_closing()

    def abort(self) -> None:
        """Close at once."""
        if self.cycle is not None:
            self.cycle.disconnected = True
        self._raw.abort()

    def shutdown(self) -> None:
        """Do nothing: `ConnectionTable.stop` ends connections."""

    def close_after_response(self) -> None:
        """Do not keep the connection alive."""
        if self.cycle is not None:
            self.cycle.keep_alive = False

    def hold_body(self) -> None:
        """Count the request's body as buffered until the current task ends, even after a reset."""
        self._limits.transfer_budget()

    def on_interrupt(self, callback: Callable[[], object]) -> None:
        """Call `callback` if the connection is `interrupted` during the current request."""
        self._on_interrupt = callback
        if self.interrupted:
            self._interrupt()

    def _interrupt(self) -> None:
        self.interrupted = True
        callback, self._on_interrupt = self._on_interrupt, None
        if callback is not None:
            callback()

    def _linger(self) -> None:
        """Close the sending side, and keep reading for a while. Closing with unread input would
        discard the response (RFC 9112, 9.6)."""
        self._receiving = False
        self._unread.clear()
        self._limits.reset()
        if not self.flow.write_paused:
            self._table.move(self, State.CLOSING)
        if self._eof:
            self._raw.close()
        else:
            self._raw.write_eof()
            self._pause_reading(pause=False)

    def _pause_reading(self, *, pause: bool) -> None:
        if pause != self._reading_paused and not self._raw.is_closing():
            self._reading_paused = pause
            (self._raw.pause_reading if pause else self._raw.resume_reading)()

    # --- receiving ---

    def data_received(self, data: bytes) -> None:
        """Parse the data, or keep it for later."""
        if self.client_transport.is_closing():
            self._discarded += len(data)
            if self._discarded > DISCARDED_BYTES:
                self.abort()
            return
        self._unread += data
        if not self._yielded:
            self._parse()

    def _parse(self) -> None:
        begun, pieces = self._limits.received, 0
        try:
            while self._unread and self._receiving and pieces < PIECES_PER_ITERATION:
                pieces += 1
                self._feed(self._limits.next_piece(self._unread))
        except RequestRefused as refused:
            self._reject(refused)
        self._yielded = self._receiving and bool(self._unread)
        if self._yielded:
            self.loop.call_soon(self._parse)
        elif self._unread:
            self._interrupt()
        elif self._receiving and self._eof:
            self.client_transport.close()
        if self._receiving and self._limits.received and not begun:
            self._table.move(self, State.RECEIVING)
        self._pause_reading(pause=len(self._unread) > UNREAD_BYTES)

    def _feed(self, piece: bytes) -> None:
        try:
            self.parser.feed_data(piece)
        except httptools.HttpParserUpgrade:
            pass  # handled below: in here, this exception would replace a callback's `__context__`
        except httptools.HttpParserError as error:
            if isinstance(error.__context__, RequestRefused):
                raise error.__context__ from None
            invalid_target = isinstance(error, httptools.HttpParserCallbackError)
            raise RequestRefused(400, "invalid request target" if invalid_target else str(error))  # noqa: B904
        if self._upgrade:
            self._ignore_upgrade()

    def _ignore_upgrade(self) -> None:
        """Parse the headers again without `Upgrade`, for which httptools would skip the body.
        Java's HTTP client asks for h2c in every request."""
        method, version = self.parser.get_method(), self.parser.get_http_version().encode()
        if method == b"CONNECT":
            raise RequestRefused(400, "CONNECT is not supported")
        lines = [b"%b: %b\r\n" % each for each in self.headers if each[0] != b"upgrade"]
        self.parser, self._upgrade = httptools.HttpRequestParser(self), False
        self._feed(b"%b %b HTTP/%b\r\n%b\r\n" % (method, self.url, version, b"".join(lines)))

    def on_headers_complete(self) -> None:
        """Check the headers, and start the application."""
        self._upgrade = self.parser.should_upgrade()
        if self._upgrade:
            return
        method, version = self.parser.get_method().decode(), self.parser.get_http_version()
        if not self.url.startswith(b"/"):
            self.url = _origin_form(self.url)
        path = self.url.partition(b"?")[0].decode("latin-1")
        self._limits.headers_complete(method, path, version, self.headers)
        self.expect_100_continue &= version == "1.1"
        self.client_transport.begin_response(chunks_allowed=version == "1.1")
        cast("dict[str, Any]", self.scope)[CONNECTION] = self
        super().on_headers_complete()
        self.headers = []  # trailers must not become headers

    def on_chunk_header(self) -> None:
        """Check the chunk's size before its data arrives."""
        self._limits.chunk_begins()

    def on_message_complete(self) -> None:
        """Stop parsing until the request is answered."""
        if not self._upgrade:
            self._receiving = False
            self._table.move(self, State.SERVING)
            super().on_message_complete()

    def _reject(self, refused: RequestRefused) -> None:
        too_large = refused.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE
        REQUEST_LOAD.refuse("too-large" if too_large else "malformed")
        target = _origin_form(b"".join(self._limits.start.split(maxsplit=2)[1:2]))
        reply = self._problem(target.partition(b"?")[0].decode("latin-1"), refused)
        self.client_transport.send(raw_response(reply.status, reply.headers, reply.body))
        if self.cycle is not None:  # frees a partial body
            self.cycle.disconnected = True
            self.cycle.message_event.set()
        self.client_transport.close()

    # --- sending ---

    def on_response_complete(self) -> None:
        """Go on with the next request, once the client has taken this response."""
        self.client_transport.end_response()
        self._responded = self.flow.write_paused
        if self._responded or self.client_transport.is_closing():
            return
        self._limits.reset()
        self._receiving, self.interrupted, self._on_interrupt = True, self._eof, None
        self._table.move(self, State.IDLE)
        if self._unread or self._eof:
            self._parse()

    def pause_writing(self) -> None:
        """The client is behind."""
        super().pause_writing()
        self._table.behind(self, self._raw.get_write_buffer_size())

    def resume_writing(self) -> None:
        """The client has taken everything."""
        super().resume_writing()
        if self.client_transport.is_closing():
            self._table.move(self, State.CLOSING)
        elif self._responded:
            self.on_response_complete()
        else:
            self._table.move(self, State.RECEIVING if self._receiving else State.SERVING)


def _origin_form(target: bytes) -> bytes:
    """The request target without its scheme and authority."""
    return _ORIGIN.sub(b"/", target)
