"""Streams responses that are too large to keep in memory.

The route returns the first chunk, so an early error still gets its status code. Each further chunk
is produced after the previous chunk has been sent. A route on the event loop supplies them through
`Reply.more`. For Flask's routes, one thread produces the chunks of all responses, so a slow client
holds no thread.
"""

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Final

from flask import request

from emporium.core.http.server import messages
from emporium.core.http.server.connection import ClientConnection
from emporium.core.http.web.replies import Reply
from emporium.core.ops.errors import EmporiumError
from emporium.core.ops.telemetry import logs

MAX_BODIES: Final = 32
REST: Final = "emporium.rest_of_body"
"""The WSGI environment key of a list to which a route may add an iterator of chunks."""
_log = logs.logger("worker")


def long_body(first: bytes, rest: Iterator[bytes]) -> Iterator[bytes]:
    """Return a Flask response body that sends `first`, followed by the chunks of `rest`. `rest`
    runs outside of the request's context."""
    if REST not in request.environ or request.method == "HEAD":
        return itertools.chain([first], rest)
    request.environ[REST].append(rest)
    return iter([first])


class LongBodies:
    """Sends the streamed responses of one event loop, and counts those in progress."""

    def __init__(self) -> None:
        self._thread = ThreadPoolExecutor(1, "long-bodies")
        self._open = 0

    @property
    def full(self) -> bool:
        """Whether `MAX_BODIES` responses are being streamed, so that no further one may start."""
        return self._open >= MAX_BODIES

    async def next_chunk(self, rest: Iterator[bytes]) -> bytes | None:
        """`Reply.more` for the `rest` of a Flask route's body."""
        return await asyncio.get_running_loop().run_in_executor(self._thread, next, rest, None)

    async def send(
        self,
        connection: ClientConnection,
        reply: Reply,
        more: Callable[[], Awaitable[bytes | None]],
    ) -> None:
        """Stream a response. If `more` fails, the connection closes without the final chunk.
        HTTP/1.0 has no chunks, so there it is reset, even if this process dies."""
        piece: bytes | None
        piece, reply.body = reply.body, b""
        connection.reset_on_close(enabled=not messages.is_chunked(connection.environ))
        self._open += 1
        try:
            connection.respond(reply, stream=True)
            while piece is not None:
                if piece:
                    connection.write_chunk(piece)
                await connection.drain()
                if connection.closed:
                    return
                piece = await more()
            connection.write_chunk(b"")
            connection.reset_on_close(enabled=False)
        except EmporiumError as error:
            _log.warning("a response is incomplete", extra=logs.fields(error=error))
        finally:
            self._open -= 1
            if piece is not None:
                connection.abort()
