"""A thread-safe wrapper of `LeaseHolder`, with a background thread that renews the lease.

The holder's messages are sent under the lock, so they keep their order. Sending never blocks.
"""

import threading
from collections.abc import Callable, Iterable
from typing import Protocol

from emporium.core.contracts.health.leaders import NO_REPLICA, LeaderWatch
from emporium.core.leases.holder import LeaseHolder, Outgoing
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.telemetry import logs
from emporium.core.ops.ticker import Ticker
from emporium.core.replication.messages import Heartbeat, Invalidate

CATALOG = "catalog"
SHORTEST_WAIT_MS, LONGEST_WAIT_MS = 5.0, 150.0
_log = logs.logger("holder")


class Streams(Protocol):
    """The methods of the process's connection manager that `CacheClient` uses."""

    def send(self, role: str, replica: int, message: object) -> bool:
        """Send a one-way message to a replica, and return False if it cannot be sent."""

    def on_heartbeat(self, callback: Callable[[Heartbeat], None]) -> None:
        """Call `callback` for each heartbeat."""

    def on_message(self, callback: Callable[[str, int, object], None]) -> None:
        """Call `callback` with (role, replica, message) for each message except heartbeats."""

    def on_disconnect(self, callback: Callable[[str, int], None]) -> None:
        """Call `callback` with (role, replica) when a stream is lost."""


class CacheClient:
    """The cache that the threads of one process share. `on_invalidation` is called for each
    invalidation, after the cache entries are dropped."""

    def __init__(
        self,
        holder: LeaseHolder,
        streams: Streams,
        failure_timeout_ms: float,
        on_invalidation: Callable[[Invalidate], None] = lambda _: None,
        clock: Clock = SYSTEM,
    ) -> None:
        """Subscribe to `streams`. No lease is requested before `start`."""
        self._holder = holder
        self._streams = streams
        self._leader = LeaderWatch(CATALOG, failure_timeout_ms)
        self._asked = NO_REPLICA  # the leader at the last tick
        self._on_invalidation = on_invalidation
        self._clock = clock
        self._lock = threading.Lock()
        self.ticker = Ticker("holder", self._tick, clock)
        streams.on_heartbeat(self._on_heartbeat)
        streams.on_message(self._on_message)
        streams.on_disconnect(self._on_disconnect)

    def start(self) -> None:
        """Start requesting and renewing the lease."""
        self.ticker.start()

    def close(self) -> None:
        """Give up the lease, and stop serving from the cache."""
        with self._lock:
            self._send(self._holder.close())
        self.ticker.stop()

    # --- for request threads ---

    def get(self, key: str) -> object | None:
        """The cached value, which is linearizable; None after a miss or without a lease."""
        with self._lock:
            return self._holder.get(key, self._clock.now_ms())

    def get_quietly(self, key: str) -> object | None:
        """Like `get`, but do not count a miss. After a miss the caller repeats the lookup with
        `get`, which counts it."""
        with self._lock:
            now = self._clock.now_ms()
            return self._holder.get(key, now) if self._holder.has(key, now) else None

    def get_together(self, read: Callable[[Callable[[str], object]], object]) -> object:
        """Call `read` with a lookup function like `get`. The lock is held throughout, so all its
        lookups see the cache at the same instant."""
        with self._lock:
            now = self._clock.now_ms()
            return read(lambda key: self._holder.get(key, now))

    def session(self) -> str:
        """Return the name of the lease session with the catalog's leader, or "" without a lease.
        Call this before reading a value from the catalog, and pass the result to `put`."""
        with self._lock:
            return self._holder.session(self._clock.now_ms())

    def put(self, key: str, value: object, index: int, session: str) -> bool:
        """Cache a value that was read at log index `index` during `session`. Return False if it is
        rejected because it may be stale."""
        with self._lock:
            return self._holder.put(key, value, index, session, self._clock.now_ms())

    def drop(self, keys: Iterable[str]) -> list[str]:
        """Drop cache entries, and return the keys that were cached."""
        with self._lock:
            return self._holder.drop(keys)

    def copies(self) -> dict[str, object]:
        """All cache entries, for inspection only."""
        with self._lock:
            return self._holder.copies()

    def status(self) -> dict[str, object]:
        """The holder's state and counters, as a flat dictionary."""
        with self._lock:
            counters = self._holder.counters
            counts: dict[str, object] = {n: getattr(counters, n) for n in counters.__slots__}
            return {**self._holder.status(self._clock.now_ms()), **counts}

    # --- callbacks from the streams' reader threads ---

    def _on_heartbeat(self, heartbeat: Heartbeat) -> None:
        now = self._clock.now_ms()
        with self._lock:
            self._leader.observe(heartbeat, now)
            changed = self._leader.leader(now) != self._asked
        if changed:
            self.ticker.wake()

    def _on_message(self, role: str, replica: int, message: object) -> None:
        if role != CATALOG:
            return
        with self._lock:
            self._send(self._holder.receive(replica, message, self._clock.now_ms()))
            if isinstance(message, Invalidate):
                self._on_invalidation(message)

    def _on_disconnect(self, role: str, replica: int) -> None:
        if role == CATALOG:
            with self._lock:
                self._holder.disconnected(replica)
            self.ticker.wake()

    # --- the renewal thread ---

    def _tick(self) -> float:
        with self._lock:
            now = self._clock.now_ms()
            self._asked = self._leader.leader(now)
            self._send(self._holder.tick(now, self._asked))
            wait_ms = self._holder.wake_at() - now
        return min(max(wait_ms, SHORTEST_WAIT_MS), LONGEST_WAIT_MS)

    def _send(self, outgoing: Outgoing) -> None:
        for replica, message in outgoing:
            if not self._streams.send(CATALOG, replica, message):
                _log.debug("nothing could be sent to catalog-%d", replica)
