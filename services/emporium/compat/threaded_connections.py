"""Client connections of the deprecated threaded worker, with non-blocking writes.

If a thread blocked until a client had read its response, any client could tie up threads. Unsent
bytes are therefore buffered here, and the worker's polling thread sends them when the socket is
writable. The connection's next request does not start until then. A connection is closed if its
client reads too slowly, or if its unsent bytes would exceed the limit shared by all connections.
"""

from __future__ import annotations

import contextlib
import errno
import socket
import threading
from collections import deque
from collections.abc import Callable
from typing import Any, ClassVar, Final

from emporium._core.http.overload.request_queue import QueuedRequest
from emporium._core.http.web.feeds import Viewer
from emporium._core.ops.clock import SYSTEM
from emporium.compat.request_buffer import Parse, RequestBuffer

READ_BYTES: Final = 16 * 1024
SEND_BUFFER_BYTES: Final = 128 * 1024
"""The kernel send buffer per connection. By default, it grows to megabytes for a stalled client."""
VIEWER_BUFFER_BYTES: Final = 32 * 1024
"""The kernel send buffer of an event stream. It is small, so that a slow viewer (the stream's
client) receives the latest state instead of a backlog of old states."""
UNSENT_BYTES: Final = 64 * 1024 * 1024
"""The limit on buffered response bytes across all connections."""


class ClientSocket:
    """The non-blocking socket that gunicorn writes to. Only one thread uses it at a time."""

    taking_ms: ClassVar[float] = 15_000.0
    """How long a client may take to read a response, or may lag behind an event stream."""
    _all: ClassVar[int] = 0
    _lock: ClassVar[threading.Lock] = threading.Lock()

    def __init__(self, sock: socket.socket) -> None:
        """Take over a connected socket."""
        sock.settimeout(0)
        self.since = 0.0  # when the client fell behind (ms)
        self._sock = sock
        self.buffer(SEND_BUFFER_BYTES)
        self._unsent: deque[memoryview] = deque()
        self._head: bytes | None = None  # response headers, held back until the body is written

    @property
    def behind(self) -> bool:
        """Whether there are buffered bytes that have not been sent yet."""
        return bool(self._unsent)

    def buffer(self, size: int) -> None:
        """Set the size of the kernel send buffer, in bytes."""
        with contextlib.suppress(OSError):
            self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, size)

    def fileno(self) -> int:
        """The socket's descriptor, for the poller."""
        return self._sock.fileno()

    def recv(self, most: int) -> bytes:
        """Read up to `most` bytes without blocking. Raises BlockingIOError, OSError."""
        return self._sock.recv(most)

    def begin_answer(self) -> None:
        """Hold back the next write, which contains the headers. gunicorn writes headers and body
        separately, and sending them together wakes the client only once."""
        self._head = b""

    def end_answer(self) -> bool:
        """Send the held-back headers of a response without a body. Returns False if that fails."""
        head, self._head = self._head, None
        try:
            if head:
                self.sendall(head)
        except OSError:
            return False
        return True

    def sendall(self, data: bytes) -> None:
        """Send the data, and buffer any remainder. Raises OSError if the client has disconnected or
        reads too slowly, or if the buffer limit is reached."""
        if self._head == b"":
            self._head = data
            return
        if self._head is not None:
            data, self._head = self._head + data, None
        self.flush()
        rest = memoryview(data)[0 if self._unsent else self._send(data) :]
        if not rest:
            return
        now = SYSTEM.now_ms()
        if not self._unsent:
            self.since = now
        elif self.late(now):
            raise TimeoutError(errno.ETIMEDOUT, "the client did not read the response in time")
        self._count(len(rest))
        self._unsent.append(rest)

    def flush(self) -> None:
        """Send as many buffered bytes as the kernel accepts. Raises OSError."""
        while self._unsent:
            data = self._unsent[0]
            sent = self._send(data)
            self._count(-sent)
            if sent < len(data):
                self._unsent[0] = data[sent:]
                return
            self._unsent.popleft()

    def late(self, now: float) -> bool:
        """Whether the socket has had unsent bytes for longer than `taking_ms`."""
        return self.behind and now - self.since > self.taking_ms

    def _send(self, data: bytes | memoryview) -> int:
        try:
            return self._sock.send(data)
        except BlockingIOError:
            return 0

    @classmethod
    def _count(cls, more: int) -> None:
        with cls._lock:
            if more > 0 and cls._all + more > UNSENT_BYTES:
                raise OSError(errno.ENOBUFS, "the response buffer is full")
            cls._all += more

    def shutdown(self, how: int) -> None:
        """Shut down reading, writing or both, like `socket.shutdown`. Raises OSError."""
        self._sock.shutdown(how)

    def settimeout(self, _seconds: float | None) -> None:
        """Do nothing: this socket never blocks."""

    def close(self) -> None:
        """Close the socket, and discard the unsent bytes."""
        self._count(-sum(map(len, self._unsent)))
        self._unsent.clear()
        with contextlib.suppress(OSError):
            self._sock.close()


class Connection:
    """A client connection. It is in one state at a time: receiving a request, queued for a
    concurrency permit, being handled in a thread, sending a response, streaming events to a viewer,
    kept alive, or closing. `until` is the deadline of that state, in ms on the worker's clock."""

    def __init__(
        self, sock: socket.socket, client: Any, server: Any, parse: Parse, longest_body: int
    ) -> None:
        """Take over a new socket."""
        self.sock = ClientSocket(sock)
        self.client = client
        self.server = server
        self.buffered = RequestBuffer(parse, longest_body)
        self.until = 0.0
        self.told = False  # 100 Continue was sent
        self.keep = False  # whether to keep the connection alive after the response
        self.polled: tuple[int, Callable[[Connection], None]] | None = None  # events, callback
        self.handed_over = 0.0  # when the request was submitted to the thread pool (ms)
        self.request: QueuedRequest | None = None
        self.drained = 0  # input bytes discarded while streaming events or closing
        self.viewer: Viewer | None = None
        self._chunked = False  # whether the event stream uses chunked encoding

    @property
    def request_line(self) -> str:
        """The current request's method and target; empty until its headers are parsed."""
        head = self.buffered.head
        return f"{head.method} {head.uri}" if head is not None else ""

    def follow(self, viewer: Viewer, *, chunked: bool) -> None:
        """Turn the response into an event stream for `viewer`."""
        self.viewer, self._chunked = viewer, chunked
        self.sock.buffer(VIEWER_BUFFER_BYTES)

    def show(self, viewer: Viewer) -> bool:
        """Send the viewer's new events, unless earlier events are still unsent. Returns whether the
        stream has ended. Raises OSError."""
        self.sock.flush()
        if self.sock.behind:
            return False
        over, events = viewer.over, viewer.new_events()
        if self._chunked:
            events = b"%x\r\n%b\r\n" % (len(events), events) if events else b""
            events += b"0\r\n\r\n" if over else b""
        if events:
            self.sock.sendall(events)
        return over

    def close(self) -> None:
        """Close the connection immediately, and discard its buffered input and output."""
        self.end_viewer()
        self.buffered.discard()
        self.sock.close()

    def end_viewer(self) -> None:
        """End the event stream, so that it no longer counts toward the limit on viewers."""
        if self.viewer is not None:
            self.viewer.leave()
            self.viewer = None
