"""The editions: kinds of store, each with its own items, routes and terminology.

Each subpackage with an `openapi.yaml` is an edition; `contracts/edition.py` defines the interface.
An edition can also be a package anywhere on Python's path:
`PYTHONPATH=shops EMPORIUM_EDITION=garden` selects `shops/garden`.
"""

import re
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from pkgutil import iter_modules
from typing import Final

from emporium.contracts.edition import COURSE, OPENAPI, Edition
from emporium.editions.design_names import PRESETS, number_of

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
    """The edition, course design or dialect is unknown. The message lists the available choices."""


def designs() -> dict[str, str]:
    """Map each course design's number to the built-in edition that lists it in `DESIGNS`."""
    modules = {name: import_module(f"{__name__}.{name}") for name in OURS}
    return {design: name for name in OURS for design in getattr(modules[name], "DESIGNS", ())}


def find_edition(name: str, design: str = "", dialect: str = COURSE) -> Edition:
    """Load an edition with the data of a course design (a name or a number), or with its default
    data if `design` is empty. Its routes respond in `dialect`. Raises EditionError."""
    module = f"{__name__}.{name}" if name in OURS else name
    if not _NAME.fullmatch(name) or not _is_edition(module):
        known = ", ".join(OURS)
        raise EditionError(f"unknown edition {name[:40]!r}; available editions: {known}")
    try:
        edition: Edition = import_module(module).edition(design)
    except LookupError:
        known = ", ".join(each for each in PRESETS if designs()[number_of(each)] == name) or "none"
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
    """Whether the module is a package with an `openapi.yaml`. The module is not imported."""
    spec = find_spec(module)
    folders = [] if spec is None else spec.submodule_search_locations or []
    return any((Path(folder) / OPENAPI).is_file() for folder in folders)
