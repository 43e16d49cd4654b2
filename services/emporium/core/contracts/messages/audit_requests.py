"""Queries that audit or export a replica's state, with bounded work per step."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from emporium.core.contracts.messages.catalog_requests import StateDigest
from emporium.core.contracts.messages.events import OrderChange, Part
from emporium.core.contracts.messages.order_requests import OrderDigest
from emporium.core.replication.wire import Int64, Record

MAX_PAGE_ITEMS: Final = 2_000
MAX_SUMMARY_ROWS: Final = 64


class AskSummary(Record, frozen=True):
    """Ask any replica for a StateSummary. `rows` are ledger row numbers. An order replica includes
    a `TotalsAt` for each of them that it has applied recently."""

    rows: tuple[Int64, ...] = ()


class TotalsAt(Part, frozen=True):
    """The ledger's hash, and the digest of all per-item totals, after a ledger row."""

    row: Int64
    chain: str
    digest: str


class StateSummary(Record, frozen=True):
    """The hashes by which a replica's state is compared with other replicas. `digests` pairs log
    indexes with state digests. The last entries of `digests` and `totals` describe the current
    state. `items` is the number of items at a catalog replica, and 0 at an order replica."""

    digests: tuple[tuple[Int64, str], ...]
    totals: tuple[TotalsAt, ...]
    items: Int64 = 0


class AskItemCounts(Record, frozen=True):
    """Read up to `limit` items after the item `after`. Responses: ItemCountsPage, Malformed."""

    after: str
    limit: Int64


class ItemCounts(Part, frozen=True):
    """The stock movements of an item."""

    item: str
    initial: Int64
    restocked: Int64
    bought: Int64
    sold_back: Int64
    stock: Int64
    held: Int64


class ItemCountsPage(Record, frozen=True):
    """The response to AskItemCounts. `next` is the next page's `after`, or empty on the last
    page."""

    items: tuple[ItemCounts, ...]
    next: str


# --- requests from the replica's own threads, which are never encoded ---


@dataclass(frozen=True, slots=True)
class CopyItems:
    """Copy these attributes of all items. Response: ColumnCopy."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ColumnCopy:
    """An immutable copy of a table. `names` are its columns. Each page has one string per column,
    with that column's values as comma-separated JSON."""

    names: tuple[str, ...]
    pages: tuple[tuple[str, ...], ...]

    def decoded(self) -> Iterator[list[list[Any]]]:
        """Decode each page, and yield it as one list of values per name."""
        for page in self.pages:
            yield [json.loads(f"[{text.removeprefix(',')}]") for text in page]


@dataclass(frozen=True, slots=True)
class CopyDigest:
    """Read a replica's state digest and a copy of its item totals. The caller's thread formats the
    totals, which would take too long for a step. Response: DigestCopy."""


@dataclass(frozen=True, slots=True)
class DigestCopy:
    """A replica's digest, and its number of ledger `rows`. `digest.items` is left empty for the
    caller to format from `items`, whose first column has the item ids."""

    digest: StateDigest | OrderDigest
    rows: int
    items: ColumnCopy


@dataclass(frozen=True, slots=True)
class ExportOrders:
    """Read the changes of the orders above number `first`, after ledger row `row`. If `row` is 0,
    reading starts at the first of those orders. Response: OrderChanges."""

    first: int
    row: int


@dataclass(frozen=True, slots=True)
class OrderChanges:
    """A page of order changes that ends at ledger row `row`. `more` tells whether another page
    follows, and `watermark` is the total number of orders."""

    orders: tuple[OrderChange, ...]
    row: int
    more: bool
    watermark: int
