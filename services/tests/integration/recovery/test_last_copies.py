"""The offline commands keep the orders of untrusted, quarantined and conflicting journals."""

import csv
import io
import itertools
import os
import shutil
import subprocess
import sys
from contextlib import closing

import pytest

from emporium.admin.backup import pods
from emporium.admin.backup.store_backup import read_store_backup
from emporium.admin.recovery import force_new
from emporium.cli.main import build_parser, main
from emporium.cli.selection import release
from emporium.cli.up.arguments import requested_store
from emporium.core.contracts.messages.catalog_requests import (
    OrdersRegistered,
    Register,
    RegisterOrders,
)
from emporium.core.contracts.messages.shop_requests import SettleOrder
from emporium.core.ops.files import CONFLICT, JOURNAL
from emporium.core.replication import wire
from emporium.core.replication.effects import Persist
from emporium.core.replication.membership.bootstrap import bootstrap_entry
from emporium.core.replication.messages import COMMAND, NOOP, Snapshot
from emporium.core.replication.settings import CoreSettings
from emporium.core.storage.data_folder import set_aside, use_up
from emporium.core.storage.high_water_mark import Slot
from emporium.core.storage.journal import HIGH_WATER_MARK, Journal
from emporium.core.storage.restore import placed_backup, restore_bootstrap
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store
from tests.integration.recovery.test_force_new_empty_volumes import FakePods
from tests.integration.recovery.test_force_new_interrupted import force_until
from tests.integration.recovery.test_force_new_ledger import expect_same, with_sales
from tests.support.forced_groups import force, new_catalog, recovered
from tests.support.in_memory.catalog_data import START
from tests.support.in_memory.store_history import History, data_files, key, write_disk, write_disks
from tests.support.sampling import sampled
from tests.support.store_journals import VOTERS, bring_to_disk, damage_row, extend, state_at_start


@pytest.fixture
def folder(tmp_path):
    """A data directory."""
    return StoreFolder(tmp_path / "data")


def run(folder, *words):
    """The exit code of a command."""
    return main([*map(str, words), "--data", str(folder.root)])


def backed_up(folder, code=0):
    """The number of orders in a new backup."""
    path = folder.root.parent / "backup"
    path.unlink(missing_ok=True)
    assert run(folder, "backup", path) == code
    return read_store_backup(path, lambda _: None).orders("catalog")


def replicas(folder, pattern="*"):
    """The matching replica directories."""
    return sorted(folder.root.glob(f"replicas/{pattern}"))


def rejoin(path, entries=()):
    """Quarantine a replica's journal, and give it a new one."""
    set_aside(path)
    with closing(Journal(path, incarnation=lambda: VOTERS[int(path.name[-1])])) as journal:
        journal.open()
        journal.write(Persist(bootstrap=entries[0] if entries else None, entries=[*entries]))


def start(folder):
    """Form the groups that have a placed state, as their replicas would."""
    for path in replicas(folder):
        role, _, number = path.name.partition("-")
        if backup := placed_backup(path, role):
            with closing(Journal(path, incarnation=lambda n=number: VOTERS[int(n)])) as journal:
                journal.open()
                data = restore_bootstrap(backup, journal.table)
                own = CoreSettings(role, 0, tuple(VOTERS), data=data, bootstrap_bytes=0)
                first, voters = bootstrap_entry(own, VOTERS), tuple(VOTERS.items())
                state = Snapshot(1, 0, first.chain, voters, backup.head, backup.ledger_length)
                journal.write(Persist(bootstrap=first, snapshot=state))
            use_up(path)


def up_objection(folder):
    """Why `up` would start no process; empty if it would."""
    try:
        requested_store(build_parser("up").parse_args(["up"]), folder)
    except LocalError as error:
        return f"{error} {error.hint}"
    return ""


def expect_healthy(folder, history):
    """The store starts with this history, and no command objects to the old journals."""
    assert "force-new" not in up_objection(folder)
    start(folder)
    assert "force-new" not in up_objection(folder)
    assert run(folder, "verify", "--all") == 0
    assert backed_up(folder) == history.state.ledger.orders
    assert force(folder, "catalog") == 1


def unmerged(folder):
    """The rows that `force-new` has saved for reconciling."""
    texts = [path.read_text("utf-8-sig") for path in folder.output.glob("unmerged-*/*.csv")]
    return [row for text in texts for row in csv.DictReader(io.StringIO(text))]


