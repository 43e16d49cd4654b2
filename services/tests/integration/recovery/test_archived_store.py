"""`up --archive` and `restore` with real processes."""

import contextlib
import io
import json
import re
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta
from unittest import mock

import pytest
import requests
from msgspec.structs import replace

from emporium.admin.archive import program, survey
from emporium.admin.archive import restore_replica as restore_replica_module
from emporium.admin.archive.bases import Retention
from emporium.admin.backup import store_backup
from emporium.admin.backup.object_store import StorageError, open_target
from emporium.cli.main import build_parser, main
from emporium.cli.shared.console import Console
from emporium.client.addresses import direct_request
from emporium.core.contracts.messages.archive import ROWS_PATH
from emporium.core.ops.telemetry.scrape import read_metrics
from emporium.core.storage.data_folder import DataFolder
from emporium.core.storage.restore import placed_backup
from emporium.lab.cluster.local import LocalCluster, temporary_plan
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store
from emporium.local.launcher import Launcher
from emporium.local.readiness import get_json, status_of
from tests.support.archives import new_archive
from tests.support.in_memory.archived_shop import HOUR, START, Shop, restored
from tests.support.in_memory.wired_shop import cancel, confirm
from tests.support.level_3 import call, expect_everything_kept, sender, use_everything
from tests.support.processes import s3_server
from tests.support.processes.up_process import SERVICES, Up, config_text
from tests.support.waiting import eventually


@contextlib.contextmanager
def running(data, *words, catalog=1, path=None):
    """A shop under `emporium up`. `path` has modules for its processes."""
    config = data.with_name("config")
    config.write_text(config_text({"frontend": 1, "catalog": catalog, "order": 1}))
    words = ("--data", data, "--config", config, "--edition", "shop", *words)
    up = Up(*map(str, words), through=("env", f"PYTHONPATH={path}:{SERVICES}") if path else ())
    try:
        up.ready()
        yield LocalCluster.running(StoreFolder(data))
    finally:
        up.close([])


def lag(run, *where):
    """The row of `status` that has the archive's fields."""
    rows = json.loads(run("status", "--json", *where, code=None))
    return next((row for row in rows if row["leading"] and "archive_lag_rows" in row), {})


def restore_replica(source, data, *words, peers="127.0.0.1:1"):
    """The exit code of the init container."""
    usual = ["--data", str(data), "--catalog", peers, "--edition=shop", "--price-decimals=2"]
    return restore_replica_module.main([str(source), *usual, *words])


@pytest.mark.full
def test_a_store_is_ready_only_once_its_frontends_know_of_the_claim(tmp_path):
    """Until then, they reject confirmations. Here the replicas report every two seconds."""
    (tmp_path / "sitecustomize.py").write_text(
        "from emporium.core.node import replica\nreplica.PERIOD_MS = 2_000.0\n"
    )
    archive = new_archive(tmp_path / "archive")
    with running(tmp_path / "data", "--archive", archive, path=tmp_path) as store:
        assert call(sender(store), "GET /v1/cluster")["health"]["selling"]


@pytest.mark.full
def test_until_undoes_an_import_that_wrecked_the_prices(tmp_path, run):
    """The restored store goes on archiving, and is the one that survives the next loss."""
    data, archive, items = (tmp_path / name for name in ("data", "archive", "items.csv"))
    items.write_text("sku,price,stock\nticket,0.01,6\nposter,0.01,8\n")
    with running(data, "--archive", new_archive(archive), "--currency", "CHF") as store:
        send = sender(store)
        use_everything(send)
        cursor = call(send, "GET /v1/events")["next"]
        run("import", items, "--data", data)
        wrecked = call(send, f"GET /v1/events?after={cursor}")["events"][0]
        assert wrecked["item"]["price"] == 1
        run("buy", "poster", "--data", data)
        url = store.launcher.plan.of("catalog")[0].url + ROWS_PATH
        for rank in ("manage", "sell", "read"):
            headers = {"Authorization": f"Bearer {(data / f'{rank}-token').read_text().strip()}"}
            assert direct_request("GET", url, headers=headers, timeout=30).status_code == 401
        run("restore", archive, "--data", data, code=1)
    until = (datetime.fromisoformat(wrecked["at"]) - timedelta(milliseconds=1)).isoformat()
    run("restore", archive, "--until", until, "--data", data, code=2)
    run("restore", archive, "--until", until, "--data", data, "--yes")
    with running(data) as store:
        expect_everything_kept(sender(store))
        run("buy", "poster:3@0.05", "--data", data)
        run("verify", "--all", "--data", data)
        items = run("export", tmp_path / "before", "--data", data)
    shutil.rmtree(data)
    run("verify", "--archive", archive)
    run("restore", archive, "--data", data)
    restored_settings = json.loads((data / "settings.json").read_text())
    assert restored_settings["CURRENCY"] == "CHF" and "ARCHIVE" not in restored_settings
    with running(data, "--archive", ""):
        assert run("export", tmp_path / "before", "--data", data) == items


