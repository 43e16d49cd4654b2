"""The same command, or the same init container, serves a first start and every start after it."""

import contextlib
import shutil
from unittest import mock

import pytest

from emporium.admin.archive import restore_replica, starting, survey
from emporium.admin.archive.markers import IDLE_MARK_MS
from emporium.admin.backup import store_backup
from emporium.admin.backup.object_store import open_target
from emporium.cli.main import main
from emporium.core.storage.data_folder import DataFolder, set_aside
from emporium.core.storage.restore import placed_backup
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store
from tests.integration.recovery.test_cut_ledgers import replacement_in_a_full_hall
from tests.support.in_memory.archived_shop import HOUR, START, Shop, damage, restored, unclaim
from tests.support.in_memory.restarts import restarted
from tests.support.processes import s3_server

NEW, STOPPED = "new", "stopped"
FORMED = {"group": "formed"}


@pytest.fixture
def archive(tmp_path, monkeypatch):
    """An empty archive. No peer answers, and watching the archive takes no time."""
    monkeypatch.setattr(survey, "QUIET_S", 0)
    monkeypatch.setattr(restore_replica, "sleep", lambda _: None)
    monkeypatch.setattr(restore_replica, "read_status", lambda _: None)
    with open_target(str(tmp_path / "archive")) as objects:
        objects.put(survey.MOUNTED, b"")
        yield objects


def outcome(replica):
    """The number of ledger rows that a replica starts with."""
    placed = placed_backup(replica, "catalog")
    return placed.ledger_length if placed else NEW


def pod(url, data, *words):
    """The init container."""
    usual = [f"--data={data}", "--catalog=127.0.0.1:1", "--edition=shop", "--price-decimals=2"]
    return STOPPED if restore_replica.main([url, *usual, "--if-exists", *words]) else outcome(data)


def command(url, data, *words):
    """After a failure, `up` must not start either."""
    failed = main(["restore", url, f"--data={data}", "--if-exists", *words])
    with pytest.raises(LocalError) if failed else contextlib.nullcontext():
        read_store(StoreFolder(data))
    return STOPPED if failed else outcome(data / "replicas/catalog-0")


both = pytest.mark.parametrize("start", [pod, command])


def open_journal(data):
    """As a replica does before it has a group."""
    with contextlib.closing(DataFolder(data)) as folder:
        folder.open()


@both
def test_the_orders_come_back_after_each_loss(start, archive, tmp_path):
    """A store that was never used is not restored, so its items and edition can still change."""
    shop = Shop()
    assert start(archive.url, tmp_path / "1") == NEW
    assert shop.archiver(archive).sync()
    assert start(archive.url, tmp_path / "2") == NEW
    shop.sell_and_archive(archive, 2)
    assert start(archive.url, tmp_path / "3") == 3
    assert Shop("b", START + HOUR, restored(archive, tmp_path)).archiver(archive).sync()
    assert start(archive.url, tmp_path / "4") == 3
    Shop("c", START + 2 * HOUR, restored(archive, tmp_path)).sell_and_archive(archive)
    assert start(archive.url, tmp_path / "5") == 4


@both
def test_an_unmounted_directory_is_no_first_start(start, archive, tmp_path):
    """It is missing, or an empty mount point."""
    shutil.rmtree(archive.url)
    assert start(archive.url, tmp_path / "data") == STOPPED
    (tmp_path / "archive").mkdir()
    assert start(archive.url, tmp_path / "data") == STOPPED
    archive.put(survey.MOUNTED, b"")
    assert start(archive.url, tmp_path / "data") == NEW


@both
@pytest.mark.parametrize(
    ("pattern", "how"), [("*.gz", "empty"), ("*02.jsonl.gz", "flipped"), ("0*2[-.]*gz", "missing")]
)
def test_a_damaged_archive_is_no_first_start(start, archive, tmp_path, pattern, how):
    """Without its newest object and marker, it looks like that of an unused store."""
    shop, root = Shop(), tmp_path / "archive"
    assert shop.archiver(archive).sync()
    shop.sell_and_archive(archive)
    for path in list(root.rglob(pattern)):
        damage(archive, str(path.relative_to(root)), how)
    assert start(archive.url, tmp_path / "data") == STOPPED


@both
def test_unrelated_histories_need_a_choice(start, archive, tmp_path):
    """The archive has no claims. A chosen history must exist."""
    choice = f"--history={'a' * 16}-1"
    assert start(archive.url, tmp_path / "data", choice) == STOPPED
    Shop().sell_and_archive(archive, 2)
    (other := Shop("b", START + HOUR)).archiver(archive).sync()
    other.resume_sales()
    other.sell_and_archive(archive)
    unclaim(archive)
    assert start(archive.url, tmp_path / "data") == STOPPED
    assert start(archive.url, tmp_path / "data", choice) == 3


@both
@pytest.mark.parametrize("sales", [0, 1])
def test_an_idle_store_elsewhere_gets_no_twin(start, archive, tmp_path, monkeypatch, sales):
    """Both would sell the same stock."""
    shop = Shop()
    archiver = shop.sell_and_archive(archive, sales)
    shop.now += IDLE_MARK_MS
    assert archiver.sync()

    def idle(seconds):
        shop.now += int(1000 * seconds)
        assert archiver.sync()

    monkeypatch.setattr(survey, "QUIET_S", 60)
    monkeypatch.setattr(starting, "sleep", idle)
    assert start(archive.url, tmp_path / "data") == STOPPED


