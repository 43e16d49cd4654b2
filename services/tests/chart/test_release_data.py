"""`backup` and `restore` with a namespace, on the fake kubectl of test_pods.py."""

import io
import json
import re
import shutil
import tempfile
from contextlib import closing

import pytest

from emporium.admin.archive.ownership import first_proofs
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.pods import Pods
from emporium.core.replication.log.halting import Halt
from emporium.core.replication.snapshots.proofs import Proofs
from emporium.core.storage.data_folder import DataFolder
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.restore import placed_backup
from emporium.core.storage.row_table import RowsOfFile
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from tests.chart.test_pods import root  # noqa: F401 - a fixture
from tests.support.in_memory.archived_shop import Shop
from tests.support.store_journals import logs_with, write_store

WHERE = ("-n", "shop", "--store", "bookstore-emporium")


@pytest.fixture(autouse=True)
def cluster(root, tmp_path, monkeypatch):  # noqa: F811
    """A release with three sales and its claims. No command may leave a temporary file."""
    (root / "claims").mkdir()
    for volume in (root / "volumes").iterdir():
        (root / "claims" / f"data-{volume.name}").touch()
    (tmp_path / "tmp").mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "tmp"))
    yield root
    assert not list((tmp_path / "tmp").iterdir())


@pytest.fixture
def older(tmp_path, run):
    """A backup with the first of those sales."""
    write_store(StoreFolder(tmp_path / "older"), logs_with(1))
    run("backup", tmp_path / "older.backup", "--data", tmp_path / "older")
    return tmp_path / "older.backup"


def is_untouched(cluster):
    """Whether no group was stopped, and no volume written."""
    calls = (cluster / "calls").read_text()
    return "scale" not in calls and "exec -i" not in calls


def restored_volumes(cluster):
    """The number of volumes that start from a backup."""
    volumes = (cluster / "volumes").iterdir()
    return sum(bool(placed_backup(each, each.name.split("-")[-2])) for each in volumes)


def test_a_majority_of_the_pods_is_backed_up(cluster, tmp_path, run):
    """Without a majority, no file is written."""
    shutil.rmtree(cluster / "volumes" / "bookstore-emporium-catalog-1")
    output = run("backup", tmp_path / "file", *WHERE)
    assert "catalog-1: NOT pulled" in output and "3 sales" in output
    run("verify", tmp_path / "file")
    shutil.rmtree(cluster / "volumes" / "bookstore-emporium-catalog-2")
    run("backup", tmp_path / "other", *WHERE, code=1)
    assert not (tmp_path / "other").exists()


@pytest.mark.parametrize("reply", ["no", "yes"])
def test_the_loss_is_counted_before_the_question(cluster, older, run, monkeypatch, reply):
    """Only `yes` changes anything."""
    terminal = io.StringIO(f"{reply}\n")
    terminal.isatty = lambda: True
    monkeypatch.setattr("sys.stdin", terminal)
    output = run("restore", older, *WHERE, code=0 if reply == "yes" else 2)
    assert "2 of 3 sales" in output.partition("Type `yes`")[0] and "emporium up" not in output
    assert is_untouched(cluster) if reply == "no" else restored_volumes(cluster) == 6


def test_a_store_that_cannot_answer_is_replaced_only_with_consent(cluster, older, run):
    """Its orders cannot be counted."""
    shutil.rmtree(cluster / "volumes")
    assert "cannot be read" in run("restore", older, *WHERE, code=2) and is_untouched(cluster)


@pytest.fixture
def outdated(cluster, tmp_path, run):
    """A copy of tmp_path/archive without its last two orders. The volumes lack them too."""
    shop, archive, copy = Shop(), tmp_path / "archive", tmp_path / "copy"
    with open_target(str(archive)) as objects:
        shop.sell_and_archive(objects, 3)
        shutil.copytree(archive, copy)
        shop.sell_and_archive(objects, 2)
    for path in cluster.glob("bookstore-emporium-*.json"):
        path.write_text(path.read_text().replace('"bookstore"', '"shop"'))
    run("restore", copy, "--yes", *WHERE)
    (cluster / "calls").write_text("")
    return copy


def archive_to(cluster, target):
    """Give the release an archive."""
    variable = json.dumps({"name": "EMPORIUM_ARCHIVE", "value": str(target)})
    path = cluster / "bookstore-emporium-catalog.json"
    path.write_text(path.read_text().replace('"env": [', f'"env": [{variable}, '))


def sells_beside(cluster, archive):
    """Whether the group of the restored volumes sells once its archiver has run."""
    volume = cluster / "volumes/bookstore-emporium-catalog-0"
    backup, state = (
        placed_backup(volume, "catalog"),
        CatalogState(RowsOfFile(volume / RESTORED_ROWS)),
    )
    state.resume(backup.head)
    shop = Shop("b", restored=state)
    shop.proofs = Proofs(first_proofs(backup))
    with open_target(str(archive)) as objects:
        shop.archiver(objects).sync()
    return shop.sells