@pytest.mark.full
def test_sales_go_on_without_the_bucket_and_the_leader(tmp_path, run, monkeypatch):
    """The lag shows meanwhile. Then each catalog replica restores for itself, as its pod would."""
    if not s3_server.available():
        pytest.skip("requires micromamba")
    data = tmp_path / "data"
    with s3_server.s3_server(tmp_path / "s3") as server:
        for name, value in server.environment.items():
            monkeypatch.setenv(name, value)
        target = f"s3://{server.bucket}"
        with running(data, "--archive", target, catalog=3) as store:
            plan = store.launcher.plan
            server.stop()
            run("kill", "catalog-0", "--data", data)
            use_everything(sender(store))
            remote = ("--url", plan.of("frontend")[0].url, "--token-file", data / "read-token")
            for where in (("--data", data), remote):
                eventually(
                    lambda w=where: "Error" in lag(run, *w).get("archive_problem", ""), "why"
                )
                assert lag(run, *where)["archive_problem"] in run("status", *where, code=None)
            leader = plan.of("catalog")[lag(run, "--data", data)["id"]].health_address
            eventually(lambda: read_metrics(leader)["emporium_archive_lag_seconds"] > 5, "lag")
            assert restore_replica(target, tmp_path / "new-volume", peers=leader) == 0
            assert placed_backup(tmp_path / "new-volume", "catalog") is None
            server.start()
            eventually(lambda: lag(run, "--data", data).get("archive_lag_seconds") == 0, "no lag")
        shutil.rmtree(data / "replicas")
        for number in range(3):
            assert restore_replica(target, data / f"replicas/catalog-{number}") == 0
    with running(data, "--archive", "", catalog=3) as store:
        expect_everything_kept(sender(store))
        run("verify", "--all", "--data", data)
    assert restore_replica(tmp_path / "no-archive", data / "replicas/catalog-0") == 0


@pytest.mark.full
def test_an_archive_that_lags_rolls_back_no_surviving_volume(tmp_path, run, monkeypatch):
    """One catalog volume is lost while its peers are down, then the order group, then the whole
    catalog."""
    data, archive = tmp_path / "data", tmp_path / "archive"
    monkeypatch.setattr(survey, "QUIET_S", 0)

    def lose(pattern):
        for volume in list(data.glob(f"replicas/{pattern}")):
            shutil.rmtree(volume)
        for number in range(3):
            assert restore_replica(archive, data / f"replicas/catalog-{number}", "--if-exists") == 0

    def sell():
        with running(data, "--archive", "", catalog=3) as store:
            return call(sender(store), "POST /v1/orders", 201, cart)["number"]

    cart = {"item": "a", "quantity": 1}
    new_archive(archive)
    run("restore", archive, "--if-exists", "--data", data)
    with running(data, "--archive", new_archive(archive), catalog=3):
        run("add-item", "a", "--price", 1, "--stock", 9, "--data", data)
    assert sell() == 1
    lose("catalog-0")
    assert sell() == 2
    lose("order-*")
    assert sell() == 3
    lose("catalog-*")
    plan = temporary_plan({"frontend": 1, "catalog": 3, "order": 1}, edition="shop")
    launcher = Launcher(StoreFolder(data), plan)
    launcher.prepare()
    try:
        for each in (*plan.of("catalog"), *plan.of("order")):
            launcher.start(each.name)
        eventually(lambda: (status_of(each) or {}).get("ledger_mismatch"), "sales are refused")
    finally:
        launcher.stop(grace_s=0)
    run("group", "force-new", "catalog", "--i-accept-losing-acknowledged-purchases", "--data", data)
    assert sell() == 4
    run("verify", "--all", "--data", data)


