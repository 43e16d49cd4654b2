"""Manages a process's outgoing connections: one stream to each peer that it talks to.

Frontends and caches connect to every catalog and order replica. Frontends also connect to each
other, and to the cache server, if there is one. Order replicas connect to every catalog replica,
and every replica connects to its own group. `send` is for one-way messages, and `call` is for
requests. Heartbeats and other messages come back over the same streams. Callbacks run in reader
threads, and must not block.

A call ends in exactly one of these ways: a response, `Unreachable` (no stream, or the stream was
lost; `definite` if nothing can have been sent), `Abandoned` (the caller gave up, for example for a
newer leader), `Overloaded` (too many calls in flight) or `TimedOut`. A late response is ignored.
"""

import itertools
import threading
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from emporium.contracts.edition import SHOP
from emporium.core.contracts.health.absence import Absence
from emporium.core.contracts.messages.failures import LevelTooLow
from emporium.core.net.absences import AbsenceWatch
from emporium.core.net.certificates import Certificates
from emporium.core.net.connector import Connector
from emporium.core.net.decimals_proof import PricedCredentials
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Answered, Ask, Peer
from emporium.core.net.streams import Credentials, Stream, credentials_of
from emporium.core.ops.config.settings import CommonSettings
from emporium.core.ops.errors import (
    Abandoned,
    CallError,
    Overloaded,
    SettingsError,
    TimedOut,
    Unreachable,
)
from emporium.core.ops.telemetry import logs
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import Heartbeat
from emporium.core.replication.wire import NEWEST_MESSAGE_VERSION, Record

CALLS_IN_FLIGHT = 4_096
FRONTEND_DELAY_MS = 2_000.0
"""The maximum delay between attempts to connect to a frontend. It can be long, because a starting
frontend connects to its peers, which connect back at once. With a long delay, it costs almost
nothing to keep trying a frontend that the autoscaler has not started. For other processes, the
maximum is one heartbeat interval."""

Addresses = Mapping[str, Mapping[int, tuple[str, int]]]
"""(host, internal port) by role and id."""
Done = Callable[[object, dict[str, float]], None]
"""Called with the response, or None if there is none, and the time in ms spent in each role."""


class CallInFlight:
    """A call that awaits its response. The result goes to one thread that calls `wait`, or to a
    callback that runs in the stream's reader thread."""

    __slots__ = ("_done", "_error", "_payload", "_ready", "_table", "_timings", "id", "stream")

    def __init__(
        self, table: dict[int, CallInFlight], number: int, stream: Stream | None, done: Done | None
    ) -> None:
        """Registers the call in `table`, which holds all calls in flight by number."""
        self.id = number
        self.stream = stream
        self._table = table
        self._done = done
        self._payload: object = None
        self._timings: dict[str, float] = {}
        self._error: CallError | Overloaded | None = None
        # Held until the call ends. A lock is the cheapest primitive that can wait with a timeout.
        self._ready = threading.Lock()
        self._ready.acquire()
        table[number] = self

    def wait(self, timeout_ms: float) -> tuple[object, dict[str, float]]:
        """Wait for the response and the time in ms spent in each role. Raises CallError and
        Overloaded."""
        if not self._ready.acquire(timeout=max(timeout_ms, 0) / 1000):
            self.end(TimedOut(f"No response within {timeout_ms:.0f} ms."))
            self._ready.acquire()  # the thread that ended the call releases the lock at once
        self._ready.release()
        if self._error is not None:
            raise self._error
        return self._payload, self._timings

    @property
    def finished(self) -> bool:
        """Whether `wait` would return at once."""
        return not self._ready.locked()

    def abandon(self) -> None:
        """Give up, so that `wait` raises Abandoned. The request may still be executed."""
        self.end(Abandoned())

    def end(
        self,
        error: CallError | Overloaded | None,
        payload: object = None,
        timings: dict[str, float] | None = None,
    ) -> None:
        """Complete the call with an error or a response, unless it is already complete."""
        if self._table.pop(self.id, None) is None:
            return  # another thread has taken it off the table, and ends it
        self._payload, self._timings, self._error = payload, timings or {}, error
        self._ready.release()
        if self._done is not None:
            self._done(payload, self._timings)


