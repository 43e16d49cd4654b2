"""Rules about imports and purity that import-linter and ruff cannot express."""

import ast
import inspect
import re
import sys

import pytest

from emporium.compat.aliases import MODULES
from emporium.compat.renames import NAMES
from emporium.compat.roots import current_path, is_released
from emporium.core.contracts.messages.events import Part
from emporium.core.replication.wire import Record
from tests.support import repository
from tests.support.repository import modules, package_modules, refuse, shown

ROLES = ("catalog", "order", "cache", "frontend")
ENTRY_POINTS = re.compile(
    r"(.*\.)?(__init__|__main__|conftest|wsgi)|.*\.test_[a-z0-9_]+"
    r"|emporium\._cli\.commands\.[\w.]+"  # loaded by name from the command table
    rf"|emporium\._roles\.editions\.[a-z0-9_]+\.routes_({'|'.join(ROLES)})"
)
# These programs also run against earlier releases, or test the released paths.
USE_RELEASED_PATHS = {
    "charts/emporium/files/archive_token.py",
    "services/emporium/admin/backup/in_pod.py",
    "services/tests/fixtures/record_layouts.py",
    "services/tests/integration/programs/first_release.py",
    "services/tests/support/processes/route_transcript.py",
    "services/tests/surface/probe.py",
    "services/tests/unit/core/http/test_dispatcher.py",
}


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


@pytest.mark.acceptance
def test_no_file_is_dead() -> None:
    """Every module of the package is imported, named where programs are started, or starts."""
    imported = {found.module for module in modules() for found in module.imports()}
    imported |= {
        f"emporium.{name}"
        for targets in MODULES.values()
        for name in targets
        if name.startswith("compat.")
    }
    imported |= {
        f"emporium.{name.partition(':')[0]}"
        for renames in NAMES.values()
        for name in renames.values()
        if name.startswith("compat.")
    }
    places = [text for path, text in repository.texts() if starts_programs(path.name, path.suffix)]
    imported |= {name for text in places for name in re.findall(r"emporium(?:\.\w+)+", text)}
    paths = (name.removeprefix("emporium.") for name in imported)
    imported |= {f"emporium.{current_path(path)}" for path in paths if is_released(path)}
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


@pytest.mark.acceptance
def test_our_code_imports_only_current_paths():
    current = {module.name for module in package_modules()}
    found = set()
    for module in modules():
        for node in ast.walk(module.tree):
            if isinstance(node, ast.ImportFrom):
                names = [node.module or ""]
            else:
                names = [each.name for each in node.names] if isinstance(node, ast.Import) else []
            if any(name.split(".")[0] == "emporium" and name not in current for name in names):
                found.add(shown(module.path))
    assert found == USE_RELEASED_PATHS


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
    """Record classes are exempt: their names are stored, so they keep their underscores."""

    def is_private(module, name):
        value = getattr(__import__(module, fromlist=[name]), name)
        is_record = inspect.isclass(value) and issubclass(value, Part | Record)
        return not (inspect.ismodule(value) or is_record)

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
