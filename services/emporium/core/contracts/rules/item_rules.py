"""Validates the item attributes that depend on other attributes or items (PROTOCOL 6.8)."""

from collections import Counter
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from emporium.core.contracts.rules.attribute_kinds import time_text
from emporium.core.contracts.rules.attributes import NO_ITEM_ATTRIBUTES, ItemAttributes

ITEM_CHANGED: Final = "item_changed"
"""The reason for rejecting an edit whose `if_revision` is outdated."""
_ONE_LEVEL: Final = "an item that is used cannot use others"


class ItemProblem(NamedTuple):
    """A validation error of the item at `position`. Its message is `field` followed by `rule`."""

    position: int
    field: str
    rule: str


def first_problem(
    written: Mapping[str, ItemAttributes],
    stored: Callable[[str], ItemAttributes | None] = lambda _: None,
    users: Mapping[str, int] | None = None,
) -> ItemProblem | None:
    """Return a write's first error, or None. `written` maps item ids to their new attributes.

    The other arguments describe the state before the write: `stored` returns an existing item's
    attributes, and `users` counts how many items use each item."""
    leaving = Counter(
        used for name in written for used, _ in (stored(name) or NO_ITEM_ATTRIBUTES).uses
    )
    for position, (name, item) in enumerate(written.items()):
        if 0 < item.sale_ends_at <= item.sale_starts_at:
            rule = f"must be after sale_starts_at, which is {time_text(item.sale_starts_at)}"
            return ItemProblem(position, "sale_ends_at", rule)
        if item.uses and users and users.get(name, 0) > leaving[name]:
            return ItemProblem(position, "uses", f"must be empty for {name}: {_ONE_LEVEL}")
        for used, _ in item.uses:
            other = written.get(used) or stored(used)
            if other is None:
                return ItemProblem(position, "uses", f"names {used}, but there is no such item")
            if other.uses:
                what = "itself" if used == name else f"{used}, which uses {other.uses[0][0]}"
                return ItemProblem(position, "uses", f"of {name} names {what}: {_ONE_LEVEL}")
    return None
