"""Separates an event's ordered units from the units taken through `uses` (PROTOCOL 6.8).

An item's attribute `uses` lists other items whose units are taken with each of its units. An order
event has one line for each item whose stock it moves, whether ordered or used. The code for stock,
totals and limits therefore need not know about `uses`.

The lines of the ordered items come first. Each entry of the event's attribute `used` has the
position of an ordered line, the position of a line that it used, and the units. For example, an
order of 2 tickets that each use a seat of a hall has the lines (ticket, 2) and (hall, 2), and the
`used` entry (0, 1, 2).
"""

from collections.abc import Sequence

from msgspec.structs import replace

from emporium.core.contracts.messages.events import ExtendedOrderChange, Line, OrderChange
from emporium.core.contracts.rules.extended import extended

Use = tuple[str, str, int]
"""An ordered item, an item that it uses, and the units for the whole line."""


def positions(items: Sequence[str], uses: Sequence[Use]) -> tuple[tuple[int, int, int], ...]:
    """Encode `uses` as the attribute `used`, for an event whose lines have these `items`."""
    at = {item: position for position, item in enumerate(items)}
    return tuple([(at[user], at[item], units) for user, item, units in uses])


def uses_of(change: OrderChange) -> list[Use]:
    """Decode an event's attribute `used`, replacing line positions with item ids."""
    used = change.attributes.used if type(change) is ExtendedOrderChange else ()
    return [(change.lines[user].item, change.lines[at].item, units) for user, at, units in used]


def used_lines(change: OrderChange) -> list[Line]:
    """Return a line for each item that the order took through `uses`, with its total units and a
    price of 0."""
    used: dict[str, int] = {}
    for _, item, units in uses_of(change):
        used[item] = used.get(item, 0) + units
    return [Line(item, units, 0) for item, units in used.items()]


def ordered_lines(change: OrderChange) -> tuple[Line, ...]:
    """Return the lines that the customer ordered, without the units taken through `uses`."""
    if type(change) is not ExtendedOrderChange or not change.attributes.used:
        return change.lines
    lines: list[Line | None] = [*change.lines]
    for _, at, units in change.attributes.used:
        if line := lines[at]:
            left = line.quantity - units
            lines[at] = replace(line, quantity=left) if left else None
    return tuple(filter(None, lines))


def as_ordered(change: OrderChange) -> OrderChange:
    """Return the event with only its `ordered_lines`, and without the attribute `used`."""
    if type(change) is not ExtendedOrderChange or not change.attributes.used:
        return change
    lines = ordered_lines(change)
    return extended(replace(change, lines=lines), replace(change.attributes, used=()))
