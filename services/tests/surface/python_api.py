"""The declared Python API, and the rule for other new names in public modules.

`declared` holds the innermost entries of api.txt: a module with a name, `*` or `__main__`.
"""

import ast
import dataclasses
import inspect
from pathlib import Path

from tests.surface import python_names
from tests.surface.python_names import PROGRAM, is_public, lookup
from tests.surface.snapshot import roots, with_parents


def collect(declared):
    """The entries of the API under their declared paths, with inherited members."""
    found = set()
    for module, name in _exports(declared):
        entry = ("python", module, name)
        found |= {entry, *_contents(lookup(module, name), entry)}
    return with_parents(found)


def undeclared(package, known, declared):
    """The new names in a package's directory that break the rule, without their children.

    A new module or program is private or API. A new name at the top of a public module is API, or
    another module uses it. A new parameter of a known function has a default.
    """
    modules = {entry[1]: python_names.module_of(entry[1]) for entry in known if len(entry) == 2}
    # The record lists a name once, although its module may have several paths.
    old = {(modules[module], *names) for _, module, *names in known}
    api = collect(declared)
    exported = [(name, lookup(module, name)) for module, name in _exports(declared)]
    shared = {use for path in package.rglob("*.py") for use in _uses(path)}

    def is_allowed(entry, kind):
        _, module, *names = entry
        if not names:
            return entry in known or entry in api
        path = (python_names.module_of(module), *names)
        if path in old or kind == "optional":
            return True
        if kind == "required":  # only a new function may have new required parameters
            return path[:-1] not in old
        if len(names) > 1 or entry in api:
            return True
        (name,), value = names, lookup(module, *names)
        is_exported = any(name == other and each is value for other, each in exported)
        return name != PROGRAM and (is_exported or f"{module}.{name}" in shared)

    # A released function that has moved to a private module can break its callers too.
    moved = (
        (entry, kind)
        for path, module in modules.items()
        if module and module.__name__ != path and getattr(module, "__file__", None)
        for entry, kind in python_names.of_file(Path(module.__file__), path)
        if kind == "required"
    )
    found = [*python_names.definitions(package), *moved]
    return roots({entry for entry, kind in found if not is_allowed(entry, kind)})


def _uses(path):
    """The full names that a file imports, or reads from an imported module."""
    nodes = list(ast.walk(ast.parse(path.read_text("utf-8"))))
    imports = [node for node in nodes if isinstance(node, ast.ImportFrom)]
    names = {n.asname or n.name: f"{node.module}.{n.name}" for node in imports for n in node.names}
    yield from names.values()
    for node in nodes:
        match node:
            case ast.Attribute(value=ast.Name(id=owner), attr=name) if owner in names:
                yield f"{names[owner]}.{name}"


def _exports(declared):
    """Pairs of module and name. `*` is a module's `__all__`, or else its public definitions."""
    for _, module, name in declared:
        if name != "*":
            yield module, name
        elif names := vars(lookup(module)).get("__all__"):
            yield from ((module, each) for each in names)
        else:
            found = python_names.of_file(Path(lookup(module).__file__), module)
            yield from (entry[1:] for entry, _ in found if len(entry) == 3)


def _contents(value, entry):
    """The members of a class or the parameters of a function, including generated fields."""
    if inspect.isclass(value):
        package = entry[1].partition(".")[0]
        ours = [cls for cls in value.__mro__ if cls.__module__.partition(".")[0] == package]
        names = {name for cls in ours for name in (*vars(cls), *inspect.get_annotations(cls))}
        if dataclasses.is_dataclass(value):
            names.discard("__init__")  # it only repeats the fields
        for name in filter(is_public, names):
            yield (*entry, name)
            member = getattr(value, name, None)
            if not inspect.isclass(member) or member.__qualname__.endswith(f".{name}"):
                yield from _contents(member, (*entry, name))
    elif inspect.isfunction(value) or inspect.ismethod(value):
        for name, each in inspect.signature(value).parameters.items():
            if is_public(name) and each.kind in {each.POSITIONAL_OR_KEYWORD, each.KEYWORD_ONLY}:
                yield (*entry, name)
