"""Bounds the output that is buffered for slow clients, in this process and in the kernel.

Each write adds its size to an estimate of that output. The actual sizes are read from the kernel
only once a second, and when the estimate reaches the limit. The socket option TCP_USER_TIMEOUT is
no alternative: it would not bound the total, and macOS lacks it.
"""

import fcntl
import math
import socket
import sys
import termios
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, Protocol

from emporium.core.ops.clock import Clock

MEASURE_MS: Final = 1_000.0
HEADROOM: Final = 1 / 8
"""The fraction of the limit that is freed by dropping connections when the limit is reached, so
that the next write need not query the kernel again."""
_SO_NWRITE: Final = 0x1024  # from <sys/socket.h> of macOS


def kernel_bytes(sock: socket.socket) -> int:
    """The bytes in the socket's send buffer that the peer has not acknowledged; 0 if the system
    cannot tell."""
    try:
        if sys.platform == "darwin":
            size = sock.getsockopt(socket.SOL_SOCKET, _SO_NWRITE)
        else:
            size = int.from_bytes(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    except OSError, ValueError:  # ValueError means that the socket is closed
        return 0
    return size


class Sender(Protocol):
    """The part of a connection that the budget uses."""

    def queued_bytes(self) -> int:
        """The number of bytes that the client has not received."""

    def reset_on_close(self) -> None:
        """Have the kernel drop queued output when the connection closes."""


@dataclass(slots=True)
class _Backlog:
    since: float  # the time of the first write, or when the client last read some output
    size: int = 0  # the last measurement plus later writes
    measured: bool = False


class OutputBudget:
    """Tracks each connection's unsent output, and drops stalled connections when the total exceeds
    `max_bytes`. For the event loop's thread only."""

    def __init__(
        self,
        max_bytes: int,
        clock: Clock,
        on_progress: Callable[[Any], None],
        drop: Callable[[Any], None],
    ) -> None:
        """`on_progress` is called with a connection whose client has read some output. `drop` is
        called to evict a connection, and must close it and `forget` it."""
        self._max_bytes, self._clock = max_bytes, clock
        self._on_progress, self._drop = on_progress, drop
        self._backlogs: dict[Sender, _Backlog] = {}  # the longest stalled first
        self._total = 0
        self._measured_at = -math.inf

    def reserve(self, connection: Sender, size: int) -> None:
        """Account for a write. At the limit, the longest stalled connections are dropped, which
        may include this connection."""
        if self._total + size > self._max_bytes >= size:
            self._measure()
            while self._backlogs and self._total + size > (1 - HEADROOM) * self._max_bytes:
                self._drop(next(iter(self._backlogs)))
        backlog = self._backlogs.get(connection)
        if backlog is None:
            backlog = self._backlogs[connection] = _Backlog(self._clock.now_ms())
        backlog.size += size
        self._total += size

    def pending(self, connection: Any) -> bool:
        """Whether the connection has queued output now."""
        return connection in self._backlogs and connection.queued_bytes() > 0

    def discard(self, connection: Any) -> None:
        """Have the kernel drop any queued output when the connection closes."""
        if self.pending(connection):
            connection.reset_on_close()

    def forget(self, connection: Any) -> None:
        """Stop counting the connection's output against the limit."""
        if backlog := self._backlogs.pop(connection, None):
            self._total -= backlog.size

    def expire(self, timeout_ms: float) -> None:
        """Drop the connections whose clients have read no queued output for `timeout_ms`."""
        now = self._clock.now_ms()
        if now - self._measured_at >= MEASURE_MS:
            self._measure()
            for connection, backlog in tuple(self._backlogs.items()):
                if now - backlog.since > timeout_ms:
                    self._drop(connection)

    def _measure(self) -> None:
        now = self._measured_at = self._clock.now_ms()
        for connection, backlog in tuple(self._backlogs.items()):
            size = connection.queued_bytes()
            if not size:
                del self._backlogs[connection]
            elif size < backlog.size and backlog.measured:
                # The client has read some output. The first measurement does not count, because the
                # client's receive buffer accepts data even if the client never reads.
                backlog.since = now
                self._backlogs[connection] = self._backlogs.pop(connection)
                self._on_progress(connection)
            self._total += size - backlog.size
            backlog.size, backlog.measured = size, True