def test_a_pod_never_starts_from_the_wrong_state(tmp_path, monkeypatch):
    """Not from nothing, another currency, or the end of an archive that still grows."""
    archive, data, shop = tmp_path / "archive", tmp_path / "data", Shop()
    assert restore_replica(archive, data) == 1
    with open_target(str(archive)) as objects:
        shop.sell_and_archive(objects, 2)
        assert restore_replica(archive, data, "--price-decimals=0") == 1
        read = restore_replica_module.read_archive
        monkeypatch.setattr(
            restore_replica_module,
            "read_archive",
            lambda *words, **named: (read(*words, **named), shop.sell_and_archive(objects))[0],
        )
        assert restore_replica(archive, data) == 1
        assert placed_backup(data, "catalog") is None
        assert restore_replica(archive, data, "--until=2027-01-15T08:00:01Z") == 0
    assert placed_backup(data, "catalog").ledger_length == 2


@pytest.mark.parametrize(
    "words",
    [
        "up --archive s3://",
        "up --archive s3:/bucket",
        "up --archive s3://bucket/../x",
        "up --archive gs://bucket",
        "up --archive data/archive",
        "up --archive-retention-days 0",
        "restore s3://A_B",
        "restore . --until 2030-05-04T10:00:00",
        "restore --until 2030-05-04T10:00:00Z shop.backup",
        "restore .",
    ],
)
def test_a_bad_value_is_named_and_nothing_is_created(tmp_path, monkeypatch, capsys, words):
    """None of them reaches a network."""
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit, match=r"[12]"):
        raise SystemExit(main([*words.split(), "--data", "data"]))
    assert words.split()[-1].strip(".") in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_leftover_restore_values_undo_nothing(tmp_path, run):
    """Neither what an operator has placed, nor the sales since they were first used."""
    archive, data, until = tmp_path / "archive", tmp_path / "pod", "--until=2027-01-15T08:00:01Z"
    with open_target(str(archive)) as objects:
        Shop().sell_and_archive(objects, 3)
        run("restore", archive, "--data", tmp_path / "placed")
        assert (
            restore_replica(archive, placed := tmp_path / "placed/replicas/catalog-0", until) == 0
        )
        assert placed_backup(placed, "catalog").ledger_length == 4
        for _ in range(2):  # the pod restarts before its group forms
            assert restore_replica(archive, data, until) == 0
            with contextlib.closing(DataFolder(data)) as folder:
                assert folder.open().journal.table.last == 2
        assert len(list(data.rglob("*.sqlite"))) == 1
        state = restored(objects, tmp_path, until=START + 1000)
        Shop("b", START + HOUR, state).sell_and_archive(objects, 5)
    shutil.rmtree(data)
    assert restore_replica(archive, data, until) == 1
    assert restore_replica(archive, data, f"--history={'b' * 16}-1") == 0
    assert placed_backup(data, "catalog").ledger_length == 7


@pytest.mark.full
def test_down_archives_every_acknowledged_order(tmp_path, run):
    """The frontends go on selling while they drain."""
    data, archive, numbers = tmp_path / "data", tmp_path / "archive", []

    def buy(send):
        with contextlib.suppress(requests.ConnectionError):
            for attempt in range(100_000):
                response = send(
                    "POST", "/v1/orders", f"key-{attempt:020}", {"item": "a", "quantity": 1}
                )
                numbers.append(response.json().get("number", 0))

    with ThreadPoolExecutor(1) as pool, running(data, "--archive", new_archive(archive)) as store:
        run("add-item", "a", "--price", 1, "--stock", 100_000, "--data", data)
        buyer = pool.submit(buy, sender(store))
        eventually(lambda: any(numbers), "a sale")
        run("down", "--data", data)
    buyer.result()
    with open_target(str(archive)) as objects:
        assert restored(objects, tmp_path).ledger.orders >= max(numbers)


