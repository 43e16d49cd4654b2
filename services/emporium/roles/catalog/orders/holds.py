"""Tracks when each open hold expires. The holds' items and quantities stay in the ledger.

Times are in log time: the timestamps of the catalog's log entries, which never decrease.

Holds do not end in the sequence in which they began, so the table is not a FIFO queue. It is split
into pages by order number. Each page is a section of the snapshot and is named by its digest, so a
new snapshot rewrites only the pages that changed.
"""

import math
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from emporium.core.ledger.json_text import dump
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.state_machine import Section
from emporium.roles.catalog.items.inventory import add_hash, text_hash

PAGE_ORDERS: Final = 2_048


@dataclass(slots=True)
class _Page:
    expiry: dict[int, int] = field(default_factory=dict)  # by ascending order number
    earliest: float = math.inf  # a lower bound of the expiry times
    digest: int = 0

    @property
    def name(self) -> str:
        return f"holds {self.digest:x}"


class Holds:
    """The open holds. None expires before `earliest`, which is a local hint and not replicated."""

    def __init__(self) -> None:
        self.digest = 0
        self.earliest = math.inf
        self._count = 0
        self._pages: dict[int, _Page] = {}

    def __len__(self) -> int:
        """The number of open holds."""
        return self._count

    def __contains__(self, order: object) -> bool:
        """Whether the order is an open hold."""
        page = self._pages.get(order // PAGE_ORDERS) if isinstance(order, int) else None
        return page is not None and order in page.expiry

    def open_at(self, order: int, stamp: int) -> bool:
        """Whether the order is an open hold that has not run out at this log time."""
        page = self._pages.get(order // PAGE_ORDERS)
        return page is not None and page.expiry.get(order, stamp) > stamp

    def add(self, order: int, expires_at: int) -> None:
        """Open a hold whose order number is the highest so far."""
        number = order // PAGE_ORDERS
        page = self._pages.get(number) or self._pages.setdefault(number, _Page())
        page.expiry[order] = expires_at
        page.earliest = min(page.earliest, expires_at)
        self.earliest = min(self.earliest, expires_at)
        self._tally(page, order, expires_at, 1)

    def remove(self, order: int) -> None:
        """End an open hold."""
        page = self._pages[order // PAGE_ORDERS]
        self._tally(page, order, page.expiry.pop(order), -1)
        if not page.expiry:
            del self._pages[order // PAGE_ORDERS]

    def due(self, stamp: int, limit: int) -> list[int]:
        """The lowest `limit` order numbers whose holds have run out at `stamp`."""
        found: list[int] = []
        for page in self._pages.values():
            if page.earliest <= stamp and len(found) < limit:
                due = (order for order, expiry in page.expiry.items() if expiry <= stamp)
                found += islice(due, limit - len(found))
                if len(found) < limit:
                    page.earliest = min(page.expiry.values())
        self.earliest = min((page.earliest for page in self._pages.values()), default=math.inf)
        return found

    def sections(self, stored: Container[str]) -> list[Section]:
        """Encode each page as a snapshot section: a JSON object of expiry times by order number.
        The text is omitted for the sections named in `stored`, which are already on disk."""
        named = [(page.name, page) for page in self._pages.values()]
        return [(name, "" if name in stored else dump(page.expiry)) for name, page in named]

    def changed_sections(self, stored: Container[str]) -> Iterator[Section]:
        """Lazily yield the sections that are missing from `stored`."""
        pages = self._pages.values()
        return ((page.name, dump(page.expiry)) for page in pages if page.name not in stored)

    def load(self, pages: Iterable[dict[str, int]]) -> None:
        """Load a snapshot's pages into this empty table. Raises ValueError, Unsupported."""
        for page in pages:
            for order, expires_at in dict(page).items():
                if type(expires_at) is not int:
                    raise unsupported.unknown("hold", expires_at)
                self.add(int(order), expires_at)

    def _tally(self, page: _Page, order: int, expires_at: int, sign: int) -> None:
        """Update the digests and the count for a hold that is added (`sign` 1) or removed (-1)."""
        change = sign * text_hash(f"{order} {expires_at}")
        page.digest = add_hash(page.digest, change)
        self.digest = add_hash(self.digest, change)
        self._count += sign
