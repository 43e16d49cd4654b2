"""The types of optional attributes, with their conversions for JSON, CSV and the command line.

To add a type, define a subclass of `Kind` and an alias like `Count`.
"""

import re
from abc import ABC, abstractmethod
from contextlib import suppress
from dataclasses import astuple, dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import cache, lru_cache
from typing import Annotated, Any, Final, Literal, get_args, get_origin

import msgspec
from msgspec import Meta, Struct

from emporium.core.contracts.rules.spreadsheet import as_text
from emporium.core.contracts.rules.text import ITEM_ID_PATTERN, NO_TEXT, PATTERN, RULE, is_text

EXTENDED_LEVEL: Final = 5
"""The first feature level whose records can end with an `attributes` field (see `extended.py`)."""
MAX_COUNT: Final = 1_000_000_000
NO_OWN_LIMIT: Final = 999_000_000
"""The capacity of an item that only the items in its `uses` limit. It is below MAX_COUNT, because
the catalog rejects a new capacity that exceeds MAX_COUNT together with the item's held units."""
MAX_LABEL: Final = 128
MAX_USES: Final = 8
MAX_USED_UNITS: Final = 1_000_000
_MAX_NUMBER: Final = 2**53 - 1
_EPOCH: Final = datetime.fromtimestamp(0, UTC)
_MILLISECOND: Final = timedelta(milliseconds=1)
_MAX_TIME: Final = (datetime(9999, 1, 1, tzinfo=UTC) - _EPOCH) // _MILLISECOND


class Kind(ABC):
    """Converts between a stored value and its forms in JSON, in CSV and on the command line."""

    json_type: Any
    """The type of a JSON value other than null, with the constraints that requests must meet."""
    empty: Any = None
    """The stored value that is null in JSON, if there is one. It must also be the attribute's
    default."""
    removal: Any = None
    """The JSON value with which a change removes the attribute, if it can be removed."""
    change_type: Any = None
    """Replaces `json_type` in a change, if that type does not allow `removal`."""
    metavar = ""
    """Names the value of a command-line option. Without it, the option is a switch."""
    hint = ""
    """Text that is appended to the attribute's description in the option's help."""
    sparse = False
    """Whether responses omit the field instead of sending null."""

    def to_json(self, value: Any) -> Any:
        """Convert a stored value to its JSON form, which responses and the SDK use."""
        return None if value == self.empty else value

    def from_json(self, value: Any) -> Any:
        """The inverse of `to_json`, for a value of `json_type`. Raises ValueError with any violated
        constraint that the type cannot express."""
        return self.empty if value is None else value

    @abstractmethod
    def parse(self, text: str) -> Any:
        """Parse a CSV cell or an option's value. Raises ValueError with the violated constraint."""

    def cell(self, value: Any) -> str:
        """Format a stored value as a CSV cell. Once the cell is unescaped, `parse` reads it
        back."""
        return str(value or "")

    def shown(self, value: Any) -> str:
        """Format a stored value for display in a terminal."""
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


class _Switch(_Flag):
    sparse = True


class _Count(Kind):
    json_type = Annotated[int, Meta(ge=1, le=MAX_COUNT)]
    change_type: Any = Annotated[int, Meta(ge=0, le=MAX_COUNT)]
    removal: int | str = 0
    empty: int | None = 0
    metavar, hint = "N", "; 0 for no limit"

    def parse(self, text: str) -> int | None:
        if not re.fullmatch("[0-9]{1,18}", text) or int(text) > MAX_COUNT:
            raise ValueError(f"must be an integer from 0 to {MAX_COUNT}")
        return int(text)


class _Total(_Count):
    json_type = Annotated[int, Meta(ge=1)]
    sparse = True


class _Size(_Count):
    json_type = Annotated[int, Meta(ge=0, le=MAX_COUNT)]
    change_type = Annotated[
        json_type | Literal[""],
        Meta(extra={"rule": f'must be an integer from 0 to {MAX_COUNT}, or "" to remove it'}),
    ]
    empty, removal, sparse = None, "", True
    hint = "; `unlimited` for no own limit, or empty to turn the free units into a stock"

    def parse(self, text: str) -> int | None:
        if text.lower() == "unlimited":
            return NO_OWN_LIMIT
        return super().parse(text) if text else None

    def cell(self, value: int | None) -> str:
        return "" if value in {None, NO_OWN_LIMIT} else str(value)

    def shown(self, value: int | None) -> str:
        return "unlimited" if value == NO_OWN_LIMIT else self.cell(value) or "-"


class _Occupancy(_Size):
    json_type = Annotated[int, Meta(ge=0)]


class _Label(Kind):
    _rule = f"must be 1 to {MAX_LABEL} characters, {RULE}"
    # Python checks `pattern`; `x-pattern` is its equivalent for the OpenAPI document.
    change_type = Annotated[
        str,
        Meta(max_length=MAX_LABEL, pattern=rf"\A[^{NO_TEXT}\ud800-\udfff]*\Z"),
        Meta(extra_json_schema={"x-pattern": PATTERN}, extra={"rule": _rule}),
    ]
    json_type = Annotated[change_type, Meta(min_length=1)]
    empty, removal, metavar, hint = "", "", "TEXT", "; empty for none"

    def parse(self, text: str) -> str:
        if text and not is_text(text, MAX_LABEL):
            raise ValueError(self._rule)
        return text

    def cell(self, value: str) -> str:
        return as_text(value)


