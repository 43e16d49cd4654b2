"""A frontend's requests to a cache, their responses, and the keys of cache entries."""

from collections.abc import Iterable, Mapping
from typing import Protocol

from emporium.core.contracts.messages.catalog_requests import ItemList
from emporium.core.replication.wire import Record

LISTS = "lists"  # the key of the list of all items


def item_key(item: str) -> str:
    """The cache key of an item."""
    return f"item:{item}"


def topic_key(topic: str) -> str:
    """The cache key of a topic's item list, or of the list of all items if `topic` is empty."""
    return f"topic:{topic}" if topic else LISTS


def keys_showing(item: str, copies: Mapping[str, object]) -> list[str]:
    """The keys of the item, the list of all items, and each cached list that contains the item."""
    lists = [
        key
        for key, value in copies.items()
        if isinstance(value, ItemList) and any(view.item == item for view in value.items)
    ]
    return sorted({item_key(item), LISTS, *lists})


class LookupCache(Record, frozen=True):
    """Look up an item in the cache. Responses: CacheHit with an ItemFound, CacheMiss."""

    item: str


class SearchCache(Record, frozen=True):
    """Look up a topic's item list, or all items if `topic` is empty. Responses: CacheHit with an
    ItemList, CacheMiss."""

    topic: str


class CacheHit(Record, frozen=True):
    """A cached response of the catalog, as current as a linearizable read."""

    value: object


class CacheMiss(Record, frozen=True):
    """The entry is not cached. To fill it, pass `session`, the id of the cache's current lease
    session with the catalog, to `PutCache`. If `lease` is false, the cache cannot store
    anything."""

    session: str
    lease: bool


class PutCache(Record, frozen=True):
    """Store `value`: the ItemFound or ItemList of a linearizable read that began after the cache
    returned `session` in a CacheMiss. Response: Stored."""

    key: str
    value: object
    session: str


class Stored(Record, frozen=True):
    """Whether the entry was stored. A stale value or a fill from another session is rejected."""

    stored: bool


class DropCopies(Record, frozen=True):
    """Invalidate the cache entries that contain an item. Response: CopiesDropped."""

    item: str


class CopiesDropped(Record, frozen=True):
    """The keys of the entries that were removed."""

    keys: tuple[str, ...]


class LeasedCopies(Protocol):
    """The cache entries of a lease holder, which is a frontend or a cache process."""

    def get(self, key: str) -> object | None:
        """Return the entry for `key`, or None if there is no valid entry."""

    def session(self) -> str:
        """Return the id of the current lease session, which `put` requires; empty without a
        lease."""

    def put(self, key: str, value: object, index: int, session: str) -> bool:
        """Store a value that was read at log index `index` during `session`. Returns False if the
        fill is rejected."""

    def copies(self) -> dict[str, object]:
        """Return all entries by key."""

    def drop(self, keys: Iterable[str]) -> list[str]:
        """Remove the entries with these keys, and return the keys that were cached."""
