"""The requests of a frontend to a cache, its answers, and the keys of copies."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Protocol

from emporium.contracts._messages.catalog_requests import ItemList
from emporium.replication.wire import Record

LISTS = "lists"  # the key of the list of all items


def item_key(item: str) -> str:
    """The key of one item's copy."""
    return f"item:{item}"


def topic_key(topic: str) -> str:
    """The key of the list of one topic; of all items when `topic` is empty."""
    return f"topic:{topic}" if topic else LISTS


def keys_showing(item: str, copies: Mapping[str, object]) -> list[str]:
    """The keys of the item, of the list of all items, and of each list in `copies` that has it."""
    lists = [
        key
        for key, value in copies.items()
        if isinstance(value, ItemList) and any(view.item == item for view in value.items)
    ]
    return sorted({item_key(item), LISTS, *lists})


class LookupCache(Record, frozen=True):
    """Get the copy of an item. Answers: CacheHit with an ItemFound, CacheMiss."""

    item: str


class SearchCache(Record, frozen=True):
    """Get the copy of a topic's list (empty: of all items). Answers: CacheHit with an ItemList,
    CacheMiss."""

    topic: str


class CacheHit(Record, frozen=True):
    """The copy of the catalog's answer, as current as a linearizable read."""

    value: object


class CacheMiss(Record, frozen=True):
    """There is no copy. `PutCache` needs the `session`; without a `lease` nothing can be stored."""

    session: str
    lease: bool


class PutCache(Record, frozen=True):
    """Store `value`: the ItemFound or ItemList of a linearizable read that began after `session`
    was returned. Answer: Stored."""

    key: str
    value: object
    session: str


class Stored(Record, frozen=True):
    """Whether the copy was stored. One of another session, or an old one, isn't."""

    stored: bool


class DropCopies(Record, frozen=True):
    """Drop the copies that show an item. Answer: CopiesDropped."""

    item: str


class CopiesDropped(Record, frozen=True):
    """The keys that had a copy."""

    keys: tuple[str, ...]


class LeasedCopies(Protocol):
    """The copies of a lease holder, as frontends and caches use them."""

    def get(self, key: str) -> object | None:
        """Return the copy of `key`; None without one that may be used."""

    def session(self) -> str:
        """Return the session that a fill must name; empty without a lease."""

    def put(self, key: str, value: object, index: int, session: str) -> bool:
        """Store a copy that was read at `index` under `session`. False: refused."""

    def copies(self) -> dict[str, object]:
        """Return all copies by key."""

    def drop(self, keys: Iterable[str]) -> list[str]:
        """Drop the copies of these keys and return the keys that had one."""
