"""Preserves the editions API of release 0.1.0, whose only edition was the `bookstore` module."""

from __future__ import annotations

from types import ModuleType

from emporium._roles.editions import EditionError, bookstore, find_edition
from emporium._roles.editions.files import read_items
from emporium.contracts.activity import InitialItem
from emporium.contracts.edition import ConfiguredProcess

__all__ = ["EDITIONS", "NAME", "edition", "first_items", "items", "load_items", "processes"]

NAME = "bookstore"
EDITIONS = {NAME: bookstore}


def edition(name: str) -> ModuleType:
    """Return the module of the edition `name`. Raises EditionError unless it is "bookstore"."""
    if name not in EDITIONS:
        raise EditionError(f"edition() supports only {NAME}; use find_edition({name[:40]!r})")
    return EDITIONS[name]


def first_items(name: str, items_file: str = "") -> tuple[InitialItem, ...]:
    """The initial items from `items_file`, or the edition's default items if no file is given.
    Raises EditionError, FileError."""
    own = find_edition(name).items
    return read_items(items_file) if items_file else own


def items(like: str = "000") -> tuple[InitialItem, ...]:
    """Return the initial books of the course design numbered `like`. Raises EditionError."""
    return find_edition(NAME, like).items


def processes(like: str = "000") -> tuple[ConfiguredProcess, ...]:
    """Return the processes that the course design `like` configures. Raises EditionError."""
    return find_edition(NAME, like).processes


def load_items() -> tuple[InitialItem, ...]:
    """Books for load tests: eight with ample stock and one that sells out."""
    ample = (InitialItem(str(n), 1_000_000, 700, "load", f"Load book {n}") for n in range(101, 109))
    return (*ample, InitialItem("109", 40, 700, "load", "The scarce book"))
