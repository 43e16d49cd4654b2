"""Adds the optional item and order attributes to the SDK's classes and calls, as JSON values."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import field
from datetime import datetime
from typing import Any

from emporium.core.contracts.rules.attribute_kinds import Attribute


def with_fields[T](attributes: Iterable[Attribute], **options: Any) -> Callable[[type[T]], type[T]]:
    """A class decorator, to put below `@dataclass`, that appends a field for each attribute."""

    def decorate(cls: type[T]) -> type[T]:
        for each in attributes:
            cls.__annotations__[each.name] = "Any"
            setattr(cls, each.name, field(default=each.kind.to_json(each.default), **options))
        return cls

    return decorate


def received(fields: Mapping[str, Any], attributes: Iterable[Attribute]) -> dict[str, Any]:
    """Pick the values of `attributes` from a response, which may omit some of them."""
    return {each.name: fields[each.name] for each in attributes if each.name in fields}


def sent(fields: Mapping[str, Any], attributes: Iterable[Attribute]) -> dict[str, Any]:
    """Convert fields to JSON values for a request. An attribute's empty value, such as a limit of
    0, becomes null, and a datetime becomes text."""
    empty = {each.name: each.kind.empty for each in attributes}
    fields = {n: v.isoformat() if isinstance(v, datetime) else v for n, v in fields.items()}
    return {
        name: None if value == empty.get(name) or (name in empty and value == "") else value
        for name, value in fields.items()
    }


def keywords(given: Mapping[str, Any], attributes: Iterable[Attribute]) -> dict[str, Any]:
    """The keyword arguments that are not None. Raises TypeError unless each is an attribute."""
    if unknown := given.keys() - {each.name for each in attributes}:
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
    return {name: value for name, value in given.items() if value is not None}
