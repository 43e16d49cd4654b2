"""The rules for Python names, on a small package that changes after its release."""

import importlib
import sys

import pytest

from tests.surface import python_api, python_names, snapshot

OLD = """
LIMIT = 1
def add(item): ...
async def wait(seconds): ...
class Base:
    def close(self): ...
class Client(Base):
    def buy(self, item): ...
class Cart(Base):
    size: int
    def total(self): ...
"""
RELEASE = {
    "__init__": "from sample.old import Client\n__all__ = ['Client']",
    "old": OLD,
}
MAIN = '\nif __name__ == "__main__":\n    status = 0'


def entries(text):
    """The innermost entries of lines in the snapshot's format."""
    return snapshot.leaves(snapshot.parse(f"[python]\n{text}"))


class Sample:
    """The package `sample`, and the record of its release."""

    def __init__(self, directory):
        self.directory = directory
        self.declared = entries("sample: *")
        self.write(**RELEASE)
        self.released = python_names.collect(directory)

    def write(self, **modules):
        """Add or replace modules."""
        for name, text in modules.items():
            path = self.directory / f"{name}.py"
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        importlib.invalidate_caches()

    def undeclared(self):
        """The new names that fail the surface test."""
        return python_api.undeclared(self.directory, self.released, self.declared)

    def lost(self):
        """The released names that fail the surface test."""
        return snapshot.roots({e for e in self.released if not python_names.exists(*e[1:])})

    def recorded(self):
        """The entries that `make surface` records."""
        return python_api.collect(self.declared)


@pytest.fixture
def sample(tmp_path, monkeypatch):
    """A released package that has not been imported yet."""
    monkeypatch.syspath_prepend(tmp_path)
    yield Sample(tmp_path / "sample")
    for name in [name for name in sys.modules if name.partition(".")[0] == "sample"]:
        del sys.modules[name]


@pytest.mark.parametrize(
    ("added", "name"),
    [
        ("def new(a): ...", "new"),
        ("async def new(a): ...", "new"),
        ("class New:\n    field: int", "New"),
        ("NEW = 1", "NEW"),
        ("NEW: int = 1", "NEW"),
        ("_a, (NEW, *_b) = 1, (2, 3)", "NEW"),
        ("_a = NEW = 1", "NEW"),
        ("try:\n    import absent\nexcept ImportError:\n    def new(): ...", "new"),
        ("if LIMIT:\n    NEW = 1", "NEW"),
        ("def add(item, new): ...", "add(new)"),
        ("def add(item, *, new): ...", "add(new)"),
        (MAIN, "__main__"),
    ],
)
def test_a_new_public_name_is_rejected(sample, added, name):
    """It is not recorded either."""
    sample.write(old=OLD + added)
    assert sample.undeclared() == entries(f"sample.old: {name}")
    assert not any(entry[1] == "sample.old" for entry in sample.recorded())


@pytest.mark.parametrize("use", ["from sample.old import new", "from sample import old\nold.new()"])
def test_a_name_that_another_module_uses_needs_no_underscore(sample, use):
    """A module with its own function of that name does not count."""
    sample.write(old=OLD + "def new(): ...", _other="from sample import old\ndef new(): ...")
    assert sample.undeclared() == entries("sample.old: new")
    sample.write(_other=use)
    assert not sample.undeclared()


@pytest.mark.parametrize(("path", "name"), [("new", "new"), ("new/__init__", "new")])
def test_a_new_public_module_is_rejected(sample, path, name):
    """Its names are not listed separately."""
    sample.write(**{path: "def helper(): ..."})
    assert sample.undeclared() == entries(f"sample.{name}:")


