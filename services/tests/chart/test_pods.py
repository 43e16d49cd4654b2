"""`pods pull` and `pods place` with a fake kubectl: each volume is a folder."""

import json
import os
import re
import shutil
import sqlite3
import subprocess
import sys
from pathlib import Path
from typing import IO, Any, Final

import pytest

from emporium.admin.backup import pods as admin_pods
from emporium.admin.backup.pods import waiting_pod
from emporium.core.ops.files import JOURNAL
from emporium.core.storage.data_folder import FolderLock, set_aside
from emporium.core.storage.decimals_file import record_decimals, stored_decimals
from emporium.core.storage.restore import placed_backup
from emporium.local.folder import StoreFolder
from tests.support import chart, pod_security
from tests.support.store_journals import logs_with, state_at_start, write_journal, write_store

ACCEPT: Final = "--i-accept-that-the-store-stops"
KUBECTL: Final = """\
#!{python} -IS
import json, os, pathlib, subprocess, sys
root = pathlib.Path({root!r})
words = sys.argv[1:]
assert words[:2] == ["--namespace", "shop"], words
with (root / "calls").open("a") as calls:
    calls.write(" ".join(word for word in words[2:] if "\\n" not in word) + "\\n")
match words[2:]:
    case ["get", "statefulset", name, "-o", "json"]:
        print((root / (name + ".json")).read_text())
    case ["scale", "statefulset", name, change]:
        found = json.loads((root / (name + ".json")).read_text())
        found["spec"]["replicas"] = int(change.partition("=")[2])
        (root / (name + ".json")).write_text(json.dumps(found))
    case ["get", "cronjob", name, "-o", "json"]:
        print((root / "cronjob.json").read_text())
    case ["exec", pod, *_] if "-frontend-" in pod:
        print(json.dumps({{"health": {{"selling": True}}}}))
    case ["exec", *rest]:
        pod = next(word for word in rest if word != "-i").removesuffix("-volume")
        volume = root / "volumes" / pod
        if not volume.is_dir():
            sys.exit("Error from server (NotFound): pods " + pod + " not found")
        command = [sys.executable, *rest[rest.index("--") + 2 :]]
        done = subprocess.run(command, env={{**os.environ, "EMPORIUM_DATA_DIR": str(volume)}})
        if done.returncode:
            sys.exit("command terminated with exit code " + str(done.returncode))
    case ["get", "pvc", name, "--ignore-not-found", "-o", "name"]:
        if (root / "claims" / name).exists():
            print("persistentvolumeclaim/" + name)
    case ["get", "pods", "-l", selector, "-o", "json"]:
        pods = json.loads((root / "pods").read_text())
        print(json.dumps({{"items": [pod for role, pod in pods if role in selector]}}))
    case ["logs", name, "-c", _]:
        print((root / name).read_text())
    case ["create", "-f", "-"]:
        pod = json.load(sys.stdin)
        (root / pod["metadata"]["name"]).write_text(json.dumps(pod))
    case _:
        pass
"""


@pytest.fixture(autouse=True)
def root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A release with its volumes and their journals, and a fake kubectl that is first in PATH."""
    root = tmp_path / "cluster"
    write_store(StoreFolder(tmp_path / "made"), logs_with(3))
    root.mkdir()
    (root / "calls").touch()
    volumes = root / "volumes"
    shutil.copytree(tmp_path / "made" / "replicas", volumes)
    for volume in volumes.iterdir():
        volume.rename(volumes / f"bookstore-emporium-{volume.name}")
    for statefulset in chart.of_kind(chart.example("bookstore"), "StatefulSet"):
        path = root / f"{statefulset['metadata']['name']}.json"
        path.write_text(json.dumps(statefulset), encoding="utf-8")
    tools = tmp_path / "tools"
    tools.mkdir()
    kubectl = tools / "kubectl"
    kubectl.write_text(KUBECTL.format(python=sys.executable, root=str(root)), encoding="utf-8")
    kubectl.chmod(0o755)
    monkeypatch.setenv("PATH", str(tools), prepend=os.pathsep)
    return root


def pods(action: str, folder: Path, *more: str) -> list[str]:
    """The words of a `pods` command."""
    where = ["--data", str(folder), "-n", "shop", "--store", "bookstore-emporium"]
    return ["pods", action, *where, *more]


def test_a_pulled_folder_can_be_verified_and_backed_up(tmp_path: Path, run) -> None:
    """A folder of pulled journals is a store's data folder."""
    folder = tmp_path / "pulled"
    output = run(*pods("pull", folder))
    assert re.search(r"order-2\D+entry 5", output)
    run("verify", "--data", folder)
    output = run("backup", tmp_path / "file", "--data", folder)
    assert "3 sales" in output