def test_the_command_leaves_a_store_and_another_restore_alone(archive, tmp_path):
    """It does not need the archive then, but fails if the store is out of date."""
    shop, folder = Shop(), StoreFolder(tmp_path / "data")
    folder.make()
    folder.restoring_file.write_text("{}")
    assert command(archive.url, folder.root) == STOPPED
    shutil.rmtree(folder.root)
    shop.sell_and_archive(archive)
    assert command(archive.url, folder.root) == 2
    assert command(archive.url, folder.root, "--yes") == 2
    shop.sell_and_archive(archive)
    assert command(str(tmp_path / "unmounted"), folder.root) == 2
    assert main(["restore", archive.url, f"--data={folder.root}", "--if-exists", "--yes"]) == 1
    assert outcome(folder.replica("catalog-0")) == 2


def test_the_command_resumes_an_interrupted_placement(archive, tmp_path):
    """An empty archive does not release the half-written directory."""
    Shop().sell_and_archive(archive)
    with mock.patch.object(store_backup, "retire", side_effect=OSError):
        assert command(archive.url, tmp_path / "data") == STOPPED
    with open_target(str(tmp_path / "empty")) as empty:
        empty.put(survey.MOUNTED, b"")
        assert command(empty.url, tmp_path / "data") == STOPPED
    assert command(archive.url, tmp_path / "data") == 2


def test_a_pod_does_not_wait_for_peers_that_are_terminating(archive, tmp_path, monkeypatch):
    """When all claims and pods are deleted, old pods may answer for another 15 seconds."""
    waited = []
    monkeypatch.setattr(restore_replica, "sleep", waited.append)
    monkeypatch.setattr(restore_replica, "read_status", lambda _: sum(waited) <= 15 and FORMED)
    Shop().sell_and_archive(archive)
    assert pod(archive.url, tmp_path / "data") == 2


def test_a_pod_does_not_start_behind_the_order_group(archive, tmp_path, monkeypatch):
    """It would expire holds that the newer rows have confirmed."""
    shop, statuses = Shop(), {"127.0.0.1:2": {"sales": 2, "ledger_rows": 3}}
    monkeypatch.setattr(restore_replica, "read_status", statuses.get)
    monkeypatch.setenv("RESTORE_ORDER", "127.0.0.1:2")
    for _ in range(2):
        assert pod(archive.url, tmp_path / "data") == STOPPED
        shop.sell_and_archive(archive)
    assert pod(archive.url, tmp_path / "data") == 3


@pytest.mark.parametrize("dropped", [0, 1])
def test_a_recount_does_not_pass_for_a_row_of_the_order_group(
    archive, tmp_path, monkeypatch, capsys, dropped
):
    """The restored ledger is as long as the order group's, but ends with another row."""
    sale, rows = replacement_in_a_full_hall()
    shop, end = Shop(restored=restarted(sale.state)), rows - 1 + dropped
    shop.state.ledger.resume(end, sale.state.ledger.chain_at(end))
    assert shop.archiver(archive).sync()
    status = {"ledger_rows": rows}
    monkeypatch.setattr(restore_replica, "read_status", {"127.0.0.1:2": status}.get)
    monkeypatch.setenv("RESTORE_ORDER", "127.0.0.1:2")
    assert pod(archive.url, tmp_path / "data") == STOPPED
    status["ledger_rows"] -= 1
    assert pod(archive.url, tmp_path / "data") == rows
    assert capsys.readouterr().out.count("Omitted") == dropped


@pytest.mark.parametrize("silent", [0, 1])
@pytest.mark.parametrize("target", ["archive", "unmounted"])
def test_a_pod_rejoins_until_its_peers_are_lost_too(archive, tmp_path, monkeypatch, silent, target):
    """Peers may answer late. Once it has seen them, it never begins a new store."""
    data, statuses = tmp_path / "data", iter([None] * silent)
    monkeypatch.setattr(restore_replica, "read_status", lambda _: next(statuses, FORMED))
    assert pod(str(tmp_path / target), data) != STOPPED
    assert DataFolder(data).had_journal
    open_journal(data)
    monkeypatch.setattr(restore_replica, "read_status", lambda _: None)
    assert pod(archive.url, data) == STOPPED
    Shop().sell_and_archive(archive)
    assert pod(archive.url, data) == 2
    assert not DataFolder(data).had_journal


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        (lambda _: None, 2),
        (set_aside, NEW),
        (lambda data: (data / "journal.sqlite").write_text("corrupt"), NEW),
        (lambda data: (data / "journal.sqlite").unlink(), NEW),
    ],
)
def test_a_pod_decides_again_only_if_it_never_had_a_group(archive, tmp_path, event, expected):
    """A damaged journal may have orders that the archive lacks."""
    data = tmp_path / "data"
    assert pod(archive.url, data) == NEW
    open_journal(data)
    event(data)
    Shop().sell_and_archive(archive)
    assert pod(archive.url, data) == expected


@pytest.mark.full
@pytest.mark.usefixtures("archive")
@pytest.mark.parametrize("kind", [s3_server.DEFAULT, "minio"])
def test_only_an_empty_listing_of_a_bucket_is_a_first_start(tmp_path, monkeypatch, kind):
    """A missing bucket, wrong keys and an outage are not."""
    if not s3_server.available(kind):
        pytest.skip("requires micromamba")
    with s3_server.s3_server(tmp_path / "s3", kind=kind) as server:
        for name, value in server.environment.items():
            monkeypatch.setenv(name, value)
        url, data = f"s3://{server.bucket}/shop", tmp_path / "data"
        assert pod(url, data) == NEW
        assert pod("s3://missing/shop", data) == STOPPED
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "wrong")
        assert pod(url, data) == STOPPED
        server.stop()
        assert pod(url, data) == STOPPED