class ConnectionManager:
    """Maintains the outgoing streams, and passes incoming messages to callbacks."""

    def __init__(
        self,
        own: Peer,
        addresses: Addresses,
        credentials: Credentials,
        faults: FaultTable,
        connect_timeout_ms: float,
    ) -> None:
        """No connection is made before `start`."""
        self.own = own
        self.addresses = addresses
        self.credentials = credentials
        self.faults = faults
        self.connect_timeout_ms = connect_timeout_ms
        self.trace_of: Callable[[object], str] = lambda _payload: logs.trace_id()
        self._numbers = itertools.count(1)
        self._calls: dict[int, CallInFlight] = {}
        self._on_heartbeat: list[Callable[[Heartbeat], None]] = []
        self._on_message: list[Callable[[str, int, object], None]] = []
        self._on_connect: list[Callable[[str, int], None]] = []
        self._on_disconnect: list[Callable[[str, int], None]] = []
        self._connectors = {
            (role, replica): Connector(
                own,
                Peer(role, replica),
                address,
                credentials,
                faults,
                connect_timeout_ms,
                FRONTEND_DELAY_MS if role == "frontend" else connect_timeout_ms,
                self._up,
                self._received,
                self._lost,
            )
            for role, replicas in addresses.items()
            for replica, address in replicas.items()
        }
        self._absences = AbsenceWatch(
            {str(each.peer): each.attempts for each in self._connectors.values()}
        )

    def start(self) -> None:
        """Start connecting. Register all callbacks first."""
        for connector in self._connectors.values():
            connector.start()
        self._absences.start()

    def close(self) -> None:
        """End all streams; calls in flight end as Unreachable."""
        self._absences.stop()
        for connector in self._connectors.values():
            connector.stop()
        for connector in self._connectors.values():
            connector.join()

    # --- sending ---

    def send(self, role: str, replica: int, message: object) -> bool:
        """Send a one-way message. Returns False if it was definitely not sent."""
        stream = self._stream(role, replica)
        return stream is not None and stream.send(message)

    def call(
        self, role: str, replica: int, payload: object, timeout_ms: float, done: Done | None = None
    ) -> CallInFlight:
        """Send a request. Wait for the result on the returned call, or pass the callback `done`."""
        stream = self._stream(role, replica)
        full = len(self._calls) >= CALLS_IN_FLIGHT
        call = CallInFlight(self._calls, next(self._numbers), stream, done)
        if full:
            call.end(Overloaded(detail="Too many internal calls are in flight."))
        elif stream is None:
            call.end(Unreachable(f"Not connected to {role}-{replica}.", sent=False))
        elif stream.version < levels.FORMATS[required := levels.required_by(payload)].messages:
            # The peer is too old to decode this request, and would close the stream.
            call.end(None, LevelTooLow(required))
        elif isinstance(payload, Record) and stream.version < payload.min_version:
            call.end(Unreachable(f"{stream.peer} runs an older release.", sent=False))
        elif not stream.send(Ask(call.id, timeout_ms, self.trace_of(payload), payload)):
            call.end(Unreachable(f"Cannot send to {stream.peer}.", sent=False))
        return call

    def reconnect_now(self, role: str, replica: int) -> None:
        """Reconnect without waiting for the retry delay. Call this when the replica has connected
        to this process, which shows that the replica is up."""
        connector = self._connectors.get((role, replica))
        if connector is not None and connector.stream is None:
            connector.reconnect_now()

    # --- status ---

    def connected(self, role: str, replica: int) -> bool:
        """Whether there is a stream to the replica now."""
        return self._stream(role, replica) is not None

    def version(self, role: str, replica: int) -> int:
        """The message version of the stream to the replica; the newest if there is none."""
        stream = self._stream(role, replica)
        return NEWEST_MESSAGE_VERSION if stream is None else stream.version

    def refuses(self, role: str, replica: int) -> bool:
        """Whether the replica's port refused the last attempt to connect."""
        connector = self._connectors.get((role, replica))
        return connector is not None and connector.attempts.failure is Absence.REFUSED

    def streams(self) -> tuple[Stream, ...]:
        """Return the outgoing streams that are currently connected."""
        return tuple(filter(None, [connector.stream for connector in self._connectors.values()]))

    def dropped(self) -> int:
        """The number of frames that the current streams have dropped because of a full queue."""
        return sum(stream.dropped for stream in self.streams())

    @property
    def in_flight(self) -> int:
        """The number of calls that await a response."""
        return len(self._calls)

    # --- receiving ---

    def on_heartbeat(self, callback: Callable[[Heartbeat], None]) -> None:
        """Call `callback` with every heartbeat."""
        self._on_heartbeat.append(callback)

    def on_message(self, callback: Callable[[str, int, object], None]) -> None:
        """Call `callback(role, replica, message)` for all but responses and heartbeats."""
        self._on_message.append(callback)

    def on_connect(self, callback: Callable[[str, int], None]) -> None:
        """Call `callback(role, replica)` when a stream is up."""
        self._on_connect.append(callback)

    def on_disconnect(self, callback: Callable[[str, int], None]) -> None:
        """Call `callback(role, replica)` when a stream is lost."""
        self._on_disconnect.append(callback)

    def _stream(self, role: str, replica: int) -> Stream | None:
        connector = self._connectors.get((role, replica))
        return connector.stream if connector is not None else None

    def _up(self, stream: Stream) -> None:
        self._absences.connected(str(stream.peer))
        for on_connect in self._on_connect:
            on_connect(stream.peer.role, stream.peer.replica)

    def _received(self, stream: Stream, record: object) -> None:
        peer = stream.peer
        if isinstance(record, Answered):
            call = self._calls.get(record.id)
            if call is not None and call.stream is stream:
                timings = {**dict(record.timings), peer.role: record.took_ms}
                call.end(None, record.payload, timings)
        elif isinstance(record, Heartbeat):
            for on_heartbeat in self._on_heartbeat:
                on_heartbeat(record)
        else:
            for on_message in self._on_message:
                on_message(peer.role, peer.replica, record)

    def _lost(self, stream: Stream) -> None:
        """Fail the calls of a stream that has ended, and run the disconnect callbacks."""
        self._absences.lost()
        for call in list(self._calls.values()):
            if call.stream is stream:
                call.end(Unreachable(f"The connection to {stream.peer} was lost.", sent=True))
        for on_disconnect in self._on_disconnect:
            on_disconnect(stream.peer.role, stream.peer.replica)