def test_archived_orders_are_counted_before_they_are_given_up(cluster, outdated, tmp_path, run):
    """The volumes do not have them. After consent, the store starts without them."""
    archive_to(cluster, tmp_path / "archive")
    assert "2 orders" in run("restore", outdated, *WHERE, code=2) and is_untouched(cluster)
    assert "2 orders" in run("restore", outdated, "--yes", *WHERE)
    assert sells_beside(cluster, tmp_path / "archive")


@pytest.mark.parametrize("how", ["missing", "corrupt"])
def test_an_unreadable_archive_is_named_before_the_question(cluster, outdated, tmp_path, run, how):
    """It may have any number of orders."""
    archive = tmp_path / "archive"
    archive_to(cluster, archive)
    for path in archive.rglob("*.gz"):
        path.write_bytes(b"")
    if how == "missing":
        shutil.rmtree(archive)
    output = run("restore", outdated, *WHERE, code=2)
    assert re.search(f"(?s){re.escape(str(archive))}.*(cannot be read|unreadable)", output)
    assert is_untouched(cluster)


@pytest.mark.usefixtures("outdated")
def test_an_archive_that_was_not_named_still_stops_the_store(cluster, tmp_path):
    """The release had no archive at the time of the restore."""
    assert not sells_beside(cluster, tmp_path / "archive")


def change_header(path, **fields):
    """Edit a backup's first line."""
    header, rest = path.read_text().split("\n", 1)
    changed = json.loads(header) | fields
    del changed["checksum"]
    path.write_text(f"{json.dumps(changed)}\n{rest}")


@pytest.mark.parametrize(
    ("spoil", "named"),
    [
        (lambda path, _: path.write_bytes(path.read_bytes()[:-40]), "corrupt"),
        (lambda path, _: change_header(path, edition="toys"), "edition=toys"),
        (lambda path, _: change_header(path, price_decimals=0), "priceDecimals=0"),
        (lambda path, _: change_header(path, settings={"PRIVATE": "true"}), "private=true"),
        (lambda _, at: (at / "claims/data-bookstore-emporium-order-1").unlink(), "order-1"),
    ],
)
def test_a_restore_that_cannot_work_stops_nothing(cluster, older, run, spoil, named):
    """The error names the cause."""
    spoil(older, cluster)
    assert named in run("restore", older, "--yes", *WHERE, code=1) and is_untouched(cluster)


def test_the_release_keeps_its_replica_counts(cluster, older, run):
    """The backup may come from a store of any size."""
    change_header(older, replicas={"catalog": 1, "order": 5})
    run("restore", older, "--yes", *WHERE)
    assert restored_volumes(cluster) == 6


@pytest.fixture
def unfinished(older, run, replica, monkeypatch):
    """A restore of `older` has replaced the volumes before that of `replica`."""
    succeed = Pods.run

    def fail(pods, *words, **options):
        if words[-1] == "place" and replica in words[2]:
            raise LocalError("the API server is away")
        return succeed(pods, *words, **options)

    with monkeypatch.context() as patch:
        patch.setattr(Pods, "run", fail)
        run("restore", older, "--yes", *WHERE, code=1)


def starts(volume):
    """Whether a replica would use this volume, rather than halt."""
    with closing(DataFolder(volume)) as folder:
        try:
            folder.open()
        except Halt:
            return False
    return True


@pytest.mark.parametrize("replica", ["order-1"])
@pytest.mark.usefixtures("unfinished")
def test_no_replica_starts_until_the_restore_is_repeated(cluster, older, run):
    """The repetition counts the loss in the journals that the first attempt has quarantined."""
    volumes = list((cluster / "volumes").iterdir())
    assert not any(map(starts, volumes))
    output = run("restore", older, "--yes", *WHERE)
    assert "2 of 3 sales" in output
    assert restored_volumes(cluster) == 6
    assert all(map(starts, volumes))


@pytest.mark.parametrize("replica", ["catalog-2"])
@pytest.mark.usefixtures("unfinished")
def test_a_backup_during_an_unfinished_restore_has_the_earlier_sales(tmp_path, run):
    """Restoring it abandons that restore."""
    assert "3 sales" in run("backup", tmp_path / "before.backup", *WHERE)


@pytest.mark.parametrize("words", ["", "f --mode=raft", "f --if-exists", "f --data=d"])
def test_options_of_a_local_store_are_rejected(cluster, run, words):
    """A namespace also needs a source."""
    run("restore", *words.split(), *WHERE, code=2)
    assert is_untouched(cluster)
