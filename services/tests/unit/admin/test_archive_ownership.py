"""Which store may sell beside an archive, and what a restore then returns."""

import re
import threading
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from emporium.admin.archive import claims, gap, restore_replica, starting, survey
from emporium.admin.archive.layout import History
from emporium.admin.archive.ownership import Store, proofs_at_start
from emporium.admin.archive.verify import verify_archive
from emporium.admin.backup.object_store import StorageError, open_target
from emporium.core.replication.snapshots.proofs import Proofs
from emporium.core.storage.proofs_file import read_proofs
from emporium.local.errors import LocalError
from tests.support.in_memory.archived_shop import (
    HOUR,
    START,
    Shop,
    contents,
    damage,
    restored,
    unclaim,
)

A, B = "a" * 16 + "-1", "b" * 16 + "-1"


@pytest.fixture
def objects(tmp_path):
    """An archive with three orders of the group `a`."""
    with open_target(str(tmp_path / "archive")) as found:
        Shop().sell_and_archive(found, 3)
        yield found


@pytest.fixture
def restore(objects, tmp_path_factory):
    """Restores the catalog."""
    return lambda **choice: restored(objects, tmp_path_factory.mktemp("r"), [], **choice)


@pytest.fixture
def sells(objects, tmp_path_factory, monkeypatch):
    """Whether a shop sells after its pod's init container, and after its archiver's first poll."""

    def run(shop):
        data = tmp_path_factory.mktemp("pod")
        outline = SimpleNamespace(group=shop.group, rows=0, directory=data)
        for module in (starting, restore_replica):
            monkeypatch.setattr(module, "outline", lambda *_: outline)
        monkeypatch.setattr(restore_replica, "_is_in_use", lambda _: True)
        monkeypatch.setenv(claims.PLACE, shop.place)
        words = ["--catalog=127.0.0.1:1", "--edition=shop", "--price-decimals=2", "--if-exists"]
        words += [f"--data={data}", f"--archive={objects.url}"]
        assert restore_replica.main([objects.url, *words]) == 0
        shop.proofs = Proofs(read_proofs(data))
        at_start = shop.sells
        shop.archiver(objects).sync()
        return at_start, shop.sells

    return run


@pytest.fixture
def clock(monkeypatch):
    """The seconds that a `Watch` sees."""
    clock = SimpleNamespace(now=0)
    monkeypatch.setattr(survey, "monotonic", lambda: clock.now)
    return clock


def old_disks(orders=1, resold=0, place="here"):
    """The group `a` with its first orders."""
    shop = Shop()
    shop.sell(orders)
    shop.now, shop.place = shop.now + 2 * HOUR, place
    shop.sell(resold)
    return shop


def successor(objects, state, orders=1):
    """The group `b`, once it has sold."""
    shop = Shop("b", START + HOUR, state)
    shop.sell_and_archive(objects, orders)
    return shop


def reject(*_):
    raise StorageError("target", "unavailable")


@pytest.mark.parametrize("has_claims", [True, False])
@pytest.mark.parametrize("resold", [0, 2, 5])
def test_a_rolled_back_store_stops_until_an_operator_resumes_it(
    objects, sells, restore, resold, has_claims
):
    """Its ledger is shorter, as long, or longer. A restore then follows it without a question."""
    if not has_claims:
        unclaim(objects)
    shop = old_disks(resold=resold)
    assert sells(shop) == (False, False)
    assert restore().ledger.orders == 3
    shop.resume_sales()
    shop.sell_and_archive(objects)
    assert contents(restore()) == contents(shop.state)
    assert restore(history=A).ledger.orders == 3
    assert sells(shop) == (True, True) and not shop.maintained(shop.archiver(objects)).problem
    assert all(each.passed for each in verify_archive(objects, str, every_object=True))


@pytest.mark.parametrize("has_claims", [True, False])
def test_a_replaced_store_does_not_sell(objects, sells, restore, has_claims):
    """It has every row of its own history."""
    successor(objects, restore())
    if not has_claims:
        unclaim(objects)
    assert sells(old_disks(3)) == (False, False)


