"""`verify`, `backup` and `restore` on real journals, without a process."""

import json
import re
import shutil
from dataclasses import asdict
from pathlib import Path

import pytest

from emporium.admin.backup.store_backup import read_store_backup, restore, write_store_backup
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.messages import NOOP
from emporium.core.storage.backup import digest_of_body
from emporium.core.storage.data_folder import FolderLock
from emporium.core.storage.restore import placed_backup
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.restarts import old_snapshot, whole
from tests.support.large_store import large_backup
from tests.support.store_journals import (
    bring_to_disk,
    damage_row,
    extend,
    logs_with,
    state_at_start,
    write_journal,
    write_store,
)


@pytest.fixture
def folder(tmp_path: Path) -> StoreFolder:
    """A data folder."""
    return StoreFolder(tmp_path / "data")


def test_verify_good(folder: StoreFolder, run) -> None:
    """Equal whole journals pass, and the output shows how far they were compared."""
    write_store(folder, logs_with(3))
    page = folder.root / "findings.html"
    output = run("verify", "--data", folder.root, "--html", page)
    assert "catalog-2" in page.read_text("utf-8")
    assert "entry 6, 3 sales" in output
    assert "3 orders, 3 sales" in output


def test_verify_a_replica_that_is_behind(folder: StoreFolder, run) -> None:
    """A shorter journal is no error; the output shows how many entries the others have more."""
    logs = logs_with(3)
    write_store(folder, logs)
    shutil.rmtree(folder.replica("catalog-2"))
    write_journal(folder, "catalog-2", logs.catalog[:4])
    output = run("verify", "--data", folder.root)
    assert re.search(r"catalog-0\D+2\D+entry 4", output)


def test_verify_an_end_that_will_be_replaced(folder: StoreFolder, run) -> None:
    """Entries of an old leader that were never acknowledged are no error."""
    logs = logs_with(3)
    write_store(folder, logs)
    shutil.rmtree(folder.replica("catalog-0"))
    old = logs.catalog[:4]
    extend(old, NOOP, "", epoch=1)
    write_journal(folder, "catalog-0", old)
    output = run("verify", "--data", folder.root)
    assert "entry 4" in output


def test_verify_damage(folder: StoreFolder, run) -> None:
    """A changed byte in a journal is found, and the journal is named."""
    write_store(folder, logs_with(3))
    journal = folder.replica("order-1") / JOURNAL
    data = bytearray(journal.read_bytes())
    place = data.find(b"request-0000000000000001")
    data[place + 8] ^= 1
    journal.write_bytes(data)
    output = run("verify", "--data", folder.root, code=1)
    assert re.search(r"WRONG.*order-1", output)


def test_verify_lost_sales(folder: StoreFolder, run) -> None:
    """Orders that the catalog's ledger lacks are found."""
    logs = logs_with(3)
    logs.catalog = logs_with(2).catalog
    logs.order = logs_with(3).order
    write_store(folder, logs)
    output = run("verify", "--data", folder.root, code=1)
    assert re.search(r"WRONG.*ledger", output)


def test_no_store(folder: StoreFolder, run) -> None:
    """`verify` and `backup` report a folder without data."""
    for words in (["verify"], ["backup", "x"]):
        output = run(*words, "--data", folder.root, code=1)
        assert str(folder.root) in output


def test_backup_and_restore(folder: StoreFolder, run, tmp_path: Path) -> None:
    """A backup of one folder makes a new group in another, with the same sales and the same
    ledger."""
    logs = logs_with(3)
    write_store(folder, logs)
    file = tmp_path / "backup.json"
    assert "3 sales" in run("backup", "--data", folder.root, file)
    assert file.stat().st_mode & 0o077 == 0
    other = StoreFolder(tmp_path / "other")
    run("restore", "--data", other.root, file)
    for number in range(3):
        machine = state_at_start(other.replica(f"catalog-{number}"), "catalog")
        assert isinstance(machine, CatalogState)
        assert machine.ledger.length == 3
        assert machine.ledger.chain == logs.sales[-1].chain
        assert machine.ledger.visible(0) == 3  # in the log of the new group they come before all
        assert state_at_start(other.replica(f"order-{number}"), "order").rows.length == 3
    store = json.loads(other.store_file.read_text())
    assert (store["catalog"], store["order"], store["edition"]) == (3, 3, "bookstore")