def supported_levels(streams: Iterable[Stream]) -> dict[str, int]:
    """The highest feature level that each peer supports, by name. If a peer has several streams,
    the lowest message version counts."""
    by_version = sorted(streams, key=lambda stream: -stream.version)
    return {str(stream.peer): levels.supported_by(stream.version) for stream in by_version}


CONNECTS_TO = {
    "frontend": ("catalog", "order", "cache", "frontend"),
    "cache": ("catalog", "order"),
    "order": ("catalog", "order"),
    "catalog": ("catalog",),
}


def credentials_from(settings: CommonSettings) -> Credentials:
    """Build this process's handshake credentials from the secrets and TLS files in `settings`."""
    certificates = None
    if tls := settings.tls:
        files = (tls.cert_file, tls.key_file, tls.ca_file)
        # The wait for a peer to begin TLS must be shorter than both sides' handshake timeouts.
        wait_ms = min(settings.heartbeat_interval_ms / 5, 500)
        certificates = Certificates(*files, settings.tls_mode, wait_ms)
    secrets = settings.secrets
    if settings.edition == SHOP:
        if not secrets:  # even on loopback, where any local user would be a peer
            raise SettingsError(
                "a shop requires a peer secret: write `openssl rand -hex 32` to the file `secret`"
                " beside the operator token, or set EMPORIUM_SECRET_FILE, and restart every process"
            )
        # Frontends enforce the shop's access rules, so a frontend started with another edition must
        # not connect. Mixing the edition into the secret makes its handshake fail.
        secrets = tuple(f"{SHOP}\n{secret}" for secret in secrets)
    plain = credentials_of(secrets)
    return PricedCredentials(plain.secrets, certificates, decimals=settings.price_decimals)


def build_connections(
    settings: CommonSettings,
    faults: FaultTable | None = None,
    fence: Callable[[], int] = lambda: levels.BASE,
) -> ConnectionManager:
    """Build the connection manager for all peers that this role talks to. The caller registers its
    callbacks and starts it. Peers below the feature level `fence()` are rejected."""
    own = Peer(settings.role, settings.replica)
    addresses = {
        role: {
            replica: (address.host, address.port)
            for replica, address in enumerate(settings.internal(role))
            if Peer(role, replica) != own
        }
        for role in CONNECTS_TO[settings.role]
    }
    return ConnectionManager(
        own,
        addresses,
        replace(credentials_from(settings), min_version=lambda: levels.FORMATS[fence()].messages),
        faults or FaultTable(settings.name),
        float(settings.heartbeat_interval_ms),
    )
