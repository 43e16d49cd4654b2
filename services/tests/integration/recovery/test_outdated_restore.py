"""A restored store does not start beside an archive that has changes which it lacks."""

import re
import shutil
from contextlib import closing

import pytest

from emporium.admin.archive import restore_replica
from emporium.admin.archive.layout import History
from emporium.admin.archive.outdated import expect_current_restore
from emporium.admin.archive.presence import MOUNTED
from emporium.admin.archive.restore import read_archive
from emporium.admin.backup.object_store import open_target
from emporium.core.storage.restore import place
from emporium.local.errors import LocalError
from tests.support.in_memory.archived_shop import HOUR, Shop, restored
from tests.support.processes.faulty_store import FaultyStore


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_an_old_backup_does_not_sell_archived_seats_again(tmp_path, capsys):
    """Neither under `up` nor in a pod, nor after a drill. The current backup does start."""
    early, late = (str(tmp_path / name) for name in ("early.backup", "late.backup"))
    with closing(FaultyStore(tmp_path, archived=True, size=1)) as store:

        def lose_and_restore(source):
            store.close()
            shutil.rmtree(store.folder.root)
            assert store.run("restore", source).returncode == 0

        def start_pod():
            volume = ["--data", str(store.folder.replica("catalog-0")), "--catalog=127.0.0.1:1"]
            chart = ["--edition=shop", "--price-decimals=2", "--archive", str(store.archive)]
            return restore_replica.main([str(store.archive), *volume, *chart, "--if-exists"])

        def assert_refused():
            refused = store.run("up", "--archive", str(store.archive))
            assert refused.returncode == 1 and "3 orders" in refused.stderr
            assert len(list(store.archive.glob("*-1"))) == 1
            return refused.stderr

        store.up()
        store.sell(1)
        assert store.run("backup", early).returncode == 0
        store.sell(3)
        assert store.run("backup", late).returncode == 0
        lose_and_restore(early)
        assert start_pod() == 1 and "3 orders" in capsys.readouterr().err
        assert f"`emporium restore {store.archive}" in assert_refused()
        (new := tmp_path / "new-prefix").mkdir()
        assert store.run("up", "--archive", str(new)).returncode == 1  # an unmounted volume?
        (new / MOUNTED).touch()
        store.up("--archive", str(new))
        store.close()
        assert_refused()
        lose_and_restore(late)
        assert start_pod() == 0
        store.up()
        assert store.orders() == store.sold
        store.sell(1)
        lose_and_restore(late)  # the history of the restored store counts too
        assert re.search(r"\b1 order\b", store.run("up", "--archive", str(store.archive)).stderr)


@pytest.fixture
def objects(tmp_path):
    """An archive in a directory."""
    with open_target(str(tmp_path / "archive")) as opened:
        yield opened


def placed(objects, directory, **choice):
    """A catalog replica's directory after a restore of the archive."""
    directory.mkdir()
    found = read_archive(objects, directory, print, print, **choice)
    place(directory, found.backup.catalog, found.table)
    return [directory]


def test_only_a_chosen_point_of_the_archive_may_lack_changes(objects, tmp_path):
    """A complete restore is outdated once the original store has sold again."""
    shop = Shop()
    shop.sell_and_archive(objects, 2)
    rewound = placed(objects, tmp_path / "rewound", until=shop.now - 1)
    complete = placed(objects, tmp_path / "complete")
    expect_current_restore(objects.url, complete, "")
    shop.sell_and_archive(objects, 2)
    expect_current_restore(objects.url, rewound, "")
    with pytest.raises(LocalError, match="2 orders"):
        expect_current_restore(objects.url, complete, "")


def test_changes_that_were_given_up_earlier_do_not_count(objects, tmp_path):
    """The store was rewound, and its old history is still in the archive."""
    shop = Shop()
    shop.sell_and_archive(objects, 3)
    rewound = Shop("b", shop.now + HOUR, restored(objects, tmp_path, until=shop.now - 1))
    rewound.sell_and_archive(objects)
    with open_target(str(tmp_path / "other")) as other:
        rewound.sell_and_archive(other, 2)
        assert len(History.all(objects)) == 2
        expect_current_restore(objects.url, placed(other, tmp_path / "newer"), "")


def test_a_restored_store_waits_for_an_unreadable_archive(objects, tmp_path):
    """Nothing would stop its sales later."""
    Shop().sell_and_archive(objects)
    directories = placed(objects, tmp_path / "restored")
    for path in (tmp_path / "archive").rglob("*.gz"):
        path.write_bytes(b"")
    with pytest.raises(LocalError):
        expect_current_restore(objects.url, directories, "")
