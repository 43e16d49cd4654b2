"""The editions: what the store sells, with the routes and the words that belong to it.

Each folder here is one edition; `contracts/edition.py` says what belongs to it. An edition can also
be a folder anywhere on Python's path: with `PYTHONPATH=shops EMPORIUM_EDITION=garden` it is
`shops/garden`.
"""

from __future__ import annotations

import re
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from pkgutil import iter_modules
from typing import Final

from emporium.contracts.edition import COURSE, OPENAPI, Edition

OURS: Final = tuple(
    sorted(
        module.name
        for module in iter_modules(__path__)
        if (Path(__path__[0]) / module.name / OPENAPI).is_file()
    )
)
DEFAULT: Final = "bookstore"
_NAME: Final = re.compile(r"[a-z][a-z0-9_]{0,62}")


class EditionError(ValueError):
    """There is no such edition, design or dialect; the text lists those that there are."""


def designs() -> dict[str, str]:
    """The course designs whose data there is, each with its edition: an edition may list its own in
    `DESIGNS`."""
    modules = {name: import_module(f"{__name__}.{name}") for name in OURS}
    return {design: name for name in OURS for design in getattr(modules[name], "DESIGNS", ())}


def find_edition(name: str, design: str = "", dialect: str = COURSE) -> Edition:
    """The edition of that name with the data of one of its designs (empty: with its own), whose
    routes answer in `dialect`. Raises EditionError."""
    module = f"{__name__}.{name}" if name in OURS else name
    if not _NAME.fullmatch(name) or not _is_edition(module):
        known = ", ".join(OURS)
        raise EditionError(f"unknown edition {name[:40]!r}; available editions: {known}")
    try:
        edition: Edition = import_module(module).edition(design)
    except LookupError:
        known = ", ".join(each for each, of in designs().items() if of == name) or "none"
        raise EditionError(
            f"edition {name} has no preset {design[:20]!r}; available presets: {known}"
        ) from None
    if dialect not in edition.dialects:
        known = ", ".join(edition.dialects)
        raise EditionError(
            f"edition {name} has no dialect {dialect[:20]!r}; available dialects: {known}"
        )
    edition.dialect = dialect
    return edition


def _is_edition(module: str) -> bool:
    """Whether the module is a folder with an `openapi.yaml`. No code of it runs for that."""
    spec = find_spec(module)
    folders = [] if spec is None else spec.submodule_search_locations or []
    return any((Path(folder) / OPENAPI).is_file() for folder in folders)
