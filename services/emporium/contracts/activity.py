"""The events ("facts") that replicas, caches and frontends write to their activity logs.

The store's edition formats each fact as a line (`Edition.activity_line`), outside the replicated
state machine. Besides the classes below, these messages are logged as facts:

| fact | what happened |
|---|---|
| `QueryItem`, `QueryTopic` | this catalog replica served the query |
| `OrderRecorded` | a purchase that this order replica received from a client succeeded |
| `LookupCache`, `SearchCache`, `PutCache` | the cache served the request |
"""

from dataclasses import dataclass, field
from functools import lru_cache

from emporium.core.contracts.messages.cache_requests import item_key
from emporium.core.contracts.rules.attributes import ItemAttributes


@dataclass(frozen=True, slots=True)
class InitialItem:
    """An initial item of a new store. `price` is in cents."""

    item: str
    stock: int
    price: int
    topic: str
    title: str
    on_sale: bool = True
    limit_per_customer: int = 0  # 0: no limit
    attributes: ItemAttributes | None = field(default=None, repr=False)  # see `rules/extended.py`


@dataclass(frozen=True, slots=True)
class ItemUpdated:
    """An order or an operator changed the item. Every replica that applies the entry logs this.
    `price` is in cents, `pieces` is the signed change in stock, and None means unchanged."""

    item: str
    price: int | None
    pieces: int | None


@dataclass(frozen=True, slots=True)
class StockChecked:
    """The catalog's leader checked the item's stock for a purchase."""

    item: str


@dataclass(frozen=True, slots=True)
class ReplicaResynced:
    """A replica was sent the entries that it had missed. In a catalog replica's activity log,
    `replica` is the receiver, as in course design 000. In an order replica's activity log, it is
    the leader that sent them, as in designs 002 to 004."""

    replica: str


@dataclass(frozen=True, slots=True)
class FaultHookCalled:
    """An operator called the fault hook `name`: shutdown or recover."""

    name: str


@dataclass(frozen=True, slots=True)
class CacheRead:
    """A frontend looked for the item in its own cache."""

    item: str
    hit: bool


@dataclass(frozen=True, slots=True)
class CopyInvalidated:
    """The cache invalidated its entries that contain the item."""

    item: str


@lru_cache(1_024)
def invalidation_of(key: str) -> CopyInvalidated | None:
    """The record for an invalidated cache key; None unless it is an item's key."""
    return CopyInvalidated(key.removeprefix(item_key(""))) if key.startswith(item_key("")) else None