def test_a_restore_says_what_it_does(tmp_path: Path) -> None:
    """Each step that takes long with millions of sales is shown before it begins."""
    path, shown = tmp_path / "backup", list[str]()
    write_store_backup(path, large_backup(2), shown.append)
    shown.clear()
    backup = read_store_backup(path, shown.append)
    restore(StoreFolder(tmp_path / "new"), backup, {}, shown.append)
    expected = [str(path), "order:", "catalog:", "order:"]  # both groups get the same table
    for role in ("order", "catalog"):
        expected += [f"{role}-{number}:" for number in range(3)]
    for subject, line in zip(expected, filter(None, shown), strict=True):
        assert subject in line


def test_a_backup_of_the_version_before(folder: StoreFolder, run, tmp_path: Path) -> None:
    """It has each state as one text, and begins the same groups."""
    logs = logs_with(3)
    write_store(folder, logs)
    run("backup", "--data", folder.root, tmp_path / "new")
    run("restore", "--data", tmp_path / "same", tmp_path / "new")
    document: dict[str, object] = {"format": "emporium-store-backup", "version": 2, "modes": {}}
    document |= {"edition": "bookstore", "made": "2026-01-01 00:00:00"}
    document |= {"replicas": {"catalog": 3, "order": 3}}
    for role in ("order", "catalog"):
        place = StoreFolder(tmp_path / "same").replica(f"{role}-0")
        backup = placed_backup(place, role)
        assert backup is not None
        body = {**asdict(backup), "state": json.dumps(old_snapshot(state_at_start(place, role)))}
        del body["head"]
        document[role] = {"version": 2, "checksum": digest_of_body(body), "body": body}
    (tmp_path / "old").write_text(json.dumps(document, indent=1))
    assert "3 sales" in run("restore", "--data", tmp_path / "other", tmp_path / "old")
    for name in ("catalog-1", "order-2"):
        role = name.partition("-")[0]
        both = [StoreFolder(tmp_path / each).replica(name) for each in ("same", "other")]
        one, other = (state_at_start(place, role) for place in both)
        assert whole(one) == whole(other)


def test_backup_from_a_majority(folder: StoreFolder, run, tmp_path: Path) -> None:
    """A backup needs the journals of a majority."""
    write_store(folder, logs_with(2))
    shutil.rmtree(folder.replica("catalog-0"))
    assert "2 sales" in run("backup", "--data", folder.root, tmp_path / "backup.json")
    shutil.rmtree(folder.replica("catalog-1"))
    output = run("backup", "--data", folder.root, tmp_path / "backup.json", code=1)
    assert re.search(r"majority.*catalog", output)


def test_a_damaged_row_costs_no_backup_while_a_majority_is_whole(
    folder: StoreFolder, run, tmp_path: Path
) -> None:
    """Nobody knows of the damage before the row is read."""
    write_store(folder, logs_with(3))
    for number in (0, 1):
        bring_to_disk(folder, f"catalog-{number}")
    damage_row(folder, "catalog-0", 2)
    file = tmp_path / "backup"
    output = run("backup", "--data", folder.root, file)
    assert re.search(r"catalog-0.*row 2", output)
    assert "3 sales" in output
    run("restore", "--data", tmp_path / "other", file)
    damage_row(folder, "catalog-1", 2)
    output = run("backup", "--data", folder.root, file, code=1)
    assert re.search(r"majority.*catalog", output)


