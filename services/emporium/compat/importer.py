"""An import hook that serves the released module paths in `aliases.py`.

An alias is the same module object as its target, so classes, exceptions and module state are
shared. Targets are imported on demand, because each image contains only some of the packages.
"""

from __future__ import annotations

import importlib
import sys
from collections.abc import Sequence
from functools import partial
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from emporium.compat.aliases import MODULES, PACKAGES

_PREFIX = "emporium."


class AliasFinder:
    """The entry in `sys.meta_path`."""

    @staticmethod
    def find_spec(
        name: str, _path: Sequence[str] | None = None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """The spec of a released path, or None for any other module."""
        if not name.startswith(_PREFIX):
            return None
        released = name.removeprefix(_PREFIX)
        if released in PACKAGES:
            return ModuleSpec(name, None, is_package=True)
        if released not in MODULES:
            return None
        first, *others = (_PREFIX + each for each in MODULES[released])
        # The global import lock is held here, so importing the target's parents could deadlock.
        directory = Path(__file__).parents[1].joinpath(*first.split(".")[1:-1])
        found = PathFinder.find_spec(first, [str(directory)])
        if found is None:
            return None
        loader: Any = _AliasLoader(found, others)
        spec = ModuleSpec(name, loader, origin=found.origin)
        spec.has_location = True
        return spec


class _AliasLoader:
    def __init__(self, target: ModuleSpec, others: Sequence[str]) -> None:
        self._name = target.name
        self._loader: Any = target.loader
        self._others = others

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        if name == self._name:
            self._loader.exec_module(module)
        else:  # the import system returns whatever is in sys.modules afterwards
            target = importlib.import_module(self._name)
            # Threads that are waiting for this import already hold the placeholder.
            vars(module)["__getattr__"] = partial(getattr, target)
            sys.modules[name] = module = target
        if self._others:
            fallback = vars(module).setdefault("__getattr__", _MovedNames(module))
            fallback.sources += self._others

    def get_code(self, _name: str) -> CodeType:
        """Used by `python -m`."""
        code: CodeType = self._loader.get_code(self._name)
        return code


class _MovedNames:
    """A module's `__getattr__` (PEP 562) that finds names which moved to other modules."""

    def __init__(self, module: ModuleType) -> None:
        self._module = module
        self.sources: list[str] = []

    def __call__(self, name: str) -> Any:
        sources = map(importlib.import_module, self.sources)
        if name == "__all__":  # for `import *`
            names = {key for each in (self._module, *sources) for key in vars(each)}
            return sorted(key for key in names if not key.startswith("_"))
        if not name.startswith("_"):
            for source in sources:
                if name in vars(source):
                    return vars(source)[name]
        raise AttributeError(f"module {self._module.__name__!r} has no attribute {name!r}")


def install() -> None:
    """Put the hook first, ahead of directories that an earlier checkout left behind."""
    if AliasFinder not in sys.meta_path:
        sys.meta_path.insert(0, AliasFinder)
