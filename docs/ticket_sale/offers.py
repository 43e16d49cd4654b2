"""The tickets on offer. In a rush, many requests share one read of the store."""

import re
import threading
from collections import Counter
from time import monotonic

from emporium import ReadItem, StoreError

from common import TOPIC, store

MAX_QUANTITY = 10
KEEP_SECONDS = 0.5


def ticket_types() -> dict[str, ReadItem]:
    """The items of the shop's topic by id, including those that are not on sale. Free items are
    left out, because only a payment confirms an order."""
    return {each.item: each for each in store.items(TOPIC) if each.topic == TOPIC and each.price}


def alphabetical(item: ReadItem) -> tuple[str, str]:
    """A sort key by title, which ignores case and puts "Day 2" before "Day 10"."""
    title = (item.title.strip() or item.item).casefold()
    return re.sub(r"\d+", lambda digits: digits[0].zfill(20), title), item.item


class Offers:
    """The ticket types and the items that they use, and the availability of those on sale."""

    latest: Offers | None = None
    _lock = threading.Lock()

    def __init__(self) -> None:
        self.items = ticket_types()
        on_sale = sorted((each for each in self.items.values() if each.on_sale), key=alphabetical)
        used = {name for each in on_sale for name in each.uses or ()}
        self.items |= {name: store.lookup(name) for name in used - self.items.keys()}
        self.rooms = {name for name in used if self.items[name].is_room}
        self.groups = self._by_room(on_sale)
        self.tickets = {each.item: each for each in store.availability([x.item for x in on_sale])}
        # For each item with a customer limit, the units that each ticket type takes of it.
        self.limits: dict[str, dict[str, int]] = {}
        for ticket in on_sale:
            for name, units in self.units({ticket.item: 1}).items():
                if self.items[name].limit_per_customer:
                    self.limits.setdefault(name, {})[ticket.item] = units
        self.read_at = monotonic()

    def _by_room(self, tickets: list[ReadItem]) -> dict[tuple[str, ...], list[str]]:
        """The tickets by their rooms: single rooms first, then several rooms, and then none."""
        rooms = sorted(self.rooms, key=lambda name: alphabetical(self.items[name]))
        groups: dict[tuple[str, ...], list[str]] = {}
        for ticket in tickets:
            own = tuple(x for x in rooms if x == ticket.item or x in (ticket.uses or ()))
            groups.setdefault(own, []).append(ticket.item)
        order = sorted(groups, key=lambda own: (not own, len(own), [*map(rooms.index, own)]))
        return {own: groups[own] for own in order}

    @classmethod
    def recent(cls, *, wait: bool = False) -> Offers:
        """The offers of a moment ago, or the previous offers while another request reads them."""
        if cls.latest and cls._lock.locked() and not wait:
            return cls.latest
        if not cls._lock.acquire(timeout=10):
            raise StoreError("the offers are not available")
        try:
            if not cls.latest or monotonic() >= cls.latest.read_at + KEEP_SECONDS:
                cls.latest = cls()
            return cls.latest
        finally:
            cls._lock.release()

    def invalidate(self) -> None:
        """Have the next request read the offers again."""
        self.read_at -= KEEP_SECONDS

    def item(self, item: str) -> ReadItem:
        """Any item, because staff can add others to an order."""
        return self.items.get(item) or store.lookup(item)

    def title(self, item: str) -> str:
        """An item's name for buyers."""
        return self.item(item).title.strip() or item

    def lacks(self, quantities: dict[str, int]) -> bool:
        """Whether any of these tickets is unavailable for a new order."""
        available = {item: offer.available for item, offer in self.tickets.items()}
        return any(units > available.get(item, 0) for item, units in quantities.items())

    def units(self, quantities: dict[str, int]) -> Counter[str]:
        """The units that these tickets take of their own items and of the items that they use."""
        taken = Counter(quantities)
        for ticket, quantity in quantities.items():
            taken.update({x: quantity * n for x, n in (self.item(ticket).uses or {}).items()})
        return taken

    def most(self, ticket: str, held: dict[str, int], owned: dict[str, int]) -> int:
        """The largest quantity to offer a buyer who owns other tickets. The store checks again."""
        offer, most, taken = self.tickets[ticket], MAX_QUANTITY, self.units(owned)
        for item, units in self.limits.items():
            if ticket in units:
                left = self.items[item].limit_per_customer - taken[item]
                most = min(most, left // units[ticket])
        # The buyer's own hold counts as taken, but a change can reuse its seats.
        if not (held and (offer.available or offer.may_return)):
            most = min(most, offer.available)
        return max(most, held.get(ticket, 0))
