"""The module paths of release 0.6.0 lead to the code below the roots."""

import importlib
import importlib.util
import pkgutil
from importlib import resources
from pathlib import Path
from unittest import mock

import pytest

from emporium._core.http.web import web
from emporium._core.replication.election import election
from emporium._roles import editions
from emporium._roles.catalog.orders import sale_rule
from emporium._tools.local import ports
from emporium.compat.released_modules import RELEASED
from emporium.compat.roots import current_path, locate
from tests.support.interpreter import python

released = importlib.import_module


def test_the_rule_finds_every_released_module():
    """A module that moves again needs a row in `aliases.py`, and leaves the list."""
    for package, names in RELEASED.items():
        for name in names.split():
            path = f"{package}.{name}".removeprefix(".")
            found = locate(current_path(path))
            assert found, path
            assert path not in RELEASED or found.submodule_search_locations, path


@pytest.mark.parametrize(
    ("package", "name", "module"),
    [
        ("catalog._orders", "sale_rule", sale_rule),
        ("local", "ports", ports),
        ("replication", "election", election),  # now also the name of a package
        ("http", "web", web),  # likewise
    ],
)
def test_an_old_path_imports_the_current_module(package, name, module):
    assert released(f"emporium.{package}.{name}") is module
    assert getattr(released(f"emporium.{package}"), name) is module


def test_an_old_path_does_not_replace_a_current_subpackage():
    current = released("emporium._roles.editions.item_files")
    released("emporium.editions.item_files.sheet")
    assert editions.item_files is current


def test_a_patch_through_an_old_package_reaches_the_current_package():
    original = editions.designs
    with mock.patch("emporium.editions.designs") as patched:
        assert editions.designs is patched
    assert editions.designs is released("emporium.editions").designs is original


def test_an_old_package_has_the_current_data_files():
    assert (resources.files("emporium.editions.bookstore") / "openapi.yaml").is_file()
    assert (resources.files("emporium.frontend.ui") / "page/index.html").is_file()
    assert b"<html" in pkgutil.get_data("emporium.frontend.ui", "page/index.html")


def test_an_old_package_lists_its_released_modules():
    old = released("emporium.editions")
    found = {each.name: each.ispkg for each in pkgutil.iter_modules(old.__path__)}
    assert found["bookstore"]
    assert "design_names" not in found
    assert Path(old.__path__[0], "bookstore", "openapi.yaml").is_file()
    for each in pkgutil.walk_packages(old.__path__, "emporium.editions."):
        released(each.name)


@pytest.mark.parametrize(
    "path",
    [
        "ops.version",  # released as `_version`
        "ops._clock",  # released as `clock`
        "cli._designs",  # newer than 0.6.0
        "replication.heartbeats",
        "editions.design_names",
    ],
)
def test_the_rule_invents_no_path(path):
    assert importlib.util.find_spec(f"emporium.{path}") is None
    package, name = path.split(".")
    assert not hasattr(released(f"emporium.{package}"), name)


@pytest.mark.parametrize(
    "program",
    [
        "from emporium.http import web; print(web.limits_of)",
        "from emporium.ops import _version; print(_version.VERSION)",
        "from emporium.editions.toys import *; print(Toys)",
        "import emporium.local.launcher; print(emporium.local.folder.StoreFolder)",
    ],
)
def test_an_old_path_works_as_the_first_import_of_a_process(program):
    assert python("-c", program)
