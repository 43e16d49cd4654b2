"""The types that an optional attribute can have, and the description that edges derive from.

A new type is a subclass of `Kind`, and an alias like `Count`.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from dataclasses import dataclass
from functools import cache
from typing import Annotated, Any, Final, get_args

import msgspec
from msgspec import Meta, Struct

from emporium.contracts._spreadsheet import as_text
from emporium.contracts.text import NO_TEXT, PATTERN, RULE, is_text

EXTENDED_LEVEL: Final = 5
"""The first feature level whose records can end with attributes."""
MAX_COUNT: Final = 1_000_000_000
MAX_LABEL: Final = 128


class Kind(ABC):
    """Converts between a stored value and its forms in JSON, in a cell and on the command line."""

    json_type: Any
    """The type of a JSON value other than null, with the constraints that requests must meet."""
    empty: Any = None
    """The stored value that is null in JSON, if there is one. It must be the default."""
    metavar = ""
    """Names the value of a command-line option. Without it, the option is a switch."""
    hint = ""
    """Follows the attribute's meaning in the option's help."""

    def to_json(self, value: Any) -> Any:
        """The value in a response and in the SDK."""
        return None if value == self.empty else value

    def from_json(self, value: Any) -> Any:
        """The inverse of `to_json`, for a valid value."""
        return self.empty if value is None else value

    @abstractmethod
    def parse(self, text: str) -> Any:
        """The value of a cell or an option. Raises ValueError with the rule."""

    def cell(self, value: Any) -> str:
        """The value in a CSV file. After the reader has unescaped it, `parse` reads it back."""
        return str(value or "")

    def shown(self, value: Any) -> str:
        """The value in a terminal."""
        return str(value or "-")


class _Flag(Kind):
    json_type = bool

    def parse(self, text: str) -> bool:
        if text.lower() not in {"true", "yes", "y", "1", "false", "no", "n", "0"}:
            raise ValueError("must be true or false")
        return text.lower() in {"true", "yes", "y", "1"}

    def cell(self, value: bool) -> str:  # noqa: FBT001
        return "true" if value else "false"

    def shown(self, value: bool) -> str:  # noqa: FBT001
        return "yes" if value else "no"


class _Count(Kind):
    json_type = Annotated[int, Meta(ge=1, le=MAX_COUNT)]
    empty, metavar, hint = 0, "N", "; 0 for no limit"

    def parse(self, text: str) -> int:
        if not re.fullmatch("[0-9]{1,18}", text) or int(text) > MAX_COUNT:
            raise ValueError(f"must be an integer from 0 to {MAX_COUNT}")
        return int(text)


class _Label(Kind):
    _rule = f"must be 1 to {MAX_LABEL} characters, {RULE}"
    json_type = Annotated[  # as `http.validation.string` describes a pattern
        str,
        Meta(min_length=1, max_length=MAX_LABEL, pattern=rf"\A[^{NO_TEXT}\ud800-\udfff]*\Z"),
        Meta(extra_json_schema={"x-pattern": PATTERN}, extra={"rule": _rule}),
    ]
    empty, metavar, hint = "", "TEXT", "; empty for none"

    def parse(self, text: str) -> str:
        if text and not is_text(text, MAX_LABEL):
            raise ValueError(self._rule)
        return text

    def cell(self, value: str) -> str:
        return as_text(value)


Flag = Annotated[bool, Meta(), _Flag()]
Count = Annotated[int, Meta(ge=0, le=MAX_COUNT), _Count()]
"""A limit. 0 means none."""
Label = Annotated[str, Meta(max_length=MAX_LABEL, pattern=f"^[^{NO_TEXT}]*\\Z"), _Label()]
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
    """One declared attribute."""

    name: str
    kind: Kind
    default: Any
    meaning: str
    level: int


@cache
def declared(record: type[Attributes]) -> tuple[Attribute, ...]:
    """The attributes of a record, in order."""
    found = []
    for field in msgspec.structs.fields(record):
        *_, kind, about = get_args(field.type)
        if kind.empty not in (None, field.default):
            raise TypeError(f"the default of {field.name} must be {kind.empty!r}")
        found.append(Attribute(field.name, kind, field.default, about.meaning, about.level))
    return tuple(found)


def later(record: type[Attributes]) -> tuple[Attribute, ...]:
    """The attributes for which released classes and formats have no field of their own."""
    return tuple(each for each in declared(record) if each.level >= EXTENDED_LEVEL)


def json_values(source: object, attributes: tuple[Attribute, ...]) -> dict[str, Any]:
    """The stored values of a request body or an SDK object, without those that are unset."""
    return {
        each.name: each.kind.from_json(value)
        for each in attributes
        if (value := getattr(source, each.name)) is not msgspec.UNSET
    }


def level_of(attributes: Attributes, names: tuple[str, ...] = ()) -> int:
    """The feature level of a record that ends with these attributes, and that also sets `names`."""
    used = (
        each.level
        for each in declared(type(attributes))
        if each.name in names or getattr(attributes, each.name) != each.default
    )
    return max([EXTENDED_LEVEL, *used])
