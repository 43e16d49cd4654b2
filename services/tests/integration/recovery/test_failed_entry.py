"""An entry whose `apply` raises stops its group, and no acknowledged order is lost."""

from functools import partial
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from emporium.admin import backup_job
from emporium.admin.backup.store_backup import read_store_backup
from emporium.core.contracts.health.stopped_groups import StoppedGroups
from emporium.core.contracts.messages.bugs import EntryFailed
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState
from tests.support.apply_bug.sitecustomize import with_bug
from tests.support.fakes.fake_context import heartbeat
from tests.support.forced_groups import force, recovered
from tests.support.in_memory.store_history import History, data_files, write_disks
from tests.support.store_journals import bring_to_disk, state_at_start

MACHINES = {"catalog": CatalogState, "order": OrderState}


@pytest.fixture
def folder(tmp_path):
    """A data directory."""
    return StoreFolder(tmp_path / "data")


@pytest.fixture
def run(run, folder):
    """Runs a command on the store."""
    return partial(run, data=folder.root)


@pytest.fixture
def history():
    """Three orders, in the last three entries of each log."""
    made = History()
    for name in ("first", "unlucky", "last"):
        made.buy(name)
    return made


@pytest.fixture
def inject(monkeypatch):
    """Makes `apply` of some groups raise after the second order."""

    def bug(*roles):
        for machine in map(MACHINES.get, roles):
            monkeypatch.setattr(machine, "apply", with_bug(machine.apply, "unlucky"))

    return bug


@pytest.mark.parametrize(("role", "recorded", "saved"), [("catalog", -2, 1), ("order", None, 3)])
def test_commands_name_the_entry_and_save_every_recorded_order(
    folder, run, history, inject, tmp_path, role, recorded, saved
):
    """Their results are partial, so they fail. The backup restores over the old journals."""
    write_disks(folder, {"catalog": history.catalog, "order": history.order[:recorded]})
    inject(role)
    file, named = tmp_path / "file", f"log entry {getattr(history, role)[-2].index} "
    for words in (["verify"], ["backup", file], ["export", tmp_path / "csv"]):
        output = run(*words, code=1)
        assert named in output, output
    assert len(list(tmp_path.glob("csv/*/*.csv"))) == 6
    assert read_store_backup(file, print).order_counts == {"catalog": saved, "order": saved}
    run("restore", file, "--yes")
    assert state_at_start(folder.replica("catalog-0"), "catalog").inventory["0"].bought == saved


@pytest.mark.parametrize(("recorded", "saved"), [(-2, 1), (None, 3)])
def test_a_new_catalog_has_the_recorded_orders_and_no_half_applied_entry(
    folder, run, history, inject, recorded, saved
):
    """Orders after the entry exist if an earlier release has applied it."""
    write_disks(folder, {"catalog": history.catalog, "order": history.order[:recorded]})
    inject("catalog")
    before = data_files(folder)
    plan = run("group", "force-new", "catalog", code=2)
    assert data_files(folder) == before
    assert f"log entry {history.catalog[-2].index} " in plan
    catalog = recovered(folder)
    assert catalog.ledger.orders == catalog.inventory["0"].bought == saved


def test_no_backup_leaves_out_recorded_orders(folder, run, history, inject, tmp_path):
    """Only `force-new` can add them to the catalog."""
    write_disks(folder, {"catalog": history.catalog, "order": history.order})
    inject("catalog")
    run("backup", tmp_path / "file", code=1)
    assert not (tmp_path / "file").exists()


def test_a_scheduled_backup_fails_and_rotates_nothing(history, inject, monkeypatch, tmp_path):
    """A partial backup must not displace a complete one."""
    disks = {"catalog": history.catalog, "order": history.order[:-2]}
    monkeypatch.setattr(backup_job, "InClusterPods", lambda store: SimpleNamespace(store=store))
    monkeypatch.setattr(backup_job, "pull", lambda _, into: write_disks(into, disks) or ())
    words = [str(tmp_path), "--store", "shop", "--keep", "1", "--patience", "0"]
    assert backup_job.main(words) == 0
    before = {path: path.read_bytes() for path in tmp_path.iterdir()}
    inject("catalog")
    assert backup_job.main(words) == 1
    assert {path: path.read_bytes() for path in tmp_path.iterdir()} == before


def test_a_frontend_names_the_entry_until_a_leader_has_applied_its_log():
    """Restarted replicas keep electing leaders that stop at it."""
    stopped = StoppedGroups()
    stopped.observe("catalog", EntryFailed(7, "KeyError"))
    for caught_up in (False, True):
        assert "7" in stopped.problems()[0].text
        stopped.observe("catalog", replace(heartbeat(), leading=True, caught_up=caught_up))
    assert not stopped.problems()


def test_a_snapshot_beyond_the_entry_is_preferred(folder, history, inject):
    """One replica has applied the entry under another release."""
    write_disks(folder, {"catalog": history.catalog, "order": history.order[:-2]})
    bring_to_disk(folder, "catalog-2")
    inject("catalog")
    assert recovered(folder).ledger.orders == 3


@pytest.mark.parametrize("roles", [["order"], ["order", "catalog"], ["catalog", "order"]])
def test_a_new_order_group_starts_beyond_the_entry(folder, history, inject, roles):
    """Otherwise it would fetch the same row from the catalog, and stop again."""
    write_disks(folder, {"catalog": history.catalog, "order": history.order})
    inject(*roles)
    for role in roles:
        assert force(folder, role) == 0
        state = state_at_start(folder.replica(f"{role}-0"), role)
        assert state.totals_digest == history.state.totals_digest


def test_a_row_that_cannot_be_recorded_needs_another_release(
    folder, run, history, monkeypatch, tmp_path
):
    """No new group is formed in vain, and a backup still has the catalog's orders."""
    write_disks(folder, {"catalog": history.catalog, "order": history.order})
    monkeypatch.setattr(OrderState, "count_records", lambda *_: 1 / 0)
    before = data_files(folder)
    assert (force(folder, "order"), data_files(folder)) == (1, before)
    run("backup", tmp_path / "file", code=1)
    assert read_store_backup(tmp_path / "file", print).order_counts == {"catalog": 3, "order": 0}