def test_a_store_that_ran_without_the_archive_does_not_sell_beside_it(sells, restore):
    """It started empty, or from an old backup."""
    for state in (None, restore(until=START + 1000)):
        (shop := Shop("b", START + HOUR, state)).sell()
        assert sells(shop) == (False, False)


def test_stopping_needs_no_write_to_the_archive(sells, objects, monkeypatch):
    """Its disk may be full."""
    for method in ("put", "create"):
        monkeypatch.setattr(type(objects), method, reject)
    assert sells(old_disks()) == (False, False)
    assert sells(old_disks(3)) == (True, True)


def test_a_new_group_sells_only_after_its_claim(objects, restore, monkeypatch):
    """Not even `resume-sales` takes the place of the claim."""
    shop = Shop("b", START + HOUR, restore())
    with monkeypatch.context() as patch:
        patch.setattr(objects, "create", reject)
        shop.archiver(objects).sync()
        shop.resume_sales()
        assert not shop.sells
    assert shop.archiver(objects).sync() and shop.sells
    shop.sell()
    assert shop.sells and not shop.proofs.known


def test_a_copy_waits_while_its_original_writes(objects, clock):
    """Once it has the claim, the original stops at its next poll."""
    original, copy = old_disks(3), old_disks(3, place="there")
    first, second = (each.archiver(objects, survey.Watch()) for each in (original, copy))
    for _ in range(9):
        clock.now, original.now = clock.now + 10, original.now + 10_000
        assert first.sync() and not second.sync() and not copy.sells
    clock.now += survey.QUIET_S
    assert second.sync() and copy.sells
    assert not first.sync() and not original.sells


def test_an_outage_does_not_pass_for_a_stopped_owner(objects, clock, monkeypatch):
    """The owner could not write either."""
    archiver = old_disks(3, place="there").archiver(objects, survey.Watch())
    assert not archiver.sync()
    with monkeypatch.context() as patch:
        patch.setattr(objects, "names", reject)
        clock.now += 10 * survey.QUIET_S
        assert not archiver.sync()
    assert not archiver.sync()


def test_a_row_that_arrives_just_before_a_claim_stops_the_claimant(objects, restore, monkeypatch):
    """The former owner was only slow."""
    former, shop, create = old_disks(3), Shop("b", START + HOUR, restore()), claims.succeed

    def late(*arguments):
        monkeypatch.setattr(claims, "succeed", create)
        former.sell_and_archive(objects)
        create(*arguments)

    monkeypatch.setattr(claims, "succeed", late)
    assert not shop.archiver(objects).sync() and not shop.sells


def test_a_restore_gives_up_only_what_it_has_counted(objects, restore):
    """The store has sold again between the restore and its start."""
    counted = Shop("b", START + HOUR, restore(until=START + 1000))
    old_disks(3).sell_and_archive(objects)
    assert not counted.archiver(objects).sync() and not counted.sells
    shop = Shop("c", START + 3 * HOUR, restore(until=START + 1000))
    shop.sell_and_archive(objects)
    assert contents(restore()) == contents(shop.state)
    assert restore(until=START + 2500).ledger.orders == 2


def test_resuming_neither_displaces_a_running_owner_nor_gives_up_later_orders(objects, restore):
    """The operator has counted only the owner's first order."""
    owner, shop = successor(objects, restore()), old_disks(3)
    shop.archiver(objects).sync()
    shop.resume_sales()
    owner.sell_and_archive(objects)
    for watch in (survey.Watch(), None):
        assert not shop.archiver(objects, watch).sync() and not shop.sells
    shop.resume_sales()
    assert shop.archiver(objects).sync() and shop.sells


def test_an_earlier_time_is_not_taken_from_a_drill_that_was_given_up(objects, restore):
    """The drill began later than the store's history of that time."""
    successor(objects, restore(), 2)
    (shop := old_disks(3)).archiver(objects).sync()
    shop.resume_sales()
    shop.sell_and_archive(objects, 4)
    Shop("c", shop.now + HOUR, restore()).sell_and_archive(objects)
    assert contents(restore(until=shop.now)) == contents(shop.state)


@pytest.mark.parametrize("until", [0, START + 1000])
def test_a_claimant_may_be_lost_before_its_first_upload(objects, restore, until):
    """Its predecessor's history is restored, unless the claimant gave up a part of it."""
    successor(objects, restore(until=until))
    History(objects, B).delete()
    for path in Path(objects.url, B).glob("*"):
        path.rmdir()
    with pytest.raises(LocalError, match="histories are") if until else nullcontext():
        assert restore().ledger.orders == 3


