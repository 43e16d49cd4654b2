"""Python names: collected from source code, and looked up by import so that aliases count."""

import ast
import importlib
import inspect
from functools import cache
from pathlib import Path

PROGRAM = "__main__"
"""Listed among a module's names if `python -m` can run it."""
_GUARD = '\nif __name__ == "__main__":'


def collect(root):
    """The modules of a checkout with their functions, classes, methods, fields and arguments."""
    services = root / "services"
    for path in (services / "emporium").rglob("*.py"):
        module = ".".join(path.relative_to(services).with_suffix("").parts)
        is_private = path.stem[0] == "_" and path.stem[1] != "_"
        if is_private or module.startswith(("emporium.compat.", "emporium.migrations.")):
            continue
        subject = ("python", module.removesuffix(".__init__"))
        text = path.read_text("utf-8")
        yield (*subject, PROGRAM) if _GUARD in text else subject
        yield from _definitions(ast.parse(text).body, subject, in_class=False)


def _definitions(body, parent, *, in_class):
    for node in body:
        match node:
            case ast.ClassDef(name=name) if name[0] != "_":
                yield (*parent, name)
                yield from _definitions(node.body, (*parent, name), in_class=True)
            case ast.FunctionDef(name=name) if name[0] != "_" or name == "__init__":
                yield (*parent, name)
                if not any(ast.unparse(each).endswith(".setter") for each in node.decorator_list):
                    for each in node.args.args + node.args.kwonlyargs:
                        if each.arg not in {"self", "cls"} and each.arg[0] != "_":
                            yield (*parent, name, each.arg)
            case ast.AnnAssign(target=ast.Name(id=name)) if in_class and name[0] != "_":
                yield (*parent, name)
            case ast.Assign(targets=[ast.Name(id=name)]) if in_class and name[0] != "_":
                yield (*parent, name)
            case ast.Assign(targets=[ast.Name(id="__all__")]):
                yield from ((*parent, name) for name in ast.literal_eval(node.value))


@cache
def module_of(name):
    """The current module that a path imports, or None."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        if not error.name.startswith("emporium."):
            raise
        return None


def exists(module, *names):
    """Whether the current code has an entry."""
    owner = module_of(module)
    if owner is None or not names:
        return owner is not None
    *parents, name = names
    if name == PROGRAM:
        return _GUARD in Path(owner.__file__).read_text("utf-8")
    for parent in parents:
        owner = getattr(owner, parent, None)
    if inspect.isclass(owner):
        declared = (name in inspect.get_annotations(cls) for cls in owner.__mro__)
        return hasattr(owner, name) or any(declared) or name in _arguments(owner.__init__)
    if callable(owner):
        return name in _arguments(owner)
    return owner is not None and hasattr(owner, name)


def _arguments(function):
    return {*inspect.signature(function).parameters, *getattr(function, "released_keywords", ())}
