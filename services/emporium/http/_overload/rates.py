"""A bound on the purchases of one client per minute: a token bucket for each (off by default).

A client is an address, or the part of its request ids before the colon. The address is that of the
connection: behind a proxy it is the proxy's, and all its clients share one bucket, because anybody
can send a header with another address. There, clients are told apart by their request ids, which
stops a program with a fault, not an attacker.
"""

from __future__ import annotations

import threading
from collections import OrderedDict
from dataclasses import dataclass, field
from typing import Final

from emporium.ops.clock import SYSTEM, Clock

MINUTE_MS: Final = 60_000.0
MOST_CLIENTS: Final = 10_000
"""The number of buckets that are kept; beyond it the one that was used longest ago is dropped."""
MAX_KEYS: Final = 50_000
"""The number of idempotency keys whose retries are recognized."""
ADDRESS, KEY = "address", "key"


@dataclass(slots=True)
class PurchaseRate:
    """Buckets by client. A bucket holds `per_minute` tokens and fills in a minute. Safe for several
    threads."""

    per_minute: int  # 0: no bound
    by: str = ADDRESS
    clock: Clock = SYSTEM
    most_clients: int = MOST_CLIENTS
    _buckets: OrderedDict[str, tuple[float, float]] = field(default_factory=OrderedDict)
    _lock: threading.RLock = field(default_factory=threading.RLock)
    _charged: OrderedDict[str, None] = field(default_factory=OrderedDict)

    def charge(self, address: str, request_id: str) -> float:
        """As `take`, but once per idempotency key. A key buys at most once, and its client has to
        retry to find out the outcome."""
        with self._lock:
            if request_id not in self._charged and (wait_ms := self.take(address, request_id)):
                return wait_ms
            self._charged[request_id] = None
            self._charged.move_to_end(request_id)
            if len(self._charged) > MAX_KEYS:
                self._charged.popitem(last=False)
        return 0.0

    def take(self, address: str, request_id: str) -> float:
        """Take a token of this client: 0, or the ms until there is one."""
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
