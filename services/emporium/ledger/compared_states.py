"""Compares replicas by the states that they report in several rounds.

Under load two replicas are seldom asked at the same entry. So the states of all rounds are kept,
and a new one is compared with those that were reported at the same entry or sale before.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final, Generic, TypeVar

State = tuple[str, int, str]
COMPARED: Final = ("digest", "length", "chain")  # the fields of a state; two are its ledger's
Inventory = TypeVar("Inventory")
Counts = Mapping[str, Mapping[str, int]]
"""An inventory: by item the pieces that were `bought`, `sold_back`, ..."""


class ComparedStates(Generic[Inventory]):
    """What the replicas of both groups have reported, and where they differ."""

    def __init__(self) -> None:
        """Nothing was reported."""
        self.differences: set[str] = set()
        self.unequal: set[str] = set()  # the replicas that differ from another at one entry
        self.replicas: defaultdict[str, dict[str, tuple[int, int, str]]] = defaultdict(dict)
        """By role and name: how many replicas were compared at one entry, its index, and the digest
        there. It is the entry with the most replicas, the newest of those."""
        self.inventories: defaultdict[int, dict[str, dict[str, Inventory]]] = defaultdict(
            lambda: {"catalog": {}, "order": {}}
        )
        """By number of sales, role and name."""
        self._entries: defaultdict[tuple[str, int], dict[str, State]] = defaultdict(dict)
        self._chains: defaultdict[int, dict[str, str]] = defaultdict(dict)  # with a replica of each

    def add(self, role: str, name: str, applied: int, state: State, inventory: Inventory) -> None:
        """Take what a replica reports after entry `applied`."""
        _, length, chain = state
        self.inventories[length][role][name] = inventory
        together = self._entries[role, applied]
        if together.get(name) == state:  # it was asked here before
            return
        for other, known in together.items():
            if known != state:
                fields = zip(COMPARED, known, state, strict=True)
                wrong = [f"{field}: {other} {a}, {name} {b}" for field, a, b in fields if a != b]
                self.differences.add("; ".join(wrong))
                self.unequal |= {other, name}
        together[name] = state
        for each, (digest, *_) in together.items():
            most = self.replicas[role].get(each, (0, 0, ""))
            self.replicas[role][each] = max(most, (len(together), applied, digest))
        chains = self._chains[length]
        chains.setdefault(chain, name)
        if length and len(chains) > 1:  # before the first sale, only the catalog has a chain
            names = ", ".join(sorted(chains.values()))
            self.differences.add(f"{names} differ in the first {length} sales")

    def alone(self) -> list[str]:
        """The replicas that were compared with no other of their group."""
        groups = [group for group in self.replicas.values() if len(group) > 1]
        return sorted(name for group in groups for name in group if group[name][0] == 1)

    def common(self) -> list[int]:
        """The numbers of sales at which both groups were asked."""
        return [length for length, found in self.inventories.items() if all(found.values())]


def item_errors(inventory: Counts, orders: Counts | None = None) -> Iterator[str]:
    """The items of a catalog whose stock doesn't follow from their changes, or that have other sums
    than the `orders`."""
    for item, counts in inventory.items():
        expected = counts["initial"] + counts["restocked"] + counts["sold_back"] - counts["bought"]
        if counts["stock"] != expected:
            yield f"item {item}: stock is {counts['stock']}, expected {expected}"
        sums = counts if orders is None else orders.get(item, {})
        for field in ("bought", "sold_back", "held"):
            count, ordered = counts.get(field, 0), sums.get(field, 0)
            if count != ordered:
                yield f"item {item}: {field} is {count} in the catalog, but {ordered} in the orders"
