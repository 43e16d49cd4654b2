"""`group force-new`: a new group after a majority has lost its disks."""

import re
import shutil
from functools import partial
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.cli.commands.maintenance.group import ACCEPT
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.messages import NOOP
from emporium.core.storage.data_folder import FolderLock
from emporium.core.storage.journal import Journal
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.store_journals import (
    VOTERS,
    Logs,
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


@pytest.fixture
def force(run, folder):
    """Runs `group force-new` on the store."""
    return partial(run, "group", "force-new", data=folder.root)


def lose(folder: StoreFolder, *names: str) -> None:
    """Delete the folders of these replicas."""
    for name in names:
        shutil.rmtree(folder.replica(name))


def store_that_lost(folder: StoreFolder, role: str, *, sales: int = 3) -> Logs:
    """A store that has only replica 1 of the role left."""
    logs = logs_with(sales)
    write_store(folder, logs)
    lose(folder, f"{role}-0", f"{role}-2")
    return logs


def test_without_the_confirmation_it_only_explains(folder: StoreFolder, force) -> None:
    """It names the journal, its last entry and the missing replicas, changes nothing, and exits
    with code 2."""
    store_that_lost(folder, "order")
    output = force("order", code=2)
    assert str(folder.replica("order-0")) in output
    assert str(folder.replica("order-2")) in output
    assert re.search(r"order-1\D+5\D+1\D+3 orders", output)
    assert f"group force-new order {ACCEPT}" in output
    assert not folder.replica("order-0").exists()
    assert not list(folder.root.rglob("set-aside-*"))
    assert not list(folder.root.rglob("restore"))


def test_a_majority_needs_no_force(folder: StoreFolder, force) -> None:
    """A group with a majority recovers by itself and is refused."""
    write_store(folder, logs_with(3))
    force("order", ACCEPT, code=1)
    lose(folder, "order-0")
    output = force("order", ACCEPT, code=1)
    assert "(order-1, order-2)" in output
    assert (folder.replica("order-1") / JOURNAL).exists()


def test_a_replica_that_came_back_empty_counts_as_lost(folder: StoreFolder, force) -> None:
    """A replica that was started after the loss has a new journal without entries."""
    store_that_lost(folder, "order")
    path = folder.replica("order-0")
    path.mkdir()
    journal = Journal(path)
    journal.open()
    journal.close()
    output = force("order", ACCEPT)
    assert re.search(r"order-0: .*order-2: ", output)


def test_the_ledger_stays_the_same(folder: StoreFolder, force) -> None:
    """All replicas get the same starting state with the ledger's chain, and the old journal is set
    aside."""
    logs = store_that_lost(folder, "catalog")
    force("catalog", ACCEPT)
    assert (folder.replica("catalog-1") / "set-aside-1" / JOURNAL).exists()
    for number in VOTERS:
        machine = state_at_start(folder.replica(f"catalog-{number}"), "catalog")
        assert isinstance(machine, CatalogState)
        assert (machine.ledger.length, machine.ledger.chain) == (3, logs.sales[-1].chain)
        assert not (folder.replica(f"catalog-{number}") / JOURNAL).exists()
    assert not (folder.replica("order-0") / "restore").exists()
    repeated = force("catalog", ACCEPT, code=1)
    assert "emporium up" in repeated


def test_the_newest_epoch_wins_over_the_longest_log(folder: StoreFolder, force) -> None:
    """Of two remaining journals the shorter one has the newer epoch and is chosen (PROTOCOL
    1.4)."""
    logs = logs_with(3)
    write_store(folder, logs)
    store = folder.store_file.read_text().replace('"order": 3', '"order": 5')
    folder.store_file.write_text(store)
    lose(folder, "order-0", "order-1", "order-2")
    newer = logs.order[:4]
    extend(newer, NOOP, "", epoch=2)
    write_journal(folder, "order-3", newer)
    write_journal(folder, "order-4", logs.order)
    output = force("order", code=2)
    assert re.search(r"order-3\D+5\D+2\D+2 orders", output)


def test_the_plan_names_the_source_of_missing_sales(folder: StoreFolder, force) -> None:
    """A catalog that lacks sales takes them from an order journal."""
    logs = logs_with(3)
    write_store(folder, logs)
    lose(folder, *(f"catalog-{number}" for number in VOTERS))
    write_journal(folder, "catalog-2", logs.catalog[:5])
    output = force("catalog", code=2)
    assert re.search(r"order-0\D+1 order", output)
    assert "ledger_mismatch" not in output


def test_a_damaged_journal_is_named_and_not_used(folder: StoreFolder, force) -> None:
    """A damaged journal counts as missing; without a usable one the command fails."""
    store_that_lost(folder, "order")
    (folder.replica("order-1") / JOURNAL).write_text("corrupt" * 999)
    output = force("order", ACCEPT, code=1)
    assert "order-1" in output


def test_journals_of_different_groups_are_refused(folder: StoreFolder, force) -> None:
    """Journals of different groups can't be compared, so none is chosen."""
    logs = store_that_lost(folder, "order")
    write_journal(folder, "order-0", logs.catalog)
    output = force("order", ACCEPT, code=1)
    assert logs.catalog[0].chain[:8] in output
    assert (folder.replica("order-1") / JOURNAL).exists()


def test_a_running_replica_prevents_it(folder: StoreFolder, force) -> None:
    """The command fails while a replica holds its folder's lock. It changes nothing, and can be
    run again."""
    store_that_lost(folder, "order")
    lock = FolderLock(folder.replica("order-1"))
    lock.acquire(0.0)
    try:
        output = force("order", ACCEPT, code=1)
    finally:
        lock.release()
    assert str(folder.replica("order-1")) in output
    force("order", ACCEPT)
    assert (folder.replica("order-1") / "set-aside-1" / JOURNAL).exists()


def test_a_role_without_a_group(folder: StoreFolder) -> None:
    """Only catalog and order have groups."""
    with pytest.raises(SystemExit) as caught:
        cli.main(["group", "force-new", "cache", "--data", str(folder.root)])
    assert caught.value.code == 2


def test_a_backup_and_a_new_group_are_audited(
    folder: StoreFolder, force, run, tmp_path: Path
) -> None:
    """The explanation alone is not."""
    write_store(folder, logs_with(3))
    folder.output.mkdir(exist_ok=True)
    assert cli.main(["backup", str(tmp_path / "backup"), "--data", str(folder.root)]) == 0
    lose(folder, "order-0", "order-2")
    force("order", code=2)
    force("order", ACCEPT)
    audit = run("logs", "--audit", data=folder.root)
    assert re.findall(r"message=(\w+)", audit.out) == ["backed_up", "forced_new"]
