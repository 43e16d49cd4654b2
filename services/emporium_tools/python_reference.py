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


def _code(cls: type) -> Iterator[str]:
    """The constructor or the fields of a class, and then its methods."""
    if cls in {emporium.Client, TemporaryStore}:
        yield _signature(cls.__name__, inspect.getattr_static(cls, "__init__"))
    else:
        yield from _fields(cls)
    for member in dict.fromkeys(member for base in cls.__mro__ for member in vars(base)):
        if not member.startswith("_") and inspect.isfunction(method := getattr(cls, member)):
            yield _signature(member, method)


def _entry(cls: type) -> str:
    """An outcome has its whole docstring, and any other class only the first sentence."""
    text = inspect.cleandoc(cls.__doc__ or "")
    if not hasattr(cls, "unwrap"):
        text = re.split(r"(?<=\.)\s", text)[0]
    code = "" if cls is emporium.AsyncClient else "\n".join(_code(cls))
    return f"### {cls.__name__}\n\n{text}\n\n" + (code and f"```py\n{code}\n```\n\n")


def entries() -> tuple[str, dict[str, str]]:
    """No header, and the section of each class."""
    classes = [x for name in emporium.__all__ if inspect.isclass(x := getattr(emporium, name))]
    classes += [feed.EventIterator, feed.AsyncEventIterator, TemporaryStore]
    return "", {cls.__name__: _entry(cls) for cls in classes}
