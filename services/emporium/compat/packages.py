"""The module object of a package that has moved."""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Iterator
from types import ModuleType
from typing import Any

from emporium.compat.aliases import MODULES, SPLIT
from emporium.compat.released_modules import RELEASED
from emporium.compat.roots import current_path, is_released, locate


class MovedPackage(ModuleType):
    """Has the submodules of its old path, and shares all other attributes with the current package.

    It cannot be the current package itself, because a name may mean different submodules in the
    two: `http.web` was a module, and `_core.http.web` is a package.
    """

    def __init__(self, name: str, target: ModuleType) -> None:
        """Stand in for `target` under the old path `name`."""
        super().__init__(name, target.__doc__)
        self.__wrapped__ = target

    def __getattr__(self, name: str) -> Any:
        if _is_submodule(self, name):
            return importlib.import_module(f"{self.__name__}.{name}")
        if name == "__all__":  # for `import *`
            names = getattr(self.__wrapped__, name, vars(self.__wrapped__))
            return [each for each in names if not each.startswith("_") and _is_shared(self, each)]
        if not _is_shared(self, name):
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return getattr(self.__wrapped__, name)

    def __setattr__(self, name: str, value: object) -> None:
        if _is_shared(self, name):
            setattr(self.__wrapped__, name, value)
        else:
            super().__setattr__(name, value)

    def __delattr__(self, name: str) -> None:
        if _is_shared(self, name):
            delattr(self.__wrapped__, name)
        else:
            super().__delattr__(name)

    def __dir__(self) -> list[str]:
        return [*vars(self), *(each for each in vars(self.__wrapped__) if _is_shared(self, each))]


def search_path(package: str, directory: str) -> list[str]:
    """The `__path__` of the old path `package`, whose files are now in `directory`.

    Python's finder would load that directory's modules a second time, under the old prefix. The
    entry is therefore another spelling of the directory, with a finder of its own.
    """
    if package not in RELEASED:
        return []
    entry = os.sep.join((directory, os.curdir))  # noqa: PTH118  # pathlib would drop the dot
    sys.path_importer_cache[entry] = _ReleasedModules(package)
    return [entry]


class _ReleasedModules:
    """A path entry finder that only lists an old package for `pkgutil`. `AliasFinder` imports."""

    def __init__(self, package: str) -> None:
        self._package = package

    def find_spec(self, _name: str, _target: ModuleType | None = None) -> None:
        return None

    def iter_modules(self, prefix: str = "") -> Iterator[tuple[str, bool]]:
        for name in RELEASED[self._package].split():
            if found := locate(current_path(f"{self._package}.{name}")):
                yield prefix + name, found.submodule_search_locations is not None


# These are not methods, because a submodule such as `node._shares` would hide a method.


def _is_submodule(package: MovedPackage, name: str) -> bool:
    path = f"{package.__name__}.{name}".removeprefix("emporium.")
    return name != "__main__" and (path in MODULES or path in SPLIT or is_released(path))


def _is_shared(package: MovedPackage, name: str) -> bool:
    """Whether an attribute is neither Python's own, nor a submodule of either package."""
    if name.startswith("__") or _is_submodule(package, name):
        return False
    target = package.__wrapped__
    return getattr(vars(target).get(name), "__name__", "") != f"{target.__name__}.{name}"
