"""Prices as clients saw them: a newer one is never followed by an older one (promise 5)."""

from collections import defaultdict
from dataclasses import dataclass

from tests.simulation.plan import FIRST_PRICE
from tests.simulation.world import SimulationFailure


@dataclass(frozen=True, slots=True)
class Seen:
    """A price that a read or a sale had, or that a change set, with its call and its answer."""

    invoked: int
    returned: int
    price: int


class Prices:
    """One operator raises prices by a cent, one change of an item after the other, so that every
    price tells how new it is."""

    def __init__(self) -> None:
        """Nothing was seen yet."""
        self._seen: dict[str, list[Seen]] = defaultdict(list)
        self._newest: dict[str, int] = {}
        self._open: set[str] = set()

    def next(self, item: str) -> int | None:
        """The price to set now; None while the last change's outcome isn't known."""
        if item in self._open:
            return None
        self._open.add(item)
        self._newest[item] = self._newest.get(item, FIRST_PRICE) + 1
        return self._newest[item]

    def changed(self, item: str, invoked: int, returned: int) -> None:
        """The last change is done."""
        self._open.discard(item)
        self.seen(item, invoked, returned, self._newest[item])

    def seen(self, item: str, invoked: int, returned: int, price: int) -> None:
        """A client has seen this price."""
        self._seen[item].append(Seen(invoked, returned, price))

    def check(self, until: float) -> None:
        """Raise SimulationFailure when what was called after an answer saw an older price.
        Responses from the time `until` on are left out."""
        for item, everything in self._seen.items():
            seen = [each for each in everything if each.returned < until]
            answered = sorted(seen, key=lambda each: each.returned)
            newest, position = FIRST_PRICE, 0
            for each in sorted(seen, key=lambda each: each.invoked):
                while answered[position].returned < each.invoked:
                    newest = max(newest, answered[position].price)
                    position += 1
                if each.price < newest:
                    raise SimulationFailure(
                        f"item {item}: {each} after the price {newest} had been seen"
                    )
