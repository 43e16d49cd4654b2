"""The cache entries that a change of items invalidates (PROTOCOL 4.3)."""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import filterfalse
from operator import attrgetter

from emporium.core.contracts.messages.cache_requests import LISTS, item_key, topic_key
from emporium.roles.catalog.items.item import Item

_FEW_ITEMS = 4  # the keys of small combinations, such as a ticket and its hall, are memoized
_id_and_topic = attrgetter("item", "topic")


def list_keys(items: Sequence[Item]) -> tuple[str, ...]:
    """Return the cache keys of the lists that contain the items: the list of each item's topic, and
    the list of all items."""
    return cache_keys(items)[len(items) :]


def cache_keys(items: Sequence[Item]) -> tuple[str, ...]:
    """Return the cache keys of the items, followed by those of the lists that contain them."""
    return (_cached_keys if len(items) <= _FEW_ITEMS else _keys)(*map(_id_and_topic, items))


def _keys(*items: tuple[str, str]) -> tuple[str, ...]:
    if not items:
        return ()
    ids, topics = zip(*items, strict=True)
    return (*map(item_key, ids), *map(topic_key, dict.fromkeys(topics)), LISTS)


_cached_keys = lru_cache(1_024)(_keys)


def merged(keys: Iterable[str]) -> tuple[str, ...]:
    """Merge the cache keys of several orders into one invalidation. List keys are deduplicated. An
    item's key is repeated for each order, because the cache's activity log has a line for each
    sale."""
    keys, prefix = list(keys), item_key("")
    lists = dict.fromkeys([key for key in dict.fromkeys(keys) if not key.startswith(prefix)])
    return (*filterfalse(lists.__contains__, keys), *lists)
