"""`verify` reads every row, and reports a corrupt row as a finding."""

import contextlib
import shutil
import sqlite3

import pytest

from emporium.core.ops.files import JOURNAL
from emporium.local.folder import StoreFolder
from tests.support.old_data import unpack
from tests.support.sampling import sampled
from tests.support.store_journals import bring_to_disk, damage_row, logs_with, write_store

DAMAGE = {
    "text": "UPDATE rows SET text = text || '!' WHERE number = 20",
    "encoding": "UPDATE rows SET text = CAST(x'ff' AS TEXT) WHERE number = 20",
    "blob": "UPDATE rows SET text = x'ff' WHERE number = 20",
    "checksum": "UPDATE rows SET checksum = 'x' WHERE number = 20",
    "lost": "DELETE FROM rows WHERE number = 20",
    "every row": "UPDATE rows SET text = '' WHERE number < (SELECT max(number) FROM rows)",
    "index": "UPDATE row_keys SET number = number + 1000",
}


@pytest.fixture(scope="module")
def rooms(tmp_path_factory):
    """A shop with rooms, whose recount reads the ledger. All of its rows are on disk."""
    unpack("dc1c415c-histories", root := tmp_path_factory.mktemp("rooms"))
    for name in ("catalog-0", "order-0"):
        bring_to_disk(StoreFolder(root / "store"), name)
    return root / "store"


@pytest.mark.parametrize("name", ["catalog-1", "order-1"])
def test_only_a_quick_check_skips_a_row(name, tmp_path, run):
    """This also holds for replicas that were started by hand."""
    write_store(folder := StoreFolder(tmp_path / "store"), logs_with(3))
    bring_to_disk(folder, name)
    damage_row(folder, name, 2)
    for data in (folder.root, folder.root / "replicas", folder.replica(name)):
        run("verify", "--quick", data=data)
        run("verify", data=data, code=1)
    run("verify", "--all", data=folder.root, code=1)


@pytest.mark.parametrize("how", sampled(list(DAMAGE), 3))
def test_a_corrupt_row_is_a_finding(how, rooms, tmp_path, run):
    """A quick check meets the row while it recounts a room."""
    data = shutil.copytree(rooms, tmp_path / "store")
    journal = sqlite3.connect(data / "replicas/catalog-0" / JOURNAL)
    with contextlib.closing(journal), journal:
        journal.execute("PRAGMA ignore_check_constraints = ON")
        assert journal.execute(DAMAGE[how]).rowcount
    for options in ([], ["--quick"]):
        lines = run("verify", *options, data=data, code=1).out.splitlines()
        assert any("WRONG" in line and "catalog-0" in line for line in lines)


@pytest.mark.parametrize("other", ["file", "--archive=archive", "--all"])
def test_only_a_store_has_a_quick_check(other, run):
    """The option is not silently ignored."""
    run("verify", "--quick", other, code=2)
