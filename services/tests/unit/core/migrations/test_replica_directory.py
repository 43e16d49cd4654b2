"""A replica opens the directory that an earlier release wrote."""

import contextlib
import json
import sqlite3
import subprocess
import sys

import pytest
from msgspec.structs import replace

from emporium.admin.inspect.replay import read_log, replay
from emporium.core.leases.manager import LeaseManager
from emporium.core.migrations import states, translation
from emporium.core.ops.errors import DataFolderInUse, DiskFull, JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.replication.core import Core
from emporium.core.replication.settings import CoreSettings
from emporium.core.storage import restore
from emporium.core.storage.data_folder import AMNESIAC, INTACT, locked
from emporium.core.storage.journal import Journal, connect
from emporium.core.storage.journal_rows import checksum
from emporium.core.storage.row_table import RowsOfFile
from emporium.roles.catalog.idempotency.refusals import Refusals
from emporium.roles.catalog.state_machine import CatalogState
from tests.support.in_memory.restarts import row_texts
from tests.support.old_data import contents, start, unpack
from tests.support.processes.up_process import SERVICES


@pytest.fixture
def directory(tmp_path):
    """A catalog replica of c35b047 with a snapshot and a log tail."""
    unpack("c35b047-uneven", tmp_path)
    return tmp_path / "store/replicas/catalog-0"


def sql(directory, statement, *values):
    """Run a statement on the journal."""
    with contextlib.closing(connect(directory / JOURNAL)) as connection:
        return connection.execute(statement, values).fetchall()


def replicas(fixture, root):
    """Each replica's directory, its state after a start, and the release's own replay."""
    for name, expected in unpack(fixture, root)["replicas"].items():
        role, path = name.split("-")[0], root / "store/replicas" / name
        assert start(path, role).outcome == INTACT
        state = replay(role, read_log(name, path))
        assert (state.index, state.chain) == (expected["index"], expected["chain"])
        assert state.sales.length or role == "order"
        yield path, state, expected


@pytest.mark.parametrize(
    ("fixture", "formats"),
    [
        ("b93e8d8-plain", {7}),
        ("b93e8d8-uneven", {7}),
        ("92a41824-migrated", {8}),
        ("92a41824-shop", {10}),
        ("92a41824-finalized", {10}),
        ("5968580d-hall", {11}),
        ("5ca4d97d-deducted", {12}),
        ("a25a3e3a-rooms", {13}),
        ("583c7883-proofs", {13}),
        ("7f5e88bf-references", {14}),
        ("dc1c415c-histories", {14}),
    ],
)
def test_golden_logs_give_the_released_digests(fixture, formats, tmp_path):
    """The journals also keep their format."""
    found = set()
    for path, state, expected in replicas(fixture, tmp_path):
        assert state.digest == expected["digest"]
        found.update(*sql(path, "SELECT version FROM format"))
    assert found == formats


def test_the_golden_log_has_every_catalog_command_of_a_shop(tmp_path):
    """Batches depend on timing, so a regenerated fixture could lack them."""
    unpack("92a41824-shop", tmp_path)
    entries = read_log("catalog-0", tmp_path / "store/replicas/catalog-0").contents.entries
    commands = {json.loads(each.command)[0] for each in entries if each.kind == "command"}
    assert commands >= {"Take", "OrderCommand", "OrderBatch", "ItemCommand", "ExpireHolds"}


@pytest.mark.parametrize(
    ("fixture", "names"),
    [
        ("5ca4d97d-deducted", ("KeyedConfirmation", "if_revision", "deduct_earlier_sales")),
        ("a25a3e3a-rooms", ("ShiftClock", "capacity", "keep_deadline", "require_on_sale")),
        ("7f5e88bf-references", ("reference", "cs_new")),
    ],
)
def test_the_golden_log_has_the_commands_of_its_level(fixture, names, tmp_path):
    """The store chooses which commands to commit, so a regenerated fixture could lack some."""
    unpack(fixture, tmp_path)
    entries = read_log("catalog-0", tmp_path / "store/replicas/catalog-0").contents.entries
    for name in names:
        assert any(name in each.command for each in entries), name


@pytest.mark.parametrize("fixture", ["plain", "uneven", "restored"])
def test_a_migrated_journal_replays_to_the_released_state(fixture, tmp_path):
    """It keeps its identity and is fenced from b93e8d8."""
    for path, state, expected in replicas(f"c35b047-{fixture}", tmp_path):
        released = states.convert(path.name.split("-")[0], expected["state"])
        assert json.loads(state.machine.head()) == released.head | {"level": 2}
        assert row_texts(state.machine) == list(released.rows(new_group=False))
        assert sql(path, "SELECT version FROM format") == [(8,)]
        # Incarnation, vote, log range and group id
        before, after = (sql(each, "SELECT * FROM state")[0] for each in (path / "format-1", path))
        assert before[:9] == after[:9]


