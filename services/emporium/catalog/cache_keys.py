"""The cache entries that a change of items invalidates (PROTOCOL 4.3)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import filterfalse

from emporium.catalog.inventory import Item
from emporium.contracts.cache_requests import LISTS, item_key, topic_key


def list_keys(items: Sequence[Item]) -> tuple[str, ...]:
    """The keys of the lists that contain the items."""
    return (*dict.fromkeys([topic_key(item.topic) for item in items]), LISTS) if items else ()


def cache_keys(items: Sequence[Item]) -> tuple[str, ...]:
    """The keys of the items and of their lists."""
    if len(items) == 1:  # most orders
        return _keys_of(items[0].item, items[0].topic)
    return (*[item_key(item.item) for item in items], *list_keys(items))


@lru_cache(1_024)
def _keys_of(item: str, topic: str) -> tuple[str, ...]:
    return item_key(item), topic_key(topic), LISTS


def merged(keys: Iterable[str]) -> tuple[str, ...]:
    """The keys of several orders as one invalidation. An item's key stays once per order, because
    the cache's activity log has a line for each sale."""
    keys, prefix = list(keys), item_key("")
    lists = dict.fromkeys([key for key in dict.fromkeys(keys) if not key.startswith(prefix)])
    return (*filterfalse(lists.__contains__, keys), *lists)
