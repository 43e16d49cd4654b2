"""An interrupted `group force-new` blocks the store until a second run has finished it."""

import itertools
import os

import pytest

from emporium.admin.backup.pods import starting_states
from emporium.core.ops.files import JOURNAL
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store
from tests.support.forced_groups import force, new_catalog
from tests.support.in_memory.store_history import History, data_files, write_disk, write_disks
from tests.support.sampling import sampled


class Killed(BaseException):
    """The command ends here."""


def force_until(monkeypatch, folder, renames):
    """Kill the command instead of its next rename after that many. Returns whether it finished."""
    calls = itertools.count()

    def counted(rename):
        def call(*arguments, **options):
            if next(calls) >= renames:
                raise Killed
            return rename(*arguments, **options)

        return call

    with monkeypatch.context() as patch:
        for name in ("rename", "replace"):
            patch.setattr(os, name, counted(getattr(os, name)))
        try:
            assert force(folder, "catalog") == 0
        except Killed:
            return False
    return True


def write_survivors(folder):
    """The newest journal has a restock, and only an unfinished learner has the last sale."""
    history = History(1)
    history.change("0", restock=7)
    history.buy("last")
    write_disks(folder, {"catalog-1": history.catalog[:-1], "order-0": history.order[:2]})
    write_disk(folder, "catalog-0", [], "learner", rows=history.state.rows.take())
    return history


@pytest.mark.full
@pytest.mark.parametrize("interruptions", sampled([1, 2]))
def test_an_interruption_at_any_rename(tmp_path, monkeypatch, interruptions):
    """The store is either unchanged or blocked, and the last run loses nothing."""
    for renames in itertools.count():
        folder = StoreFolder(tmp_path / str(renames))
        history = write_survivors(folder)
        before = data_files(folder)
        if force_until(monkeypatch, folder, renames):
            break
        if data_files(folder) != before:
            for reader in (read_store, starting_states):  # of `up` and of `pods place`
                with pytest.raises(LocalError) as caught:
                    reader(folder)
                assert "group force-new catalog" in caught.value.hint
        if interruptions == 1 or not force_until(monkeypatch, folder, 1):
            assert force(folder, "catalog") == 0
        assert new_catalog(folder).inventory.rows() == history.state.inventory.rows()
        assert not list(folder.root.glob(f"replicas/catalog-*/{JOURNAL}"))
        assert read_store(folder)
    assert renames > 6


def test_only_the_same_confirmed_command_finishes_it(tmp_path, monkeypatch):
    """Neither the other group's command nor a run without the flag changes anything."""
    folder = StoreFolder(tmp_path / "data")
    write_survivors(folder)
    assert not force_until(monkeypatch, folder, 6)
    before = data_files(folder)
    assert force(folder, "order") == 1
    assert force(folder, "catalog", accept=False) == 2
    assert data_files(folder) == before
