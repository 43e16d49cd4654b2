"""A fault into code that is already loaded: the function gets another code object in place, so
that everybody who holds the function, or a bound method of it, runs the fault."""

import ast
import importlib
from collections.abc import Iterator
from types import CodeType, FunctionType, ModuleType
from typing import Any

from tests.mutants.mutations import Mutant


class NotPlantableError(Exception):
    """The function can't be found, or the fault changes what it closes over."""


def plant(mutant: Mutant, tree: ast.Module) -> None:
    """Change the function for good: call it in a process that ends soon."""
    module = importlib.import_module(f"emporium.{mutant.file[:-3].replace('/', '.')}")
    functions = [f for f in _functions_of(module) if f.__qualname__ == mutant.function]
    mutant.plant()
    code = compile(tree, str(module.__file__), "exec", dont_inherit=True)
    planted = False
    for function in functions:
        old = function.__code__
        for new in _codes(code):
            if (new.co_qualname, new.co_firstlineno) == (old.co_qualname, old.co_firstlineno):
                if new.co_freevars != old.co_freevars:
                    raise NotPlantableError(mutant.key)
                function.__code__ = new
                planted = True
    if not planted:
        raise NotPlantableError(mutant.key)


def _codes(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _codes(constant)


def _functions_of(module: ModuleType) -> Iterator[FunctionType]:
    for value in vars(module).values():
        if getattr(value, "__module__", None) == module.__name__:
            yield from _unwrapped(value)


def _unwrapped(value: Any) -> Iterator[FunctionType]:
    """The functions in a class, or under a property or decorator."""
    if isinstance(value, type):
        for member in vars(value).values():
            yield from _unwrapped(member)
    elif isinstance(value, property):
        for part in (value.fget, value.fset):
            yield from _unwrapped(part)
    elif isinstance(value, staticmethod | classmethod):
        yield from _unwrapped(value.__func__)
    elif hasattr(value, "__wrapped__"):
        yield from _unwrapped(value.__wrapped__)
    elif isinstance(value, FunctionType):
        yield value
