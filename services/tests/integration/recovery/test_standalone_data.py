"""The offline commands on the data directories of replicas that were started by hand."""

import json
import re
import shutil
from pathlib import Path

import pytest

from emporium.admin.inspect import orders_files, verify
from emporium.cli.commands.maintenance.group import ACCEPT
from emporium.cli.main import main
from emporium.core.ops.files import JOURNAL
from emporium.core.storage.data_folder import locked
from emporium.local.folder import StoreFolder
from tests.support.store_journals import logs_with, state_at_start, write_store


@pytest.fixture(autouse=True)
def data(tmp_path, monkeypatch):
    """./data with six journals, one of them in a directory that isn't named after its replica."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    write_store(StoreFolder(tmp_path / "made"), logs_with(3))
    Path("made/replicas/order-2").rename("made/replicas/third")
    return Path("made/replicas").rename("data")


@pytest.mark.parametrize("words", [[], ["--data", "data"]])
def test_replicas_are_identified_by_their_journals(words):
    """Neither a store.json nor a service.json is needed."""
    assert main(["verify", "--all", *words]) == 0
    assert main(["export", "out", *words]) == 0
    assert len(list(Path("out").glob("*/*.csv"))) == 6
    assert Path("out/order2/orders.csv").read_text().count("\n") == 4


@pytest.mark.parametrize("words", [[], ["--data", "data"]])
def test_a_backup_finds_the_same_replicas(words):
    """It can be restored, but needs both groups."""
    assert main(["backup", "file", "--data", "data/third"]) == 1
    assert main(["backup", "file", *words]) == 0
    assert main(["restore", "file", "--data", "restored"]) == 0
    assert state_at_start(Path("restored/replicas/order-2"), "order").orders.orders == 3


@pytest.mark.parametrize("output", ["", "elsewhere"])
def test_backups_and_exports_are_audited(data, output, capsys):
    """The lines join those of the replicas, if these have an output directory."""
    Path(output).mkdir(exist_ok=True)
    (data / "third/service.json").write_text(json.dumps({"output": output}))
    assert main(["backup", "file"]) == main(["export", "out"]) == main(["logs", "--audit"]) == 0
    assert re.findall(r"message=(\w+)", capsys.readouterr().out) == ["backed_up", "exported"]
    assert Path(output or "data/output", "audit/cli-0.log").exists()


def test_force_new_replaces_both_groups_in_place(data):
    """Even poisoned journals identify their replicas, all of which must be stopped."""
    for path in data.iterdir():
        (path / "poisoned").touch()
    (data / "third" / "conflict").touch()
    with locked(data / "third"):
        assert main(["group", "force-new", "catalog", ACCEPT]) == 1
    assert not list(data.glob("*/restore"))
    assert main(["group", "force-new", "catalog", ACCEPT]) == 0
    assert state_at_start(data / "catalog-1", "catalog").ledger.orders == 3
    assert state_at_start(data / "third", "order").orders.orders == 3


def test_one_replica_can_be_checked_alone():
    """The others may be on other machines."""
    assert main(["verify", "--data", "data/third"]) == 0
    assert main(["export", "out", "--data", "data/third"]) == 0
    assert list(Path("out").glob("*/*")) == [Path("out/order2/orders.csv")]


@pytest.mark.parametrize("name", ["third", "catalog-1"])
@pytest.mark.parametrize(
    "lose", [shutil.rmtree, lambda path: (path / JOURNAL).write_text("x" * 999)]
)
def test_a_missing_or_corrupt_replica_is_a_failure(data, name, lose):
    """The other journals name it as a voter."""
    lose(data / name)
    assert main(["verify"]) == 1
    assert main(["export", "out"]) == 1
    assert len(list(Path("out").glob("*/*.csv"))) == 5


def test_two_directories_of_one_replica_are_rejected(data, capsys):
    """Neither directory is chosen silently."""
    shutil.copytree(data / "third", data / "duplicate")
    assert main(["verify"]) == 1
    assert "duplicate" in capsys.readouterr().err


def test_the_default_store_wins_over_the_current_directory(tmp_path):
    """./data is only a fallback."""
    write_store(StoreFolder(tmp_path / "state" / "emporium"), logs_with(1))
    assert main(["export", "out"]) == 0
    assert Path("out/order0/orders.csv").read_text().count("\n") == 2


def test_sales_during_the_check_are_no_mismatch(tmp_path, monkeypatch):
    """Each journal is read one sale later than the previous one."""
    read_log, sales = verify.read_log, iter(range(1, 7))

    def read_later(name, _path, progress):
        folder = StoreFolder(tmp_path / name)
        write_store(folder, logs_with(next(sales)))
        return read_log(name, folder.replica(name), progress)

    monkeypatch.setattr(verify, "read_log", read_later)
    assert main(["verify"]) == 0


@pytest.mark.parametrize(
    ("item", "growth", "passed"), [("Tux", 1, True), ("Fox", 1, False), ("Tux", 0, False)]
)
def test_growing_csv_files_are_compared_where_they_overlap(monkeypatch, item, growth, passed):
    """The second file always lags. It must agree with the first one, and must not be stuck."""
    paths, now = {"order-0": Path("a"), "order-1": Path("b")}, [0]

    class SellingTime:
        def monotonic(self):
            return now[0]

        def sleep(self, _seconds):
            now[0] += 1
            Path("a").write_text("".join(f"{n},Tux\n" for n in range(5 + now[0])))
            Path("b").write_text("".join(f"{n},{item}\n" for n in range(2 + growth * now[0])))

    SellingTime().sleep(0)
    monkeypatch.setattr(orders_files, "time", SellingTime())
    [finding] = orders_files.compare_files(paths, "orders.csv", running=True)
    assert finding.passed == passed


def test_different_files_of_a_stopped_store_point_to_the_export(tmp_path):
    """A kill leaves them behind, which is no fault. They must not look complete, though."""
    paths = {name: tmp_path / name for name in ("order-0", "order-1")}
    for count, path in enumerate(paths.values(), 1):
        path.write_text("1,Tux\n" * count)
    [finding] = orders_files.compare_files(paths, "orders.csv", running=False)
    assert finding.passed
    assert "emporium export" in finding.detail
