"""Nothing disappears from the public surface, and no internal name joins it."""

import hashlib
import re

import pytest

from tests.support import repository
from tests.surface import compare, python_names, snapshot


@pytest.mark.local
def test_nothing_has_disappeared():
    """The only missing entries are those in unavailable.txt."""
    missing = compare.missing(compare.promised())
    expected = snapshot.leaves(snapshot.read(snapshot.UNAVAILABLE))
    if lost := missing - expected:
        advice = "Restore these names or add aliases (see docs/CONTRIBUTING.md):"
        pytest.fail(f"{advice}\n{snapshot.render(lost)}", pytrace=False)
    if stale := expected - missing:
        advice = "These names are not missing; remove them from unavailable.txt:"
        pytest.fail(f"{advice}\n{snapshot.render(stale)}", pytrace=False)


def test_new_public_names_belong_to_the_api():
    """Any other name would have to keep working after the next release."""
    if names := compare.undeclared():
        advice = (
            "These names are new in public modules. Put new code below a root, such as _core, or"
            " begin its name with an underscore. A new parameter needs a default. If"
            " a name is meant for users, declare it in services/tests/surface/api.txt and"
            " docs/reference/compatibility.md, and run `make surface`:"
        )
        pytest.fail(f"{advice}\n{snapshot.render(names)}", pytrace=False)


def test_the_released_names_do_not_change():
    """Only a release adds to this file."""
    released = snapshot.render(snapshot.read(snapshot.RELEASED)).encode()
    assert hashlib.sha256(released).hexdigest()[:16] == "d296a9edc7af24cd", "restore released.txt"


def test_the_snapshot_has_no_internal_python_names():
    """An entry there would exempt the name from the rule."""
    modules = {entry[1] for entry in snapshot.read(snapshot.SNAPSHOT) if entry[0] == "python"}
    internal = modules - {module for _, module, _ in compare.declared()}
    repository.refuse(internal, "These modules are in snapshot.txt, but not in api.txt:")


def test_the_declared_api_exists_and_is_documented():
    """api.txt and the manual name the same modules."""
    manual = (repository.ROOT / "docs/reference/compatibility.md").read_text("utf-8")
    section = manual.partition("\n## Python API\n")[2].partition("\n## ")[0]
    declared = compare.declared()
    modules = {module.removesuffix(".__main__") for _, module, _ in declared}
    assert set(re.findall(r"`(emporium(?:\._?[a-z]\w*)*)`", section)) == modules
    assert all(name == "*" or python_names.exists(module, name) for _, module, name in declared)


@pytest.mark.parametrize(
    "names", ["", "check_host", "check_host host", "Plan edition", "Plan of", "Plan place name"]
)
def test_a_lost_python_name_is_noticed(names):
    """For a module, function, argument, field, method and aliased method."""
    *parents, last = "emporium.local.layout", *names.split()
    assert python_names.exists(*parents, last)
    assert not python_names.exists(*parents, f"{last}_absent")


@pytest.mark.parametrize("text", ["up: --faults", "[cli]\nup: --cache(off", "[cli]\n<<<<<<< HEAD"])
def test_a_malformed_snapshot_is_rejected(text):
    """A bad merge must not drop entries silently."""
    with pytest.raises(ValueError):
        snapshot.parse(text)