def test_a_journal_in_use_is_pulled_whole(root: Path, tmp_path: Path, run) -> None:
    """Rows that only the write-ahead log has are pulled, too."""
    path = root / "volumes" / "bookstore-emporium-order-0" / JOURNAL
    writer = sqlite3.connect(path)
    writer.execute("PRAGMA wal_autocheckpoint = 0")
    writer.execute("CREATE TABLE beside (one INTEGER)")
    writer.execute("INSERT INTO beside VALUES (7)")
    writer.commit()
    run(*pods("pull", tmp_path / "pulled"))
    writer.close()
    pulled = sqlite3.connect(tmp_path / "pulled" / "replicas" / "order-0" / JOURNAL)
    assert pulled.execute("SELECT one FROM beside").fetchall() == [(7,)]
    pulled.close()


def test_a_pod_that_cannot_be_reached_is_left_out(root: Path, tmp_path: Path, run) -> None:
    """The output and the exit code show it; a majority is enough for a backup."""
    shutil.rmtree(root / "volumes" / "bookstore-emporium-catalog-1")
    folder = tmp_path / "pulled"
    output = run(*pods("pull", folder), code=1)
    assert "catalog-1: NOT pulled: kubectl exec bookstore-emporium-catalog-1 --: Error" in output
    run("backup", tmp_path / "file", "--data", folder)


def test_an_unreachable_replica_with_a_volume_isnt_lost(root: Path, tmp_path: Path, run) -> None:
    """While its volume claim exists, no new group starts without its journal."""
    shutil.rmtree(root / "volumes" / "bookstore-emporium-order-1")
    (root / "volumes" / "bookstore-emporium-order-2").rename(root / "away")
    claim = root / "claims" / "data-bookstore-emporium-order-2"
    claim.parent.mkdir()
    claim.touch()
    words = ("group", "force-new", "order", "--i-accept-losing-acknowledged-purchases", "--data")
    output = run(*pods("pull", tmp_path / "pulled"), code=1)
    assert [path.parent.name for path in tmp_path.rglob("NOT_PULLED")] == ["order-2"]
    output = run(*words, tmp_path / "pulled", code=1)
    assert "order-2: kubectl exec bookstore-emporium-order-2 --: Error" in output
    assert "order-1" not in output
    assert not list(tmp_path.glob("pulled/replicas/*/restore"))
    assert not list(tmp_path.glob("pulled/replicas/*/set-aside-*"))


def test_a_stopped_group_is_pulled_from_its_volumes(root: Path, tmp_path: Path, run) -> None:
    """Pods that keep crashing cannot run a command, so the operator scales them to zero."""
    path = root / "bookstore-emporium-catalog.json"
    statefulset = json.loads(path.read_text("utf-8"))
    statefulset["spec"]["replicas"] = 0
    path.write_text(json.dumps(statefulset), "utf-8")
    (root / "claims").mkdir()
    for number in range(3):
        (root / "claims" / f"data-bookstore-emporium-catalog-{number}").touch()
    run(*pods("pull", tmp_path / "pulled"))
    calls = (root / "calls").read_text("utf-8")
    assert re.findall(r"exec \S+-(\w+)-\d-volume", calls) == ["catalog"] * 3


def test_a_folder_with_data_is_refused(tmp_path: Path, run) -> None:
    """The journals of two stores must not mix."""
    output = run(*pods("pull", tmp_path / "made"), code=1)
    assert "--data" in output


