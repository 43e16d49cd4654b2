"""Compares replicas by the states that they report in several rounds.

Under load, two replicas are rarely at the same log index when they are queried. The states of all
rounds are therefore kept, and each new state is compared with earlier reports at the same log index
or ledger length.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final

State = tuple[str, int, str]
# The fields of a `State`. The last two describe its ledger.
COMPARED: Final = ("digest", "length", "chain")
Counts = Mapping[str, Mapping[str, int]]
"""The unit totals of each item, such as `bought` and `sold_back`."""


class ComparedStates[Inventory]:
    """What the replicas of both groups have reported, and where they differ."""

    def __init__(self) -> None:
        self.differences: set[str] = set()
        # The replicas that differ from another at the same log index.
        self.unequal: set[str] = set()
        self.replicas: defaultdict[str, dict[str, tuple[int, int, str]]] = defaultdict(dict)
        """For each role and replica name: (number of replicas compared, log index, the replica's
        digest at that index). Of a replica's comparisons, this keeps the one that included the most
        replicas, and among those the newest."""
        self.inventories: defaultdict[int, dict[str, dict[str, Inventory]]] = defaultdict(
            lambda: {"catalog": {}, "order": {}}
        )
        """The reported inventories, by number of sales, role and replica name."""
        self._entries: defaultdict[tuple[str, int], dict[str, State]] = defaultdict(dict)
        # By ledger length: each reported hash, and one replica that has it.
        self._chains: defaultdict[int, dict[str, str]] = defaultdict(dict)

    def add(self, role: str, name: str, applied: int, state: State, inventory: Inventory) -> None:
        """Record and compare the state that a replica reports at log index `applied`."""
        _, length, chain = state
        self.inventories[length][role][name] = inventory
        together = self._entries[role, applied]
        if together.get(name) == state:  # a repeated report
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
        # Skip empty ledgers, whose hashes may differ because only catalog replicas know the hash
        # that precedes row 1.
        if length and len(chains) > 1:
            names = ", ".join(sorted(chains.values()))
            self.differences.add(f"{names} differ in the first {length} sales")

    def alone(self) -> list[str]:
        """The replicas that were compared with no other of their group."""
        groups = [group for group in self.replicas.values() if len(group) > 1]
        return sorted(name for group in groups for name in group if group[name][0] == 1)


def item_errors(inventory: Counts, orders: Counts | None = None) -> Iterator[str]:
    """Yield an error for each catalog item whose stock does not match its totals, or whose totals
    differ from the order group's totals in `orders`."""
    for item, counts in inventory.items():
        expected = counts["initial"] + counts["restocked"] + counts["sold_back"] - counts["bought"]
        if counts["stock"] != expected:
            yield f"item {item}: stock is {counts['stock']}, expected {expected}"
        sums = counts if orders is None else orders.get(item, {})
        for field in ("bought", "sold_back", "held"):
            count, ordered = counts.get(field, 0), sums.get(field, 0)
            if count != ordered:
                yield f"item {item}: {field} is {count} in the catalog, but {ordered} in the orders"
