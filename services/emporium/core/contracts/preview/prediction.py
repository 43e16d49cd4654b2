"""Computes the items after a write, as `catalog/items/capacity.py` would (PROTOCOL 6.11, 6.14).

A *ticket* is an item with `uses`. Fields and changes are in the API's JSON form.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES, ITEM_KINDS, is_room
from emporium.core.contracts.rules.supply_rules import DEDUCT, starts_deducting, with_defaults

Fields = Mapping[str, Any]
DEFAULTS: Final = {
    "title": None,
    "topic": "",
    "price": None,
    "stock": None,
    **{each.name: each.kind.to_json(each.default) for each in ITEM_ATTRIBUTES},
}
"""The fields that staff set, with the values that an omitted field has."""


@dataclass(slots=True)
class Item:
    """An item's fields, and the figures of `/v1/sales` that are known about its orders."""

    fields: Fields
    ordered: int | None = None  # the units in held and confirmed orders
    taken: Mapping[str, int] | None = None  # the units of other items that those orders took
    occupied: int | None = None

    def __getitem__(self, name: str) -> Any:
        return self.fields.get(name, DEFAULTS.get(name))

    @property
    def uses(self) -> Counter[str]:
        """The units of other items that one unit of this item needs."""
        return Counter(self["uses"] or {})

    @property
    def is_room(self) -> bool:
        """Whether the item is a room."""
        return is_room(self["capacity"], self["uses"])

    @property
    def is_sized(self) -> bool:
        """Whether a capacity limits the item: a room, or a ticket with an own limit."""
        return self["capacity"] not in {None, NO_OWN_LIMIT}

    @property
    def guests(self) -> int:
        """The units that orders need of this item, directly or through `uses`."""
        return self.count("occupied") or self.occupied or 0

    def count(self, name: str) -> int:
        """A numeric field that responses omit if it is 0."""
        return self.fields.get(name) or 0

    def has_ended(self, now: str) -> bool:
        """`now` is a `time_text`, which sorts by time."""
        return bool(self["sale_ends_at"]) and self["sale_ends_at"] <= now

    def sells(self, now: str) -> bool:
        """Whether the item is on sale now or later."""
        return bool(self["on_sale"]) and not self.has_ended(now)

    def is_open(self, now: str) -> bool:
        """Whether the item can be bought at `now`."""
        return self.sells(now) and (self["sale_starts_at"] or "") <= now


class Prediction:
    """The items `before` and `after` the `changes`. A change of an unknown item creates it."""

    def __init__(self, items: Mapping[str, Item], changes: Iterable[Fields]) -> None:
        self.before, self.after = items, dict(items)
        self.changes: dict[str, Fields] = {}
        # By used item, the change in the units that orders need (`moved`), and in those that they
        # need but have not taken (`_lacking`). `kept` has units that they took but no longer need.
        self.moved: Counter[str] = Counter()
        self._lacking: Counter[str] = Counter()
        self.kept: Counter[str] = Counter()
        for name, change in _with_deductions(items, changes).items():
            self._write(name, change)
        self.written = dict(self.after)  # before the store recounts the stock
        self.resupplied = self._resupplied()
        for name in self.resupplied:
            self._recount(name)
        self.users: dict[str, list[str]] = defaultdict(list)
        for name in sorted(self.after):
            for used in self.after[name]["uses"] or ():
                self.users[used].append(name)

    def _write(self, name: str, change: Fields) -> None:
        old = self.before.get(name)
        values = dict(change if old else with_defaults(change))
        for field in values.keys() & ITEM_KINDS:  # for example, convert times to UTC
            values[field] = ITEM_KINDS[field].to_json(ITEM_KINDS[field].from_json(values[field]))
        self.changes[name] = values
        if old is None:
            values.setdefault("title", name)
            if "capacity" in values:
                values.pop("stock", None)
            self.after[name] = Item(values, ordered=0)
            return
        fields = {**old.fields, **values}
        units = "stock" if fields.get("capacity") is None else "capacity"
        fields[units] += values.get("restock", 0)
        self.after[name] = Item(fields, old.ordered, old.taken, old.occupied)
        if "uses" in values and old.ordered:
            self._move(old, self.after[name], old.ordered)

    def _move(self, old: Item, new: Item, ordered: int) -> None:
        before, after = (
            Counter({used: units * ordered for used, units in each.uses.items()})
            for each in (old, new)
        )
        taken = before if old.taken is None else Counter(old.taken)
        self.moved.update(after)
        self.moved.subtract(before)
        self._lacking.update(after - taken)
        self._lacking.subtract(before - taken)
        self.kept.update(taken - after)

    def _recount(self, name: str) -> None:
        item = self.after[name]
        guests = item.guests + self.moved[name]
        if item["capacity"] is None:
            units = item.count("stock") + item.count("deducted_units")
            gap = item.count("uncounted_units") + item.count("deducted_units") + self._lacking[name]
            deducted = min(gap, units) if item[DEDUCT] else 0
            stock, uncounted = units - deducted, gap - deducted
        else:
            free = item["capacity"] - guests
            stock, uncounted, deducted = max(free, 0), max(-free, 0), 0
        counts = {"stock": stock, "uncounted_units": uncounted, "deducted_units": deducted}
        if guests != item.guests or any(item.count(x) != counts[x] for x in counts):
            fields = {**item.fields, **counts, "occupied": guests}
            self.after[name] = Item(fields, item.ordered, item.taken, guests)

    def affected(self) -> list[str]:
        """The items that are changed or recounted, and their users."""
        changed = [name for name, each in self.after.items() if each is not self.before.get(name)]
        users = (user for name in changed for user in self.users.get(name, ()))
        return [*dict.fromkeys([*changed, *users])]

    def sets(self, name: str, *fields: str) -> bool:
        """Whether the change of item `name` has any of these fields."""
        return not self.changes.get(name, {}).keys().isdisjoint(fields)

    def _resupplied(self) -> list[str]:
        """The items whose units change, or into or out of which a ticket moves."""
        names = []
        for name in self.changes:
            if self.sets(name, "stock", "restock", "capacity", DEDUCT):
                names.append(name)
            if self.sets(name, "uses"):
                names += self.after[name].uses + self.before.get(name, self.after[name]).uses
        return [name for name in dict.fromkeys(names) if name in self.after]


def _with_deductions(items: Mapping[str, Item], changes: Iterable[Fields]) -> dict[str, Fields]:
    """The changes by item, including the defaults of `starts_deducting`."""
    by_item = {each["item"]: each for each in changes}
    if any(each.taken is not None for each in items.values()):  # from feature level 6 on
        before = {name: each.fields for name, each in items.items()}
        for name in starts_deducting(before, [*by_item.values()]):
            by_item[name] = {**by_item.get(name, {"item": name}), DEDUCT: True}
    return by_item


def available(items: Mapping[str, Item], name: str) -> int:
    """The units that the item's own stock and the items that it uses allow."""
    needs = {**(items[name]["uses"] or {}), name: 1}
    return min(items[x].count("stock") // units if x in items else 0 for x, units in needs.items())