def test_a_start_with_the_wrong_archive_does_not_last(objects, tmp_path):
    """The store sells again with its own archive."""
    with open_target(str(tmp_path / "own")) as own:
        (shop := Shop("b", START + HOUR)).sell_and_archive(own)
        for archive, sells in ((objects, False), (own, True)):
            store = Store(lambda *_: True, shop.group, shop.place, shop.proofs.known)
            shop.proofs = Proofs(proofs_at_start(store, survey.survey(archive)))
            assert shop.archiver(archive).sync() == shop.sells == sells


def test_an_undone_store_gets_the_first_claim_of_its_archive(objects, sells, restore):
    """Before that claim, its history cannot be told from that of a drill."""
    shop = successor(objects, restore(until=START + 1000), 4)
    unclaim(objects)
    with pytest.raises(LocalError, match=f"(?s){A}.*{B}"):
        restore()
    assert sells(shop) == (True, True)
    assert contents(restore()) == contents(shop.state)


def test_an_unclaimed_archive_is_not_taken_by_an_outdated_drill(objects, sells, restore):
    """The real store has sold since the drill began."""
    drill = successor(objects, restore(until=START + 1000))
    (real := old_disks(3)).archiver(objects).sync()
    real.resume_sales()
    real.sell_and_archive(objects)
    unclaim(objects)
    assert sells(drill) == (False, False)


def test_the_owner_replaces_a_corrupt_claim(objects, sells):
    """Its sales go on."""
    damage(objects, claims.key_of(1), "flipped")
    assert sells(old_disks(3)) == (True, True)
    assert claims.read_latest(objects)[1].history == A


@pytest.mark.parametrize("hangs", [False, True])
def test_a_failing_archive_does_not_stop_its_owner(objects, sells, monkeypatch, capsys, hangs):
    """The operator learns that nothing was compared."""
    released = threading.Event()
    monkeypatch.setattr(starting, "WAIT_S", 0.01 if hangs else 60)
    monkeypatch.setattr(starting, "survey", lambda _: reject(released.wait(None if hangs else 0)))
    monkeypatch.setattr(objects, "create", reject)
    assert sells(old_disks(3)) == (True, True)
    released.set()
    assert "Warning" in capsys.readouterr().out


@pytest.mark.parametrize(("kept", "resold"), [(0, 0), (1, 0), (2, 5)])
def test_the_archiver_says_what_the_store_lacks(objects, capsys, kept, resold):
    """The public problem has the number and the times. Only the log names items."""
    shop = old_disks(kept, resold)
    problem = shop.maintained(shop.archiver(objects)).problem
    assert re.search(rf"{3 - kept} orders? from \S+:0{kept + 1}\S* to \S+:03", problem)
    assert "ticket" not in problem and f"{3 - kept} of 'ticket'" in capsys.readouterr().out


def test_a_gap_may_begin_inside_an_object_and_is_read_only_in_part(tmp_path, monkeypatch, capsys):
    """The count is still exact."""
    monkeypatch.setattr(gap, "MAX_READ", 4)
    with open_target(str(tmp_path / "other")) as objects:
        old_disks(19).sell_and_archive(objects)
        shop = old_disks(7)
        assert "(13 orders from" in shop.maintained(shop.archiver(objects)).problem
    assert re.search("4 of 'ticket'.*first 4 changes", capsys.readouterr().out)


def test_a_corrupt_object_does_not_hide_missing_orders(objects):
    """They just cannot be described."""
    run = History(objects, A).ledger
    damage(objects, run.key(list(run.firsts())[1]), "truncated")
    shop = old_disks()
    assert A in shop.maintained(shop.archiver(objects)).problem and not shop.sells


def test_verify_fails_if_a_restore_would_ask(objects, restore):
    """The reason is one line."""
    successor(objects, restore(until=START + 1000))
    unclaim(objects)
    verdict = verify_archive(objects, str)[-1]
    assert not verdict.passed and objects.url in verdict.detail and "\n" not in verdict.detail
