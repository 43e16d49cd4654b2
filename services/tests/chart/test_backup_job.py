"""The chart's backup job, with journals from a folder in place of pods."""

import os
import re
import shutil
from pathlib import Path
from typing import Any

import pytest

from emporium.admin import backup_job
from emporium.admin.backup.scratch import SCRATCH_PREFIX
from emporium.admin.backup.store_backup import read_store_backup
from emporium.admin.backup_job import make_backup, make_backup_soon
from emporium.core.ops.files import JOURNAL
from emporium.core.storage.data_folder import FolderLock
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from tests.support import chart
from tests.support.certificates import Authority, needs_openssl
from tests.support.fakes.fake_api_server import TOKEN, serving
from tests.support.store_journals import logs_with, write_store

STORE = "bookstore-emporium"


class Volumes:
    """The pods of a store whose journals are in a folder."""

    namespace = "shop"
    store = STORE

    def __init__(self, folder: Path, sales: int = 3) -> None:
        """Make journals with these sales."""
        write_store(StoreFolder(folder), logs_with(sales))
        self.replicas = folder / "replicas"

    def statefulset(self, role: str) -> dict[str, Any]:
        """That of the chart's example."""
        sets = chart.of_kind(chart.example("bookstore"), "StatefulSet")
        return next(each for each in sets if each["metadata"]["name"] == f"{STORE}-{role}")

    def journal(self, pod: str, folder: Path) -> None:
        """A link to it."""
        source = self.replicas / pod.removeprefix(f"{STORE}-")
        if not source.is_dir():
            raise LocalError(f"{pod} gives no answer")
        folder.mkdir(parents=True)
        for path in source.iterdir():
            os.link(path, folder / path.name)

    def claim(self, pod: str) -> str:
        """There is one."""
        return f"data-{pod}"


def test_a_backup_holds_every_order_and_leaves_nothing_else(tmp_path: Path) -> None:
    """One replica of each group may be out of reach."""
    pods = Volumes(tmp_path / "made")
    (pods.replicas / "order-1").rename(tmp_path / "away")
    folder = tmp_path / "backups"
    folder.mkdir()
    lines: list[str] = []
    made = make_backup(pods, folder, lines.append)
    assert read_store_backup(made, lambda _: None).order.ledger_length == 3
    assert list(folder.iterdir()) == [made]
    assert "3 orders" in lines[-1]
    assert any("order-1: NOT pulled" in line for line in lines)


