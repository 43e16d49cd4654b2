"""`backup` and `restore` with a namespace, on the fake kubectl of test_pods.py."""

import io
import json
import shutil
import tempfile

import pytest

from emporium.core.storage.data_folder import FolderLock
from emporium.core.storage.restore import placed_backup
from emporium.local.folder import StoreFolder
from tests.chart.test_pods import root  # noqa: F401 - a fixture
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


def change_header(path, **fields):
    """Edit a backup's first line, which has no checksum."""
    header, rest = path.read_text().split("\n", 1)
    path.write_text(f"{json.dumps(json.loads(header) | fields)}\n{rest}")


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


def test_a_failed_restore_can_be_repeated(cluster, older, run):
    """Some volumes are replaced already."""
    lock = FolderLock(cluster / "volumes" / "bookstore-emporium-order-1")
    lock.acquire(0.0)
    assert "again" in run("restore", older, "--yes", *WHERE, code=1)
    lock.release()
    run("restore", older, "--yes", *WHERE)
    assert restored_volumes(cluster) == 6


@pytest.mark.parametrize("words", ["", "f --mode=raft", "f --if-exists", "f --data=d"])
def test_options_of_a_local_store_are_rejected(cluster, run, words):
    """A namespace also needs a source."""
    run("restore", *words.split(), *WHERE, code=2)
    assert is_untouched(cluster)
