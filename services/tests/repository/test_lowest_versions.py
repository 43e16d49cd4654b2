"""The versions that `make test-lowest` installs are the lowest that the package declares."""

import re
import sys
import tomllib
from itertools import chain

import pytest
from packaging.requirements import Requirement
from packaging.version import Version

from tests.support.repository import ROOT, package_modules

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
DECLARED = list(chain(PROJECT["dependencies"], *PROJECT["optional-dependencies"].values()))


def pins(name):
    """The versions that a lock file pins with hashes, by package."""
    text = (ROOT / "requirements" / f"{name}.txt").read_text("utf-8")
    found = re.findall(r"(?m)^([a-z0-9.-]+)==(\S+) .*\n +--hash=sha256:", text)
    return {package: Version(version) for package, version in found}


@pytest.mark.parametrize("requirement", [Requirement(each) for each in DECLARED], ids=str)
def test_locks_follow_the_declared_range(requirement):
    """The lowest set has the lower bound, and the usual sets are within the range."""
    bounds = [Version(each.version) for each in requirement.specifier if each.operator == ">="]
    assert bounds == [pins("lowest").get(requirement.name)], "run `make lock-lowest`"
    assert (pins("client") | pins("dev"))[requirement.name] in requirement.specifier


@pytest.mark.full
def test_every_imported_library_is_declared():
    """Except uvicorn, which is used only if it is installed, and pytest, which loads its plugin."""
    names = {
        "opentelemetry": "opentelemetry-api",
        "websocket": "websocket-client",
        "yaml": "pyyaml",
    }
    used = {found.top for module in package_modules() for found in module.imports()}
    used -= {*sys.stdlib_module_names, "_typeshed", "emporium", "pytest", "uvicorn"}
    declared = {Requirement(each).name for each in DECLARED}
    assert not {names.get(each, each.replace("_", "-")) for each in used} - declared
