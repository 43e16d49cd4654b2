"""Tracks a worker's client connections by state, to time them out and to evict them when full."""

import itertools
import math
from dataclasses import dataclass
from enum import IntEnum
from typing import Final, Protocol

from emporium.core.http.server.output_budget import OutputBudget
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.descriptors import MOST_PUBLIC
from emporium.core.ops.telemetry import logs
from emporium.core.ops.telemetry.request_load import REQUEST_LOAD

UNSENT_BYTES: Final = 32 * 1024 * 1024
"""The limit on the unsent output of all connections together."""
HTTPS_WEIGHT: Final = 8
"""An HTTPS connection can take the memory of this many plain connections."""
HANDSHAKE_GRACE_MS: Final = 1_000.0
"""A TLS handshake is not evicted before this age. Otherwise none would finish while new clients
keep arriving."""
MANY_HANDSHAKES: Final = 256
"""With this many TLS handshakes in progress, no established connection is evicted for a new client.
The client waits until a handshake finishes or becomes old enough to evict."""
_log = logs.logger("worker")


class State(IntEnum):
    """What a connection is doing."""

    NEW = 0  # has sent nothing yet
    IDLE = 1  # kept alive between requests
    RECEIVING = 2
    SERVING = 3
    SENDING = 4  # output is waiting for the client to read
    CLOSING = 5
    HANDSHAKE = 6  # like NEW, but for an HTTPS connection


@dataclass(frozen=True, slots=True)
class Timeouts:
    """The timeouts of a connection, in milliseconds."""

    # The time to receive a request, counted from connecting and again from the request's first
    # byte.
    request_ms: float = 10_000.0
    idle_ms: float = 75_000.0
    response_ms: float = 15_000.0  # how long a client may take to read any of its queued output
    closing_ms: float = 2_000.0
    # How long an idle connection stays open at shutdown, since a request may be on its way.
    stopping_ms: float = 2_000.0


class Connection(Protocol):
    """The part of a connection that the table uses."""

    client: tuple[str, int] | None

    def abort(self) -> None:
        """Close at once."""

    def close_after_response(self) -> None:
        """Do not keep the connection alive."""


