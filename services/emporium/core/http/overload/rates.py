"""Limits each client's purchases per minute with a token bucket. The limit is off by default.

A client is identified by its address, or by the part of its idempotency keys before the colon. The
address comes from the connection, because forwarding headers can be forged, so all clients behind a
proxy share one bucket. Key prefixes can tell such clients apart, which stops a buggy program but
not an attacker.
"""

import threading
from collections import OrderedDict
from dataclasses import dataclass, field
from typing import Final

from emporium.core.ops.clock import SYSTEM, Clock

MINUTE_MS: Final = 60_000.0
MOST_CLIENTS: Final = 10_000
"""The maximum number of buckets. Beyond it, the least recently used bucket is dropped."""
MAX_KEYS: Final = 50_000
"""How many recent idempotency keys are remembered, so that their retries are not charged."""
ADDRESS, KEY = "address", "key"


@dataclass(slots=True)
class PurchaseRate:
    """A token bucket per client, which holds `per_minute` tokens and refills in a minute.
    Thread-safe."""

    per_minute: int  # 0 means unlimited
    by: str = ADDRESS
    clock: Clock = SYSTEM
    most_clients: int = MOST_CLIENTS
    _buckets: OrderedDict[str, tuple[float, float]] = field(default_factory=OrderedDict)
    _lock: threading.RLock = field(default_factory=threading.RLock)
    _charged: OrderedDict[str, None] = field(default_factory=OrderedDict)

    def charge(self, address: str, request_id: str) -> float:
        """Charge a purchase to the client's bucket. Returns 0 if it is allowed, or else the ms to
        wait. A retry with the same idempotency key is free. A retry cannot buy a second time, and
        the client needs it to learn the outcome."""
        with self._lock:
            if request_id not in self._charged and (wait_ms := self.take(address, request_id)):
                return wait_ms
            self._charged[request_id] = None
            self._charged.move_to_end(request_id)
            if len(self._charged) > MAX_KEYS:
                self._charged.popitem(last=False)
        return 0.0

    def take(self, address: str, request_id: str) -> float:
        """Consume one of the client's tokens and return 0, or return the ms until one is
        available."""
        if not self.per_minute:
            return 0.0
        client = address if self.by == ADDRESS else request_id.partition(":")[0]
        now, pace = self.clock.now_ms(), self.per_minute / MINUTE_MS
        with self._lock:
            tokens, since = self._buckets.pop(client, (float(self.per_minute), now))
            tokens = min(float(self.per_minute), tokens + (now - since) * pace)
            wait_ms = 0.0 if tokens >= 1.0 else (1.0 - tokens) / pace
            self._buckets[client] = (tokens if wait_ms else tokens - 1.0, now)
            if len(self._buckets) > self.most_clients:
                self._buckets.popitem(last=False)
        return wait_ms
