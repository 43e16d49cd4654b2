"""Python names: collected from source code, and looked up by import so that aliases count."""

import ast
import importlib
import inspect
from pathlib import Path

PROGRAM = "__main__"
"""Listed among a module's names if `python -m` can run it."""
_GUARD = '\nif __name__ == "__main__":'
_NOT_ON_IMPORT = {"TYPE_CHECKING", "__name__ == '__main__'"}


def collect(package):
    """The public modules in a package's directory, with their definitions and parameters."""
    return {entry for entry, _ in definitions(package)}


def definitions(package):
    """Each entry of `collect` with its kind, as in `of_file`."""
    for path in package.rglob("*.py"):
        parts = path.relative_to(package.parent).with_suffix("").parts
        is_private = any(part[0] == "_" and part not in {"__init__", PROGRAM} for part in parts)
        if not is_private and parts[1] != "compat":  # which is reached through released paths
            yield from of_file(path, ".".join(parts).removesuffix(".__init__"))


def of_file(path, module):
    """A module's entries, each with its kind: "name", or a "required" or "optional" parameter."""
    subject, text = ("python", module), path.read_text("utf-8")
    yield subject, "name"
    if _GUARD in text:
        yield (*subject, PROGRAM), "name"
    yield from _definitions(ast.parse(text).body, subject)


def _definitions(nodes, parent):
    for node in nodes:
        match node:
            case ast.ClassDef(name=name):
                if name[0] != "_":
                    yield (*parent, name), "name"
                    yield from _definitions(node.body, (*parent, name))
            case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                if is_public(name):
                    yield (*parent, name), "name"
                    yield from _parameters(node, (*parent, name))
            case ast.Name(id=name, ctx=ast.Store()) if name[0] != "_":
                yield (*parent, name), "name"
            case ast.Assign(targets=inner) | ast.Tuple(elts=inner) | ast.List(elts=inner):
                yield from _definitions(inner, parent)
            case ast.AnnAssign(target=inner) | ast.Starred(value=inner):
                yield from _definitions([inner], parent)
            case ast.If(test=test) if ast.unparse(test) in _NOT_ON_IMPORT:
                yield from _definitions(node.orelse, parent)
            case ast.If() | ast.Try() | ast.ExceptHandler() | ast.With():
                yield from _definitions(ast.iter_child_nodes(node), parent)


def _parameters(function, parent):
    if any(ast.unparse(each).endswith(".setter") for each in function.decorator_list):
        return
    args = function.args
    optional = args.args[::-1][: len(args.defaults)]
    optional += [arg for arg, value in zip(args.kwonlyargs, args.kw_defaults, strict=True) if value]
    for each in args.args + args.kwonlyargs:
        if is_public(each.arg):
            yield (*parent, each.arg), "optional" if each in optional else "required"


def is_public(name):
    """Whether the name of a member or parameter belongs in an entry."""
    return name == "__init__" or (name[0] != "_" and name not in {"self", "cls"})


def module_of(name):
    """The current module that a path imports, or None."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        if error.name.partition(".")[0] != name.partition(".")[0]:
            raise
        return None


def lookup(module, *names):
    """The current object at a path, or None."""
    found = module_of(module)
    for name in names:
        found = getattr(found, name, None)
    return found


def exists(module, *names):
    """Whether the current code has an entry."""
    owner = lookup(module, *names[:-1])
    if owner is None or not names:
        return owner is not None
    name = names[-1]
    if name == PROGRAM:
        return _GUARD in Path(owner.__file__).read_text("utf-8")
    if inspect.isclass(owner):
        return has_member(owner, name) or name in _arguments(owner.__init__)
    if callable(owner):
        return name in _arguments(owner)
    return hasattr(owner, name)


def has_member(cls, name):
    """Whether a class has an attribute or declares a field."""
    return hasattr(cls, name) or any(name in inspect.get_annotations(c) for c in cls.__mro__)


def _arguments(function):
    return {*inspect.signature(function).parameters, *getattr(function, "released_keywords", ())}
