"""Streams: persistent, authenticated connections that carry records in both directions.

A `Stream` has one reader thread, which passes every record to `on_record`. That callback only puts
events into a queue. `send` never blocks. If nothing is queued, it writes to the socket in the
caller's thread. Bytes that do not fit in the socket buffer go into a bounded queue, which a writer
thread drains. If the queue is full, the frame is dropped and counted: the core retransmits its
messages, and a call fails.
"""

import contextlib
import math
import select
import socket
import ssl
import threading
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from emporium.core.contracts.rules.limits import MAX_STALL_MS
from emporium.core.net import frames, gathering, outgoing
from emporium.core.net.certificates import Certificates
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Answered, Ask, FrameError, Peer
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.telemetry import logs
from emporium.core.replication.wire import NEWEST_MESSAGE_VERSION

RECEIVE_BYTES = 64 * 1024
QUEUE_FRAMES = 4_096
QUEUE_BYTES = 2 * frames.MAXIMUM_BODY_BYTES
SILENT_DEATH_S = 5  # a connection counts as lost after the peer's machine is silent for this long

_log = logs.logger("streams")


@dataclass(frozen=True, slots=True)
class Credentials:
    """The secrets, certificates and message versions of one process. `secrets` has one secret, or
    two during a rotation, with the newest first."""

    secrets: tuple[bytes, ...]
    certificates: Certificates | None = None
    versions: frames.Versions = field(default_factory=frames.spoken)
    min_version: Callable[[], int] = lambda: 0
    """The oldest message version that a replica's feature level allows at the moment."""

    def allowed_versions(self) -> frames.Versions:
        """Return the message versions that this process supports and its feature level allows."""
        return frames.Versions(self.versions.newest, max(self.versions.oldest, self.min_version()))


class _Receiving(threading.local):
    """A reader thread's state while it dispatches records: deferred actions and the record size."""

    actions: dict[Callable[[], None], None] | None = None
    frame_bytes = 0


_receiving = _Receiving()


def after_records(action: Callable[[], None]) -> bool:
    """Call `action` once, after this thread has dispatched all records that it has received.
    Returns False and does nothing if this thread is not dispatching records."""
    if _receiving.actions is None:
        return False
    _receiving.actions[action] = None
    return True


def frame_bytes() -> int:
    """The encoded size of the record that this thread is handling; 0 if there is none."""
    return _receiving.frame_bytes


class FrameSocket:
    """A plain or TLS socket with one reader and many senders. A lock guards a TLS socket, which two
    threads must not use at once."""

    def __init__(self, connection: socket.socket) -> None:
        """Take over a connected socket."""
        self._socket = connection
        self._tls_lock = threading.Lock() if isinstance(connection, ssl.SSLSocket) else None
        self._readable = select.poll()  # used by the reading thread only
        self._polled_ms = math.inf  # when that thread last began to wait
        # A reused buffer for `recv_into`. `recv` would allocate `RECEIVE_BYTES` for each message
        # and then shrink the allocation, which fragments the heap.
        self._buffer = memoryview(bytearray(RECEIVE_BYTES))

    def start(self) -> None:
        """Prepare the socket for `receive` and `send_now`, once the handshake has finished."""
        # The socket itself must be non-blocking: macOS ignores a send's own non-blocking flag.
        self._socket.settimeout(0)
        self._readable.register(self._socket, select.POLLIN)

    def receive(self) -> bytes:
        """Wait for at least one byte. Returns no bytes at end of stream. Raises OSError."""
        while True:
            self._polled_ms = self.awake_ms()
            try:
                if self._tls_lock is None:
                    if not self._readable.poll(1_000):
                        continue
                    return bytes(self._buffer[: self._socket.recv_into(self._buffer)])
                with self._tls_lock:
                    return bytes(self._buffer[: self._socket.recv_into(self._buffer)])
            except BlockingIOError:
                continue
            except ssl.SSLWantReadError:
                self._wait(select.POLLIN, 1.0)
            except ssl.SSLWantWriteError:
                self.wait_to_send(1.0)

    def awake_ms(self) -> float:
        """Return the monotonic time, or raise TimeoutError if the reader thread has been paused for
        more than `MAX_STALL_MS`. The error closes the stream. A request's timeout starts when it is
        read, so a request that was buffered during the pause could otherwise run long after its
        caller gave up (PROTOCOL 3.3)."""
        now = SYSTEM.now_ms()
        if now - self._polled_ms > MAX_STALL_MS:
            raise TimeoutError("this process has been suspended")
        return now

    def send_now(self, data: bytes | memoryview) -> int:
        """Send without blocking, and return the number of bytes sent. Raises OSError."""
        try:
            if self._tls_lock is None:
                return self._socket.send(data)
            with self._tls_lock:
                return self._socket.send(data)
        except BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError:
            return 0

    def wait_to_send(self, timeout_s: float) -> None:
        """Wait until the socket is writable. Raises OSError, and ValueError if it is closed."""
        self._wait(select.POLLOUT, timeout_s)

    def _wait(self, what: int, timeout_s: float) -> None:
        poll = select.poll()  # select() does not support descriptors above 1023
        poll.register(self._socket, what)
        poll.poll(timeout_s * 1000)

    def shut(self) -> None:
        """Shut down both directions, so that the reader sees end of stream."""
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        """Close the socket. Call this only when no thread reads it any more."""
        with contextlib.suppress(OSError):
            self._socket.close()


