"""How the repository checks see a Python file."""

from tests.support.repository import SERVICES, Module

SOURCE = '''
import time as clock, os.path
from datetime import datetime
from . import wire
from ..ops import errors

def outer():
    """Two lines
    and more."""
    clock.sleep(1)
    datetime.now().isoformat()
    print("x")

class Rule:
    pass
'''


class Given(Module):
    """A file of the catalog that exists only here."""

    text = SOURCE


def given() -> Module:
    """The module `catalog/rule.py`, which exists only here."""
    return Given(SERVICES / "emporium/roles/catalog" / "rule.py")


def test_a_module_knows_its_name_and_room() -> None:
    """Both follow from its path."""
    assert given().name == "emporium.roles.catalog.rule"
    assert given().part == "catalog"
    assert Module(SERVICES / "emporium/cli/__init__.py").name == "emporium.cli"
    assert Module(SERVICES / "tests" / "conftest.py").part == ""


def test_imports_are_full_names() -> None:
    """This includes relative imports and the names after `from ... import`."""
    assert [found.module for found in given().imports()] == [
        "time",
        "os.path",
        "datetime",
        "datetime.datetime",
        "emporium.roles.catalog",
        "emporium.roles.catalog.wire",
        "emporium.roles.ops",
        "emporium.roles.ops.errors",
    ]


def test_calls_are_seen_through_other_names() -> None:
    """`import time as clock` hides no call."""
    names = {call.name for call in given().calls()}
    assert {"time.sleep", "datetime.datetime.now", "print"} <= names
