"""The activity log of a frontend's own cache: hits, misses and invalidations of items."""

from collections.abc import Callable, Iterable

from emporium.contracts.activity import CacheRead, invalidation_of
from emporium.core.contracts.messages.cache_requests import item_key
from emporium.core.leases.client import CacheClient, Streams
from emporium.core.leases.holder import LeaseHolder

ITEM_PREFIX = item_key("")


class LoggingCacheClient(CacheClient):
    """A cache client that passes activity records (`contracts.activity`) to `log`."""

    def __init__(
        self,
        holder: LeaseHolder,
        streams: Streams,
        failure_timeout_ms: float,
        log: Callable[..., None],
    ) -> None:
        self._log = log
        super().__init__(
            holder, streams, failure_timeout_ms, lambda message: self._invalidated(message.keys)
        )

    def get(self, key: str) -> object | None:
        """Return the cache entry for `key` or None, and log a hit or a miss."""
        entry = super().get(key)
        self._read(key, hit=entry is not None)
        return entry

    def get_quietly(self, key: str) -> object | None:
        """Return the cache entry for `key` or None, and log only a hit. After a miss, the caller
        calls `get`, which logs the miss."""
        entry = super().get_quietly(key)
        if entry is not None:
            self._read(key, hit=True)
        return entry

    def drop(self, keys: Iterable[str]) -> list[str]:
        """Drop entries at an operator's request, and log the invalidation."""
        requested = list(keys)
        dropped = super().drop(requested)
        self._invalidated(requested)
        return dropped

    def _read(self, key: str, *, hit: bool) -> None:
        if key.startswith(ITEM_PREFIX):
            self._log(CacheRead(key.removeprefix(ITEM_PREFIX), hit))

    def _invalidated(self, keys: Iterable[str]) -> None:
        self._log(*filter(None, map(invalidation_of, keys)))
