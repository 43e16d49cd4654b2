"""The result of a preview. Class names and docstrings are published in the OpenAPI document."""

from typing import Any, Literal

from msgspec import Struct, field

Kind = Literal[
    "seats_lost",
    "seats_resold",
    "seats_kept",
    "units_resold",
    "overfull",
    "occupancy",
    "limits_room",
    "unchecked",
    "free_to_order",
    "price_jump",
    "sale_opens",
    "sale_closes",
    "still_selling",
    "rule_removed",
    "retitled",
]


class ValueChange(Struct):
    """A value before and after a write. `old` is null for a new item."""

    old: Any
    new: Any


class PreviewedItem(Struct):
    """The fields of an item that change. A `restock` appears as `stock` or `capacity`."""

    item: str
    is_new: bool
    values: dict[str, ValueChange]


class Effect(Struct):
    """A consequence of a write for these `items`. A person should confirm a `harmful` effect.
    `command` is a remedy, or empty. Later releases may add kinds."""

    kind: Kind
    items: list[str]
    text: str
    harmful: bool
    command: str = ""


class Preview(Struct):
    """What a write would do now. Harmful effects come first. `available` has the units that stock
    and rooms allow, for the changed items and for other items whose number changes. `titles` has
    the title of every item that the preview names."""

    changes: list[PreviewedItem]
    effects: list[Effect]
    available: dict[str, ValueChange]
    titles: dict[str, str] = field(default_factory=dict)
