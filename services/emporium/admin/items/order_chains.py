"""Follows chains of orders, in which each order replaces the one before."""

from collections.abc import Iterable
from itertools import islice
from typing import Final

from emporium.admin.items.order_search import scan
from emporium.client.http_client import Client, StoreError
from emporium.client.orders import Order, order_from

# How many orders are read at once. The replacements that one command places have consecutive
# numbers, so one read serves many lookups.
_BATCH: Final = 32


class OrderChains:
    """Reads an order from the store only if it is not among the `known` orders. Methods raise
    StoreError."""

    def __init__(self, store: Client, known: Iterable[Order]) -> None:
        self._store, self._known = store, {each.number: each for each in known}

    def order(self, number: int) -> Order:
        """The order with this number."""
        if number not in self._known:
            page = islice(scan(self._store, {"after": number - 1, "limit": _BATCH}), _BATCH)
            for each in map(order_from, page):
                self._known.setdefault(each.number, each)
        if number not in self._known:
            raise StoreError(f"order {number} does not exist")
        return self._known[number]

    def up_to(self, order: Order) -> list[Order]:
        """The chain from its first order to `order`."""
        chain = [order]
        while number := chain[-1].replaces:
            chain.append(self.order(number))
        return chain[::-1]

    def starting_at(self, order: Order) -> list[Order]:
        """The chain from `order` to its current order."""
        chain = [order]
        while number := chain[-1].replaced_by:
            chain.append(self.order(number))
        return chain


def chains_with(store: Client, reference: str) -> list[list[Order]]:
    """Each chain that has this reference, from its first order with the reference to its current
    order, which may have another. Raises StoreError."""
    matches = store.orders(reference=reference)
    orders, chains, seen = OrderChains(store, matches), [], set[int]()
    for order in matches:
        if order.number not in seen:
            chains.append(orders.starting_at(order))
            seen.update(each.number for each in chains[-1])
    return chains