def test_a_backup_is_placed_while_the_store_is_stopped(root: Path, tmp_path: Path, run) -> None:
    """The groups stop, every volume gets its part, then they start; the old journals are set
    aside."""
    run("backup", tmp_path / "file", "--data", tmp_path / "made")
    folder = tmp_path / "restored"
    run("restore", tmp_path / "file", "--data", folder, "--mode", "order=raft")
    run(*pods("place", folder), code=2)
    assert "scale" not in (root / "calls").read_text("utf-8")
    run(*pods("place", folder, ACCEPT))
    for role in ("catalog", "order"):
        for number in range(3):
            volume = root / "volumes" / f"bookstore-emporium-{role}-{number}"
            assert placed_backup(volume, role)
            assert (volume / "set-aside-1" / JOURNAL).exists()
    calls = (root / "calls").read_text("utf-8").splitlines()
    scaled = [(index, call) for index, call in enumerate(calls) if call.startswith("scale")]
    stopped = [index for index, call in scaled if call.endswith("=0")]
    started = [index for index, call in scaled if call.endswith("=3")]
    placed = [index for index, call in enumerate(calls) if call.startswith("exec -i")]
    assert (len(stopped), len(placed), len(started)) == (2, 6, 2)
    assert max(stopped) < min(placed)
    assert max(placed) < min(started)
    steps = [call.split()[-1] for call in calls if call.startswith("exec")]
    assert steps == ["mark"] * 6 + ["place"] * 6 + ["unmark"] * 6
    run(*pods("place", folder, ACCEPT), code=1)  # a second placement would undo later purchases
    assert (root / "calls").read_text("utf-8").count("scale") == len(scaled)


def test_a_running_replica_keeps_the_store_stopped(root: Path, tmp_path: Path, run) -> None:
    """No journal is touched, and the command can be run again."""
    run("backup", tmp_path / "file", "--data", tmp_path / "made")
    run("restore", tmp_path / "file", "--data", tmp_path / "restored")
    lock = FolderLock(root / "volumes" / "bookstore-emporium-order-1")
    lock.acquire(0.0)
    assert "order-1" in run(*pods("place", tmp_path / "restored", ACCEPT), code=1)
    assert not list(root.glob("volumes/*/restore"))
    assert "=3" not in (root / "calls").read_text("utf-8")
    lock.release()
    run(*pods("place", tmp_path / "restored", ACCEPT))


def test_one_group_starts_from_its_last_journal(root: Path, tmp_path: Path, run) -> None:
    """After the loss of two disks, `force-new` on the pulled folder replaces that group, and only
    it stops."""
    for number in (1, 2):
        shutil.rmtree(root / "volumes" / f"bookstore-emporium-order-{number}")
    folder = tmp_path / "pulled"
    run(*pods("pull", folder), code=1)
    run(
        *("group", "force-new", "order", "--data", folder),
        "--i-accept-losing-acknowledged-purchases",
    )
    for number in (1, 2):
        (root / "volumes" / f"bookstore-emporium-order-{number}").mkdir()
    run(*pods("place", folder, ACCEPT))
    assert "scale statefulset bookstore-emporium-catalog" not in (root / "calls").read_text("utf-8")


def test_both_groups_recover_with_the_orders_that_the_catalog_lacks(
    root: Path, tmp_path: Path, run
) -> None:
    """One pull, `force-new` for each group and one placement give every volume all three sales."""
    volumes, folder = root / "volumes", tmp_path / "pulled"
    for name in ("catalog-0", "catalog-1", "catalog-2", "order-0", "order-1"):
        shutil.rmtree(volumes / f"bookstore-emporium-{name}")
        (volumes / f"bookstore-emporium-{name}").mkdir()
    behind = StoreFolder(tmp_path / "behind")
    write_journal(behind, "catalog-1", logs_with(1).catalog)
    behind.replica("catalog-1").replace(volumes / "bookstore-emporium-catalog-1")
    run(*pods("pull", folder), code=1)
    for role in ("catalog", "order"):
        accept = "--i-accept-losing-acknowledged-purchases"
        run("group", "force-new", role, "--data", folder, accept)
    run(*pods("place", folder, ACCEPT))
    for volume in volumes.iterdir():
        assert state_at_start(volume, volume.name.split("-")[-2]).rows.length == 3


def test_a_folder_without_a_starting_state_stops_nothing(root: Path, tmp_path: Path, run) -> None:
    """Journals aren't placed, since they hold old votes."""
    output = run(*pods("place", tmp_path / "made", ACCEPT), code=1)
    assert "emporium restore" in output
    assert "scale" not in (root / "calls").read_text("utf-8")


