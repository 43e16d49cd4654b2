"""The entries of docs/reference/python.md, from the client's signatures and docstrings."""

import ast
import inspect
import re
import textwrap
from annotationlib import Format
from collections.abc import Callable, Iterator
from typing import Final

import emporium
from emporium.client import _types, feed
from emporium.testing import TemporaryStore
from emporium.testing.plugin import emporium_store

WIDTH: Final = 80


def _fields(cls: type) -> Iterator[str]:
    """The source has the types of the fields that decorators add."""
    for node in ast.walk(ast.parse(inspect.getsource(cls))):
        if isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name):
            yield f"{node.target.id}: {ast.unparse(node.annotation)}"


def _signature(name: str, function: Callable[..., object]) -> str:
    """The parameters with their defaults, including those that a TypedDict declares."""
    signature, shown = inspect.signature(function, annotation_format=Format.STRING), []
    for each in list(signature.parameters.values())[1:]:
        if each.kind >= each.KEYWORD_ONLY and "*" not in shown:
            shown.append("*")
        if keywords := re.fullmatch(r"Unpack\[(\w+)\]", each.annotation):
            shown += (f"{key}=None" for key in vars(_types)[keywords[1]].__annotations__)
        else:
            shown.append(str(each.replace(annotation=each.empty)).replace("'", '"'))
    lines = textwrap.wrap(f"{name}({', '.join(shown)})", WIDTH, subsequent_indent="    ")
    # The annotation of a context manager describes its generator.
    if signature.return_annotation not in {"None", "Iterator[None]"}:
        result = f" -> {signature.return_annotation}"
        lines[-1] += result if len(lines[-1] + result) <= WIDTH else f"\n   {result}"
    return "\n".join(lines)


def _entry(title: str, code: str, *described: object) -> str:
    texts = [inspect.cleandoc(each.__doc__) for each in described if each.__doc__]
    return "\n\n".join([f"### {title}", *([f"```py\n{code}\n```"] if code else []), *texts, ""])


def _class(cls: type) -> Iterator[str]:
    name = cls.__name__
    if cls in {emporium.Client, TemporaryStore}:
        constructor = inspect.getattr_static(cls, "__init__")
        yield _entry(name, _signature(name, constructor), cls, constructor)
    else:
        yield _entry(name, "\n".join(_fields(cls)), cls)
    for member in dict.fromkeys(member for base in cls.__mro__ for member in vars(base)):
        if member.startswith("_") or not inspect.isfunction(method := getattr(cls, member)):
            continue
        if cls is not emporium.AsyncClient or (
            method.__doc__ != getattr(emporium.Client, member).__doc__
        ):
            yield _entry(f"{name}.{member}", _signature(member, method), method)


def entries() -> tuple[str, dict[str, str]]:
    """No header, and the sections of each class and of the fixture."""
    classes = [x for name in emporium.__all__ if inspect.isclass(x := getattr(emporium, name))]
    classes += [feed.EventIterator, feed.AsyncEventIterator, TemporaryStore]
    fixture = {"emporium_store": _entry("emporium_store", "", emporium_store)}
    return "", fixture | {cls.__name__: "".join(_class(cls)) for cls in classes}