def poison(path):
    """A sync has failed."""
    (path / "poisoned").write_text("a failed fsync\n")


def fall_behind(path):
    """The journal has lost its last transactions."""
    (path / HIGH_WATER_MARK).write_bytes(Slot(VOTERS[int(path.name[-1])], 99, 0, -1).encode())


def quarantine(path):
    """What 0.4.0 did after a failed sync of every replica: only the order group forms again."""
    poison(path)
    first = bootstrap_entry(CoreSettings("order", 0, tuple(VOTERS), lease_ms=1.0), VOTERS)
    rejoin(path, [first] if path.name.startswith("order") else [])


@pytest.mark.parametrize("pulled", sampled([False, True]))
@pytest.mark.parametrize("fail", [poison, fall_behind, quarantine])
def test_every_journal_is_untrusted(folder, tmp_path, monkeypatch, fail, pulled):
    """Each command finds all orders, also through `pods pull`."""
    history = with_sales(3, level=3)
    write_disks(folder, {"catalog": history.catalog, "order": history.order})
    for path in replicas(folder):
        fail(path)
    if pulled:
        volumes, folder = folder, StoreFolder(tmp_path / "pulled")
        monkeypatch.setattr(release, "Pods", lambda *_, **__: FakePods(volumes, monkeypatch))
        assert run(folder, "pods", "pull", "-nshop", "--store=store", "--context=test") == 1
    assert run(folder, "verify") == 1
    assert backed_up(folder) == 3
    assert run(folder, "export", tmp_path / "out") == 0
    assert (tmp_path / "out/order1/orders.csv").read_text().count("\n") == 4
    expect_same(recovered(folder), history)
    assert not unmerged(folder)


@pytest.mark.parametrize("name", ["catalog-0", "order-0"])
@pytest.mark.parametrize("corrupt", sampled([False, True]))
def test_only_a_quarantined_journal_has_the_last_orders(folder, capsys, name, corrupt):
    """A store that is consistent in itself fails `verify` until it has them back."""
    history, early = with_sales(6, level=3), with_sales(4, level=3)
    write_disks(folder, {"catalog": early.catalog, "order": early.order})
    rejoin(folder.replica(name), getattr(history, name[:-2]))
    bring_to_disk(folder, name)
    if corrupt:
        damage_row(folder, name, 2)
    rejoin(folder.replica(name), getattr(early, name[:-2]))
    assert run(folder, "verify") == 1
    assert backed_up(folder) == (6 if name == "catalog-0" and not corrupt else 4)
    expect_same(recovered(folder), history)
    capsys.readouterr()
    run(folder, "verify")
    assert "group force-new" not in capsys.readouterr().out
    expect_healthy(folder, history)


def test_old_quarantined_journals_are_harmless(folder):
    """One is corrupt, and another ends in a purchase that was never committed."""
    history = with_sales(1, level=3)
    deposed = list(history.catalog)
    extend(deposed, COMMAND, history.take("never"))
    extend(history.catalog, NOOP, "", epoch=2)
    write_disks(folder, {"catalog": deposed, "order": history.order})
    (folder.replica("catalog-0") / JOURNAL).write_text("corrupt" * 999)
    for path in replicas(folder, "catalog-*"):
        rejoin(path, history.catalog)
    expect_healthy(folder, history)


def test_a_restore_supersedes_the_later_orders(folder, tmp_path):
    """They stay away even when the restored store's own journals are quarantined."""
    history, early = with_sales(3, level=3), with_sales(1, level=3)
    source = StoreFolder(tmp_path / "source")
    write_disks(source, {"catalog": early.catalog, "order": early.order})
    write_disks(folder, {"catalog": history.catalog, "order": history.order})
    backed_up(source)
    assert run(folder, "restore", tmp_path / "backup", "--yes") == 0
    assert force(folder, "catalog") == 1
    expect_healthy(folder, early)
    for path in replicas(folder):
        quarantine(path)
    assert backed_up(folder) == 1
    expect_same(recovered(folder), early)