@pytest.mark.full
def test_a_restored_catalog_is_ready_once_the_order_group_has_its_ledger(tmp_path):
    """Nothing sells before that, so `helm install --wait` must not return."""
    plan = temporary_plan({"frontend": 1, "catalog": 1, "order": 1}, edition="shop")
    launcher, catalog = Launcher(StoreFolder(tmp_path / "data"), plan), plan.of("catalog")[0]
    launcher.prepare()
    with open_target(str(tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects, 3)
        assert restore_replica(objects.url, launcher.folder.replica("catalog-0")) == 0
    try:
        launcher.start("catalog-0")
        eventually(lambda: (status_of(catalog) or {}).get("serving"), "the group forms")
        assert get_json(catalog.host, catalog.health_port, "/readyz")[0] == 503
        launcher.start("order-0")
        eventually(
            lambda: get_json(catalog.host, catalog.health_port, "/readyz")[0] == 200, "ready"
        )
        assert status_of(plan.of("order")[0])["sales"] == 3
    finally:
        launcher.stop(grace_s=0)


def test_a_leftover_source_does_not_replace_the_store_s_own_archive(tmp_path, monkeypatch):
    """A replacement cluster restores from one bucket, and archives to another."""
    monkeypatch.setattr(survey, "QUIET_S", 0)
    with open_target(str(tmp_path / "old")) as old, open_target(str(tmp_path / "new")) as new:
        Shop().sell_and_archive(old)
        new_archive(tmp_path / "new")
        assert restore_replica(old.url, tmp_path / "first", "--archive", new.url) == 0
        Shop("b", START + HOUR, restored(old, tmp_path)).sell_and_archive(new)
        assert restore_replica(old.url, tmp_path / "second", "--archive", new.url) == 1
        assert restore_replica(new.url, tmp_path / "second", "--archive", new.url) == 0


@pytest.mark.parametrize("words", [(), ("--price-decimals=0",)])
def test_peers_that_answer_late_still_prevent_a_restore(tmp_path, monkeypatch, words):
    """Their NetworkPolicies admit a new pod only after a moment."""
    statuses = iter([None, {"group": "formed"}])
    monkeypatch.setattr(restore_replica_module, "read_status", lambda _: next(statuses))
    with open_target(str(tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects)
        assert restore_replica(objects.url, tmp_path / "data", *words) == 0
    assert placed_backup(tmp_path / "data", "catalog") is None


def test_a_pod_rejects_the_wrong_archive_by_its_headers(tmp_path, capsys):
    """A download would fail for the missing objects instead."""
    with open_target(str(tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects).history.ledger.delete()
    assert restore_replica(objects.url, tmp_path / "data", "--edition=bookstore") == 1
    assert "edition=shop" in capsys.readouterr().err


def test_a_pod_restores_a_store_that_has_given_up_a_drill(tmp_path):
    """The drill began with the same rows."""
    with open_target(str(tmp_path / "archive")) as objects:
        (shop := Shop()).sell_and_archive(objects)
        Shop("b", START + HOUR, restored(objects, tmp_path)).sell_and_archive(objects)
        shop.archiver(objects).sync()
        shop.resume_sales()
        assert shop.archiver(objects).sync()
    assert restore_replica(objects.url, tmp_path / "data") == 0
    assert placed_backup(tmp_path / "data", "catalog").ledger_length == 2


def test_a_finished_restore_outlasts_a_closed_output(tmp_path):
    """As with `emporium restore ... | head -1`."""
    folder = StoreFolder(tmp_path / "data")

    class Pipe(io.StringIO):
        def flush(self):
            if folder.store_file.exists():
                raise BrokenPipeError

    with open_target(str(tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects)
    given = build_parser("restore").parse_args(["restore", objects.url, f"--data={folder.root}"])
    with pytest.raises(BrokenPipeError):
        given.run(given, Console(Pipe()))
    assert placed_backup(folder.replica("catalog-0"), "catalog").ledger_length == 2


@pytest.mark.full
def test_status_and_down_do_not_import_the_archive():
    """The import would slow them down."""
    program = (
        "import sys; from emporium.cli.commands.store import down, status; print(*sys.modules)"
    )
    modules = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert restore_replica_module.__package__ not in modules


@pytest.mark.parametrize("error", [KeyboardInterrupt(), StorageError("bucket", "ReadTimeout")])
def test_an_interrupted_restore_does_not_start_empty(tmp_path, monkeypatch, run, error):
    """Neither while it runs, nor after a later attempt with a wrong source."""
    folder = StoreFolder(tmp_path / "data")

    def expect_no_start():
        with pytest.raises(LocalError, match="restore"):
            read_store(folder)

    def interrupted(*_):
        expect_no_start()
        raise error

    with open_target(str(tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects)
    with monkeypatch.context() as patch:
        patch.setattr(store_backup, "restore", interrupted)
        run("restore", objects.url, "--data", folder.root, code=None)
    run("restore", tmp_path / "no.backup", "--data", folder.root, code=1)
    expect_no_start()
    run("restore", objects.url, "--data", folder.root)
    assert read_store(folder)


def archived_once(source, target, ready=lambda: None):
    """Start and stop an archiver, and return its last words."""
    said = []
    with (
        mock.patch.object(program, "WAIT_S", 60),
        program.archiving(source, str(target), Retention(7, 24), print, said.append, ready=ready),
    ):
        pass
    return said[0]


def test_a_stopping_archiver_repairs_the_archive(tmp_path):
    """Its user may delete the data directory next."""
    shop = Shop()
    with open_target(str(tmp_path / "archive")) as objects:
        shop.sell_and_archive(objects, 3).history.ledger.delete()
        archived_once(shop.read, objects.url)
        assert restored(objects, tmp_path).ledger.orders == 3


def test_a_missing_volume_is_not_replaced_by_the_disk_below(tmp_path):
    """The mount point is an empty directory."""
    shop, mount = Shop(), new_archive(tmp_path / "mount")
    assert "Warning" not in archived_once(shop.read, mount)
    volume = mount.rename(tmp_path / "volume")
    mount.mkdir()
    assert "Warning" in archived_once(shop.read, mount)
    assert shop.reports[-1].problem and not list(mount.iterdir())
    volume.replace(mount)
    assert "Warning" not in archived_once(shop.read, mount)


@pytest.mark.parametrize("silent_ms", [0, program.OUTAGE_MS])
def test_a_failing_archiver_is_ready_only_if_no_other_works(tmp_path, silent_ms):
    """So a rollout keeps the working archivers, but does not wait for an outage to end."""
    shop, state = Shop(), tmp_path / "state"
    (file := tmp_path / "file").touch()
    archived_once(lambda query: replace(shop.read(query), silent_ms=silent_ms), file, state.touch)
    assert state.exists() == bool(silent_ms)


@pytest.mark.full
@pytest.mark.parametrize("fault", ["lost target", "killed up"])
def test_down_says_what_the_archive_lacks(tmp_path, run, fault):
    """The first check has finished before."""
    data, archive = tmp_path / "data", tmp_path / "archive"
    with running(data, "--archive", new_archive(archive)) as store:
        run("add-item", "a", "--price", 1, "--stock", 9, "--data", data)
        eventually(lambda: lag(run, "--data", data).get("archive_verified_at"), "a check")
        eventually(lambda: lag(run, "--data", data).get("archive_lag_rows") == 0, "no lag")
        if fault == "lost target":
            archive.rename(tmp_path / "volume")
        else:
            processes.signal_leader(store.launcher.supervisor(), signal.SIGKILL)
        for _ in range(3):
            run("buy", "a", "--data", data)
        eventually(lambda: lag(run, "--data", data).get("archive_problem"), "a problem")
        run("status", "--data", data, code=1)
        assert "3 ledger rows" in run("down", "--data", data, code=1)


@pytest.mark.full
def test_down_fails_if_the_archive_vanished_after_the_last_change(tmp_path, run):
    """`down && rm -rf data` would delete the only copy."""
    data, archive = tmp_path / "data", tmp_path / "archive"
    with running(data, "--archive", new_archive(archive)):
        run("add-item", "a", "--price", 1, "--stock", 9, "--data", data)
        eventually(lambda: any(archive.glob("*/ledger/0*.gz")), "an upload")
        eventually(lambda: lag(run, "--data", data).get("archive_lag_rows") == 0, "no lag")
        archive.rename(tmp_path / "volume")
        assert str(archive) in run("down", "--data", data, code=1)


def test_until_names_the_orders_whose_payment_it_undoes(tmp_path, run):
    """Their holds would expire, and their seats would be sold again."""
    shop, data = Shop(), tmp_path / "data"
    shop.sell(4, hold_seconds=60)
    for request in (confirm(1), cancel(2), confirm(3), confirm(4)):
        shop.index += 1
        shop.state.ordering.settle(shop.index, shop.now, request)
    with open_target(str(tmp_path / "archive")) as objects:
        shop.sell_and_archive(objects)
    printed = run("restore", objects.url, "--until=2027-01-15T08:00:03Z", "--data", data)
    assert re.search(r"confirmed.*: 1, 3\.", printed) and re.search(r"cancelled.*: 2\.", printed)
    run("verify", "--data", data)


def test_an_emptied_history_is_not_overlooked(tmp_path, run):
    """Its directories remain."""
    with open_target(str(archive := tmp_path / "archive")) as objects:
        Shop().sell_and_archive(objects)
        Shop("b", START + HOUR, restored(objects, tmp_path)).sell_and_archive(objects)
    for path in archive.glob("b*/**/*.gz"):
        path.unlink()
    assert "b" * 16 in run("verify", "--archive", new_archive(archive), code=1)
    assert "b" * 16 in run("restore", archive, "--data", tmp_path / "data", code=1)