def test_a_release_of_another_size_is_refused(root: Path, tmp_path: Path, run) -> None:
    """It is refused before any pod stops."""
    run("backup", tmp_path / "file", "--data", tmp_path / "made")
    run("restore", tmp_path / "file", "--data", tmp_path / "restored")
    path = root / "bookstore-emporium-order.json"
    text = path.read_text("utf-8")
    path.write_text(text.replace("EMPORIUM_ORDER", "EMPORIUM_NONE"), encoding="utf-8")
    output = run(*pods("place", tmp_path / "restored", ACCEPT), code=1)
    assert "EMPORIUM_ORDER" in output
    path.write_text(text.replace('ORDER", "value": "', 'ORDER", "value": "a:1,b:1,'), "utf-8")
    assert "5 order" in run(*pods("place", tmp_path / "restored", ACCEPT), code=1)
    assert "scale" not in (root / "calls").read_text("utf-8")


def test_the_waiting_pod_has_the_rights_of_a_replica_and_runs_no_role() -> None:
    """It has the same image, user and rights, and no probe or label that a Service or a policy
    selects."""
    (statefulset,) = (
        each
        for each in chart.of_kind(chart.example("bookstore"), "StatefulSet")
        if each["metadata"]["name"] == "bookstore-emporium-order"
    )
    sidecar = {"name": "logs", "image": "registry.example/logs:1"}
    statefulset["spec"]["template"]["spec"]["containers"].append(sidecar)
    statefulset["spec"]["template"]["spec"]["initContainers"] = [{"name": "restore"}]
    pod: dict[str, Any] = waiting_pod(statefulset, 2)
    assert "initContainers" not in pod["spec"]
    assert len(pod["spec"]["containers"]) == 1
    container = pod["spec"]["containers"][0]
    own = statefulset["spec"]["template"]["spec"]["containers"][0]
    assert pod_security.violations(pod["spec"]) == []
    assert container["image"] == own["image"]
    assert container["command"][-1] == "wait"
    assert not [key for key in container if key.endswith("Probe")]
    assert {
        "name": "data",
        "persistentVolumeClaim": {"claimName": "data-bookstore-emporium-order-2"},
    } in (pod["spec"]["volumes"])
    assert chart.COMPONENT not in pod["metadata"]["labels"]


@pytest.fixture
def volume(root: Path) -> Path:
    """The empty volume of the release's CronJob."""
    (cronjob,) = chart.of_kind(chart.example("toys"), "CronJob")
    (root / "cronjob.json").write_text(json.dumps(cronjob), encoding="utf-8")
    (volume := root / "volumes" / "bookstore-emporium-backup").mkdir()
    return volume


def back_up(run, volume: Path, number: int, sales: int) -> Path:
    """Add the backup of a store with this many sales to the volume."""
    write_store(folder := StoreFolder(volume.parent / f"store-{number}"), logs_with(sales))
    run("backup", path := volume / f"{number}.backup", "--data", folder.root)
    return path


def test_the_newest_backup_is_fetched_out_of_its_volume(root, volume, tmp_path, run) -> None:
    """By a pod with the rights of the CronJob's, that only waits."""
    *_, made = (back_up(run, volume, number, sales) for number, sales in enumerate((0, 2, 3)))
    where = ["-n", "shop", "--store", "bookstore-emporium"]
    fetched = tmp_path / "fetched"
    run("pods", "fetch", fetched, *where)
    assert fetched.read_bytes() == made.read_bytes()
    assert fetched.stat().st_mode & 0o077 == 0
    pod = json.loads((root / "bookstore-emporium-backup-volume").read_text("utf-8"))
    assert pod_security.violations(pod["spec"]) == []
    assert pod["spec"]["containers"][0]["command"][-1] == "wait"
    run("pods", "fetch", fetched, *where, code=1)


@pytest.mark.parametrize("readable", [True, False])
def test_a_backup_must_be_named_if_the_newest_may_lack_orders(volume, tmp_path, run, readable):
    """After a total loss, the newest backup is that of the new, empty store."""
    old, new = back_up(run, volume, 1, sales=3), back_up(run, volume, 2, sales=0)
    if not readable:
        old.write_bytes(old.read_bytes()[:500])
    fetch = ["pods", "fetch", tmp_path / "fetched", "-n", "shop", "--store", "bookstore-emporium"]
    assert {*re.findall(r"\d\.backup", run(*fetch, code=1))} == {old.name, new.name}
    run(*fetch, "--name", new.name)


