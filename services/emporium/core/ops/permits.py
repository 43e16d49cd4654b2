"""Limits unauthenticated connections, without locking out legitimate clients.

Every new connection gets a permit. If none is free, the address with the most permits loses its
oldest connection. A legitimate client needs its permit for only milliseconds, so only a burst of
new connections in that time can evict it. Each permit has a fixed deadline, however slowly its
client sends.
"""

import threading
from collections import Counter


class ConnectionPermits[Client]:
    """The clients that hold a permit, in order of arrival. Thread-safe. Times are in ms."""

    def __init__(self, bound: int, patience_ms: float) -> None:
        """There are `bound` permits, and each expires after `patience_ms`."""
        self._bound = bound
        self._patience_ms = patience_ms
        self._lock = threading.Lock()
        self._clients: dict[Client, tuple[str, float]] = {}  # (host, deadline)

    def __contains__(self, client: Client) -> bool:
        """Whether the client has a permit."""
        return client in self._clients

    def __len__(self) -> int:
        """How many permits are taken."""
        return len(self._clients)

    def take(self, client: Client, host: str, now: float) -> Client | None:
        """Give a permit to `client` from `host`. Returns the client evicted for it, if any."""
        with self._lock:
            last = self._push_out() if len(self._clients) >= self._bound else None
            self._clients[client] = (host, now + self._patience_ms)
            return last

    def give_back(self, client: Client) -> bool:
        """Release the client's permit. Returns False if it had none."""
        with self._lock:
            return self._clients.pop(client, None) is not None

    def give_up_one(self) -> Client | None:
        """Evict one client and return it, or None if no client holds a permit."""
        with self._lock:
            return self._push_out() if self._clients else None

    def overdue(self, now: float) -> list[Client]:
        """Revoke the expired permits, and return their clients."""
        with self._lock:
            late = [client for client, (_, until) in self._clients.items() if until <= now]
            for client in late:
                del self._clients[client]
            return late

    def all(self) -> list[Client]:
        """Every client with a permit."""
        with self._lock:
            return list(self._clients)

    def _push_out(self) -> Client:
        counts = Counter(host for host, _ in self._clients.values())
        busiest = counts.most_common(1)[0][0]
        oldest = next(client for client, (host, _) in self._clients.items() if host == busiest)
        del self._clients[oldest]
        return oldest
