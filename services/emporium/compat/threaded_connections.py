"""A client's connection in the deprecated threaded worker, written to without waiting.

A thread that waits until a client takes its answer is a thread that an unknown client can hold. So
the bytes that a client doesn't take at once are kept here, and the worker's polling thread sends
them when the client is ready; meanwhile no further request of this client begins. A client that
doesn't take its answer in time loses its connection, and so does one whose bytes would take too
much memory in all.
"""

from __future__ import annotations

import contextlib
import errno
import socket
import threading
from collections import deque
from collections.abc import Callable
from typing import Any, ClassVar, Final

from emporium.compat.request_buffer import Parse, RequestBuffer
from emporium.http._overload.request_queue import QueuedRequest
from emporium.http._web.feeds import Viewer
from emporium.ops.clock import SYSTEM

READ_BYTES: Final = 16 * 1024
SEND_BUFFER_BYTES: Final = 128 * 1024
"""Of the system, per connection: the default grows to megabytes for a client that doesn't read."""
VIEWER_BUFFER_BYTES: Final = 32 * 1024
"""Of the system, for a viewer: a slow one gets the newest state rather than old ones from here."""
UNSENT_BYTES: Final = 64 * 1024 * 1024
"""Of all connections together."""


class ClientSocket:
    """The socket as gunicorn writes to it. One thread at a time has it."""

    taking_ms: ClassVar[float] = 15_000.0
    """How long a client may take for an answer, or fall behind a stream of events."""
    _all: ClassVar[int] = 0
    _lock: ClassVar[threading.Lock] = threading.Lock()

    def __init__(self, sock: socket.socket) -> None:
        """Take over a connected socket."""
        sock.settimeout(0)
        self.since = 0.0  # when the client fell behind (ms)
        self._sock = sock
        self.buffer(SEND_BUFFER_BYTES)
        self._unsent: deque[memoryview] = deque()
        self._head: bytes | None = None  # of an answer whose body is still to come

    @property
    def behind(self) -> bool:
        """Whether bytes wait for the client."""
        return bool(self._unsent)

    def buffer(self, size: int) -> None:
        """Set how many bytes the system keeps for the client."""
        with contextlib.suppress(OSError):
            self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, size)

    def fileno(self) -> int:
        """The socket's descriptor, for the poller."""
        return self._sock.fileno()

    def recv(self, most: int) -> bytes:
        """The bytes that have arrived. Raises BlockingIOError, OSError."""
        return self._sock.recv(most)

    def begin_answer(self) -> None:
        """Keep what is sent next: gunicorn sends head and body one after the other, and a client
        that gets both at once wakes up once."""
        self._head = b""

    def end_answer(self) -> bool:
        """Send a head that no body has followed. False when the client can't get it."""
        head, self._head = self._head, None
        try:
            if head:
                self.sendall(head)
        except OSError:
            return False
        return True

    def sendall(self, data: bytes) -> None:
        """Send the data, or keep it. Raises OSError when the client is gone or takes nothing."""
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
        """Send as much of the kept bytes as the system takes. Raises OSError."""
        while self._unsent:
            data = self._unsent[0]
            sent = self._send(data)
            self._count(-sent)
            if sent < len(data):
                self._unsent[0] = data[sent:]
                return
            self._unsent.popleft()

    def late(self, now: float) -> bool:
        """Whether the client has been behind for too long."""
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
        """End one direction, or both. Raises OSError."""
        self._sock.shutdown(how)

    def settimeout(self, _seconds: float | None) -> None:
        """Do nothing: this socket never waits."""

    def close(self) -> None:
        """Close the socket; the kept bytes are lost."""
        self._count(-sum(map(len, self._unsent)))
        self._unsent.clear()
        with contextlib.suppress(OSError):
            self._sock.close()


class Connection:
    """One client's connection. It is in one state at a time: receiving a request, queued for a
    permit, in a thread, sending an answer, a viewer of events, kept alive, or closing. `until` is
    when that state is given up (ms; the worker's clock)."""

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
        self.keep = False  # once its answer is taken
        self.polled: tuple[int, Callable[[Connection], None]] | None = None  # events, callback
        self.handed_over = 0.0  # ms
        self.request: QueuedRequest | None = None
        self.drained = 0  # bytes read and ignored, of a viewer or while closing
        self.viewer: Viewer | None = None
        self._chunked = False  # the viewer's answer

    @property
    def request_line(self) -> str:
        """Method and target of the complete request; empty before there is one."""
        head = self.buffered.head
        return f"{head.method} {head.uri}" if head is not None else ""

    def follow(self, viewer: Viewer, *, chunked: bool) -> None:
        """Continue the answer with the viewer's events."""
        self.viewer, self._chunked = viewer, chunked
        self.sock.buffer(VIEWER_BUFFER_BYTES)

    def show(self, viewer: Viewer) -> bool:
        """Send the viewer the new events, if it has taken all before; return whether that was the
        end. Raises OSError."""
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
        """Close at once."""
        self.end_viewer()
        self.buffered.discard()
        self.sock.close()

    def end_viewer(self) -> None:
        """End the events: the viewer's place is free."""
        if self.viewer is not None:
            self.viewer.leave()
            self.viewer = None