class Stream:
    """One authenticated connection. `peer` has proved its identity; `version` is the message
    version that both sides agreed on."""

    def __init__(
        self,
        sock: FrameSocket,
        peer: Peer,
        version: int,
        authenticators: tuple[frames.MessageAuthenticator, frames.MessageAuthenticator],
        faults: FaultTable,
        min_version: Callable[[], int] = lambda: 0,
    ) -> None:
        """`authenticators` is the pair (incoming, outgoing)."""
        self.peer = peer
        self.version = version
        self.closed = False
        self.reason = ""
        self.dropped = 0
        self.rows_requested_at = -math.inf  # when the peer last requested a part of a bulk copy
        self._socket = sock
        self._name = str(peer)
        self._incoming, self._outgoing = authenticators
        self._faults = faults
        self._min_version = min_version
        self._lock = threading.Lock()
        self._backlog: deque[memoryview] = deque()
        self._backlog_bytes = 0
        self._backlogged = threading.Condition(self._lock)
        self._writer: threading.Thread | None = None

    def send(self, record: object, *, past_faults: bool = False) -> bool:
        """Send a record without blocking. Returns False if it was definitely not sent.
        `past_faults` bypasses injected faults."""
        body = outgoing.PROCESS.pack(record, self._name)
        if body is None or self._fenced():
            return False
        if self._faults.active and not past_faults:
            # A frame dropped by an injected fault counts as sent, because a sender cannot detect a
            # loss on a real network either.
            self._faults.send(self._name, lambda: self._send(body))
            return not self.closed
        # Do not batch while the queue is full, so that `_send` can tell the caller at once that the
        # record was not sent.
        may_gather = type(record) in (Ask, Answered) or gathering.gathers_all()
        if may_gather and not self._full(body) and gathering.gather(self._send_all, body):
            return not self.closed  # if the batch is dropped later, the caller gets no response
        return self._send(body)

    def _send_all(self, bodies: Sequence[bytes]) -> None:
        for body in gathering.joined(bodies) if len(bodies) > 1 else bodies:
            self._send(body)

    def _fenced(self) -> bool:
        """Close the stream and return True if the store's feature level has risen since the
        handshake, and now requires a newer message version than the stream's."""
        if self.version == NEWEST_MESSAGE_VERSION or self.version >= self._min_version():
            return False
        self.close("the peer does not support the store's feature level")
        return True

    def _send(self, body: bytes) -> bool:
        with self._lock:
            if self.closed:
                return False
            if self._backlog:
                return self._queue(body)
            data = self._outgoing.close(body)
            try:
                self._socket.awake_ms()
                sent = self._socket.send_now(data)
            except OSError as error:
                self._end(f"send: {error}")
                return False
            if sent < len(data):
                self._push(memoryview(data)[sent:])
            return True

    def _full(self, body: bytes) -> bool:
        return self._backlog_bytes + len(body) > QUEUE_BYTES or len(self._backlog) >= QUEUE_FRAMES

    def _queue(self, body: bytes) -> bool:
        if self._full(body):
            self.dropped += 1
            return False
        self._push(memoryview(self._outgoing.close(body)))
        return True

    def _push(self, data: memoryview) -> None:
        self._backlog.append(data)
        self._backlog_bytes += len(data)
        if self._writer is None:
            name = f"write-{self._name}"
            self._writer = threading.Thread(target=self._drain, name=name, daemon=True)
            try:
                self._writer.start()
            except RuntimeError as error:
                # Do not fail the sending thread; the connector reconnects.
                self._end(f"send: {error}")
                return
        self._backlogged.notify()

    def _drain(self) -> None:
        """Send the queued bytes until the stream closes. This runs in the writer thread, which
        starts when bytes are first queued."""
        while not self.closed:
            with self._backlogged:
                while not self._backlog and not self.closed:
                    self._backlogged.wait(1.0)
            try:
                self._socket.wait_to_send(1.0)
                with self._lock:
                    self._drain_some()
            except (OSError, ValueError) as error:
                self.close(f"send: {error}")

    def _drain_some(self) -> None:
        while self._backlog and not self.closed:
            data = self._backlog[0]
            self._socket.awake_ms()
            sent = self._socket.send_now(data)
            self._backlog_bytes -= sent
            if sent < len(data):
                self._backlog[0] = data[sent:]
                return
            self._backlog.popleft()

    def read(self, on_record: Callable[[Stream, object], None]) -> None:
        """Hand every record to `on_record` until the connection ends; `reason` then says why. Call
        it once, in the thread that reads this stream."""
        reader = frames.FrameReader(self._incoming)
        try:
            while not self.closed:
                data = self._socket.receive()
                if not data:
                    self.close("closed by the peer")
                    break
                self._socket.awake_ms()
                reader.feed(data)
                self._hand_on(reader, on_record)
        except (OSError, ValueError) as error:
            self.close(str(error))
            if isinstance(error, FrameError):
                _log.warning("invalid frame from %s: %s", self._name, error)
        except Exception:  # noqa: BLE001 (logged)
            # A handler's error closes only this stream, and the connector reconnects.
            _log.exception("cannot handle a message from %s", self._name)
        finally:
            self.release()

    def _hand_on(
        self, reader: frames.FrameReader, on_record: Callable[[Stream, object], None]
    ) -> None:
        """Dispatch all complete records, then run the actions deferred with `after_records`."""
        actions: dict[Callable[[], None], None] = {}
        _receiving.actions = actions
        try:
            while (body := reader.next_body()) is not None and not self._fenced():
                if gathering.SEPARATOR in body:
                    with gathering.gathered():
                        for record in body.split(gathering.SEPARATOR):
                            _receiving.frame_bytes = len(record)
                            on_record(self, frames.unpack(record))
                else:
                    _receiving.frame_bytes = len(body)
                    on_record(self, frames.unpack(body))
        finally:
            _receiving.actions, _receiving.frame_bytes = None, 0
            for action in actions:
                action()

    def release(self) -> None:
        """Close the stream and its socket. Only the reader thread may call this, or the stream's
        creator if no reader thread was started."""
        self.close("the reader stopped")
        self._socket.close()

    def close(self, reason: str) -> None:
        """Close the stream. Only the first reason is kept."""
        with self._lock:
            self._end(reason)

    def _end(self, reason: str) -> None:
        if not self.closed:
            self.closed = True
            self.reason = reason
            self._backlog.clear()
            self._socket.shut()
            self._backlogged.notify_all()


