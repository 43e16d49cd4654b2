"""A memory-bounded cache for the results of parsing or routing a request's URL."""

from collections.abc import Callable
from functools import lru_cache
from typing import Final

MAX_CACHED_BYTES: Final = 256


def cached_if_short[T](function: Callable[..., T], entries: int) -> Callable[..., T]:
    """Wrap `function` in an LRU cache that is bypassed if the first argument is long. Clients
    choose that argument, and could otherwise fill the cache with large entries."""
    cached = lru_cache(entries)(function)

    def call(text: str | bytes, *rest: str) -> T:
        return (cached if len(text) <= MAX_CACHED_BYTES else function)(text, *rest)

    return call
