"""The tickets on offer. In a rush, many requests share one read of the store."""

import threading
from time import monotonic

from emporium import ReadItem, StoreError

from common import TOPIC, store

MAX_QUANTITY = 10
KEEP_SECONDS = 0.5


def ticket_types() -> dict[str, ReadItem]:
    """The items of the shop's topic by id, including those that are not on sale."""
    return {each.item: each for each in store.items(TOPIC) if each.topic == TOPIC}


class Offers:
    """The ticket types and the items that they use, and the availability of those on sale."""

    _latest: "Offers | None" = None
    _lock = threading.Lock()

    def __init__(self) -> None:
        self.items = ticket_types()
        on_sale = [each for each in self.items.values() if each.on_sale]
        used = {name for each in on_sale for name in each.uses or ()} - self.items.keys()
        self.items |= {name: store.lookup(name) for name in used}
        self.tickets = {each.item: each for each in store.availability([x.item for x in on_sale])}
        self.read_at = monotonic()

    @classmethod
    def recent(cls) -> "Offers":
        """The offers of a moment ago. The store checks each order again."""
        if not cls._lock.acquire(timeout=10):
            raise StoreError("timed out while another request was reading the items")
        try:
            if not cls._latest or monotonic() >= cls._latest.read_at + KEEP_SECONDS:
                cls._latest = cls()
            return cls._latest
        finally:
            cls._lock.release()

    def title(self, item: str) -> str:
        """An item's name for buyers."""
        return (self.items.get(item) or store.lookup(item)).title.strip() or item

    def limits(self, ticket: str) -> list[int]:
        """The customer limits of a ticket type and the items that it uses, in tickets."""
        units = {ticket: 1, **(self.items[ticket].uses or {})}
        limits = {each: self.items[each].limit_per_customer for each in units}
        return [limit // units[each] for each, limit in limits.items() if limit]

    def most(self, ticket: str, held: dict[str, int]) -> int:
        """The largest quantity to offer. The store enforces the limits across types and orders."""
        offer, most = self.tickets[ticket], min([MAX_QUANTITY, *self.limits(ticket)])
        # The buyer's own hold counts as taken, but a change can reuse its seats.
        if not (held and (offer.available or offer.may_return)):
            most = min(most, offer.available)
        return max(most, held.get(ticket, 0))
