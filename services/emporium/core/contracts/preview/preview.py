"""Judges proposed changes of items."""

from collections.abc import Iterable, Mapping
from typing import Final

from emporium.core.contracts.preview.prediction import (
    DEFAULTS,
    Fields,
    Item,
    Prediction,
    available,
)
from emporium.core.contracts.preview.records import Preview, PreviewedItem, ValueChange
from emporium.core.contracts.preview.sale_effects import sale_effects
from emporium.core.contracts.preview.seat_effects import seat_effects
from emporium.core.contracts.preview.titles import with_titles

_NOT_AFFECTING_USERS: Final = frozenset({"item", "price", "title", "topic", "limit_per_customer"})


def preview(items: Mapping[str, Item], changes: Iterable[Fields], now_ms: int) -> Preview:
    """Predict the result of the `changes`.

    Each change is an entry of a batch for `/v1/items`, and creates its item if that is not in
    `items`. Besides the changed items, `items` must have those that they use before or after the
    change, the users of the `affecting_users`, and the items that those users use. Changes are not
    validated.
    """
    result = Prediction(items, changes)
    effects = [*seat_effects(result, now_ms), *sale_effects(result, now_ms)]
    effects.sort(key=lambda each: not each.harmful)
    changed = [each for name in result.changes if (each := _changed(result, name)).values]
    units = {}
    for name in result.affected():
        old, new = available(items, name) if name in items else None, available(result.after, name)
        if old != new or name in result.changes:
            units[name] = ValueChange(old, new)
    return with_titles(Preview(changed, effects, units), result.after)


def affecting_users(items: Mapping[str, Item], changes: Iterable[Fields]) -> set[str]:
    """The `items` whose users a preview must read, because their units or sale rules change. A
    room can have an item for each of its seats, so other changes must not read them."""
    names = set()
    for change in changes:
        name = change["item"]
        if change.keys() - _NOT_AFFECTING_USERS:
            names.add(name)
        if "uses" in change:
            names.update(change["uses"] or (), items[name].uses if name in items else ())
    return names & items.keys()


def needing_orders(
    users: Mapping[str, Item], used: Mapping[str, Item], changes: Iterable[Fields]
) -> list[str]:
    """The unchanged `users` whose `ordered` a preview needs. It shows whether a ticket type's stock
    once covered a whole room that now changes its size, which is possible only if the remaining
    stock covers the room's free seats."""
    resized = (each["item"] for each in changes if each.keys() & {"capacity", "restock"})
    rooms = {name: used[name] for name in resized if used[name].is_room}
    sizes = {name: (room.guests, room["capacity"]) for name, room in rooms.items()}

    def may_cover(ticket: Item, room: str, units: int) -> bool:
        guests, capacity = sizes[room]
        return bool(ticket["stock"] + guests // units >= capacity // units) and not ticket.is_sized

    return [
        name
        for name, each in users.items()
        for room, units in (each["uses"] or {}).items()
        if room in sizes and may_cover(each, room, units)
    ]


def _changed(result: Prediction, name: str) -> PreviewedItem:
    old, new = result.before.get(name), result.written[name]
    given = result.changes[name]
    values = {
        field: ValueChange(old[field] if old else None, new[field])
        for field, default in DEFAULTS.items()
        if (field in given or "restock" in given) and new[field] != (old[field] if old else default)
    }
    return PreviewedItem(name, old is None, values)