def test_an_older_backup_is_listed_fetched_and_deleted(root, volume, tmp_path, run) -> None:
    """After a loss, the latest backup can be the wrong one."""
    old, new, fetched = volume / "1.backup", volume / "2.backup", tmp_path / "fetched"
    run("backup", old, "--data", tmp_path / "made")
    new.write_text("of an empty store")
    where = ["-n", "shop", "--store", "bookstore-emporium"]
    assert re.findall(r"\d\.backup", run("pods", "fetch", "--list", *where)) == [old.name, new.name]
    run("pods", "fetch", "--list", "--name", old.name, *where, code=2)
    for wrong in ("", "3.backup"):
        run("pods", "fetch", fetched, "--name", wrong, *where, code=1)
    run("pods", "fetch", fetched, "--name", old.name, *where)
    assert fetched.read_bytes() == old.read_bytes()
    run("pods", "delete", old.name, *where, code=2)
    run("pods", "delete", "*.backup", "--yes", *where, code=1)
    run("pods", "delete", old.name, "--yes", *where)
    assert list(volume.iterdir()) == [new]
    documents = chart.render("--set=backup.enabled=true,backup.s3.bucket=books")
    (root / "cronjob.json").write_text(json.dumps(*chart.of_kind(documents, "CronJob")))
    assert "bucket" in run("pods", "fetch", "--list", *where, code=1)


def test_only_a_quarantined_journal_with_a_successor_is_deleted(root: Path, run) -> None:
    """Until the replica has caught up or was restored, it may be the last copy."""
    volume = root / "volumes" / "bookstore-emporium-catalog-0"
    delete = ["pods", "delete", "--yes", "-n", "shop", "--store", "bookstore-emporium"]
    old = set_aside(volume)
    run(*delete, f"catalog-0/{old.name}", code=1)
    write_journal(behind := StoreFolder(root / "behind"), "catalog-0", logs_with(1).catalog)
    shutil.copytree(behind.replica("catalog-0"), volume, dirs_exist_ok=True)
    run(*delete, f"catalog-0/{old.name}", code=1)
    connection = sqlite3.connect(volume / JOURNAL, isolation_level=None)
    connection.execute("INSERT INTO rows VALUES (9, 'a later sale', 0)")
    connection.close()
    for wrong in ("catalog-0", "catalog-0/", f"catalog-0/{JOURNAL}", "catalog-0/set-aside-9"):
        assert run(*delete, wrong, code=None).code
    run(*delete, f"catalog-0/{old.name}")
    assert (old.exists(), (volume / JOURNAL).exists()) == (False, True)


class Transfer:
    """A process that reads one byte of a file between two looks at it, so many times."""

    def __init__(self, data: IO[bytes], size: int) -> None:
        """It runs."""
        self.data, self.left, self.killed = data, size, False

    def communicate(self, timeout: float) -> tuple[bytes, bytes]:
        """End, or read on."""
        if self.left == 0:
            return b"done", b""
        self.left -= 1
        os.read(self.data.fileno(), 1)
        raise subprocess.TimeoutExpired("kubectl", timeout)

    def kill(self) -> None:
        """End it."""
        self.killed = True


