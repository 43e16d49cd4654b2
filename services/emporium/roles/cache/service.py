"""Handles the frontends' cache requests, and records them in the activity log."""

from collections.abc import Callable
from functools import partial

from msgspec.structs import replace

from emporium.contracts.activity import CopyInvalidated, invalidation_of
from emporium.core.contracts.messages.cache_requests import (
    CacheHit,
    CacheMiss,
    CopiesDropped,
    DropCopies,
    LeasedCopies,
    LookupCache,
    PutCache,
    SearchCache,
    Stored,
    item_key,
    keys_showing,
    topic_key,
)
from emporium.core.contracts.messages.catalog_requests import ItemFound, ItemList
from emporium.core.contracts.messages.failures import Malformed
from emporium.core.contracts.messages.offers import (
    Offers,
    ReadOffers,
    cached_offers,
    read_together,
)
from emporium.core.replication.messages import Invalidate


class CacheService:
    """Handles `LookupCache`, `SearchCache`, `ReadOffers`, `PutCache` and `DropCopies`.

    `copies` is the cache itself. `log_activity` writes records to the activity log.
    """

    def __init__(self, copies: LeasedCopies, log_activity: Callable[..., None]) -> None:
        self._copies = copies
        self._log_activity = log_activity

    def answer(self, payload: object) -> object:
        """Return the response to a request, or Malformed for an unknown request type."""
        match payload:
            case LookupCache(item=item):
                self._log_activity(payload)
                return self._response(self._copies.get(item_key(item)))
            case SearchCache(topic=topic):
                self._log_activity(payload)
                return self._response(self._copies.get(topic_key(topic)))
            case ReadOffers():
                return self._response(read_together(self._copies, partial(cached_offers, payload)))
            case PutCache():
                return self.put(payload)
            case DropCopies(item=item):
                return CopiesDropped(tuple(self.drop(item)))
            case _:
                return Malformed(
                    "payload", f"the cache does not support {type(payload).__name__} requests"
                )

    def put(self, fill: PutCache) -> Stored | Malformed:
        """Cache a value that a frontend has read from the catalog. The value is rejected if it does
        not match its key, or if the cache (`copies`) finds that it may be stale."""
        match fill.value:
            case Offers():
                results = [self.put(PutCache(*each, fill.session)) for each in fill.value.entries()]
                return Stored(Stored(stored=False) not in results)
            case ItemFound(view=view) if fill.key == item_key(view.item):
                index = view.commit_index
            case ItemList(topic=topic) if fill.key == topic_key(topic):
                index = fill.value.commit_index
            case _:
                return Malformed("key", "the cache entry's key does not match its value")
        # The log queues its records, so it must not keep whole lists alive.
        is_list = isinstance(fill.value, ItemList)
        self._log_activity(replace(fill, value=replace(fill.value, items=())) if is_list else fill)
        return Stored(self._copies.put(fill.key, fill.value, index, fill.session))

    def invalidated(self, message: Invalidate) -> None:
        """Log each item in an invalidation from the catalog."""
        self._log_activity(*filter(None, map(invalidation_of, message.keys)))

    def drop(self, item: str) -> list[str]:
        """Drop every cache entry that contains the item, and return the dropped keys."""
        self._log_activity(CopyInvalidated(item))
        return self._copies.drop(keys_showing(item, self._copies.copies()))

    def _response(self, value: object) -> CacheHit | CacheMiss:
        if value is not None:
            return CacheHit(value)
        session = self._copies.session()
        return CacheMiss(session, bool(session))
