"""A second `group force-new` keeps the state that the first run has placed."""

import itertools
import shutil

import pytest

from emporium.core.storage.data_folder import use_up
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.local.folder import StoreFolder
from tests.integration.recovery.test_force_new_interrupted import force_until
from tests.integration.recovery.test_force_new_ledger import expect_same, with_sales
from tests.support.forced_groups import force, new_catalog, recovered
from tests.support.in_memory.store_history import data_files, write_disk, write_disks
from tests.support.store_journals import state_at_start


def forced_catalog(path):
    """A new catalog with five orders, of which the order group has only the first."""
    folder, history = StoreFolder(path), with_sales(1, level=3)
    order = list(history.order)
    for number in range(1, 5):
        history.buy(number)
    write_disks(folder, {"catalog-1": history.catalog, "order": order})
    expect_same(recovered(folder), history)
    return folder, history


@pytest.mark.parametrize("lost", [(2,), (0, 1)])
def test_a_placed_catalog_is_copied_to_lost_replicas(tmp_path, capsys, lost):
    """The plan names the placed state, and no order is lost."""
    folder, history = forced_catalog(tmp_path)
    for number in lost:
        shutil.rmtree(folder.replica(f"catalog-{number}"))
    capsys.readouterr()
    expect_same(recovered(folder), history)
    assert "bootstrap state" in capsys.readouterr().out


def test_a_corrupt_placed_state_is_replaced(tmp_path):
    """An intact copy on another replica is the source."""
    folder, history = forced_catalog(tmp_path)
    (folder.replica("catalog-0") / RESTORED_ROWS).write_bytes(b"corrupt" * 1_000)
    expect_same(recovered(folder), history)


def test_a_placed_order_state_is_copied_to_lost_replicas(tmp_path):
    """The quarantined journal is not needed."""
    folder = StoreFolder(tmp_path)
    write_disks(folder, {"order-1": with_sales(5).order})
    assert force(folder, "order") == 0
    shutil.rmtree(folder.replica("order-0"))
    assert force(folder, "order") == 0
    for number in range(3):
        assert state_at_start(folder.replica(f"order-{number}"), "order").orders.orders == 5


def test_a_placed_state_extends_an_older_journal(tmp_path):
    """A disk that returns after the first run does not undo the recovery."""
    folder, history = forced_catalog(tmp_path)
    shutil.rmtree(folder.replica("catalog-2"))
    write_disk(folder, "catalog-2", history.catalog[:4])
    expect_same(recovered(folder), history)


@pytest.mark.parametrize("spoil", [use_up, lambda path: (path / RESTORED_ROWS).unlink()])
def test_a_used_or_unreadable_state_prevents_a_rebuild(tmp_path, capsys, spoil):
    """It may have had more orders than the order group, as after `pods place`."""
    folder, _ = forced_catalog(tmp_path)
    for number in range(3):
        spoil(folder.replica(f"catalog-{number}"))
    before = data_files(folder)
    assert force(folder, "catalog") == 1
    assert "catalog-0" in capsys.readouterr().err
    assert data_files(folder) == before


@pytest.mark.full
@pytest.mark.parametrize("placed", [False, True])
def test_an_interrupted_run_without_catalog_journals(tmp_path, monkeypatch, placed):
    """Neither the only placed state is lost, nor does a rebuild block its own completion."""
    for renames in itertools.count():
        folder, history = forced_catalog(tmp_path / str(renames))
        for number in range(int(placed), 3):
            shutil.rmtree(folder.replica(f"catalog-{number}"))
        if force_until(monkeypatch, folder, renames):
            break
        assert force(folder, "catalog") == 0
        assert new_catalog(folder).ledger.orders == (history.state.ledger.orders if placed else 1)
