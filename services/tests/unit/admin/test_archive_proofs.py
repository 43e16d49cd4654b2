"""Which archives prove that a store has lost rows, and which never stop its sales."""

import re
import threading
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from emporium.admin.archive import gap, proofs, restore_replica
from emporium.admin.archive.layout import History
from emporium.admin.archive.verify import verify_archive
from emporium.admin.backup.object_store import StorageError, open_target
from emporium.core.contracts.messages.missing_orders import ARCHIVE
from emporium.core.storage.proofs_file import read_proofs
from tests.support.in_memory.archived_shop import HOUR, START, Shop, damage, restored
from tests.support.waiting import eventually

A = "a" * 16 + "-1"


@pytest.fixture
def objects(tmp_path):
    """An archive with three orders of the group `a`."""
    with open_target(str(tmp_path / "archive")) as found:
        Shop().sell_and_archive(found, 3)
        yield found


@pytest.fixture
def stopped_by(objects, tmp_path, monkeypatch):
    """The sources that would stop a shop: from its pod's init container, and from its archiver."""

    def run(shop):
        monkeypatch.setattr(proofs, "outline", lambda *_: SimpleNamespace(group=shop.group))
        monkeypatch.setattr(restore_replica, "_is_in_use", lambda _: True)
        words = ["--catalog=127.0.0.1:1", "--edition=shop", "--price-decimals=2", "--if-exists"]
        assert restore_replica.main([objects.url, f"--data={tmp_path / 'pod'}", *words]) == 0
        shop.maintained(shop.archiver(objects))
        return [
            [each.source for each in found if not shop.state.ledger.holds(each.row, each.chain)]
            for found in (read_proofs(tmp_path / "pod"), shop.proofs.values())
        ]

    return run


def rolled_back(orders=1, resold=0):
    """The group `a` with its first orders."""
    shop = Shop()
    shop.sell(orders)
    shop.now += 2 * HOUR
    shop.sell(resold)
    return shop


@pytest.mark.parametrize("resold", [0, 2, 5])
def test_a_rollback_is_proven_whatever_was_sold_since(stopped_by, resold):
    """The ledger is shorter, as long, or longer."""
    assert stopped_by(rolled_back(resold=resold)) == [[A], [A]]


def test_the_proof_needs_no_write_to_the_archive(stopped_by, objects, monkeypatch):
    """Its disk may be full."""

    def reject(*_):
        raise StorageError(objects.url, "full")

    for method in ("put", "create"):
        monkeypatch.setattr(type(objects), method, reject)
    assert stopped_by(rolled_back()) == [[A], [A]]


def test_the_source_is_the_history_that_has_continued(stopped_by, objects, tmp_path):
    """Restoring the group's own history would lose the orders since the last restore."""
    successor = Shop("b", START + HOUR, restored(objects, tmp_path))
    name = successor.sell_and_archive(objects).history.name
    assert stopped_by(rolled_back()) == [[name], [name]]


@pytest.mark.parametrize("was_restored", [False, True], ids=["resume-sales", "restore --until"])
def test_no_history_is_named_if_a_later_one_conflicts(stopped_by, objects, tmp_path, was_restored):
    """The snapshot has forgotten that an operator gave up the end of the first history."""
    state = restored(objects, tmp_path, until=START + 1000)
    (Shop("b", START + HOUR, state) if was_restored else rolled_back()).sell_and_archive(objects, 9)
    assert [set(each) for each in stopped_by(rolled_back())] == [{ARCHIVE}] * 2


def test_a_proof_outlasts_errors_of_the_archive(objects, monkeypatch):
    """It does not wait for the next maintenance."""
    shop, error = rolled_back(), StorageError(objects.url, "busy")
    archiver = shop.archiver(objects)
    with monkeypatch.context() as patch:
        patch.setattr(proofs, "_branches", Mock(side_effect=error))
        eventually(archiver.sync, "the new branch")
    assert archiver.sync() and shop.proofs


def test_a_successor_is_named_before_the_start(stopped_by, objects, tmp_path, capsys):
    """A snapshot from just before a restore looks like the original of a drill."""
    successor = Shop("b", START + HOUR, restored(objects, tmp_path))
    name = successor.sell_and_archive(objects).history.name
    stopped_by(rolled_back(3))
    assert f"Warning: history {name}" in capsys.readouterr().out


