"""An import hook that keeps the module paths and names of earlier releases importable.

`roots.py` maps old paths by a rule, `aliases.py` lists the others, and `renames.py` lists the old
names. The code calls all of them "released". An old path (an alias) yields the same module object
as its current path (the target), so classes, exceptions and module state are shared. Targets are
imported on demand, because each container image contains only some of the packages.
"""

from __future__ import annotations

import importlib
import pkgutil
import sys
from collections.abc import Sequence
from functools import partial
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from emporium.compat.aliases import MODULES, PACKAGES, SPLIT
from emporium.compat.members import alias_keywords, alias_members, registering, with_default_edition
from emporium.compat.packages import MovedPackage, search_path
from emporium.compat.renames import BUILDERS, KEYWORDS, MEMBERS, NAMES
from emporium.compat.roots import current_path, is_released, locate

_PREFIX = "emporium."
_RENAMED = {*NAMES, *MEMBERS, *KEYWORDS, *BUILDERS} - {*MODULES, *PACKAGES, *SPLIT}


class AliasFinder:
    """A `sys.meta_path` finder for modules that have moved or contain renamed names."""

    @staticmethod
    def find_spec(
        name: str, _path: Sequence[str] | None = None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return an import spec if `name` is an old module path, or a current module that must also
        provide old names. Otherwise return None, so that Python imports it as usual."""
        if not name.startswith(_PREFIX):
            return None
        path = name.removeprefix(_PREFIX)
        if path in _RENAMED:
            found = locate(path)
            if found and isinstance(found.loader, SourceFileLoader):
                found.loader = _RenamesLoader(name, found.loader.path)
            return found
        if path in PACKAGES or path in SPLIT:
            loader: Any = _DissolvedLoader()
            return ModuleSpec(name, loader, is_package=path in PACKAGES)
        if path not in MODULES and not is_released(path):
            return None
        first, *others = MODULES.get(path) or (current_path(path),)
        if (found := locate(first)) is None:
            return None
        is_package = found.submodule_search_locations is not None
        loader = (_MovedPackageLoader if is_package else _AliasLoader)(found, others)
        spec = ModuleSpec(name, loader, origin=found.origin, is_package=is_package)
        spec.has_location = True
        if directories := found.submodule_search_locations:
            spec.submodule_search_locations = search_path(path, directories[0])
        return spec


class _DissolvedLoader:
    """Builds a package or module whose contents are now in several others."""

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        commands, *sources = SPLIT.get(module.__name__.removeprefix(_PREFIX), ("",))
        if commands:
            vars(module)["register"] = registering(commands.split())
        _add_fallback(module, sources)


class _RenamesLoader(SourceFileLoader):
    """Loads a current module as usual, then adds the names that it had in earlier releases."""

    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        name = self.name.removeprefix(_PREFIX)
        if name in BUILDERS:
            vars(module)["build"] = with_default_edition(module.build)
        if name in KEYWORDS:
            alias_keywords(module, KEYWORDS[name])
        for cls, renames in MEMBERS.get(name, {}).items():
            alias_members(getattr(module, cls), renames)
        if name in NAMES:
            _add_fallback(module, ())


class _AliasLoader:
    def __init__(self, target: ModuleSpec, others: Sequence[str]) -> None:
        self._name = target.name
        self._loader: Any = target.loader
        self._others = others

    def create_module(self, _spec: ModuleSpec) -> ModuleType | None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        target = self._import_target()
        if keywords := KEYWORDS.get(module.__name__.removeprefix(_PREFIX)):
            alias_keywords(target, keywords)
        # `module` is only a placeholder, but threads that are waiting for this import already hold
        # a reference to it. Forward their attribute lookups to the target.
        vars(module)["__getattr__"] = partial(getattr, target)
        # The import system returns whatever is in sys.modules afterwards.
        sys.modules[module.__name__] = target

    def get_code(self, _name: str) -> CodeType:
        """Return the target module's code, so that `python -m` works with the old path."""
        code: CodeType = self._loader.get_code(self._name)
        return code

    def _import_target(self) -> ModuleType:
        target = importlib.import_module(self._name)
        if self._others:
            _add_fallback(target, self._others)
        return target


class _MovedPackageLoader(_AliasLoader):
    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return MovedPackage(spec.name, self._import_target())

    def exec_module(self, module: ModuleType) -> None:
        pass

    def get_resource_reader(self, _name: str) -> Any:
        """Give `importlib.resources` the files of the current package."""
        return self._loader.get_resource_reader(self._name)

    def get_data(self, path: str) -> bytes:
        """Read a file for `pkgutil.get_data`."""
        return Path(path).read_bytes()


def _add_fallback(module: ModuleType, sources: Sequence[str]) -> None:
    fallback = vars(module).setdefault("__getattr__", _MovedNames(module))
    fallback.sources += [_PREFIX + each for each in sources]


class _MovedNames:
    """A module's `__getattr__` (PEP 562) that finds names which were renamed or moved."""

    def __init__(self, module: ModuleType) -> None:
        self._module = module
        self._renames = NAMES.get(module.__name__.removeprefix(_PREFIX), {})
        self.sources: list[str] = []

    def __call__(self, name: str) -> Any:
        if current := self._renames.get(name):
            if ":" in current:
                return pkgutil.resolve_name(_PREFIX + current)
            return getattr(self._module, current)
        sources = map(importlib.import_module, self.sources)
        if name == "__all__":  # for `import *`
            names = {key for each in (self._module, *sources) for key in vars(each)}
            return sorted(key for key in {*names, *self._renames} if not key.startswith("_"))
        if not name.startswith("_"):
            for source in sources:
                if name in vars(source):
                    return vars(source)[name]
        raise AttributeError(f"module {self._module.__name__!r} has no attribute {name!r}")


def install() -> None:
    """Put the hook at the front of `sys.meta_path`. Otherwise Python could import a directory that
    an earlier checkout left behind at an old package path."""
    if AliasFinder not in sys.meta_path:
        sys.meta_path.insert(0, AliasFinder)
