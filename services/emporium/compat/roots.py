"""The rule that maps a module path of release 0.6.0 to its place below a root.

The package moves to its root, and the names below it lose their leading underscores. For example,
`catalog._orders.sale_rule` is `_roles.catalog.orders.sale_rule`. Paths are relative to `emporium`.
"""

from __future__ import annotations

from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from typing import Final

from emporium.compat.released_modules import RELEASED

_CORE: Final = "contracts http leases ledger migrations net node ops replication storage"
_PACKAGES: Final = {
    **{name: f"_roles.{name}" for name in ("frontend", "cache", "catalog", "order", "editions")},
    **{name: f"_core.{name}" for name in _CORE.split()},
    "admin": "_tools.admin",
    "local": "_tools.local",
    "_testing": "_tools.testing",
    "lab": "_lab",
    "cli": "_cli",
    "compat": "compat",
}

# The modules of these packages may be one level deeper, in a subpackage for their subject.
_SUBJECTS: Final = {
    "replication": "election feature_levels heartbeats log membership reads snapshots",
    "lab.bench": "baselines course faults large_stores load profiling rush",
    "editions.item_files": "columns formats values",
}

_DIRECTORY: Final = Path(__file__).parents[1]


def is_released(path: str) -> bool:
    """Whether the rule applies to `path`."""
    package, _, name = path.rpartition(".")
    return name in RELEASED.get(package, "").split()


def current_path(released: str) -> str:
    """Apply the rule to a path for which `is_released` holds."""
    package, _, name = released.rpartition(".")
    if not package:
        return _PACKAGES[name]
    if name != "__main__":
        name = name.removeprefix("_")
    parent = current_path(package)
    by_subject = (f"{parent}.{subject}.{name}" for subject in _SUBJECTS.get(package, "").split())
    return next(filter(locate, by_subject), f"{parent}.{name}")


def locate(path: str) -> ModuleSpec | None:
    """Find a current module, or return None if this installation lacks it. Its parent packages are
    not imported: a finder holds the global import lock, so an import could deadlock."""
    directory = _DIRECTORY.joinpath(*path.split(".")[:-1])
    found = PathFinder.find_spec(f"emporium.{path}", [str(directory)])
    return found if found and found.origin else None
