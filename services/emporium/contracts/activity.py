"""The facts of the activity log: what a replica or a cache did.

The edition of the store makes a line of each fact (`Edition.activity_line`), outside the replicated
state machine. Besides the records below these are facts:

| fact | what happened |
|---|---|
| `QueryItem`, `QueryTopic` | this catalog replica answered the query |
| `OrderRecorded` | this order replica took a purchase from a client, and there is its order |
| `LookupCache`, `SearchCache`, `PutCache` | the cache answered the request |
"""

from __future__ import annotations

from dataclasses import dataclass, field

from emporium.contracts._rules.attributes import ItemAttributes


@dataclass(frozen=True, slots=True)
class InitialItem:
    """An item that a new store begins with. `price` in cents."""

    item: str
    stock: int
    price: int
    topic: str
    title: str
    on_sale: bool = True
    limit_per_customer: int = 0  # 0: no limit
    attributes: ItemAttributes | None = field(default=None, repr=False)  # see `_extended.py`


@dataclass(frozen=True, slots=True)
class ItemUpdated:
    """A sale or an operator changed the item, at every replica that applied the entry. `price` in
    cents; `pieces` were added, or taken away where it is negative; None: as before."""

    item: str
    price: int | None
    pieces: int | None


@dataclass(frozen=True, slots=True)
class StockChecked:
    """The leading catalog replica looked whether there is enough of the item for a purchase."""

    item: str


@dataclass(frozen=True, slots=True)
class ReplicaResynced:
    """Missed entries were sent. In the catalog's log `replica` got them from this one, as in seed
    000; in that of an order replica it is the leader that sent them, as in the seeds 002 to 004."""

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
    """The cache dropped its copies that show the item."""

    item: str