@pytest.mark.full
@pytest.mark.parametrize("kind", ["store", "placed"])
def test_a_kill_after_any_file_change_loses_nothing(kind, tmp_path):
    """The next start gives the same result as an uninterrupted one."""

    def result(path):
        opened = start(path, sole_voter=True)
        kept = opened.durable if kind == "store" else restore.placed_backup(path, "catalog")
        return kept, RowsOfFile(path / JOURNAL).after(0, 1000), (path / "migrating").exists()

    unpack("c35b047-uneven", tmp_path)
    source, copies = tmp_path / kind / "replicas/catalog-0", tmp_path / "killed"
    program = [sys.executable, "-m", "tests.support.old_data", source, copies]
    subprocess.run(program, cwd=SERVICES, check=True)
    expected = result(source)
    assert expected[1]
    assert len(list(copies.iterdir())) > 10
    for copy in copies.iterdir():
        assert result(copy) == expected, copy.name


@pytest.mark.parametrize("writer", [restore, translation])
def test_a_full_disk_leaves_the_original(writer, directory, monkeypatch):
    """The migration succeeds once there is space."""

    def small(path):
        connection = connect(path)
        connection.execute("PRAGMA max_page_count = 1")
        return connection

    before = contents(directory)
    with monkeypatch.context() as patch:
        patch.setattr(writer, "connect", small)
        with pytest.raises(DiskFull):
            start(directory)
    assert contents(directory) == before
    assert start(directory).outcome == INTACT


def test_a_result_that_fails_verification_is_discarded(directory, monkeypatch):
    """The original is not quarantined."""
    before = contents(directory)
    with pytest.raises(JournalError, match="role order"):
        start(directory, "order")
    monkeypatch.setattr(states.State, "rows", lambda *_, **__: iter(()))
    with pytest.raises(JournalError, match="verification"):
        start(directory)
    assert contents(directory) == before


def test_a_journal_in_use_is_not_migrated(directory):
    """An old replica or an open reader postpones the migration."""
    with locked(directory), pytest.raises(DataFolderInUse):
        start(directory)
    with contextlib.closing(sqlite3.connect(directory / JOURNAL)) as reader:
        reader.execute("SELECT * FROM format").fetchall()
        with pytest.raises(JournalError, match="open"):
            start(directory)
    assert sql(directory, "SELECT version FROM format") == [(1,)]
    progress = []
    assert start(directory, progress=progress.append).outcome == INTACT
    assert progress


@pytest.mark.parametrize(
    "damage",
    [
        lambda path: (path / f"{JOURNAL}-wal").unlink(),
        lambda path: [each.unlink() for each in path.glob(f"{JOURNAL}*")],
        lambda path: (path / "poisoned").touch(),
        lambda path: sql(path, "UPDATE state SET candidate = 2"),
        lambda path: sql(path, "UPDATE entries SET command = command || ' '"),
        lambda path: sql(
            path, 'DELETE FROM entries WHERE "index" = (SELECT last_index FROM state)'
        ),
        lambda path: sql(path, "UPDATE documents SET text = text || ' '"),
        lambda path: sql(path, "DELETE FROM documents WHERE name = 'snapshot'"),
    ],
)
def test_a_corrupt_original_never_votes(damage, directory):
    """It is quarantined unchanged, except on a sole voter."""
    damage(directory)
    before = contents(directory)
    report = read_log("catalog-0", directory).report
    assert not report.whole
    assert not report.inaccessible
    with pytest.raises(JournalError):
        start(directory, sole_voter=True)
    assert start(directory).outcome == AMNESIAC
    assert contents(directory / "set-aside-1") == before


@pytest.mark.parametrize("version", [2, 6, 99])
def test_another_format_is_named_and_left_unchanged(version, directory):
    """It does not count as lost either."""
    sql(directory, "UPDATE format SET version=?, checksum=?", version, checksum("format", version))
    before = contents(directory)
    with pytest.raises(JournalError, match=f"format {version};"):
        start(directory)
    report = read_log("catalog-0", directory).report
    assert report.inaccessible
    assert f"format {version};" in report.problems[0]
    assert contents(directory) == before


def test_a_snapshot_installs_over_pages_with_the_same_names(directory):
    """Migrated replicas number their pages differently, so one name can mean two contents."""
    start(directory)
    settings = CoreSettings("catalog", 0, (0, 1, 2), edition="bookstore")
    names = set()
    for key in ("own", "of a peer"):
        with contextlib.closing(Journal(directory)) as journal:
            durable, peer = journal.open(), CatalogState(journal.table)
            peer.resume(durable.snapshot.head)
            peer.refusals = Refusals()
            peer.refusals.add(key, peer.stamp, ("take", "1", 1, "buy"), "out_of_stock")
            core = Core(settings, CatalogState(journal.table), durable, 0, LeaseManager)
            index = durable.snapshot.index + 100
            core.applier.install(replace(durable.snapshot, index=index, head=peer.head()))
            journal.write(core.outbox.persist())
        restarted = start(directory).durable.snapshot
        assert restarted.head == peer.head()
        names.add(restarted.sections)
    assert len(names) == 1


def test_a_corrupt_placed_backup_is_kept(tmp_path):
    """The replica stops instead of starting with the initial stock."""
    unpack("c35b047-plain", tmp_path)
    placed = tmp_path / "placed/replicas/catalog-0/restore"
    placed.write_text(text := placed.read_text().replace("fixture-key", "another-key"))
    with pytest.raises(JournalError, match="checksum"):
        start(placed.parent)
    assert placed.read_text() == text
