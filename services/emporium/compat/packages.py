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
        vars(self)["_target"] = target

    def __getattr__(self, name: str) -> Any:
        if self._is_submodule(name):
            return importlib.import_module(f"{self.__name__}.{name}")
        if name == "__all__":  # for `import *`
            names = getattr(self._target, name, vars(self._target))
            return [each for each in names if not each.startswith("_") and self._shares(each)]
        if not self._shares(name):
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return getattr(self._target, name)

    def __setattr__(self, name: str, value: object) -> None:
        if self._shares(name):
            setattr(self._target, name, value)
        else:
            super().__setattr__(name, value)

    def __delattr__(self, name: str) -> None:
        if self._shares(name):
            delattr(self._target, name)
        else:
            super().__delattr__(name)

    def __dir__(self) -> list[str]:
        return [*vars(self), *filter(self._shares, vars(self._target))]

    def _is_submodule(self, name: str) -> bool:
        path = f"{self.__name__}.{name}".removeprefix("emporium.")
        return name != "__main__" and (path in MODULES or path in SPLIT or is_released(path))

    def _shares(self, name: str) -> bool:
        """Whether an attribute is neither Python's own, nor a submodule of either package."""
        value = vars(self._target).get(name)
        is_current_submodule = getattr(value, "__name__", "") == f"{self._target.__name__}.{name}"
        return not (name.startswith("__") or is_current_submodule or self._is_submodule(name))
