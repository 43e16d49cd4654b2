"""Sorts an import's writes so that the items are valid, and cannot oversell, after every batch."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence

from emporium.admin.importing.writes import ItemWrite
from emporium.core.contracts.rules.shop_limits import MAX_EDITED_ITEMS
from emporium.core.contracts.rules.supply_rules import DEDUCT
from emporium.local.errors import LocalError

Step = list[ItemWrite]
"""Writes that must be in one batch."""


def steps_of(writes: Sequence[ItemWrite], sized: Collection[str]) -> list[Step]:
    """Group the writes into atomic steps, in the sequence in which they must be sent.

    `sized` has the items that have or get a capacity. Changes that involve those come first,
    preceded only by the new items that they refer to, so that no sale opens before its room is up
    to date. Raises LocalError.
    """
    moves = list(_moves([each for each in writes if each.before], sized))
    moved = {each.item for step in moves for each in step}
    needed = {used for step in moves for each in step for used in each.values.get("uses") or ()}
    rest = sorted((each for each in writes if each.item not in moved), key=_rank)
    return [
        *([each] for each in rest if each.item in needed),
        *moves,
        *([each] for each in rest if each.item not in needed),
    ]


def _moves(updates: Sequence[ItemWrite], sized: Collection[str]) -> Iterator[Step]:
    """Group the updates that are connected to a room through changes of `uses`, the attribute that
    names the items (such as a room) whose units each sale also takes. Each group must be atomic.
    For example, if two ticket types swap rooms, their sold tickets move too. Moving only the first
    type would put its old seats on sale, although the second type's sold tickets are about to need
    them."""
    by_item, neighbors = {each.item: each for each in updates}, defaultdict(list)
    for each in updates:
        if "uses" in each.values:
            former = each.before.uses if each.before else None
            for used in (*(each.values["uses"] or ()), *(former or ())):
                neighbors[used].append(each.item)
                neighbors[each.item].append(used)
    seen = set()
    # In another batch, the change of `uses` would turn on the deduction that a write turns off.
    gifts = (each.item for each in updates if each.values.get(DEDUCT) is False)
    for room in sorted({*sized, *gifts}):
        step, pending = [], [room]
        while pending:
            if (name := pending.pop()) not in seen:
                seen.add(name)
                pending += neighbors[name]
                step += [by_item[name]] if name in by_item else []
        if len(step) > MAX_EDITED_ITEMS:
            raise LocalError(
                f"{len(step):,} items would have to change at once, because they share rooms such"
                f" as {room}; the limit is {MAX_EDITED_ITEMS:,}",
                "close all sales in these rooms, import the rows in parts, and then open the sales",
            )
        if step:
            yield step


def _rank(write: ItemWrite) -> tuple[bool, bool, bool]:
    """The sort key of a write.

    An item cannot both use other items and be used. So a write that sets `uses` must wait until the
    items that it names exist and use nothing, and until no item uses the written item. Apart from
    that, updates come before creations.
    """
    if not write.values.get("uses"):
        return False, write.before is None, False
    return True, write.before is None, not (write.before and write.before.uses)