class ConnectionTable:
    """The open connections, and when each entered its state. For the event loop's thread only."""

    def __init__(self, timeouts: Timeouts, clock: Clock = SYSTEM) -> None:
        self._timeouts, self._clock = timeouts, clock
        self._states: dict[Connection, State] = {}
        self._since: list[dict[Connection, float]] = [{} for _ in State]  # the oldest first
        self._unsent: dict[Connection, int] = {}
        self._secure: set[Connection] = set()
        self._stop_at = math.inf
        self.output = OutputBudget(UNSENT_BYTES, clock, self._on_progress, self._drop_reader)

    def __len__(self) -> int:
        """The number of open connections."""
        return len(self._states)

    def room(self, *, secure: bool) -> int:
        """How many more HTTPS (if `secure`) or plain connections fit into memory."""
        free = MOST_PUBLIC - len(self._states) - (HTTPS_WEIGHT - 1) * len(self._secure)
        return free // HTTPS_WEIGHT if secure else free

    def add(self, connection: Connection, *, secure: bool = False) -> None:
        """Track a new connection."""
        state = self._states[connection] = State.HANDSHAKE if secure else State.NEW
        self._since[state][connection] = self._clock.now_ms()
        if secure:
            self._secure.add(connection)

    def move(self, connection: Connection, state: State) -> None:
        """Move a connection to `state` and restart its timeout. A removed connection is ignored."""
        former = self._states.get(connection)
        if former is not None:
            del self._since[former][connection]
            if former is State.SENDING:
                self._unsent.pop(connection, None)
            self._states[connection] = state
            self._since[state][connection] = self._clock.now_ms()
            if state is State.SERVING and self._stop_at < math.inf:
                connection.close_after_response()

    def remove(self, connection: Connection) -> bool:
        """Stop tracking a connection, and return whether it was tracked."""
        self.output.forget(connection)
        self._secure.discard(connection)
        state = self._states.pop(connection, None)
        if state is not None:
            del self._since[state][connection]
            self._unsent.pop(connection, None)
        return state is not None

    def behind(self, connection: Connection, unsent_bytes: int) -> None:
        """Record a slow client's unsent output. Closes the connection if memory is short."""
        self.move(connection, State.SENDING)
        if sum(self._unsent.values()) + unsent_bytes > UNSENT_BYTES:
            self._abort(connection)
        elif connection in self._states:
            self._unsent[connection] = unsent_bytes

    def make_room(self) -> bool:
        """Close the connection that is least likely to be in use. False if none may be closed."""
        handshakes = self._since[State.HANDSHAKE]
        first = next(iter(handshakes), None)
        if first is not None and self._clock.now_ms() - handshakes[first] > HANDSHAKE_GRACE_MS:
            self._abort(first)
            return True
        if len(handshakes) >= MANY_HANDSHAKES:
            return False
        waiting = (self._since[state] for state in (State.NEW, State.IDLE, State.RECEIVING))
        firsts = [next(iter(each.items())) for each in waiting if each]
        oldest = [min(firsts, key=lambda each: each[1])[0]] if firsts else []
        others = (self._since[State.CLOSING], self._since[State.SENDING])
        connection = next(itertools.chain(oldest, *others), None)
        if connection is not None:
            self._abort(connection)
        return connection is not None

    def stop(self) -> None:
        """Close each connection after its next response, or soon if it sends no request."""
        self._stop_at = min(self._stop_at, self._clock.now_ms() + self._timeouts.stopping_ms)
        for connection in self._since[State.SERVING]:
            connection.close_after_response()

    def expire(self) -> None:
        """Close the connections that have timed out."""
        now, timeouts = self._clock.now_ms(), self._timeouts
        stopped = now > self._stop_at
        self.output.expire(timeouts.response_ms)
        for state in (State.NEW, State.HANDSHAKE):
            self._close_finished(state, math.inf if stopped else now - timeouts.request_ms)
        self._close_finished(State.IDLE, math.inf if stopped else now - timeouts.idle_ms)
        self._close_finished(State.CLOSING, now - timeouts.closing_ms)
        for each in self._older(State.RECEIVING, now - timeouts.request_ms):
            self._abort(each)
            REQUEST_LOAD.refuse("slow-request")
            _log.info("a request took too long", extra=logs.fields(of=str(each.client)))
        for each in self._older(State.SENDING, now - timeouts.response_ms):
            self._drop_reader(each)

    def _close_finished(self, state: State, moment: float) -> None:
        """Close the connections that entered `state` before `moment`. A connection with queued
        output stays open, because the kernel would keep that output after the close, where
        `OutputBudget` could no longer count or drop it."""
        for connection in self._older(state, moment):
            if self._stop_at < math.inf:
                # At shutdown, close anyway. The kernel delivers the output after the process exits.
                self.output.forget(connection)
            if self.output.pending(connection):
                self.move(connection, state)
            else:
                self._abort(connection)

    def _on_progress(self, connection: Connection) -> None:
        since = self._since[State.SENDING]
        if since.pop(connection, None) is not None:
            since[connection] = self._clock.now_ms()

    def _drop_reader(self, connection: Connection) -> None:
        self._abort(connection)
        REQUEST_LOAD.refuse("slow-reader")
        _log.info("client did not read the response", extra=logs.fields(of=str(connection.client)))

    def _older(self, state: State, moment: float) -> list[Connection]:
        since = self._since[state]
        return list(itertools.takewhile(lambda each: since[each] < moment, since))

    def _abort(self, connection: Connection) -> None:
        self.output.discard(connection)
        self.remove(connection)
        connection.abort()