def test_a_damaged_row_is_a_finding_and_prevents_no_restore(
    folder: StoreFolder, run, tmp_path: Path
) -> None:
    """Of a store that has sold more than what it is compared with."""
    logs = logs_with(3)
    write_store(StoreFolder(tmp_path / "older"), logs_with(2))
    run("backup", "--data", tmp_path / "older", tmp_path / "backup")
    logs.order = logs_with(2).order
    write_store(folder, logs)
    for number in range(3):
        bring_to_disk(folder, f"catalog-{number}")
        damage_row(folder, f"catalog-{number}", 2)
    output = run("verify", "--data", folder.root, code=1)
    assert re.search(r"WRONG.*ledger", output)
    assert "row 2" in output
    output = run("restore", "--data", folder.root, tmp_path / "backup", "--yes")


def test_backup_takes_the_newest_log(folder: StoreFolder, run, tmp_path: Path) -> None:
    """A backup takes the log with the newest epoch, however short it is (PROTOCOL 1.4)."""
    logs = logs_with(3)
    write_store(folder, logs)
    for number in (0, 1):
        shutil.rmtree(folder.replica(f"order-{number}"))
    newer = logs.order[:4]
    extend(newer, NOOP, "", epoch=2)
    write_journal(folder, "order-0", newer)
    write_journal(folder, "order-1", logs.order[:4])
    assert "2 orders" in run("backup", "--data", folder.root, tmp_path / "backup.json")


def test_a_restore_leaves_no_journal_of_a_removed_replica(
    folder: StoreFolder, run, tmp_path: Path
) -> None:
    """It would go on with the old group when the new one grows."""
    logs = logs_with(1)
    write_store(folder, logs)
    write_journal(folder, "order-3", logs.order)
    run("backup", "--data", folder.root, tmp_path / "backup")
    output = run("restore", "--data", folder.root, tmp_path / "backup")
    assert re.search(r"order-3.*set-aside-1", output)
    assert not (folder.replica("order-3") / JOURNAL).exists()


def test_restore_over_a_running_replica(folder: StoreFolder, run, tmp_path: Path) -> None:
    """A replica that holds its folder's lock prevents a restore."""
    write_store(folder, logs_with(1))
    file = tmp_path / "backup.json"
    run("backup", "--data", folder.root, file)
    lock = FolderLock(folder.replica("order-0"))
    lock.acquire(0.0)
    try:
        run("restore", "--data", folder.root, file, code=1)
    finally:
        lock.release()
    assert "set-aside-1" in run("restore", "--data", folder.root, file)


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("", "JSON"),
        ("{}", "emporium backup"),
        ('{"format": "emporium-store-backup", "version": 99}', "version 99"),
        ('{"format": "emporium-store-backup", "version": 2}', "edition, made, replicas"),
    ],
)
def test_bad_backup(folder: StoreFolder, run, tmp_path: Path, text: str, error: str) -> None:
    """A file that is no backup is refused, and nothing changes."""
    file = tmp_path / "backup.json"
    file.write_text(text)
    output = run("restore", "--data", folder.root, file, code=1)
    assert error in output
    assert not folder.root.exists()


def test_damaged_backup(folder: StoreFolder, run, tmp_path: Path) -> None:
    """A changed digit inside a part is found by its checksum."""
    write_store(folder, logs_with(2))
    file = tmp_path / "backup.json"
    run("backup", "--data", folder.root, file)
    lines = file.read_text().splitlines(keepends=True)
    for number in range(1, len(lines)):  # head, rows and last line of both parts
        digit = max(place for place, letter in enumerate(lines[number]) if letter.isdigit())
        changed = lines[number][:digit] + str(9 - int(lines[number][digit])) + "\n"
        file.write_text("".join([*lines[:number], changed, *lines[number + 1 :]]))
        run("restore", "--data", tmp_path / "other", file, code=1)
