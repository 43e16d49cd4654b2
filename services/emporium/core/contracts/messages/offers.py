"""The read behind `/v1/availability`: items with the items that they use, as of one instant."""

from collections.abc import Callable, Iterator, Sequence
from typing import ClassVar

from emporium.core.contracts.messages.cache_requests import LeasedCopies, item_key
from emporium.core.contracts.messages.catalog_requests import ItemDetails, ItemFound, ItemList
from emporium.core.contracts.rules.extended import attributes_of
from emporium.core.replication.wire import Int64, Record


class ReadOffers(Record, frozen=True):
    """Read these items and the items that they use. The catalog's leader responds with Offers, and
    a cache with CacheHit or CacheMiss."""

    min_level: ClassVar[int] = 6
    items: tuple[str, ...]
    forwarded: bool = False


class Offers(ItemList, frozen=True):
    """The requested items and the items that they use, omitting any that do not exist. `traded` has
    each item's units bought or sold back so far. `stamp` is the cluster time, or 0 if a cache
    responds."""

    traded: tuple[Int64, ...] = ()
    stamp: Int64 = 0

    def entries(self) -> Iterator[tuple[str, ItemFound]]:
        """The cache entries to fill from this response. Each item is cached under the same key as
        for a single-item read, so writes have no additional cache keys to invalidate."""
        for view, traded in zip(self.items, self.traded, strict=False):
            yield item_key(view.item), ItemFound(view, traded)


def offers_of(found: Sequence[ItemFound], stamp: int = 0) -> Offers:
    """Build an `Offers` response from items that are all current at the same instant."""
    index = max([each.view.commit_index for each in found], default=0)
    views, traded = tuple([each.view for each in found]), tuple([each.traded for each in found])
    return Offers("", views, index, "", traded, stamp)


def read_together(
    copies: LeasedCopies, read: Callable[[Callable[[str], object]], object]
) -> object:
    """Call `read` with a lookup function for a consistent view of the cache, and return its result.
    Returns None, a cache miss, if the cache has no `get_together` to provide that view."""
    return copies.get_together(read) if hasattr(copies, "get_together") else None


def cached_offers(query: ReadOffers, get: Callable[[str], object]) -> Offers | None:
    """Answer `query` from the cache entries that `get` returns. Returns None if any entry is
    missing or predates feature level 3."""
    found: dict[str, ItemFound] = {}
    names = list(query.items)
    while names:
        if (name := names.pop()) not in found:
            entry = get(item_key(name))
            if not isinstance(entry, ItemFound) or not isinstance(entry.view, ItemDetails):
                return None
            found[name] = entry
            names += [used for used, _ in attributes_of(entry.view).uses]
    return offers_of(list(found.values()))