@pytest.mark.parametrize(
    "added",
    [
        "_NEW = 1\ndef _new(a): ...\nclass _New:\n    field: int",
        "    _new: int\n    def __len__(self): ...\n    def __init__(self, size=0): ...",
        "    def close(self): ...",
        "def add(item, new=1, *, newer=None): ...",
        "from sample._new import New, helper\n__all__ = ['New']",
        "    new: int\n    def newer(self, a): ...",
    ],
)
def test_internal_additions_are_allowed_and_not_recorded(sample, added):
    """Underscored names, overrides, optional parameters, imports and members."""
    new = "class New:\n    field: int\ndef helper(a): ..."
    sample.write(old=OLD + added, _new=new, **{"_package/__init__": new, "_package/inner": new})
    assert not sample.undeclared()
    assert not sample.lost()
    assert snapshot.leaves(sample.recorded()) == entries("sample: Client(buy(item) close)")


@pytest.mark.parametrize(
    ("before", "after", "name"),
    [
        ("LIMIT", "_LIMIT", "LIMIT"),
        ("def wait", "def _wait", "wait"),
        ("seconds", "delay", "wait(seconds)"),
        ("size", "_size", "Cart(size)"),
        ("total", "_total", "Cart(total)"),
    ],
)
@pytest.mark.parametrize("module", ["old", "_moved"])
def test_a_lost_name_is_noticed(sample, module, before, after, name):
    """Also after its definition has moved to an underscored module."""
    sample.write(**{"old": "from sample._moved import *", module: OLD.replace(before, after)})
    assert sample.lost() == entries(f"sample.old: {name}")


@pytest.mark.parametrize(
    "old",
    [
        "from sample._moved import *",
        "from sample._moved import *\nfrom sample import _moved\nCart = _moved.Cart",
        "from sample import _moved\ndef __getattr__(name): return getattr(_moved, name)",
        "import sys\nfrom sample import _moved\nsys.modules[__name__] = _moved",
    ],
)
def test_a_moved_class_may_gain_members_but_not_lose_them(sample, old):
    """With a re-export, or with either kind of alias that `compat` installs."""
    sample.write(old=old, _moved=OLD.replace("def total", "def new"))
    assert not sample.undeclared()
    assert sample.lost() == entries("sample.old: Cart(total)")


def test_a_moved_function_gets_no_required_parameter(sample):
    alias = "import sys\nfrom sample import _moved\nsys.modules[__name__] = _moved"
    sample.write(old=alias, _moved=OLD.replace("add(item)", "add(item, n)") + "def new(a): ...")
    assert sample.undeclared() == entries("sample.old: add(n)")


def test_new_members_of_the_api_are_recorded(sample):
    """Under the exported name, including inherited members and optional parameters."""
    old = OLD.replace("def close(self)", "async def drain(self, s): ...\n    def close(self)")
    sample.write(old=old.replace("def buy(self, item)", "tier: int\n    def buy(self, item, n=1)"))
    assert not sample.undeclared()
    expected = entries("sample: Client(buy(item n) close drain(s) tier)")
    assert snapshot.leaves(sample.recorded()) == expected


def test_the_api_gets_no_required_parameter_either(sample):
    """Existing calls would fail."""
    sample.write(old=OLD.replace("buy(self, item)", "buy(self, item, n)"))
    assert sample.undeclared() == entries("sample.old: Client(buy(n))")


@pytest.mark.parametrize("module", ["old", "_new"])
def test_new_exports_are_recorded(sample, module):
    """Wherever they are defined."""
    new = "\nclass Hold:\n    until: int\ndef connect(url): ...\nPORT = 1"
    exports = f"from sample.{module} import *\n__all__ = ['Hold', 'connect', 'PORT']"
    sample.write(**{"__init__": exports, module: OLD + new})
    assert not sample.undeclared()
    assert snapshot.leaves(sample.recorded()) == entries("sample: Hold(until) connect(url) PORT")


def test_declared_modules_and_programs_are_recorded(sample):
    """The helpers of a program remain internal."""
    sample.write(facts="import os\nclass Sold:\n    item: str", job="def helper(): ..." + MAIN)
    sample.declared = entries("sample.facts: *\nsample.job: __main__")
    assert sample.undeclared() == entries("sample.job: helper")
    expected = entries("sample.facts: Sold(item)\nsample.job: __main__")
    assert snapshot.leaves(sample.recorded()) == expected
