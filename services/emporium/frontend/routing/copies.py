"""The copies that a frontend reads before it asks the catalog: none (cache mode `off`), those in
its own memory (`frontend`), or those of a cache process (`server`)."""

from __future__ import annotations

import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Protocol

from emporium.contracts._messages.cache_requests import (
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
from emporium.contracts._messages.catalog_requests import ItemFound, ItemList
from emporium.contracts._messages.offers import Offers, ReadOffers, cached_offers, read_together
from emporium.frontend.routing.cluster_client import ClusterClient
from emporium.ops import errors
from emporium.ops.coroutines import blocking

CACHE = "cache"
ASK_MS = 250.0
"""How long a frontend waits for a cache before it asks the catalog."""
AVOID_MS = 1_000.0
"""How long a frontend doesn't ask a cache that took longer than ASK_MS."""


Encoder = Callable[[ItemFound | ItemList], bytes]
"""Encodes a value in one of the forms of the API."""


@dataclass(slots=True)
class CachedAnswer:
    """An answer of the catalog with its encoded `bodies` by name of the form, each made once."""

    value: ItemFound | ItemList
    bodies: dict[str, bytes] = field(default_factory=dict)

    def body(self, form: str, encode: Encoder) -> bytes:
        """Return the JSON of one form."""
        encoded = self.bodies.get(form)
        if encoded is None:
            encoded = self.bodies[form] = encode(self.value)
        return encoded

    @property
    def next(self) -> str:
        """See `ItemList.next`."""
        return "" if isinstance(self.value, ItemFound) else self.value.next

    @property
    def index(self) -> int:
        """The commit index at which it was read."""
        value = self.value
        return value.view.commit_index if isinstance(value, ItemFound) else value.commit_index


@dataclass(frozen=True, slots=True)
class FoundCopy:
    """`answer` is None for a miss. `session` is then that of a fill; empty: don't fill."""

    answer: CachedAnswer | None
    session: str = ""


class Copies(Protocol):
    """The copies of one cache mode."""

    tier: str  # its name in Server-Timing; empty for none
    keeps: bool  # False: there are never copies

    def find(self, key: str, question: LookupCache | SearchCache | ReadOffers) -> FoundCopy:
        """Return a copy that is as current as a linearizable read."""

    def fill(self, key: str, answer: CachedAnswer, session: str) -> None:
        """Store what was read after `find` had returned the session."""

    def drop(self, item: str) -> bool:
        """Drop the copies that show the item. Returns whether there were any."""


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
        """Return False."""
        del item
        return False


class OwnCopies:
    """Cache mode `frontend`: this process is a lease holder."""

    tier = ""
    keeps = True

    def __init__(self, cache_client: LeasedCopies) -> None:
        self._cache_client = cache_client

    def find(self, key: str, question: LookupCache | SearchCache | ReadOffers) -> FoundCopy:
        """Look into this process's memory."""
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
        """Store it in this process's memory."""
        if isinstance(answer.value, Offers):
            for each, found in answer.value.entries():
                self.fill(each, CachedAnswer(found), session)
        else:
            self._cache_client.put(key, answer, answer.index, session)

    def drop(self, item: str) -> bool:
        """Drop them in this process's memory."""
        values = {
            key: copy.value
            for key, copy in self._cache_client.copies().items()
            if isinstance(copy, CachedAnswer)
        }
        return bool(self._cache_client.drop(keys_showing(item, values)))


class CacheServer:
    """Cache mode `server`: the key decides which of `caches` processes has the copy."""

    tier = CACHE
    keeps = True

    def __init__(self, cluster: ClusterClient, caches: int) -> None:
        self._cluster = cluster
        self._avoid_until = [0.0] * caches

    async def find_async(
        self, key: str, question: LookupCache | SearchCache | ReadOffers
    ) -> FoundCopy:
        """Ask the cache. An error is a miss without a session."""
        answer = await self._ask(key, question)
        if isinstance(answer, CacheHit) and isinstance(answer.value, ItemFound | ItemList):
            return FoundCopy(CachedAnswer(answer.value))
        if isinstance(answer, CacheMiss) and answer.lease:
            return FoundCopy(None, answer.session)
        return FoundCopy(None)

    async def fill_async(self, key: str, answer: CachedAnswer, session: str) -> None:
        """Store it in the cache. Returns when that has answered, so that the next reader finds the
        copy."""
        await self._ask(key, PutCache(key, answer.value, session))

    find = blocking(find_async)
    fill = blocking(fill_async)

    def drop(self, item: str) -> bool:
        """Drop them in every cache. Raises EmporiumError when one doesn't answer."""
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
        except (errors.Unreachable, errors.FeatureNotEnabled):
            return None  # nothing was sent, so the next attempt costs nothing
        except errors.EmporiumError:
            self._avoid_until[cache] = self._cluster.now_ms() + AVOID_MS
            return None
        return answer
