"""The matrix's cases and assertions. A test module subclasses `Matrix`, and provides the fixtures
`way`, a `Way`, and `manager`, a `Client` of the same store with the manage token."""

import uuid
from abc import ABC, abstractmethod

import pytest
from msgspec import inspect

from emporium.core.contracts.rules.attribute_kinds import NO_OWN_LIMIT, TimeKind
from emporium.core.contracts.rules.attributes import ITEM_ATTRIBUTES

ROOMS = ("hall", "annex")
NEIGHBOR = "neighbor"


class NotWrittenError(Exception):
    """A way in has told its user that the write was rejected."""


class Way(ABC):
    """A way to write items. Values are in the API's JSON form, where None removes a value."""

    @abstractmethod
    def create(self, item, fields):
        """Create a ticket. Raises NotWrittenError."""

    @abstractmethod
    def change(self, item, name, value):
        """Change one field. Raises NotWrittenError."""

    def offers(self, _name, _value):
        """Whether its users can set the field to this value."""
        return True


def _samples(place, attribute):
    """Two values of the attribute's kind, of which the first is not the default. They grow with its
    `place` in the declaration, so that no two fields are equal and a sale ends after it starts."""
    if isinstance(attribute.kind, TimeKind):
        return tuple(f"{2040 + place}-{month}-01T10:00:00.000Z" for month in ("03", "09"))
    info = inspect.type_info(attribute.kind.json_type)
    match info.type if isinstance(info, inspect.Metadata) else info:
        case inspect.BoolType():
            return not attribute.default, attribute.default
        case inspect.IntType():
            return 2 + place, 40 + place
        case inspect.StrType():
            return f"Zoë, {place}", f"Chloé, {place}"
        case inspect.DictType():
            return {ROOMS[0]: 1}, {ROOMS[1]: 2}
    raise NotImplementedError(f"add sample values for the kind of {attribute.name}")


SAMPLES = {
    "title": ("Early bird", "Late owl"),
    "topic": ("concerts", "talks"),
    "price": (1250, 1500),
    "stock": (70, 90),
    **{each.name: _samples(place, each) for place, each in enumerate(ITEM_ATTRIBUTES)},
}
REMOVABLE = [each.name for each in ITEM_ATTRIBUTES if each.kind.to_json(each.default) is None]


def _all_but(*names):
    return {name: first for name, (first, _) in SAMPLES.items() if name not in names}


# No item can have both a stock and a capacity.
ITEMS = {
    "ticket": _all_but("stock"),
    "bundle": _all_but("capacity"),
    "room": _all_but("stock", "uses"),
}
CHANGES = [
    *(("ticket", name, SAMPLES[name][1]) for name in ITEMS["ticket"]),
    *(("room" if name == "capacity" else "ticket", name, None) for name in REMOVABLE),
    ("ticket", "capacity", NO_OWN_LIMIT),
    *(("bundle", name, SAMPLES[name][1]) for name in ("stock", "price")),
    *(("room", name, SAMPLES[name][1]) for name in ("capacity", "title")),
]
THREE_RULES = {
    name: ITEMS["ticket"][name]
    for name in ("title", "price", "uses", "capacity", "sale_starts_at", "sale_ends_at")
}


def prepare(manager):
    """Create the rooms that the samples use, and a ticket that no test changes."""
    manager.create_items([{"item": name, "capacity": 500} for name in ROOMS])
    manager.create_item(NEIGHBOR, **ITEMS["ticket"])


def _catalog(manager):
    """Every field of every item."""
    return {each.item: {name: getattr(each, name) for name in SAMPLES} for each in manager.items()}


def _new_id():
    return f"item-{uuid.uuid4().hex[:12]}"


class Matrix:
    """Each test compares the whole catalog, so a write to another item fails it too."""

    @pytest.mark.parametrize(("kind", "name", "value"), CHANGES)
    def test_changing_one_field_leaves_the_others(self, way, manager, kind, name, value):
        """A way in that lacks the field changes the title instead, and must keep the field."""
        manager.create_item(item := _new_id(), **ITEMS[kind])
        expected = _catalog(manager)
        assert expected[item].items() >= ITEMS[kind].items()
        if not way.offers(name, value):
            name, value = "title", SAMPLES["title"][1]
        way.change(item, name, value)
        expected[item][name] = value
        if name == "capacity" and value is not None:  # the stock follows from the capacity
            units = None if value == NO_OWN_LIMIT else value
            expected[item] |= {"stock": units, "capacity": units}
        after = _catalog(manager)
        assert after.pop(item) == expected.pop(item)
        assert after == expected

    @pytest.mark.parametrize("fields", [THREE_RULES, ITEMS["ticket"]], ids=["three", "all"])
    def test_a_new_ticket_has_its_rules(self, way, manager, fields):
        """It has a room, an own limit and a sale window, or every field that the way in offers."""
        given = {name: value for name, value in fields.items() if way.offers(name, value)}
        assert given.keys() >= THREE_RULES.keys()
        before = _catalog(manager)
        way.create(item := _new_id(), given)
        after = _catalog(manager)
        created = after.pop(item)
        assert {name: created[name] for name in given} == given
        assert after == before

    def test_a_ticket_with_an_invalid_rule_is_not_written(self, way, manager):
        """Its sale ends before it starts."""
        before = _catalog(manager)
        with pytest.raises(NotWrittenError):
            way.create(_new_id(), THREE_RULES | {"sale_ends_at": "2039-01-01T10:00:00.000Z"})
        assert _catalog(manager) == before
