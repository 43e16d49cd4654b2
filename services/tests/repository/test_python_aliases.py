"""Released Python names behave like their current counterparts."""

import importlib
import pickle
import re
from dataclasses import replace
from pkgutil import resolve_name
from types import SimpleNamespace

import pytest

from emporium._core.ops.errors import SettingsError
from emporium._roles.order import wsgi
from emporium._tools.local import layout
from emporium.compat.aliases import MODULES
from emporium.compat.packages import MovedPackage
from emporium.compat.renames import NAMES
from emporium_tools.releases import checkout
from tests.support.interpreter import python
from tests.support.sampling import sampled


def test_renamed_names_resolve():
    """This includes constants, which the snapshot of the surface omits."""
    for module, renames in NAMES.items():
        for name in renames:
            getattr(importlib.import_module(f"emporium.{module}"), name)


@pytest.mark.parametrize(
    ("released", "current"),
    [
        ("client.orders:LATER_ORDER_ATTRIBUTES", "client.orders:EXTENDED_ORDER_ATTRIBUTES"),
        ("cli.checkout:LATER_CART_ATTRIBUTES", "cli.checkout:EXTENDED_CART_ATTRIBUTES"),
        ("ledger.order_book:with_later", "_core.contracts.rules.extended:with_extended"),
        ("lab.bench.systems_under_test:shielded", "_tools.local.interrupts:shielded"),
        ("order.service:Shares.in_turn", "_core.node.shares:Shares.run_large_write"),
    ],
)
def test_a_name_that_a_public_module_imported_still_resolves(released, current):
    """The snapshot of the surface omits these, because another module defines them."""
    assert resolve_name(f"emporium.{released}") is resolve_name(f"emporium.{current}")


def test_renamed_fields_work_as_attributes_and_keywords():
    """Also in `dataclasses.replace`, which passes the current name as well."""
    places = layout.default_places({"catalog": 3})
    plan = layout.Plan("bookstore", "off", places=places)
    assert plan.places == plan.endpoints == places
    assert replace(plan, places=places[:1]).endpoints == (plan.place("catalog-0"),)


def test_a_subclass_may_override_either_name_of_a_method():
    """Callers of both names reach the override, and `super()` reaches the original."""

    class Old(layout.Plan):
        def place(self, name):
            return super().place(name.lower())

    class New(layout.Plan):
        def endpoint(self, name):
            return super().endpoint(name.lower())

    places = layout.default_places({"order": 1})
    for cls in (Old, New):
        plan = cls("bookstore", "off", places)
        assert plan.place("ORDER-0") == plan.endpoint("ORDER-0") == places[0]


def test_a_role_is_built_from_its_settings_alone():
    """The edition comes from the settings."""
    with pytest.raises(SettingsError, match="absent"):
        wsgi.build(SimpleNamespace(edition="absent", dialect="course"))


def test_an_alias_is_its_target():
    """Patching a module under its released path affects the product."""
    for released, (target, *_) in MODULES.items():
        module = importlib.import_module(f"emporium.{released}")
        if not isinstance(module, MovedPackage):
            assert module is importlib.import_module(f"emporium.{target}")
            assert module.__spec__.name == f"emporium.{target}"


@pytest.mark.parametrize(
    "program",
    [
        "from emporium.bench import generator; print(generator.main)",
        "from emporium.admin._archive import History; print(History)",
        "import emporium.ops.logs; print(emporium.ops.logs.logger)",
        "from emporium.client.history import *; print(Order, Recorder)",
    ],
)
def test_import_forms(program):
    """Each form of import works as the first import of a process."""
    assert python("-c", program)


@pytest.mark.parametrize(
    "name",
    sampled(
        ["client.job", "client.smoke", "client.hands", "admin._archiver", "admin._restore_replica"]
    ),
)
def test_released_programs_run(name):
    """`python -m` accepts the paths that the chart uses."""
    assert python("-m", f"emporium.{name}", "--help").startswith("usage:")


def test_unknown_names_fail_as_usual():
    """The hook invents neither modules nor attributes."""
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("emporium.bench.absent")
    assert not hasattr(importlib.import_module("emporium.client.history"), "absent")


CONCURRENT_IMPORTS = """
import emporium.ops
from concurrent.futures import ThreadPoolExecutor

def load(_):
    from emporium.client.store import PurchaseOutcome
    return PurchaseOutcome

print(len(set(ThreadPoolExecutor(6).map(load, range(6)))))
"""


def test_threads_import_an_alias_concurrently():
    """Threads that wait for the first import also get the target's names."""
    assert python("-c", CONCURRENT_IMPORTS) == "1\n"


PICKLE_CLASSES = """
import importlib, pathlib, pickle, sys

sys.path.insert(0, root := sys.argv[1])

def classes_in(owner, module, prefix=""):
    for name, each in list(vars(owner).items()):
        if isinstance(each, type) and each.__module__ == module:
            if each.__qualname__ == prefix + name:
                yield each
                yield from classes_in(each, module, f"{each.__qualname__}.")

for path in sorted(pathlib.Path(root, "emporium").rglob("*.py")):
    name = ".".join(path.relative_to(root).with_suffix("").parts).removesuffix(".__init__")
    module = importlib.import_module(name)
    assert module.__file__ == str(path)
    for each in classes_in(module, name):
        print(name, each.__qualname__, pickle.dumps(each).hex())
"""


# The modules whose classes are checked. Release 0.6.0 deleted private classes in other packages.
# Its import hook and its benchmark of the example shop have no objects that a program could hold.
PICKLED = {
    "583c7883": r"(?!compat\.importer|lab\.bench\._page_rush)",
    "a25a3e3a": r"cli\.|catalog|contracts|frontend\.api",
}


@pytest.mark.acceptance
@pytest.mark.parametrize("release", sampled(PICKLED))
def test_released_pickles_find_their_moved_classes(release):
    """A pickle names a class by its module, even if that module is private."""
    lines = python("-c", PICKLE_CLASSES, checkout(release) / "services").splitlines()
    lines = [each for each in lines if re.match(rf"emporium\.(?:{PICKLED[release]})", each)]
    assert len(lines) > 200
    for _, name, pickled in map(str.split, lines):
        assert pickle.loads(bytes.fromhex(pickled)).__qualname__ == name  # noqa: S301
