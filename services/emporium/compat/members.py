"""Adds the member names and keyword arguments of earlier releases to the current code."""

from __future__ import annotations

import functools
import pkgutil
from collections.abc import Callable, Mapping, Sequence
from operator import attrgetter
from types import FunctionType, ModuleType
from typing import Any


def alias_members(cls: type[Any], renames: Mapping[str, str]) -> None:
    """Make each renamed member available under its old name. Subclasses may override either."""
    for old, new in renames.items():
        method = getattr(cls, new, None)
        setattr(cls, old, method if isinstance(method, FunctionType) else _forward(new))

    def share_overrides(subclass: type) -> None:
        for names in renames.items():
            for defined, other in (names, names[::-1]):
                method = vars(subclass).get(defined)
                if isinstance(method, FunctionType) and other not in vars(subclass):
                    setattr(subclass, other, method)

    def init_subclass(subclass: type, /, **options: Any) -> None:
        super(cls, subclass).__init_subclass__(**options)
        share_overrides(subclass)

    cls.__init_subclass__ = classmethod(init_subclass)  # type: ignore[assignment]
    for subclass in cls.__subclasses__():
        share_overrides(subclass)


def _forward(name: str) -> object:
    """Build the property or method that serves an old member name. `name` is either the attribute's
    current name, or the path of a function that takes the instance. The path `module:function`
    produces a property, and `module:function()` produces a method."""

    def call(self: object) -> Any:
        return pkgutil.resolve_name(f"emporium.{name.removesuffix('()')}")(self)

    if ":" in name:
        return call if name.endswith("()") else property(call)
    return property(attrgetter(name), lambda self, to: setattr(self, name, to))


def alias_keywords(module: ModuleType, renames: Mapping[str, str]) -> None:
    """Let the module's public functions, methods and constructors accept the old names of their
    keyword arguments."""

    def visit(owner: object) -> None:
        for name, member in list(vars(owner).items()):
            private = name.startswith("_") and name != "__init__" and not isinstance(member, type)
            if private or getattr(member, "__module__", "") != module.__name__:
                continue
            if isinstance(member, type):
                visit(member)
            elif isinstance(member, FunctionType):
                setattr(owner, name, _accepting(member, renames))
            elif isinstance(member, classmethod | staticmethod):
                setattr(owner, name, type(member)(_accepting(member.__func__, renames)))

    visit(module)


def _accepting(function: Callable[..., Any], renames: Mapping[str, str]) -> Callable[..., Any]:
    """Wrap `function` so that it accepts the old keyword names in `renames`, if any apply."""
    code = getattr(function, "__wrapped__", function).__code__
    parameters = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount]
    used = {old: new for old, new in renames.items() if new in parameters and old not in parameters}
    if not used:
        return function

    @functools.wraps(function)
    def translated(*arguments: Any, **keywords: Any) -> Any:
        # If both names are passed, the old one wins: `dataclasses.replace(obj, old=value)` also
        # passes the field's previous value under its current name.
        for old in used.keys() & keywords.keys():
            keywords[used[old]] = keywords.pop(old)
        return function(*arguments, **keywords)

    vars(translated)["released_keywords"] = used
    return translated


def with_default_edition(build: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a role's `build` function so that it can still be called with only the settings. Such a
    call uses the edition that the settings name."""

    @functools.wraps(build)
    def build_role(settings: object, *arguments: Any, **keywords: Any) -> Any:
        if arguments or keywords:
            return build(settings, *arguments, **keywords)
        return pkgutil.resolve_name("emporium._roles.editions.start:build")(settings)

    return build_role


def registering(names: Sequence[str]) -> Callable[[object], None]:
    """Build the `register` function of a split module, which adds these commands to a parser."""

    def register(commands: object) -> None:
        module_of = pkgutil.resolve_name("emporium._cli.command_table:MODULE_OF")
        for module in dict.fromkeys(module_of[name] for name in names):
            pkgutil.resolve_name(f"emporium._cli.{module}:register")(commands)

    return register
