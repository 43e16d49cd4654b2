"""Rules about imports and purity that import-linter and ruff cannot express."""

import ast
import inspect
import re
import sys

import pytest

from tests.support import repository
from tests.support.repository import modules, package_modules, refuse, shown

ROLES = ("catalog", "order", "cache", "frontend")
ENTRY_POINTS = re.compile(
    r"(.*\.)?(__init__|__main__|conftest|wsgi)|.*\.test_[a-z0-9_]+"
    r"|emporium\.cli\.commands\.[\w.]+"  # loaded by name from the command table
    rf"|emporium\.editions\.[a-z0-9_]+\.routes_({'|'.join(ROLES)})"
)


def test_no_module_imports_itself_by_a_detour() -> None:
    """The graph of all imports has no circle, those for the type checker included."""
    graph = {
        module.name: {found.module for found in module.imports()} - {module.name}
        for module in package_modules()
    }
    while (
        True
    ):  # neither a module that imports none of the rest is in a circle, nor one that is not
        imported = set().union(*graph.values())  # imported by any of them
        left = {n: below & graph.keys() for n, below in graph.items() if n in imported}
        left = {name: below for name, below in left.items() if below}
        if left == graph:
            break
        graph = left
    refuse(graph, "These modules import each other in circles:")


@pytest.mark.full
def test_no_file_is_dead() -> None:
    """Every module of the package is imported, named where programs are started, or starts."""
    imported = {found.module for module in modules() for found in module.imports()}
    places = [text for path, text in repository.texts() if starts_programs(path.name, path.suffix)]
    imported |= {name for text in places for name in re.findall(r"emporium(?:\.\w+)+", text)}
    refuse(
        (
            shown(module.path)
            for module in package_modules()
            if module.name not in imported
            and module.file != "__init__.py"
            and not ENTRY_POINTS.fullmatch(module.name)
        ),
        "Nobody imports or starts these files; use or remove them:",
    )


def starts_programs(name: str, suffix: str) -> bool:
    """Can this kind of file start a module by its name?"""
    return name in {"Makefile", "Dockerfile", "Containerfile", "pyproject.toml"} or suffix in {
        ".py",
        ".sh",
        ".yaml",
        ".yml",
        ".tpl",
    }


@pytest.mark.parametrize("name", ["hash", "id", "threading.Thread", "threading.Timer"])
def test_logic_is_deterministic(name):
    """The core and the roles start no threads and use no value that differs between processes."""
    refuse(
        (
            shown(module.path, call.line)
            for module in package_modules("replication", "ledger", "editions", *ROLES)
            for call in module.calls()
            if call.name == name
        ),
        f"Do not use {name} here:",
    )


def test_the_core_needs_only_msgspec():
    """Any other library could hide I/O from the import rules."""
    used = {found.top for module in package_modules("replication") for found in module.imports()}
    assert used - sys.stdlib_module_names == {"emporium", "msgspec"}


def test_no_module_imports_a_private_name():
    def is_private(module, name):
        return not inspect.ismodule(getattr(__import__(module, fromlist=[name]), name))

    refuse(
        (
            f"{shown(module.path, node.lineno)}: {each.name}"
            for module in package_modules()
            for node in ast.walk(module.tree)
            if isinstance(node, ast.ImportFrom) and node.module.startswith("emporium")
            for each in node.names
            if each.name.startswith("_") and is_private(node.module, each.name)
        ),
        "Another module uses these names, so remove their underscores:",
    )