def test_a_second_start_of_one_restore_is_a_problem(objects, tmp_path):
    """It may be deliberate, so it stops nothing."""
    (tmp_path / "second").mkdir()
    first, second = restored(objects, tmp_path), restored(objects, tmp_path / "second")
    name = Shop("b", START + HOUR, first).sell_and_archive(objects).history.name
    shop = Shop("c", START + 2 * HOUR, second)
    assert name in shop.maintained(shop.archiver(objects)).problem and not shop.proofs


@pytest.mark.parametrize("writer", ["drill", "outdated clone", "foreign"])
def test_another_writer_does_not_stop_the_store(stopped_by, objects, tmp_path, writer):
    """Its history has orders that the store lacks."""
    state = restored(objects, tmp_path) if writer == "drill" else None
    other = rolled_back() if "clone" in writer else Shop("b", START + HOUR, state)
    other.sell_and_archive(objects, 5)
    assert stopped_by(rolled_back(3)) == [[], []]


@pytest.mark.parametrize(
    "is_restored", [True, False], ids=["deliberate restore", "foreign archive"]
)
def test_the_history_of_another_group_stops_nothing(stopped_by, objects, tmp_path, is_restored):
    """Although the store lacks its orders."""
    state = restored(objects, tmp_path, until=START + 1000) if is_restored else None
    assert stopped_by(Shop("b", START + HOUR, state)) == [[], []]


@pytest.mark.parametrize("hangs", [False, True])
def test_a_failing_archive_does_not_prevent_a_start(objects, tmp_path, monkeypatch, hangs):
    """The operator learns that nothing was compared."""
    released, warnings = threading.Event(), []

    def fail(*_):
        released.wait(None if hangs else 0)
        raise StorageError(objects.url, "unreachable")

    monkeypatch.setattr(proofs, "WAIT_S", 0.01 if hangs else 60)
    monkeypatch.setattr(proofs, "outline", lambda *_: SimpleNamespace(group="a" * 32))
    monkeypatch.setattr(proofs, "_branches", fail)
    proofs.place_proofs(objects.url, [tmp_path], warnings.append)
    released.set()
    assert warnings and not read_proofs(tmp_path)


@pytest.mark.parametrize(("kept", "resold"), [(0, 0), (1, 0), (2, 5)])
def test_the_archiver_says_what_the_store_lacks(objects, capsys, kept, resold):
    """The public problem has the number and the times. Only the log names items."""
    shop = rolled_back(kept, resold)
    problem = shop.maintained(shop.archiver(objects)).problem
    assert re.search(rf"{3 - kept} orders? from \S+:0{kept + 1}\S* to \S+:03", problem)
    assert "ticket" not in problem and f"{3 - kept} of 'ticket'" in capsys.readouterr().out


def test_a_gap_may_begin_inside_an_object_and_is_read_only_in_part(tmp_path, monkeypatch, capsys):
    """The count is still exact."""
    monkeypatch.setattr(gap, "MAX_READ", 4)
    with open_target(str(tmp_path / "other")) as objects:
        rolled_back(19).sell_and_archive(objects)
        shop = rolled_back(7)
        assert "(13 orders from" in shop.maintained(shop.archiver(objects)).problem
    assert re.search("4 of 'ticket'.*first 4 changes", capsys.readouterr().out)


def test_a_corrupt_object_does_not_hide_missing_orders(objects):
    """They just cannot be described."""
    run = History(objects, A).ledger
    damage(objects, run.key(list(run.firsts())[1]), "truncated")
    shop = rolled_back()
    assert A in shop.maintained(shop.archiver(objects)).problem and shop.proofs


def test_verify_says_why_a_restore_would_stop_whatever_the_path(tmp_path):
    """The reason is not cut out of the error's text."""
    with open_target(str(tmp_path / "Shop. Its archive")) as objects:
        rolled_back(3).sell_and_archive(objects)
        rolled_back().sell_and_archive(objects)
        verdict = verify_archive(objects, lambda _: None)[-1]
    assert not verdict.passed and objects.url in verdict.detail and "\n" not in verdict.detail
