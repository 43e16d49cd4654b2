"""Warns about items that stay on sale although an item that they use does not.

For example, taking a hall off sale or giving it a sale window stops only direct orders of the hall.
The tickets that use the hall still sell.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any, Final

from emporium.core.contracts.rules.attributes import ItemAttributes, is_room
from emporium.core.contracts.rules.text import listed

WINDOW: Final = ("sale_starts_at", "sale_ends_at")
RULES: Final = frozenset({"on_sale", "uses", *WINDOW})
_NEVER: Final = float("inf")


def still_selling(
    items: Mapping[str, ItemAttributes],
    changed: Collection[str],
    closed: Collection[str] = (),
    now_ms: int = 0,
    label: Callable[[str], str] = str,
) -> Iterator[tuple[list[str], str]]:
    """Yield pairs of the affected item ids and a warning. `items` is the state after a write.
    `changed` names the items whose attributes in `RULES` the write changed, and `closed` the
    existing items that it took off sale. The warning has the `label` of each id."""
    users = defaultdict(list)
    for name, item in items.items():
        start, end = max(item.sale_starts_at, now_ms), item.sale_ends_at or _NEVER
        for used, _ in item.uses if item.on_sale and start < end else ():
            if used in items and (used in changed or name in changed):
                opens, closes = items[used].sale_starts_at, items[used].sale_ends_at or _NEVER
                if used in closed or start < opens or closes < end:
                    users[used].append(name)
    for used, names in users.items():
        rule, advice = f"the sale window of {label(used)}", "give them the window too"
        if used in closed:
            rule, advice = f"closing {label(used)}", "close them too"
        text = (
            f"{rule} stops only direct orders, so the items that use it still sell:"
            f" {listed([*map(label, names)])}; to stop them, {advice}"
        )
        yield [used, *names], text


def idle_windows(
    items: Mapping[str, Mapping[str, Any]], changes: Sequence[Mapping[str, Any]]
) -> Iterator[tuple[int, str]]:
    """Yield a change's position and field for each new sale time that seems to be meant for the
    users of an item that is not on sale: one of them could sell outside it, or the item is a room
    without a price or users. `items` has the changed items and their users, in their JSON form."""
    after = {**items, **{x["item"]: {**items.get(x["item"], {}), **x} for x in changes}}
    users = defaultdict(list)
    for each in after.values():
        for used in each.get("uses") or ():
            users[used].append(each)
    for at, change in enumerate(changes):
        old, new = items.get(name := change["item"], {}), after[name]
        awaits_tickets = new.get("price") == 0 and is_room(new.get("capacity"), new.get("uses"))
        for field, widest in zip(WINDOW, (min, max), strict=True):
            if (time := new.get(field)) and time != old.get(field) and new.get("on_sale") is False:
                times = [each.get(field) for each in users[name]]
                if (not all(times) or widest(time, *times) != time) if times else awaits_tickets:
                    yield at, field
