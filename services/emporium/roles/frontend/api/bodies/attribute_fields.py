"""Adds a field for each declared item or order attribute to request and response bodies.

Attributes are the optional properties in `contracts/rules/attributes.py`, such as `capacity`.
"""

from collections.abc import Callable, Iterable
from functools import cache
from typing import Annotated, Any, Final, Literal, cast

from msgspec import UNSET, Meta, Struct, UnsetType, defstruct

from emporium.core.contracts.rules.attribute_kinds import (
    EXTENDED_LEVEL,
    NO_OWN_LIMIT,
    Attribute,
    Attributes,
    declared,
)
from emporium.core.contracts.rules.attributes import REMOVALS
from emporium.core.contracts.rules.extended import shown_attributes

_NULL_WITHOUT_LIMIT: Final = ("stock", "capacity")


def with_fields[S: Struct](
    attributes: Iterable[Attribute],
    absent: Literal["default", "unset", "response"] = "default",
    **options: Any,
) -> Callable[[type[S]], type[S]]:
    """A class decorator that appends an optional field for each attribute.

    `absent` selects the value of an omitted field. With "default" it is the attribute's default,
    and with "unset", which is for changes, it is UNSET. "response" is like "default", but uses
    UNSET for the attributes that responses omit instead of sending null (`kind.sparse`). `options`
    are passed to `defstruct`.
    """

    def field(each: Attribute) -> tuple[str, Any, Any]:
        if absent == "response" and each.kind.sparse:
            shown = _type(each) | None if each.name in _NULL_WITHOUT_LIMIT else _type(each)
            return each.name, shown | UnsetType, UNSET
        if absent == "unset":
            own = each.kind.change_type if each.name in REMOVALS else None
            return each.name, _type(each, own) | UnsetType, UNSET
        nullable = _type(each) | None if each.kind.empty == each.default else _type(each)
        return each.name, nullable, each.kind.to_json(each.default)

    def decorate(struct: type[S]) -> type[S]:
        fields = list(map(field, attributes))
        namespace = {"__doc__": struct.__doc__, "__module__": struct.__module__}
        made = defstruct(struct.__name__, fields, bases=(struct,), namespace=namespace, **options)
        return cast("type[S]", made)

    return decorate


def _type(attribute: Attribute, value: Any = None) -> Any:
    value = value or attribute.kind.json_type
    if attribute.level >= EXTENDED_LEVEL:  # older attributes are described in the body's docstring
        value = Annotated[value, Meta(description=attribute.meaning)]
    return value


@cache
def _shown(record: type[Attributes]) -> tuple[Attribute, ...]:
    return tuple(each for each in declared(record) if each.level >= EXTENDED_LEVEL and each.shown)


def filled[S: Struct](body: S, record: object) -> S:
    """Copy the attributes that were added in feature level 5 or later from `record` into a new
    `body`, and return it. Only attributes that responses show are copied. Most records have none.
    An item without an own limit gets null for its stock and its capacity."""
    if (values := shown_attributes(record)) is not None:
        for each in _shown(type(values)):
            if (value := getattr(values, each.name)) != each.default:
                setattr(body, each.name, each.in_response(value))
        if getattr(values, "capacity", None) == NO_OWN_LIMIT:
            for name in _NULL_WITHOUT_LIMIT:
                setattr(body, name, None)
    return body
