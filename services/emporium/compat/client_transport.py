"""The transport that release 0.2.0 put between uvicorn and a client."""

from __future__ import annotations

import asyncio
import contextlib
import socket
from collections.abc import Callable
from functools import lru_cache
from typing import Any, Final

from emporium._core.http.server.connection import SEND_BUFFER_BYTES, STREAM_BUFFER_BYTES

_CONTINUE: Final = b"HTTP/1.1 100 "
_CHUNKED: Final = b"\r\ntransfer-encoding: chunked"
_SPELLINGS: Final = {b"etag": b"ETag", b"www-authenticate": b"WWW-Authenticate"}


class ClientTransport(asyncio.Transport):
    """Adjusts uvicorn's output:

    - Headers and body leave in one system call.
    - Header names are capitalized, as clients of earlier releases may expect.
    - An HTTP/1.0 client gets no chunked encoding.
    - `on_close` decides when the socket closes, and later writes are discarded.
    """

    def __init__(self, transport: asyncio.Transport, on_close: Callable[[], None]) -> None:
        super().__init__()
        self._transport, self._on_close = transport, on_close
        # The held-back response headers: empty until uvicorn writes them, and None once sent.
        self._head: bytes | None = None
        self._chunks_allowed = True
        self._unchunk = self._closed = False
        transport.set_write_buffer_limits(0)  # any unsent byte pauses the protocol
        self._set_buffer(SEND_BUFFER_BYTES)

    def begin_response(self, *, chunks_allowed: bool) -> None:
        """Start a new response, so that the next write is treated as its headers."""
        self._head, self._chunks_allowed, self._unchunk = b"", chunks_allowed, False

    def end_response(self) -> None:
        """Send the held-back headers of a response without a body."""
        if self._head:
            self.write(b"")

    def shrink_buffer(self) -> None:
        """Shrink the kernel send buffer to the size that event streams use."""
        self._set_buffer(STREAM_BUFFER_BYTES)

    def write(self, data: Any) -> None:
        """Send the data. Headers are held back so that they are sent together with the body."""
        if self._head == b"":
            if data.startswith(_CONTINUE):
                self.send(data)
                return
            if not self._chunks_allowed and _CHUNKED in data:
                data, self._unchunk = data.replace(_CHUNKED, b""), True
            self._head = _capitalized(data)
            return
        if self._unchunk:
            data = data.partition(b"\r\n")[2][:-2]
        head, self._head = self._head, None
        self.send(head + data if head else data)

    def send(self, data: bytes) -> None:
        """Send the data unchanged."""
        if data and not self.is_closing():
            self._transport.write(data)

    def close(self) -> None:
        """End the connection after what has been written."""
        if not self.is_closing():
            self.end_response()
            self._closed = True
            self._on_close()

    def is_closing(self) -> bool:
        """Whether nothing more will be sent."""
        return self._closed or self._transport.is_closing()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        """Delegate to the underlying transport."""
        return self._transport.get_extra_info(name, default)

    def pause_reading(self) -> None:
        """Do nothing, because the connection's protocol limits buffered input itself."""

    def resume_reading(self) -> None:
        """See `pause_reading`."""

    def _set_buffer(self, size: int) -> None:
        if not self._transport.is_closing():
            with contextlib.suppress(OSError):
                self.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, size)


def _capitalized(head: bytes) -> bytes:
    status, *lines = head[:-4].split(b"\r\n")
    return b"\r\n".join([status, *map(_capitalized_line, lines), b"\r\n"])


@lru_cache(64)  # most header lines are the same in many responses
def _capitalized_line(line: bytes) -> bytes:
    name, colon, value = line.partition(b":")
    return (_SPELLINGS.get(name) or name.title()) + colon + value
