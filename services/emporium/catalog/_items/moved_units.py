"""Tracks the ordered units that changes of `uses` have moved between items (PROTOCOL 6.14).

After such a change, the units that occupy an item H differ from the units that orders took of it.
`capacity.py` defines the balances.

    net[H]      = H.forgotten_balance + the sum of T.balances[H] over all items T
    occupied[H] = H.bought + net[H] - the sum of T.uses[H] * max(0, -net[T])

The last term covers an item T that was used before it got `uses` of its own. Suppose that 3
`student` tickets took units of `regular`, and that both now use `hall`. Those 3 units are in the
`bought` of both, but need only 3 seats.

The sums derive from the items' attributes, so they are not stored, and a new order changes none.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from emporium.contracts._rules.attributes import NO_ITEM_ATTRIBUTES, ItemAttributes


class MovedUnits:
    """`moved[name]` is `occupied` minus `bought`."""

    def __init__(self, attributes_of: Callable[[str], ItemAttributes | None]) -> None:
        self._attributes_of = attributes_of
        self._net: Counter[str] = Counter()
        self._balance_counts: Counter[str] = Counter()
        self._doubled: Counter[str] = Counter()  # the last term of the formula for `occupied`
        self._doubled_by: dict[str, dict[str, int]] = {}

    def __getitem__(self, name: str) -> int:
        return self._net.get(name, 0) - self._doubled.get(name, 0)

    def __contains__(self, name: str) -> bool:
        """Whether any orders have moved into or out of the item, even if the moves cancel out."""
        return bool(self._balance_counts.get(name) or self[name])

    def update(self, name: str, former: ItemAttributes, new: ItemAttributes) -> None:
        """Update the sums after an item's attributes have changed from `former` to `new`."""
        if change := new.forgotten_balance - former.forgotten_balance:
            self._net[name] += change
        for sign, attributes in ((-1, former), (1, new)):
            for used, units in attributes.balances:
                self._net[used] += sign * units
                self._balance_counts[used] += sign
        for each in (name, *dict(former.balances + new.balances)):
            if each in self._doubled_by:
                self._doubled.subtract(self._doubled_by.pop(each))
            uses = (self._attributes_of(each) or NO_ITEM_ATTRIBUTES).uses
            if uses and (foreign := -self._net[each]) > 0:
                self._doubled_by[each] = {used: units * foreign for used, units in uses}
                self._doubled.update(self._doubled_by[each])
