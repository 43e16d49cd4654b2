"""The server of the internal port, which accepts streams and reads each in its own thread.

A stream is an authenticated connection from another process of the store. This server is separate
from the process's HTTP server, because read requests that wait for the leader could otherwise
occupy all threads that the leader's messages need (PROTOCOL 5.1). The handlers of received records
only put events into a queue. `close` closes the listener and every connection, so new connections
are refused. The server can be restarted.

One thread accepts connections and runs all handshakes without blocking. Until a connection is
authenticated, it has no thread of its own, and is closed after `HANDSHAKE_MS`. Only a limited
number of such connections may be open; beyond that, a new connection evicts an older connection
(`ops.permits`). An authenticated peer always gets a stream. If the number of streams is at its
limit, the peer with the most streams loses its oldest stream.
"""

import errno
import selectors
import socket
import threading
from collections import Counter
from collections.abc import Callable

from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import FrameError, Peer
from emporium.core.net.handshake import Handshake
from emporium.core.net.streams import Credentials, Stream, StreamChanged, tune
from emporium.core.ops import descriptors
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.setting_kinds import Address
from emporium.core.ops.errors import FatalError
from emporium.core.ops.permits import ConnectionPermits
from emporium.core.ops.telemetry import logs

HANDSHAKE_MS = 2_000.0
CHECK_S = 0.25  # the interval between checks for expired handshakes
BACKLOG = 128
BIND_PATIENCE_MS = 2_000.0
"""How long to retry binding, because the previous process may still hold the port."""

_log = logs.logger("internal_server")


