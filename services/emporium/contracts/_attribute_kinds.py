"""The types that an optional attribute can have, and the description that edges derive from."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Annotated, Any, Final, get_args

import msgspec
from msgspec import Meta, Struct

from emporium.contracts.text import NO_TEXT

EXTENDED_LEVEL: Final = 5
"""The first feature level whose records can end with attributes."""
MAX_COUNT: Final = 1_000_000_000
MAX_LABEL: Final = 128

Flag = Annotated[bool, Meta()]
Count = Annotated[int, Meta(ge=0, le=MAX_COUNT)]
"""0 means none."""
Label = Annotated[str, Meta(max_length=MAX_LABEL, pattern=f"^[^{NO_TEXT}]*\\Z")]
"""One line of text. Empty means none."""


class Attributes(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True, gc=False):
    """Encoded as an object without the values that are at their default. A new field therefore
    changes no stored text, hash or message that does not use it."""


@dataclass(frozen=True, slots=True)
class About:
    """Annotates a field of `Attributes`. Setting the field needs feature level `level`."""

    meaning: str
    level: int


@dataclass(frozen=True, slots=True)
class Attribute:
    """One declared attribute. `kind` is one of the types above."""

    name: str
    kind: Any
    default: Any
    meaning: str
    level: int


@cache
def declared(record: type[Attributes]) -> tuple[Attribute, ...]:
    """The attributes of a record, in order."""
    found = []
    for field in msgspec.structs.fields(record):
        base, meta, about = get_args(field.type)
        kind = Annotated[base, meta]  # type: ignore[valid-type]
        found.append(Attribute(field.name, kind, field.default, about.meaning, about.level))
    return tuple(found)


def level_of(attributes: Attributes, names: tuple[str, ...] = ()) -> int:
    """The feature level of a record that ends with these attributes, and that also sets `names`."""
    used = (
        each.level
        for each in declared(type(attributes))
        if each.name in names or getattr(attributes, each.name) != each.default
    )
    return max([EXTENDED_LEVEL, *used])
