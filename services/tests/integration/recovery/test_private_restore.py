"""No restore makes a private store public unless the operator asks for it."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from emporium.admin.archive import restore_replica
from emporium.admin.archive.archiver import Archiver
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.claimant import Claimant
from emporium.admin.archive.source import CatalogLeader
from emporium.admin.archive.survey import Watch
from emporium.admin.backup.object_store import open_target
from emporium.cli.up.settings import record_settings
from emporium.core.ops.config.settings import Address
from emporium.core.ops.errors import SettingsError
from emporium.core.storage.private_file import keep_private
from emporium.core.storage.restore import placed_backup
from emporium.lab.cluster.local import LocalCluster
from emporium.local.folder import StoreFolder, read_json
from emporium.local.private_format import fenced
from tests.support.archives import new_archive
from tests.support.in_memory import archived_shop
from tests.support.in_memory.archived_shop import HOUR, START, Shop, restored
from tests.support.store_journals import logs_with, write_store
from tests.support.waiting import eventually

PRIVATE = fenced({"PRIVATE": "true"})


@pytest.fixture
def objects(tmp_path):
    """An empty archive."""
    with open_target(str(tmp_path / "archive")) as opened:
        yield opened


@pytest.fixture
def make_private(monkeypatch):
    """Changes the setting of every `Shop`."""
    store = replace(archived_shop.STORE, settings=PRIVATE)
    return lambda: monkeypatch.setattr(archived_shop, "STORE", store)


@pytest.fixture
def restores_private(run, tmp_path_factory):
    """Whether `up` would find the setting after this restore."""

    def restore(*words):
        folder = StoreFolder(tmp_path_factory.mktemp("restored"))
        run("restore", *words, "--data", folder.root)
        return PRIVATE.items() <= read_json(folder.settings_file).items()

    return restore


@pytest.mark.full
@pytest.mark.local
def test_the_replicas_pass_the_setting_on(objects, tmp_path, run, restores_private):
    """As in the chart and Compose, neither the archiver nor `backup` has a settings.json."""
    new_archive(Path(objects.url))
    counts = {"catalog": 1, "order": 1, "frontend": 1}
    settings = (("PRIVATE", "true"), ("ARCHIVE", objects.url))
    with LocalCluster.fresh(counts, edition="shop", faults=False, settings=settings) as store:
        addresses = [Address(each.host, each.port) for each in store.launcher.plan.of("catalog")]
        source = CatalogLeader(lambda: addresses, store.operator_token)
        archiver = Archiver(
            source, objects, Claimant(source, objects, "", Watch()), Retention(2, 24), print
        )
        eventually(archiver.sync, "an archive")
        run("backup", tmp_path / "file", "--data", store.folder.root / "replicas")
    assert archiver.history.ledger.latest().store.settings == PRIVATE
    assert restores_private(objects.url)
    assert restores_private(tmp_path / "file")


@pytest.mark.parametrize("in_successor", [False, True])
def test_an_earlier_state_is_private_too(
    objects, tmp_path, make_private, restores_private, in_successor
):
    """The setting is recorded later, as after an upgrade from 0.5.0, and without a further sale."""
    (shop := Shop()).sell_and_archive(objects, 2)
    assert not restores_private(objects.url)
    if in_successor:
        shop = Shop("b", START + HOUR, restored(objects, tmp_path))
    make_private()
    assert shop.archiver(objects).sync()
    assert restores_private(objects.url, "--until=2027-01-15T08:00:01Z", f"--history={'a' * 16}-1")


def test_the_chart_must_choose(objects, tmp_path, make_private, monkeypatch):
    """With `private=false`, the replica starts even on a volume that had the setting."""
    monkeypatch.setattr(restore_replica, "read_status", lambda _: None)
    monkeypatch.setenv("RESTORE_PRIVATE_UNSET", "true")
    words = [objects.url, "--catalog=127.0.0.1:1", "--edition=shop", "--price-decimals=2", "--data"]
    (shop := Shop()).sell_and_archive(objects)
    assert restore_replica.main([*words, str(tmp_path / "public")]) == 0
    make_private()
    shop.sell_and_archive(objects)
    data = tmp_path / "data"
    assert restore_replica.main([*words, str(data)]) == 1
    assert not placed_backup(data, "catalog")
    monkeypatch.delenv("RESTORE_PRIVATE_UNSET")
    keep_private(data, private=True)
    assert restore_replica.main([*words, str(data)]) == 0
    keep_private(data, private=False)


@pytest.mark.parametrize(("saved", "present"), [("true", "false"), ("false", "true")])
def test_the_backup_or_the_directory_makes_it_private(tmp_path, run, saved, present):
    """A replica does not start without the setting, except after `up --no-private`."""
    write_store(folder := StoreFolder(tmp_path / "store"), logs_with(1))
    record_settings(folder, {"PRIVATE": saved})
    run("backup", tmp_path / "file", "--data", folder.root)
    record_settings(folder, {"PRIVATE": present})
    run("restore", tmp_path / "file", "--data", folder.root)
    assert read_json(folder.settings_file) == PRIVATE
    keep_private(replica := folder.replica("order-1"), private=True)
    with pytest.raises(SettingsError):
        keep_private(folder.replica("catalog-2"), private=False)
    record_settings(folder, {"PRIVATE": "false"})
    keep_private(replica, private=False)
