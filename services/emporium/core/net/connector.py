"""Maintains one outgoing stream to one address, and reconnects with exponential backoff.

A `Connector` resolves the host name at each attempt, and reports each lost stream. The connect
timeout is one heartbeat interval, because a deleted pod's address may silently drop packets. The
handshake timeout is four times as long, because all processes are busy after a full restart.
"""

import socket
import ssl
import threading
from collections.abc import Callable

from emporium.core.contracts.health.absence import Absence
from emporium.core.net.absences import Attempts
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import FrameError, Peer
from emporium.core.net.handshake import Handshake
from emporium.core.net.streams import Credentials, Stream, tune
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.telemetry import logs

FIRST_DELAY_S = 0.01
HANDSHAKE_TIMES = 4  # the handshake timeout, as a multiple of the connect timeout
# The errors that different OpenSSL versions report when the peer responds without TLS.
_PLAIN_RESPONSE = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")

_log = logs.logger("streams")


class Connector:
    """Keeps one stream to `peer` at (host, port), in a thread of its own."""

    def __init__(
        self,
        own: Peer,
        peer: Peer,
        address: tuple[str, int],
        credentials: Credentials,
        faults: FaultTable,
        connect_timeout_ms: float,
        longest_delay_ms: float,
        on_up: Callable[[Stream], None],
        on_record: Callable[[Stream, object], None],
        on_lost: Callable[[Stream], None],
    ) -> None:
        """`longest_delay_ms` caps the backoff. `on_lost` is called when an established stream
        ends."""
        self.peer = peer
        self.stream: Stream | None = None
        self.attempts = Attempts(address)
        self._own = own
        self._address = address
        self._credentials = credentials
        self._faults = faults
        self._timeout_s = connect_timeout_ms / 1000
        self._longest_delay_s = longest_delay_ms / 1000
        self._on_up = on_up
        self._on_record = on_record
        self._on_lost = on_lost
        self._closing = False
        self._fallback = False
        self._wake = threading.Event()
        self._logged = ""
        self._thread = threading.Thread(target=self._run, name=f"connect-{peer}", daemon=True)

    def start(self) -> None:
        """Begin to connect."""
        self.attempts.absent_since = SYSTEM.now_ms()
        self._thread.start()

    def reconnect_now(self) -> None:
        """Retry now, skipping the backoff."""
        self._wake.set()

    def stop(self) -> None:
        """Close the stream and stop reconnecting. `join` waits for the thread."""
        self._closing = True
        self._wake.set()
        stream = self.stream
        if stream is not None:
            stream.close("closed locally")

    def join(self) -> None:
        """Wait for the thread to end, for at most the handshake timeout plus one second. A
        thread in a DNS lookup is not awaited: it may hang, and does not connect after `stop`."""
        if self.attempts.lookup_since is not None:
            return
        if threading.current_thread() is not self._thread and self._thread.ident:
            self._thread.join(timeout=1 + HANDSHAKE_TIMES * self._timeout_s)

    def _run(self) -> None:
        delay_s = FIRST_DELAY_S
        while not self._closing:
            self._wake.clear()
            started_ms = SYSTEM.now_ms()
            stayed = self._try() and SYSTEM.now_ms() - started_ms > self._timeout_s * 1000
            if stayed:
                delay_s = FIRST_DELAY_S
            woken = False
            if not self._closing:
                woken = self._wake.wait(delay_s)
            # `reconnect_now` means that the peer is up, but its DNS name may not resolve for a few
            # more seconds. It therefore resets the backoff, so that further attempts follow soon.
            delay_s = FIRST_DELAY_S if woken else min(delay_s * 2, self._longest_delay_s)

    def _try(self) -> bool:
        try:
            return self._connect_and_read()
        except Exception:  # noqa: BLE001 (logged)
            # An error in a callback must not end the connector.
            _log.exception("closed the connection to %s after an internal error", self.peer)
            return False

    def _connect_and_read(self) -> bool:
        """Connect, and read until the stream ends. Returns False if it was never established."""
        try:
            stream = self._connect()
        except (OSError, ValueError) as error:
            self._report(error)
            return False
        self._logged = ""
        self.stream = stream
        self.attempts.absent_since = self.attempts.failure = None
        if self._closing:
            stream.close("closed locally")
        try:
            self._on_up(stream)
            stream.read(self._on_record)
        finally:
            stream.release()
            self.stream = None
            self.attempts.absent_since = SYSTEM.now_ms()
            self._on_lost(stream)
        _log.debug("lost the connection to %s: %s", self.peer, stream.reason)
        return True

    def _connect(self) -> Stream:
        """Connect and authenticate.

        TLS is enabled by rolling restarts through four stages: no TLS, then the modes `accept`,
        `prefer` and `require`. If the operator skips a stage, a process in `accept` may meet a peer
        that requires TLS, or a process in `prefer` a peer without TLS. After such a failure, the
        next attempt uses the other kind of connection (`fallback`). A certificate problem never
        leads to a plain connection.
        """
        fallback, self._fallback = self._fallback, False
        connection = self.attempts.open(self._timeout_s, lambda: self._closing)
        until = SYSTEM.now_ms() + HANDSHAKE_TIMES * self._timeout_s * 1000
        try:
            tune(connection)
            handshake = Handshake(
                connection,
                self._own,
                self._credentials,
                self._faults,
                self.peer,
                self._address[0],
                fallback=fallback,
            )
            connection = handshake.connection
            stream = handshake.finish(until)
        except BaseException as error:
            timed_out = isinstance(error, TimeoutError)
            self.attempts.failure = Absence.NO_RESPONSE if timed_out else Absence.REJECTED
            plain_peer = isinstance(error, ssl.SSLError) and error.reason in _PLAIN_RESPONSE
            self._fallback = not fallback and (
                plain_peer or not isinstance(connection, ssl.SSLSocket)
            )
            connection.close()
            raise
        if (
            fallback
            and self._credentials.certificates
            and not isinstance(connection, ssl.SSLSocket)
        ):
            _log.warning("connected to %s without TLS, after a TLS handshake failed", self.peer)
        return stream

    def _report(self, error: Exception) -> None:
        """Warn once about a rejected handshake. Other failures are normal for a while, and
        `_absences` warns if they last."""
        # A TLS alert means that the peer has rejected this process's handshake.
        alert = isinstance(error, ssl.SSLError) and "_ALERT_" in str(error)
        rejected = alert or isinstance(error, FrameError | ssl.SSLCertVerificationError)
        if rejected and str(error) != self._logged:
            self._logged = str(error)
            _log.warning("cannot connect to %s: %s", self.peer, error)
        else:
            _log.debug("cannot connect to %s: %s", self.peer, error)


def probe(address: tuple[str, int], timeout_s: float) -> bool:
    """Try a new connection, and return whether it was refused, which shows that the process is down
    (PROTOCOL 2.3)."""
    try:
        socket.create_connection(address, timeout_s).close()
    except ConnectionRefusedError:
        return True
    except OSError:
        return False
    return False
