"""Loads the records that an earlier release has pickled, for example into a cache."""

from collections.abc import Sequence
from dataclasses import MISSING, fields
from pickle import UnpicklingError
from typing import Any


def loads_old_pickles[T](cls: type[T]) -> type[T]:
    """Make a class fill in defaults for the fields that an old pickle lacks. Put this decorator
    above `@dataclass(frozen=True, slots=True)`. Such a class pickles its values by position, so a
    new field must come last and have a default."""
    setattr(cls, "__setstate__", _set_state)  # noqa: B010 (not every type has it)
    return cls


def _set_state(record: Any, state: Sequence[object]) -> None:
    for position, each in enumerate(fields(record)):
        value = state[position] if position < len(state) else each.default
        if value is MISSING:
            raise UnpicklingError(f"the pickled {type(record).__name__} has too few fields")
        object.__setattr__(record, each.name, value)