class StreamChanged(Protocol):
    """A callback for when a stream is established or lost."""

    def __call__(self, stream: Stream, *, up: bool) -> None:
        """Handle a stream that was established (`up`) or lost. This must not block."""


def tune(connection: socket.socket) -> None:
    """Send small frames without delay, and notice a machine that fails silently."""
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    # The idle time of 2 s and 3 probes at intervals of 1 s add up to SILENT_DEATH_S. Not every
    # platform has all of these options.
    options = {
        "TCP_KEEPIDLE": 2,
        "TCP_KEEPALIVE": 2,  # macOS's name for TCP_KEEPIDLE
        "TCP_KEEPINTVL": 1,
        "TCP_KEEPCNT": 3,
        "TCP_USER_TIMEOUT": SILENT_DEATH_S * 1_000,
    }
    for name, value in options.items():
        if hasattr(socket, name):
            connection.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)


def credentials_of(
    secrets: Sequence[str], tls_files: tuple[str, str, str] | None = None
) -> Credentials:
    """Build credentials. `tls_files` are the certificate, key and CA. Without a secret (loopback
    only), both sides authenticate with the empty secret."""
    keys = tuple(secret.encode() for secret in secrets) or (b"",)
    return Credentials(keys, Certificates(*tls_files) if tls_files else None)