@pytest.mark.parametrize("pulled", [False, True])
@pytest.mark.parametrize("nodes", sampled(["*-1", "*-[12]", "order-[01]", "catalog-[01]"]))
def test_disks_from_before_a_restore_return(folder, tmp_path, monkeypatch, capsys, nodes, pulled):
    """Their group is superseded, even if it has a majority."""
    history, early = with_sales(5, level=3), with_sales(1, level=3)
    source = StoreFolder(tmp_path / "source")
    write_disks(source, {"catalog": history.catalog, "order": history.order})
    write_disks(folder, {"catalog": early.catalog, "order": early.order})
    backed_up(source)
    assert run(folder, "restore", tmp_path / "backup", "--yes") == 0
    start(folder)
    for path in replicas(folder, nodes):
        shutil.rmtree(path)
        write_disk(folder, path.name, getattr(early, path.name[:-2]))
    assert ("group force-new catalog" in up_objection(folder)) is (nodes != "*-1")
    if pulled:
        volumes, folder = folder, StoreFolder(tmp_path / "pulled")
        list(pods.pull(FakePods(volumes, monkeypatch), folder))
    assert run(folder, "verify") == 1
    assert "group force-new catalog" in capsys.readouterr().out
    assert backed_up(folder) == 5
    capsys.readouterr()
    expect_same(recovered(folder), history)
    reason = capsys.readouterr().out.splitlines()[0]
    assert all(path.name in reason for path in replicas(folder, nodes))
    expect_healthy(folder, history)


@pytest.mark.parametrize("name", ["catalog-0", "order-0"])
def test_an_abandoned_history_does_not_displace_a_working_store(folder, capsys, name):
    """The backup names it, and `force-new` rejects it because it began with other items."""
    own, foreign = with_sales(1, level=3), History(items=4)
    for number in range(3):
        foreign.buy(number)
    write_disks(folder, {"catalog": own.catalog, "order": own.order})
    rejoin(folder.replica(name), getattr(foreign, name[:-2]))
    bring_to_disk(folder, name)
    rejoin(folder.replica(name), getattr(own, name[:-2]))
    assert backed_up(folder) == 1
    assert f"{name}/set-aside-2" in capsys.readouterr().out
    assert (run(folder, "verify"), force(folder, "catalog")) == (1, 1)
    shutil.move(folder.replica(name) / "set-aside-2", folder.root.parent)
    expect_healthy(folder, own)


def write_fork(folder, majority, intact, roles=("catalog", "order")):
    """In these groups, replica 0 has one history and a later leader has the other."""
    disks = {}
    for role in ("catalog", "order"):
        later = list(getattr(majority, role))
        extend(later, NOOP, "", epoch=2)
        disks[f"{role}-0"] = getattr(intact, role) if role in roles else later
        disks |= {f"{role}-1": later, f"{role}-2": later}
    write_disks(folder, disks)
    for name, entries in disks.items():
        with closing(Journal(folder.replica(name))) as journal:
            journal.open()
            journal.mark_committed((entries[-1].index, entries[-1].chain))


def two_histories(level=3):
    """They share order 1. The first has three orders, and the second has two."""
    poor = with_sales(1, level)
    poor.buy("resold")
    return with_sales(3, level), poor


@pytest.mark.parametrize(("level", "snapshots"), [(1, False), (3, True)])
@pytest.mark.parametrize(
    "roles", sampled(map(pytest.param, [("catalog", "order"), ("catalog",), ("order",)]))
)
@pytest.mark.parametrize("majority_is_richer", [False, True])
def test_conflicting_histories(folder, capsys, roles, majority_is_richer, level, snapshots):
    """One command keeps the more complete history, and saves the other's orders."""
    rich, poor = two_histories(level)
    write_fork(folder, *((rich, poor) if majority_is_richer else (poor, rich)), roles)
    for path in replicas(folder) if snapshots else ():
        bring_to_disk(folder, path.name)
    assert run(folder, "verify") == 1
    assert "group force-new catalog" in capsys.readouterr().out
    if majority_is_richer or "catalog" in roles:
        assert backed_up(folder, code=1) == 3
    else:
        assert run(folder, "backup", folder.root.parent / "backup") == 1
    assert (force(folder, "order"), force(folder, "catalog", accept=False)) == (1, 2)
    assert not unmerged(folder)
    expect_same(recovered(folder), rich)
    saved = [(row["order_no"], row["idempotency_key"]) for row in unmerged(folder)]
    assert saved == [("2", key("resold"))]
    expect_healthy(folder, rich)