def test_a_long_transfer_may_last_while_data_moves(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A full volume takes longer than a command that hangs may."""
    monkeypatch.setattr(admin_pods, "COMMAND_S", -1.0)  # is over at each look
    (tmp_path / "state").write_bytes(b"abc")
    shown: list[int] = []
    with (tmp_path / "state").open("rb") as data:
        process: Any = Transfer(data, 3)
        assert admin_pods.wait_for_end(process, data, shown.append) == (b"done", b"")
        assert shown == [1, 2, 3]
        process = Transfer(data, 1)
        with pytest.raises(subprocess.TimeoutExpired):
            admin_pods.wait_for_end(process, None, shown.append)
    assert process.killed


def test_price_decimals_go_with_the_data(root: Path, tmp_path: Path, run) -> None:
    """A backup of a release in yen cannot be placed in a release with two decimal places."""
    usual = {path: path.read_text("utf-8") for path in root.glob("*.json")}
    for path, text in usual.items():
        variable = '{"name": "EMPORIUM_PRICE_DECIMALS", "value": "0"}, '
        path.write_text(text.replace('"env": [', f'"env": [{variable}'), encoding="utf-8")
    run(*pods("pull", tmp_path / "pulled"))
    run("backup", tmp_path / "file", "--data", tmp_path / "pulled")
    run("restore", tmp_path / "file", "--data", tmp_path / "restored")
    for path, text in usual.items():
        path.write_text(text, encoding="utf-8")
    assert "priceDecimals=0" in run(*pods("place", tmp_path / "restored", ACCEPT), code=1)
    assert "scale" not in (root / "calls").read_text("utf-8")


def test_volumes_decide_the_price_decimals(root: Path, tmp_path: Path, run) -> None:
    """A stalled rollout does not mislabel a backup, and a placed state drops the former value."""
    run(*pods("pull", tmp_path / "euro"))
    run("backup", tmp_path / "file", "--data", tmp_path / "euro")
    run("restore", tmp_path / "file", "--data", tmp_path / "restored")
    volumes = list((root / "volumes").iterdir())
    for volume in volumes:
        record_decimals(volume, 0)
    run(*pods("pull", tmp_path / "yen"))
    assert json.loads((tmp_path / "yen/store.json").read_text())["price_decimals"] == 0
    run(*pods("place", tmp_path / "restored", ACCEPT))
    assert {stored_decimals(volume) for volume in volumes} == {None}


def test_a_backup_of_a_private_release_stays_private(root: Path, tmp_path: Path, run) -> None:
    """`up` may serve it in a drill, and only a private release accepts it."""
    variable = '{"name": "EMPORIUM_PRIVATE", "value": "true"}, '
    for path in root.glob("*.json"):
        path.write_text(path.read_text().replace('"env": [', f'"env": [{variable}'))
    run(*pods("pull", tmp_path / "pulled"))
    run("backup", tmp_path / "file", "--data", tmp_path / "pulled")
    run("restore", tmp_path / "file", "--data", tmp_path / "restored")
    assert json.loads((tmp_path / "restored/settings.json").read_text())["PRIVATE"] == "true"
    private = (path := root / "bookstore-emporium-order.json").read_text()
    path.write_text(private.replace(variable, ""))
    assert "private=true" in run(*pods("place", tmp_path / "restored", ACCEPT), code=1)
    assert "scale" not in (root / "calls").read_text("utf-8")
    path.write_text(private)
    run(*pods("place", tmp_path / "restored", ACCEPT))


def test_a_backup_of_an_archived_release_asks_for_an_archive(
    root: Path, tmp_path: Path, run
) -> None:
    """Otherwise the restored store would silently stop archiving."""
    variable = '{"name": "EMPORIUM_ARCHIVE", "value": "s3://bucket/shop"}, '
    path = root / "bookstore-emporium-catalog.json"
    path.write_text(path.read_text().replace('"env": [', f'"env": [{variable}'))
    run(*pods("pull", tmp_path / "pulled"))
    run("backup", tmp_path / "file", "--data", tmp_path / "pulled")
    assert "--archive" in run("restore", tmp_path / "file", "--data", tmp_path / "restored")


def test_logs_shows_the_events_of_pods(root: Path, run) -> None:
    """`-n` with a name is the namespace. The activity lines would bury the events."""
    roles = ("catalog", "order")
    pods = [(role, {"metadata": {"name": f"bookstore-emporium-{role}-0"}}) for role in roles]
    (root / "pods").write_text(json.dumps(pods))
    for role in roles:
        lines = [f"time=1 old-{role}", f"time=2 new-{role}", *["query_by_item,1"] * 50]
        (root / f"bookstore-emporium-{role}-0").write_text("\n".join(lines))
    where = ("-n", "shop", "--store", "bookstore-emporium")
    assert run("logs", *where, "-n", "1").split()[2::3] == ["new-catalog", "new-order"]
    assert run("logs", "order", *where).splitlines() == ["time=1 old-order", "time=2 new-order"]
    assert "kubectl --namespace shop logs -f" in run("logs", "-f", *where, code=2)


@pytest.mark.parametrize("result", ["Succeeded", "Failed"])
def test_the_audit_log_includes_finished_backups(root: Path, run, result: str) -> None:
    """A waiting backup has no log, and a recent backup does not shorten the period covered."""
    found = []
    for role, phase in (("frontend", "Running"), ("backup", result), ("backup", "Pending")):
        metadata = {"name": phase, "labels": {"app.kubernetes.io/component": role}}
        found.append((role, {"metadata": metadata, "status": {"phase": phase}}))
    (root / "pods").write_text(json.dumps(found))
    line = "time=2026 level=info role=backup id=0 trace_id=- logger=audit message=backed_up"
    (root / result).write_text(line)
    (root / "Running").write_text("time=2025 level=info")
    output = run("logs", "--audit", "--namespace", "shop", "--store", "bookstore-emporium")
    assert all(each in output for each in (line, "before 2025")), output
