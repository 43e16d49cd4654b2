"""Caches what is derived from a request's URL, within a bound on memory."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Final, TypeVar

T = TypeVar("T")

MAX_CACHED_BYTES: Final = 256


def cached_if_short(function: Callable[..., T], entries: int) -> Callable[..., T]:
    """Cache the calls whose first argument is short. Any client can fill the cache."""
    cached = lru_cache(entries)(function)

    def call(text: str | bytes, *rest: str) -> T:
        return (cached if len(text) <= MAX_CACHED_BYTES else function)(text, *rest)

    return call
