"""A design's name starts the store of its number."""

import subprocess
from dataclasses import replace

import pytest

from emporium.admin.local_store.environment import preset_environment
from emporium.cli.up.arguments import record_store
from emporium.editions import EditionError, find_edition
from emporium.editions.files import parse_items, read_items
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from tests.support.repository import ROOT
from tests.unit.cli.up.test_up_arguments import arguments, requested

NAMES = ("replicated-bookstore", "bookstore", "stock-bazaar", "toy-store", "raft-toy-store")


@pytest.fixture(autouse=True)
def _all_ports_are_free(monkeypatch):
    monkeypatch.setattr("emporium.local.ports.is_free", lambda _host, _port: True)


@pytest.mark.parametrize(
    ("name", "numbered"),
    [
        ("replicated-bookstore", "000"),
        ("bookstore", "001 --stock 3"),
        ("stock-bazaar", "002"),
        ("toy-store", "004"),
        ("raft-toy-store", "003 --acknowledge recorded"),
    ],
)
def test_a_name_starts_the_store_of_its_number(name, numbered, tmp_path):
    """Only the stock of the bookstore and the majority rule of the Raft toy store differ."""
    named = requested(tmp_path, "--like", name)
    assert named == replace(requested(tmp_path, "--like", *numbered.split()), design=name)


@pytest.mark.parametrize("name", NAMES)
def test_separate_processes_get_the_same_design(name, tmp_path):
    """`emporium catalog --like NAME` has the items and the mode of `emporium up --like NAME`."""
    store, environ = requested(tmp_path, "--like", name), preset_environment(name)
    items = read_items(environ["EMPORIUM_ITEMS_FILE"], environ["EMPORIUM_EDITION"])
    assert items == parse_items(store.items)
    assert environ["EMPORIUM_ORDER_MODE"] == store.plan.modes()["order"]


def created(directory, design):
    """Record a store that has data."""
    folder, store = StoreFolder(directory), requested(directory, "--like", design)
    record_store(folder, store)
    (folder.replica("catalog-0") / "journal").mkdir(parents=True)
    return store


@pytest.mark.parametrize("name", NAMES)
def test_a_named_design_stays_with_its_data(name, tmp_path):
    """The store reopens with or without the name."""
    first = created(tmp_path, name)
    assert requested(tmp_path).plan == requested(tmp_path, "--like", name).plan == first.plan


def test_a_raft_toy_store_in_mode_raft_keeps_that_mode(tmp_path):
    """Earlier releases created it in that mode, which a group cannot change."""
    folder = StoreFolder(tmp_path)
    record_store(folder, requested(tmp_path, "--like=raft-toy-store", "--mode=order=raft"))
    (folder.replica("catalog-0") / "journal").mkdir(parents=True)
    assert requested(tmp_path, "--like=raft-toy-store").plan.modes()["order"] == "raft"


@pytest.mark.parametrize(("number", "name"), [("001", "bookstore"), ("003", "raft-toy-store")])
def test_a_name_rejects_the_different_store_of_its_number(number, name, tmp_path):
    """The data has another stock or majority rule than the name stands for."""
    created(tmp_path, number)
    with pytest.raises(LocalError, match=f"{number}.*{name}"):
        requested(tmp_path, "--like", name)


@pytest.mark.parametrize(
    ("edition", "other", "own"),
    [("toys", "bookstore", "raft-toy-store"), ("bookstore", "toy-store", "replicated-bookstore")],
)
def test_an_edition_lists_its_own_designs_for_a_wrong_name(edition, other, own):
    """The error has the rejected name and the choices."""
    with pytest.raises(EditionError, match=f"'{other}'.*{own}"):
        find_edition(edition, other)


def up_options(*variables):
    """The options that `make up` passes to `emporium up`."""
    command = ["make", "-s", "up", "LOCAL_READY=Makefile", "-o", "Makefile", "RUN=echo", *variables]
    output = subprocess.check_output(command, cwd=ROOT, text=True)
    return arguments(*output.split()[3:])


def test_make_up_gives_each_design_its_own_directory():
    """The designs' tests call operator routes, which the default store keeps closed."""
    default = up_options()
    assert (default.like, default.faults) == (None, False)
    designs = [up_options(f"LIKE={name}") for name in NAMES]
    assert [(each.like, each.faults) for each in designs] == [(name, True) for name in NAMES]
    assert len({each.data for each in (default, *designs)}) == len(NAMES) + 1