class InternalServer:
    """Accepts streams on (host, port). Port 0 picks a free port, which `start` stores in `port`."""

    def __init__(
        self,
        own: Peer,
        address: tuple[str, int],
        credentials: Credentials,
        faults: FaultTable,
        on_record: Callable[[Stream, object], None],
        on_change: StreamChanged,
    ) -> None:
        """`on_change(stream, up=...)` is called when a stream is established and when it is
        lost."""
        self.port = address[1]
        self.refused = 0
        self._own = own
        self._host = address[0]
        self._credentials = credentials
        self._faults = faults
        self._on_record = on_record
        self._on_change = on_change
        self._lock = threading.Lock()
        self._listener: socket.socket | None = None
        self._wake: socket.socket | None = None
        self._thread: threading.Thread | None = None
        self._selector: selectors.BaseSelector = selectors.DefaultSelector()
        shares = descriptors.shares()
        self._most_streams = shares.streams
        self._handshakes: ConnectionPermits[Handshake] = ConnectionPermits(
            shares.strangers, HANDSHAKE_MS
        )
        self._streams: tuple[Stream, ...] = ()

    def start(self) -> None:
        """Listen. Raises FatalError when the port can't be opened."""
        self._listener = self._listen()
        self.port = self._listener.getsockname()[1]
        wake, self._wake = socket.socketpair()
        self._selector = selectors.DefaultSelector()
        self._selector.register(self._listener, selectors.EVENT_READ)
        self._selector.register(wake, selectors.EVENT_READ)
        self._thread = threading.Thread(
            target=self._run, args=(self._listener, wake), name="internal-accept", daemon=True
        )
        self._thread.start()

    def streams(self) -> tuple[Stream, ...]:
        """Return the incoming streams that are authenticated and still connected."""
        return self._streams

    def close(self) -> None:
        """Refuse connects from now on and end all connections. Idempotent."""
        with self._lock:
            listener, self._listener = self._listener, None
            wake, self._wake = self._wake, None
        if listener is None or wake is None:
            return
        listener.close()
        wake.close()
        if self._thread is not None:
            self._thread.join(timeout=1.0)
        for stream in self._streams:
            stream.close("closed locally")

    def _listen(self) -> socket.socket:
        family = socket.getaddrinfo(self._host, self.port, type=socket.SOCK_STREAM)[0][0]
        give_up_ms = SYSTEM.now_ms() + BIND_PATIENCE_MS
        while True:
            listener = socket.socket(family, socket.SOCK_STREAM)
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                listener.bind((self._host, self.port))
                listener.listen(BACKLOG)
                listener.settimeout(0)
            except OSError as error:
                listener.close()
                if error.errno != errno.EADDRINUSE or SYSTEM.now_ms() > give_up_ms:
                    address = Address(self._host, self.port)
                    raise FatalError(
                        f"cannot listen on the internal port {address}: {error}"
                    ) from error
                SYSTEM.sleep_ms(50)
            else:
                return listener

    # --- the accepting thread ---

    def _run(self, listener: socket.socket, wake: socket.socket) -> None:
        with self._selector, wake:
            while self._listener is listener:
                try:
                    self._run_once(listener)
                except Exception:  # noqa: BLE001 (logged)
                    # Running out of memory or threads for one connection must not close the port.
                    _log.exception("cannot handle an incoming connection")
            for handshake in self._handshakes.all():
                self._reject(handshake)

    def _run_once(self, listener: socket.socket) -> None:
        """Wait for socket activity, then accept a new connection, advance the handshakes that are
        ready, and close the handshakes that have expired."""
        waits = [(each.plain_at - SYSTEM.now_ms()) / 1000 for each in self._handshakes.all()]
        for key, _ in self._selector.select(min(CHECK_S, *waits) if waits else None):
            if key.fileobj is listener:
                self._accept(listener)
            elif key.data is not None and key.data in self._handshakes:
                self._advance(key.data)
        for handshake in self._handshakes.all():
            if handshake.plain_at <= SYSTEM.now_ms():
                self._advance(handshake)
        for handshake in self._handshakes.overdue(SYSTEM.now_ms()):
            self._reject(handshake)

    def _accept(self, listener: socket.socket) -> None:
        try:
            connection, address = listener.accept()
        except OSError as error:
            if error.errno not in descriptors.PASSING and self._listener is listener:
                self._make_room(error)
            return
        try:
            tune(connection)
            handshake = Handshake(connection, self._own, self._credentials, self._faults)
        except OSError as error:  # the peer has already closed the connection
            _log.debug("connection closed before the handshake: %s", error)
            connection.close()
            return
        pushed_out = self._handshakes.take(handshake, str(address[0]), SYSTEM.now_ms())
        if pushed_out is not None:
            self.refused += 1
            self._reject(pushed_out)
        self._selector.register(handshake.connection, handshake.events, handshake)
        self._advance(handshake)

    def _make_room(self, error: OSError) -> None:
        """Handle a shortage of descriptors or memory: drop a pending handshake, or pause briefly if
        there is none."""
        handshake = self._handshakes.give_up_one()
        if handshake is not None:
            self._reject(handshake)
            return
        _log.warning("temporarily unable to accept connections", extra=logs.fields(error=error))
        SYSTEM.sleep_ms(descriptors.REST_MS)

    def _advance(self, handshake: Handshake) -> None:
        """Advance a handshake. An error closes only that handshake's connection."""
        try:
            stream = handshake.advance()
        except FrameError as error:
            self.refused += 1
            _log.warning("rejected a connection: %s", error)
            self._reject(handshake)
        # Usually a connection reset by a peer's probe, or by a peer that has died.
        except (OSError, ValueError) as error:
            _log.debug("connection closed during the handshake: %s", error)
            self._reject(handshake)
        except BaseException:
            self._reject(handshake)
            raise
        else:
            if stream is None:
                self._selector.modify(handshake.connection, handshake.events, handshake)
            else:
                self._handshakes.give_back(handshake)
                self._selector.unregister(handshake.connection)
                self._add(stream)

    def _reject(self, handshake: Handshake) -> None:
        self._handshakes.give_back(handshake)
        self._selector.unregister(handshake.connection)
        handshake.connection.close()

    def _add(self, stream: Stream) -> None:
        """The handshake is done: start the thread that reads the stream."""
        with self._lock:
            full = len(self._streams) >= self._most_streams
            oldest = self._oldest_of_most() if full else None
            # Remove the evicted stream now, because its thread may end later.
            kept = (one for one in self._streams if one is not oldest)
            self._streams = (*kept, stream)
            if self._listener is None:
                stream.close("closed locally")
        if oldest is not None:
            oldest.close("replaced by a newer connection")
        thread = threading.Thread(
            target=self._serve, args=(stream,), name=f"read-{stream.peer}", daemon=True
        )
        try:
            thread.start()
        except RuntimeError as error:  # no thread can be started; the peer will reconnect
            self.refused += 1
            _log.warning("cannot serve the connection from %s: %s", stream.peer, error)
            self._forget(stream)

    def _oldest_of_most(self) -> Stream:
        """The oldest stream of the peer with the most streams. A peer needs only one stream, so any
        others are stale."""
        peer = Counter(stream.peer for stream in self._streams).most_common(1)[0][0]
        return next(stream for stream in self._streams if stream.peer == peer)

    # --- the thread of a stream ---

    def _serve(self, stream: Stream) -> None:
        """Read the stream until it ends."""
        try:
            self._on_change(stream, up=True)
            stream.read(self._on_record)
        finally:
            self._forget(stream)
            self._on_change(stream, up=False)

    def _forget(self, stream: Stream) -> None:
        stream.release()
        with self._lock:
            self._streams = tuple(one for one in self._streams if one is not stream)
