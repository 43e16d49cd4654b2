"""The cache that a frontend consults before the catalog, with one class per cache mode.

`NoCopies` implements mode `off`, `OwnCopies` the in-memory cache of mode `frontend`, and
`CacheServer` the separate cache processes of mode `server`. "Copy" in a name means a cache entry.
"""

import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Protocol

from emporium.core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    CopiesDropped,
    DropCopies,
    LeasedCopies,
    LookupCache,
    PutCache,
    SearchCache,
    keys_showing,
)
from emporium.core.contracts.messages.catalog_requests import ItemFound, ItemList
from emporium.core.contracts.messages.offers import (
    Offers,
    ReadOffers,
    cached_offers,
    read_together,
)
from emporium.core.ops import errors
from emporium.core.ops.coroutines import blocking
from emporium.roles.frontend.routing.cluster_client import ClusterClient

CACHE = "cache"
ASK_MS = 250.0
"""How long a frontend waits for a cache before it asks the catalog."""
AVOID_MS = 1_000.0
"""How long a frontend avoids a cache after it has failed or exceeded `ASK_MS`."""


Encoder = Callable[[ItemFound | ItemList], bytes]
"""Encodes a value in one of the API's response formats."""


@dataclass(slots=True)
class CachedAnswer:
    """A response of the catalog. `bodies` caches its encodings by format name."""

    value: ItemFound | ItemList
    bodies: dict[str, bytes] = field(default_factory=dict)

    def body(self, form: str, encode: Encoder) -> bytes:
        """Return the JSON in the format `form`, encoding it on first use."""
        encoded = self.bodies.get(form)
        if encoded is None:
            encoded = self.bodies[form] = encode(self.value)
        return encoded

    @property
    def next(self) -> str:
        """The `after` value for a list's next page; empty for its last page or a single item."""
        return "" if isinstance(self.value, ItemFound) else self.value.next

    @property
    def index(self) -> int:
        """The catalog's commit index when `value` was read."""
        value = self.value
        return value.view.commit_index if isinstance(value, ItemFound) else value.commit_index


@dataclass(frozen=True, slots=True)
class FoundCopy:
    """The result of a cache lookup. For a miss, `answer` is None, and `session` identifies the
    cache's current lease, and must be passed to `fill`. If `session` is empty, the cache must not
    be filled."""

    answer: CachedAnswer | None
    session: str = ""


class Copies(Protocol):
    """The interface that each cache mode implements."""

    tier: str  # its name in Server-Timing; empty for none
    keeps: bool  # False if this mode never caches

    def find(self, key: str, question: LookupCache | SearchCache | ReadOffers) -> FoundCopy:
        """Look up a cache entry. A hit is as current as a linearizable read."""

    def fill(self, key: str, answer: CachedAnswer, session: str) -> None:
        """Cache a result. Its read must have started after `find` returned `session`."""

    def drop(self, item: str) -> bool:
        """Drop the cache entries that contain the item, and return whether there were any."""


class NoCopies:
    """Cache mode `off`."""

    tier = ""
    keeps = False

    def find(self, key: str, question: LookupCache | SearchCache | ReadOffers) -> FoundCopy:
        """Return a miss."""
        del key, question
        return FoundCopy(None)

    def fill(self, key: str, answer: CachedAnswer, session: str) -> None:
        """Store nothing."""

    def drop(self, item: str) -> bool:
        """Report that there was no entry to drop."""
        del item
        return False


class OwnCopies:
    """Cache mode `frontend`: entries are in this process, under a lease from the catalog."""

    tier = ""
    keeps = True

    def __init__(self, cache_client: LeasedCopies) -> None:
        self._cache_client = cache_client

    def find(self, key: str, question: LookupCache | SearchCache | ReadOffers) -> FoundCopy:
        """Look up the entry in this process's memory."""
        if isinstance(question, ReadOffers):
            offers = read_together(
                self._cache_client,
                lambda get: cached_offers(question, lambda name: getattr(get(name), "value", None)),
            )
            answer: object = CachedAnswer(offers) if isinstance(offers, Offers) else None
        else:
            answer = self._cache_client.get(key)
        if isinstance(answer, CachedAnswer):
            return FoundCopy(answer)
        return FoundCopy(None, self._cache_client.session())

    def fill(self, key: str, answer: CachedAnswer, session: str) -> None:
        """Store the entry in this process's memory."""
        if isinstance(answer.value, Offers):
            for each, found in answer.value.entries():
                self.fill(each, CachedAnswer(found), session)
        else:
            self._cache_client.put(key, answer, answer.index, session)

    def drop(self, item: str) -> bool:
        """Drop the item's entries from this process's memory."""
        values = {
            key: copy.value
            for key, copy in self._cache_client.copies().items()
            if isinstance(copy, CachedAnswer)
        }
        return bool(self._cache_client.drop(keys_showing(item, values)))


class CacheServer:
    """Cache mode `server`: entries are sharded by key over `caches` cache processes."""

    tier = CACHE
    keeps = True

    def __init__(self, cluster: ClusterClient, caches: int) -> None:
        self._cluster = cluster
        self._avoid_until = [0.0] * caches

    async def find_async(
        self, key: str, question: LookupCache | SearchCache | ReadOffers
    ) -> FoundCopy:
        """Query the cache process. An error counts as a miss without a session, so that the caller
        does not fill the cache."""
        answer = await self._ask(key, question)
        if isinstance(answer, CacheHit) and isinstance(answer.value, ItemFound | ItemList):
            return FoundCopy(CachedAnswer(answer.value))
        if isinstance(answer, CacheMiss) and answer.lease:
            return FoundCopy(None, answer.session)
        return FoundCopy(None)

    async def fill_async(self, key: str, answer: CachedAnswer, session: str) -> None:
        """Store the entry, and wait for the cache's response so that the next read finds it."""
        await self._ask(key, PutCache(key, answer.value, session))

    find = blocking(find_async)
    fill = blocking(fill_async)

    def drop(self, item: str) -> bool:
        """Drop the item's entries from every cache. Raises EmporiumError if any does not
        respond."""
        until = self._cluster.now_ms() + AVOID_MS
        caches = range(len(self._avoid_until))
        answers = [self._cluster.call(CACHE, each, DropCopies(item), until)[0] for each in caches]
        return any(isinstance(each, CopiesDropped) and each.keys for each in answers)

    async def _ask(self, key: str, question: object) -> object:
        cache = zlib.crc32(key.encode()) % len(self._avoid_until)
        now = self._cluster.now_ms()
        if now < self._avoid_until[cache]:
            return None
        try:
            answer, _ = await self._cluster.call_async(CACHE, cache, question, now + ASK_MS)
        except errors.Unreachable, errors.FeatureNotEnabled:
            # The call failed without being sent. Such failures cause no delay, so there is no need
            # to avoid this cache.
            return None
        except errors.EmporiumError:
            self._avoid_until[cache] = self._cluster.now_ms() + AVOID_MS
            return None
        return answer
