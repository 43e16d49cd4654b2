"""The view that `test_tidy` has of a file."""

from __future__ import annotations

from pathlib import Path

from tests.repository import test_tidy
from tests.support import repository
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
    return Given(SERVICES / "emporium" / "catalog" / "rule.py")


def test_a_module_knows_its_name_and_room() -> None:
    """Both follow from its path."""
    assert given().name == "emporium.catalog.rule"
    assert given().room == "catalog"
    assert Module(SERVICES / "emporium" / "order" / "__init__.py").name == "emporium.order"
    assert Module(SERVICES / "tests" / "conftest.py").room == ""


def test_imports_are_full_names() -> None:
    """This includes relative imports and the names after `from ... import`."""
    assert [found.module for found in given().imports()] == [
        "time",
        "os.path",
        "datetime",
        "datetime.datetime",
        "emporium.catalog",
        "emporium.catalog.wire",
        "emporium.ops",
        "emporium.ops.errors",
    ]


def test_calls_are_seen_through_other_names() -> None:
    """`import time as clock` hides no call."""
    names = {call.name for call in given().calls()}
    assert {"time.sleep", "datetime.datetime.now", "print"} <= names


def test_a_function_has_the_length_of_its_text() -> None:
    """It counts from `def` to the last line."""
    (function,) = given().functions()
    assert (function.name, function.length) == ("outer", 6)


def test_a_class_has_a_name_and_a_line() -> None:
    """Names are compared over the whole package."""
    assert given().classes() == [("Rule", 14)]


def test_arrows_point_down_only() -> None:
    """A role may import the rooms with I/O and another role's requests, not its rule."""
    role = given()
    assert test_tidy.may_import(role, "emporium.ops.clock")
    assert test_tidy.may_import(role, "emporium.contracts.order_requests.Purchase")
    assert not test_tidy.may_import(role, "emporium.order.service")
    assert not test_tidy.may_import(role, "emporium.cli.main")
    core = Module(SERVICES / "emporium" / "replication" / "core.py")
    assert not test_tidy.may_import(core, "emporium.ops.clock")
    assert not test_tidy.may_import(core, "emporium.contracts.catalog_requests")
    front = Module(SERVICES / "emporium" / "frontend" / "parts.py")
    assert test_tidy.may_import(front, "emporium.leases.holder.Holder")
    assert not test_tidy.may_import(front, "emporium.cache.app")


def test_links_are_checked_with_their_headings(tmp_path: Path) -> None:
    """Files and headings are checked; other sites and code aren't."""
    (tmp_path / "B.md").write_text("# A `word` & more\n\n## Same\n## Same\n")
    text = (
        "[a](B.md) [b](B.md#a-word--more) [c](B.md#same-1) [d](#here) [e](https://example.org)\n"
        "[f](C.md) ![g](no.png) [h](B.md#no) [i](#no)\n# Here\n```\n[j](no.md)\n```\n"
    )
    broken = repository.broken_links(tmp_path / "A.md", text)
    (tmp_path / "A.md").write_text(text)
    assert "C.md" in broken
    assert repository.broken_links(tmp_path / "A.md", text) == ["C.md", "no.png", "B.md#no", "#no"]


def test_names_of_settings_are_whole() -> None:
    """A name with a star stands for several settings."""
    text = "`EMPORIUM_PORT=1`, EMPORIUM_TLS_*, EMPORIUM_TLS_CA_FILE, EMPORIUM_{name}"
    assert test_tidy.settings_named(text) == {"EMPORIUM_PORT", "EMPORIUM_TLS_CA_FILE"}