def test_a_confirmation_in_the_other_history_is_saved(folder):
    """The hold precedes the fork. Only the file's owner can read its key and customer."""
    rich, poor = History(), History()
    for each in (rich, poor):
        each.use_everything()
    rich.buy("later")
    poor.apply(poor.submit(SettleOrder(key("paid"), 4, "confirmed")))
    write_fork(folder, rich, poor)
    expect_same(recovered(folder), rich)
    before = data_files(folder)
    assert (force(folder, "order"), data_files(folder)) == (0, before)
    saved = {(row["name"], row["state"], row["customer"]) for row in unmerged(folder)}
    assert saved == {("ticket", "confirmed", "zoe"), ("1", "confirmed", "zoe")}
    assert not next(folder.output.rglob("*.csv")).stat().st_mode & 0o077
    expect_healthy(folder, rich)


def test_nothing_is_replaced_unless_the_other_orders_are_saved(folder):
    """The output directory cannot be written."""
    write_fork(folder, *two_histories())
    before = data_files(folder)
    plan = force_new.make_plan(folder, "catalog", read_store(folder))
    plan.unmerged[0].path.parent.touch()
    with pytest.raises(LocalError):
        force_new.force_new(plan)
    assert data_files(folder) == before


@pytest.mark.parametrize("role", sampled(["catalog", "order"]))
@pytest.mark.parametrize("noted", [False, True])
def test_a_conflict_without_ledger_rows(folder, role, noted):
    """Either the marker or the halted replica's note shows it."""
    majority, intact = with_sales(1, level=3), with_sales(1, level=3)
    if not noted:
        extend(getattr(intact, role), NOOP, "")
    write_fork(folder, majority, intact)
    if noted:
        (folder.replica(f"{role}-0") / CONFLICT).touch()
    assert run(folder, "verify") == 1
    expect_same(recovered(folder), intact)
    expect_healthy(folder, intact)


def test_a_rolled_back_order_group_can_register_again(folder):
    """The catalog has fenced its id."""
    history = with_sales(2, level=3)
    position = (history.state.ledger.length, history.state.ledger.chain)
    history.apply(Register(RegisterOrders("successor", 1, *position), START))
    write_disks(folder, {"catalog": history.catalog, "order": history.order[:-1]})
    catalog = recovered(folder)
    order = state_at_start(folder.replica("order-0"), "order")
    register = Register(RegisterOrders("new", 1, order.watermark, order.chain), START)
    assert isinstance(catalog.apply(2, wire.encode(register)).fact, OrdersRegistered)


@pytest.mark.full
def test_an_interrupted_replacement_of_both_groups(tmp_path, monkeypatch):
    """The store is unchanged or blocked, and the same command finishes both groups."""
    rich, poor = two_histories()
    for renames in itertools.count():
        folder = StoreFolder(tmp_path / str(renames))
        write_fork(folder, poor, rich)
        before = data_files(folder)
        if force_until(monkeypatch, folder, renames):
            break
        assert data_files(folder) == before or folder.restoring_file.exists()
        assert force(folder, "catalog") == 0
        expect_same(new_catalog(folder), rich)
        assert unmerged(folder)
        expect_healthy(folder, rich)


@pytest.mark.parametrize(("command", "copied"), [("copy", [1, 2]), ("backup", [2])])
def test_the_program_in_a_pod_copies_quarantined_journals(folder, tmp_path, command, copied):
    """A scheduled backup skips the journal that the replica has overtaken."""
    path = folder.replica("order-0")
    write_disk(folder, path.name, with_sales(1).order)
    for sales in (3, 2):
        rejoin(path, with_sales(sales).order)
        bring_to_disk(folder, path.name)
    words = [sys.executable, "-c", pods.in_pod_source(), command]
    tar = subprocess.check_output(words, env=os.environ | {"EMPORIUM_DATA_DIR": str(path)})
    pods.unpack("pod", io.BytesIO(tar), tmp_path / "pulled")
    assert sorted(int(each.name[-1]) for each in tmp_path.glob("pulled/set-aside-*")) == copied


def test_a_corrupt_journal_in_a_pod_blocks_no_recovery(folder, tmp_path, monkeypatch):
    """It is pulled as it is, and a quarantined journal with a read error is left out."""
    history, pulled = with_sales(2, level=3), StoreFolder(tmp_path / "pulled")
    write_disks(folder, {"catalog": history.catalog, "order": history.order})
    for path in replicas(folder, "catalog-[01]"):
        (path / JOURNAL).write_text("corrupt" * 999)
    rejoin(folder.replica("order-0"), history.order)
    (folder.replica("order-0") / "set-aside-1" / "poisoned").mkdir()
    cluster = FakePods(folder, monkeypatch)
    cluster.claim = lambda pod: f"data-{pod}"
    list(pods.pull(cluster, pulled))
    expect_same(recovered(pulled), history)
