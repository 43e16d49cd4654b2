"""`verify` checks a backup file, and a restored store before its first start."""

import contextlib
import json
import shutil
import sqlite3
from dataclasses import replace

import pytest

from emporium.admin.backup.store_backup import read_store_backup, write_store_backup
from emporium.core.ops.config.store_variable import STORE_VARIABLE
from emporium.core.ops.files import JOURNAL, RESTORE
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.local.folder import StoreFolder
from tests.support.in_process import run_here
from tests.support.old_data import FIXTURES, contents, start, unpack
from tests.support.store_journals import logs_with, write_store


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    """Stores with two and three sales, their backups, and those restored."""
    root = tmp_path_factory.mktemp("made")
    for sales in (2, 3):
        write_store(StoreFolder(root / f"store-{sales}"), logs_with(sales))
        run_here("backup", f"{root}/backup-{sales}", f"--data={root}/store-{sales}")
        run_here("restore", f"{root}/backup-{sales}", f"--data={root}/restored-{sales}")
    return root


@pytest.fixture
def replicas(made, tmp_path):
    """Those of a restored store."""
    return shutil.copytree(made / "restored-3", tmp_path / "data") / "replicas"


@pytest.mark.parametrize("fixture", sorted(each.name for each in FIXTURES.glob("*.tar.xz")))
def test_every_release(fixture, tmp_path, run):
    """Its backup and its restored directory are good and stay unchanged, until a bit flips."""
    unpack(fixture.removesuffix(".tar.xz"), tmp_path)
    before = contents(tmp_path)
    run("verify", tmp_path / "backup")
    assert str(tmp_path / "placed") in run("verify", "--data", tmp_path / "placed").out
    assert contents(tmp_path) == before
    for path in (tmp_path / "backup", tmp_path / "placed/replicas/catalog-0" / RESTORE):
        data = bytearray(path.read_bytes())
        data[len(data) * 3 // 4] ^= 1
        path.write_bytes(data)
    assert "NOT GOOD" in run("verify", tmp_path / "backup", code=1)
    assert "NOT GOOD" in run("verify", "--data", tmp_path / "placed", code=1)


def execute(statement):
    """A change to a replica's rows."""

    def change(replica):
        with contextlib.closing(sqlite3.connect(replica / RESTORED_ROWS)) as connection, connection:
            connection.execute(statement)

    return change


DAMAGE = {
    "no directory": shutil.rmtree,
    "no head": lambda replica: (replica / RESTORE).unlink(),
    "empty head": lambda replica: (replica / RESTORE).write_text(""),
    "no rows": lambda replica: (replica / RESTORED_ROWS).unlink(),
    "empty rows": lambda replica: (replica / RESTORED_ROWS).write_text(""),
    "no database": lambda replica: (replica / RESTORED_ROWS).write_text("x" * 5000),
    "corrupt journal": lambda replica: (replica / JOURNAL).write_text("x" * 5000),
    "other decimals": lambda replica: (replica / "price-decimals").write_text("0"),
    "lost row": execute("DELETE FROM rows WHERE number = 2"),
    "lost keys": execute("DELETE FROM row_keys"),
}


@pytest.mark.parametrize("how", DAMAGE)
def test_one_broken_replica_fails(replicas, run, how):
    """A new group needs all of its replicas, also if they are started by hand."""
    DAMAGE[how](replicas / "order-2")
    for data in (replicas.parent, replicas):
        lines = run("verify", "--data", data, code=1).out.splitlines()
        assert any("WRONG" in line and "order-2" in line for line in lines)


@pytest.mark.parametrize("names", ["catalog-1", "catalog-*"])
def test_parts_of_two_backups_fail(made, replicas, run, names):
    """Each is intact, but the replicas differ, or the catalog lacks an order."""
    for other in made.glob(f"restored-2/replicas/{names}"):
        shutil.copytree(other, replicas / other.name, dirs_exist_ok=True)
    assert run("verify", "--data", replicas.parent, code=1).out.count("WRONG") == 1


def test_an_interrupted_first_start_is_good(replicas, run):
    """One replica's rows have become its journal."""
    start(replicas / "catalog-0")
    for data in (replicas.parent, replicas, replicas / "catalog-0", replicas / "order-1"):
        run("verify", "--data", data)


@pytest.mark.parametrize("role", ["catalog", "order"])
def test_one_new_group_is_compared_with_the_journals_of_the_other(made, tmp_path, run, role):
    """This is the state after `group force-new`. The older catalog lacks an order."""
    data = shutil.copytree(made / "store-3", tmp_path / "data")
    for sales in (3, 2):
        for new in made.glob(f"restored-{sales}/replicas/{role}-*"):
            shutil.rmtree(data / "replicas" / new.name)
            shutil.copytree(new, data / "replicas" / new.name)
        run("verify", "--data", data, code=int((role, sales) == ("catalog", 2)))


def test_a_file_that_ends_early_fails(made, tmp_path, run):
    """It is cut before each of its lines."""
    lines = (made / "backup-3").read_text().splitlines(keepends=True)
    for count in range(len(lines)):
        (tmp_path / "file").write_text("".join(lines[:count]))
        assert "NOT GOOD" in run("verify", tmp_path / "file", code=1)


def test_right_checksums_do_not_hide_a_wrong_state(made, tmp_path, run):
    """The rows break the hash chain, or the items are those from before the last sale."""
    older, good = (read_store_backup(made / f"backup-{sales}", print) for sales in (2, 3))
    first, _, last = good.row_texts("catalog")
    head = json.loads(good.catalog.head) | {"items": json.loads(older.catalog.head)["items"]}
    for bad in (
        replace(good, row_texts=lambda _: [first, first, last]),
        replace(good, catalog=replace(good.catalog, head=json.dumps(head))),
        replace(good, order=replace(good.order, head=older.order.head)),
    ):
        write_store_backup(tmp_path / "file", bad, print)
        assert "NOT GOOD" in run("verify", tmp_path / "file", code=1)


def test_a_file_is_the_only_subject(made, run, monkeypatch):
    """An empty name does not select the store instead."""
    monkeypatch.setenv(STORE_VARIABLE, str(made / "store-3"))
    assert "2 sales" in run("verify", made / "backup-2")
    for option in (f"--data={made}", f"--archive={made}", "--until=2027-01-01T00:00:00Z"):
        run("verify", made / "backup-2", option, code=2)
    for name in ("", made / "store-3", "s3://bucket/shop"):
        run("verify", name, code=2)


@pytest.mark.parametrize("fixture", ["c35b047-plain", "5ca4d97d-deducted"])
def test_a_backup_survives_windows(fixture, tmp_path, run):
    """A byte order mark and other line endings change no content, in either layout."""
    unpack(fixture, tmp_path)
    expected = run("verify", path := tmp_path / "backup").out
    path.write_text(path.read_text("utf-8"), "utf-8-sig", newline="\r\n")
    assert run("verify", path).out == expected