class _Tag(_Label):
    sparse = True


class _Number(Kind):
    json_type = Annotated[int, Meta(ge=1, le=_MAX_NUMBER)]
    empty, metavar, sparse = 0, "NUMBER", True

    def parse(self, text: str) -> int:
        if not re.fullmatch("[1-9][0-9]{0,14}", text):
            raise ValueError("must be an order number")
        return int(text)


class TimeKind(Kind):
    """A time, stored as milliseconds since 1970. Zero means none."""

    _rule = (
        "must be an RFC 3339 time with seconds and an offset, in the years 1970 to 9998, such as"
        " 2030-05-04T10:00:00+02:00"
    )
    json_type = Annotated[
        str, Meta(extra_json_schema={"format": "date-time"}, extra={"rule": _rule})
    ]
    change_type = Annotated[
        str,
        Meta(
            extra_json_schema={"anyOf": [{"format": "date-time"}, {"maxLength": 0}]},
            extra={"rule": _rule},
        ),
    ]
    empty, removal, metavar, sparse = 0, "", "TIME", True
    hint = ", such as 2030-05-04T10:00:00+02:00; empty for none"

    def to_json(self, value: int) -> str | None:
        """Format the time as in RFC 3339."""
        return time_text(value) if value else None

    def from_json(self, value: str | None) -> int:
        """Parse an RFC 3339 time."""
        if value is None:
            return 0
        with suppress(msgspec.ValidationError, UnicodeEncodeError):
            moment = msgspec.convert(value, Annotated[datetime, Meta(tz=True)])
            if 0 < (stamp := (moment - _EPOCH) // _MILLISECOND) <= _MAX_TIME:
                return int(stamp)
        raise ValueError(self._rule)

    def parse(self, text: str) -> int:
        """Parse a typed time, which may omit its seconds."""
        with_seconds = re.sub(r"([T ]\d\d:\d\d)(?=[Z+-])", r"\1:00", text)
        return self.from_json(with_seconds or None)

    def cell(self, value: int) -> str:
        """The time for a CSV file, or an empty cell."""
        return self.to_json(value) or ""

    def shown(self, value: int) -> str:
        """The time for a terminal, without zero milliseconds."""
        return self.cell(value).replace(".000Z", "Z") or "-"


_Id = Annotated[
    str,
    Meta(
        pattern=rf"\A{ITEM_ID_PATTERN}\Z", extra_json_schema={"x-pattern": f"^{ITEM_ID_PATTERN}$"}
    ),
]
_Units = Annotated[int, Meta(ge=1, le=MAX_USED_UNITS)]


class _Uses(Kind):
    _limits = f"at most {MAX_USES} item ids, each with 1 to {MAX_USED_UNITS} units"
    json_type = Annotated[
        dict[_Id, _Units],
        Meta(max_length=MAX_USES, extra={"rule": f"must be an object of {_limits}"}),
    ]
    removal: Any = {}  # noqa: RUF012 - never modified
    empty, metavar, sparse = (), "ITEM:UNITS", True
    hint = ', such as "hall lunch:2"; empty for none'

    def to_json(self, value: tuple[tuple[str, int], ...]) -> dict[str, int] | None:
        return dict(value) or None

    def from_json(self, value: dict[str, int] | None) -> tuple[tuple[str, int], ...]:
        return tuple(sorted((value or {}).items()))

    def parse(self, text: str) -> tuple[tuple[str, int], ...]:
        text = ":".join(map(str.strip, text.split(":")))
        words = (each if ":" in each else f"{each}:1" for each in re.findall(r"[^\s,;]+", text))
        parts = [each.partition(":")[::2] for each in words]
        with suppress(ValueError):  # includes msgspec's ValidationError
            if len(units := msgspec.convert(dict(parts), self.json_type, strict=False)) == len(
                parts
            ):
                return self.from_json(units)
        raise ValueError(f"must have the form hall lunch:2, with {self._limits}")

    def cell(self, value: tuple[tuple[str, int], ...]) -> str:
        # Escape the cell, because a spreadsheet would read a value such as 1:2 as a time of day.
        return as_text(self.shown(value)) if value else ""

    def shown(self, value: tuple[tuple[str, int], ...]) -> str:
        return " ".join(f"{item}:{units}" for item, units in value) or "-"


def time_text(stamp_ms: int) -> str:
    """A time in ms since 1970, in RFC 3339 format."""
    return f"{_second_text(stamp_ms // 1000)}.{stamp_ms % 1000:03}Z"


@lru_cache(64)
def _second_text(seconds: int) -> str:
    return (_EPOCH + timedelta(seconds=seconds)).isoformat().removesuffix("+00:00")


Flag = Annotated[bool, Meta(), _Flag()]
Switch = Annotated[bool, Meta(), _Switch()]
"""A flag that is off by default, and then absent from responses."""
Total = Annotated[int, Meta(ge=0), _Total()]
"""A number of units that the store computes, and that requests cannot set."""
Balances = Annotated[tuple[tuple[_Id, int], ...], Meta(), _Uses()]
"""Pairs of an item id and a number of units. Unlike in `Uses`, units may be zero or negative, and
neither the units nor the number of pairs is limited."""
Count = Annotated[int, Meta(ge=0, le=MAX_COUNT), _Count()]
"""An upper limit on a number of units. 0 means no limit."""
Size = Annotated[Annotated[int, Meta(ge=0, le=MAX_COUNT)] | None, Meta(), _Size()]
"""A number of units, or None if it is not set. 0 is a valid size."""
Occupancy = Annotated[int | None, Meta(), _Occupancy()]
"""Like `Size`, but counted by the store and unbounded."""
Balance = Annotated[int, Meta(), _Total()]
"""Like `Total`, but of any sign."""
_ONE_LINE: Final = Meta(max_length=MAX_LABEL, pattern=f"^[^{NO_TEXT}]*\\Z")
Label = Annotated[str, _ONE_LINE, _Label()]
"""One line of text. Empty means none."""
Tag = Annotated[str, _ONE_LINE, _Tag()]
"""Like `Label`, but absent from responses if it is empty."""
Number = Annotated[int, Meta(ge=0, le=_MAX_NUMBER), _Number()]
"""An order's number. 0 means none."""
Time = Annotated[int, Meta(ge=0, le=_MAX_TIME), TimeKind()]
"""A time in ms since 1970. 0 means none."""
Uses = Annotated[tuple[tuple[_Id, _Units], ...], Meta(max_length=MAX_USES), _Uses()]
"""The items that one unit of an item uses, as (item id, units) pairs sorted by id."""


class Attributes(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True, gc=False):
    """The base class of a set of optional attributes. It is encoded as an object without the values
    that are at their default. A new field therefore changes no stored text, hash or message that
    does not use it."""


@dataclass(frozen=True, slots=True)
class About:
    """Annotates a field of `Attributes`. Setting the field needs feature level `level`.
    An attribute is in requests if it is `given`, and in responses if it is `shown`. `label` is its
    name for people, if that is not the field's name in words, and `ticket_label` is its name on a
    ticket that uses a room, if that differs. Forms, files and options all take these names."""

    meaning: str
    level: int
    given: bool = True
    shown: bool = True
    label: str = ""
    ticket_label: str = ""


@dataclass(frozen=True, slots=True)
class Attribute:
    """Describes one field of an `Attributes` class: its name, kind, default and `About` values."""

    name: str
    kind: Kind
    default: Any
    meaning: str
    level: int
    given: bool
    shown: bool
    label: str
    ticket_label: str = ""

    @property
    def labels(self) -> tuple[str, ...]:
        """All of its names for people."""
        return tuple(filter(None, (self.label, self.ticket_label)))

    def in_response(self, value: Any) -> Any:
        """Convert a stored value to JSON, or to UNSET if responses should omit the field."""
        is_absent = self.kind.sparse and value == self.default
        return msgspec.UNSET if is_absent else self.kind.to_json(value)


class InvalidValueError(ValueError):
    """An invalid value. The arguments are the attribute's name and the violated constraint."""


@cache
def declared(record: type[Attributes]) -> tuple[Attribute, ...]:
    """The attributes of a record, in order. A field without `About` is not an attribute."""
    found = []
    for field in msgspec.structs.fields(record):
        if get_origin(field.type) is not Annotated:
            continue
        *_, kind, about = get_args(field.type)
        if kind.empty not in (None, field.default):
            raise TypeError(f"the default of {field.name} must be {kind.empty!r}")
        about = replace(about, label=about.label or field.name.replace("_", " ").capitalize())
        found.append(Attribute(field.name, kind, field.default, *astuple(about)))
    return tuple(found)


def extended_only(attributes: tuple[Attribute, ...]) -> tuple[Attribute, ...]:
    """The extended attributes: those from feature level 5 on, which records keep in their
    `attributes` field instead of in a field of their own."""
    return tuple(each for each in attributes if each.level >= EXTENDED_LEVEL)


def json_values(source: object, attributes: tuple[Attribute, ...]) -> dict[str, Any]:
    """Read the attributes that are set in a request body or an SDK object, and convert them from
    JSON to their stored form. Raises InvalidValueError."""
    values = {}
    for each in attributes:
        if (value := getattr(source, each.name)) is not msgspec.UNSET:
            try:
                values[each.name] = each.kind.from_json(value)
            except ValueError as error:
                raise InvalidValueError(each.name, str(error)) from None
    return values


def level_of(attributes: Attributes, names: tuple[str, ...] = ()) -> int:
    """The feature level that a record with these `attributes` needs. An attribute counts if it
    differs from its default, or if it is in `names`, the attributes that an edit sets."""
    used = (
        each.level
        for each in declared(type(attributes))
        if each.name in names or getattr(attributes, each.name) != each.default
    )
    return max([EXTENDED_LEVEL, *used])
