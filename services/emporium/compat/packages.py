"""The module object of a package that has moved."""

from __future__ import annotations

import importlib
from types import ModuleType
from typing import Any

from emporium.compat.aliases import MODULES, SPLIT
from emporium.compat.roots import is_released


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