def test_a_backup_is_audited(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The line goes to the pod's log, like those of the store."""
    made = make_backup(Volumes(tmp_path / "made"), tmp_path, print)
    assert f"logger=audit message=backed_up to={made.name}" in capsys.readouterr().err


def test_what_a_killed_pod_left_goes_with_the_next_backup(tmp_path: Path) -> None:
    """It may be most of the volume. What another backup uses stays."""
    folder = tmp_path / "backups"
    for name in (f"{SCRATCH_PREFIX}killed", ".pulled-used"):
        (folder / name / "data").mkdir(parents=True)
    used = FolderLock(folder / ".pulled-used")
    used.acquire(0.0)
    try:
        make_backup(Volumes(tmp_path / "store"), folder, lambda _: None)
        assert [path.name for path in folder.glob(".pulled-*")] == [".pulled-used"]
    finally:
        used.release()


def test_a_backup_that_cant_be_read_back_doesnt_stay(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As the newest one it would be taken for a restore, and push out a good one."""

    def broken(path: Path, _progress: object) -> None:
        assert path.stat().st_size > 0
        raise LocalError("it can't be read")

    monkeypatch.setattr(backup_job, "read_store_backup", broken)
    folder = tmp_path / "backups"
    folder.mkdir()
    with pytest.raises(LocalError, match="can't be read"):
        make_backup(Volumes(tmp_path / "store"), folder, lambda _: None)
    assert not list(folder.iterdir())


def test_without_a_majority_there_is_no_backup_and_the_old_ones_stay(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The last line says why, for the pod's termination message."""
    pods = Volumes(tmp_path / "made")
    for number in (1, 2):
        (pods.replicas / f"order-{number}").rename(tmp_path / f"away-{number}")
    monkeypatch.setattr(backup_job, "InClusterPods", lambda _store: pods)
    folder = tmp_path / "backups"
    folder.mkdir()
    old = folder / f"{STORE}-20260101T000000Z.backup"
    old.touch()
    words = [str(folder), "--store", STORE, "--keep", "1", "--patience", "0"]
    assert backup_job.main(words) == 1
    assert re.match(r"NO BACKUP: .*majority", capsys.readouterr().out.splitlines()[-1])
    assert list(folder.iterdir()) == [old]


def test_a_store_that_has_just_been_installed_is_tried_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its first backup begins before its pods, and before they have journals."""
    pods = Volumes(tmp_path / "made")
    pods.replicas.rename(tmp_path / "pending")
    for path in (tmp_path / "pending").iterdir():
        (pods.replicas / path.name).mkdir(parents=True)
    monkeypatch.setattr(backup_job, "PAUSE_S", 0.0)
    lines: list[str] = []

    def say(line: str) -> None:
        lines.append(line)
        if not line.startswith("catalog-2:") or not (tmp_path / "pending").exists():
            return
        if pods.replicas.exists():  # catalog-2 is the last journal of an attempt
            shutil.rmtree(pods.replicas)
        else:
            (tmp_path / "pending").rename(pods.replicas)

    made = make_backup_soon(pods, tmp_path, say, 60.0)
    assert made.exists()
    assert made.name in lines[-1]


def test_the_job_names_the_backups_of_another_history_and_succeeds(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The new backup is the reference, even if another name has a later date."""
    folder = tmp_path / "backups"
    folder.mkdir()
    lost = make_backup(Volumes(tmp_path / "lost"), folder, lambda _: None)
    lost = lost.rename(folder / f"{STORE}-29990101T000000Z.backup")
    monkeypatch.setattr(backup_job, "InClusterPods", lambda _: Volumes(tmp_path / "new", 0))
    assert backup_job.main([str(folder), "--store", STORE, "--keep", "1"]) == 0
    assert len(list(folder.iterdir())) == 2
    assert lost.name in capsys.readouterr().out


def test_outside_of_a_pod_it_says_so(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    """There is no ServiceAccount."""
    assert backup_job.main([str(tmp_path), "--store", STORE]) == 1
    assert "ServiceAccount" in capsys.readouterr().out


@needs_openssl
def test_in_a_pod_the_journals_come_by_the_api_server(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """With the token and the authority of its account. A pod that is gone, and one whose program
    fails, are named."""
    pods = Volumes(tmp_path / "made")
    volumes = tmp_path / "volumes"
    volumes.mkdir()
    for path in pods.replicas.iterdir():
        path.rename(volumes / f"{STORE}-{path.name}")
    (volumes / f"{STORE}-order-1").rename(tmp_path / "away")
    broken = volumes / f"{STORE}-catalog-2" / JOURNAL
    broken.unlink()
    broken.mkdir()
    account, folder = tmp_path / "account", tmp_path / "backups"
    account.mkdir()
    folder.mkdir()
    authority = Authority(tmp_path / "authority")
    for name, text in (
        ("token", TOKEN),
        ("namespace", "shop"),
        ("ca.crt", authority.ca.read_text()),
    ):
        (account / name).write_text(text)
    monkeypatch.setattr(backup_job, "ACCOUNT", account)
    sets = {
        f"/apis/apps/v1/namespaces/shop/statefulsets/{STORE}-{role}": pods.statefulset(role)
        for role in ("catalog", "order")
    }
    with serving(sets, volumes, *authority.certificate("server")) as (host, port):
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", host)
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(port))
        code = backup_job.main([str(folder), "--store", STORE])
    output = capsys.readouterr().out
    assert code == 0, output
    (made,) = folder.iterdir()
    assert read_store_backup(made, lambda _: None).order.ledger_length == 3
    assert "order-1: NOT pulled" in output
    assert f"catalog-2: NOT pulled: {STORE}-catalog-2: OperationalError" in output
