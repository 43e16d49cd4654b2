"""`emporium backup -n` and `restore -n`, each on a store of its own."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from emporium.core.storage.data_folder import UNFINISHED_REASON
from emporium_e2e._s3 import Bucket
from emporium_e2e.client import wait_until
from emporium_e2e.steps import report
from emporium_e2e.workload import CHART, INSTALL_S, READY_S, STORE, Shop
from emporium_tools.errors import ProgramError

HELPERS = "emporium/made-by"
SMALL = (
    "--set=frontend.replicas=1,cache.mode=frontend,catalog.replicas=1,order.replicas=1,"
    "acknowledge.fewerThanThreeReplicas=true"
)


def buy(shop: Shop, count: int) -> None:
    """Place orders, which fails unless the store sells."""
    for _ in range(count):
        shop.operate("buy", "ticket:1")


def interrupt_restore(shop: Shop, backup: Path, scratch: Path) -> None:
    """Send SIGTERM once the first volume has the restored data."""
    command = [sys.executable, "-u", "-m", "emporium", "restore", backup, "--yes"]
    with (
        shop.cluster.user_environment() as env,
        subprocess.Popen(
            [*command, f"--namespace={shop.namespace}"],
            env=env | {"TMPDIR": str(scratch)},
            stdout=subprocess.PIPE,
            text=True,
        ) as restore,
    ):
        assert any("quarantined" in line for line in restore.stdout)
        restore.terminate()
        report(restore.communicate(timeout=INSTALL_S)[0])
    assert restore.returncode == 130


@pytest.mark.release
def test_a_backup_replaces_newer_orders(empty: Shop, bucket: Bucket, tmp_path: Path) -> None:
    """The restore counts them first, survives an interrupt, and leaves a store that sells although
    the archive has those orders."""
    backup, scratch = tmp_path / "shop.backup", tmp_path / "scratch"
    scratch.mkdir()
    empty.install(
        f"--values={CHART}/values-sale.yaml",
        *("--set=frontend.replicas=1,cache.mode=frontend", "--set-literal=items="),
        f"--set=archive.url=s3://{bucket.server.bucket}/archive",
        *bucket.grant(empty.kubectl),
    )
    with empty.evidence_of_failure():
        empty.operate("add-item", "ticket", "--price=25", "--stock=100")
        buy(empty, 1)
        report(empty.operate("backup", str(backup)))
        saved = empty.orders()
        buy(empty, 2)
        empty.smoke()  # the archive is up to date

        pods = empty.pod_uids()
        with pytest.raises(ProgramError) as declined:
            empty.operate("restore", str(backup))
        report(declined.value.output)
        assert "2 of 3 sales" in declined.value.output
        assert empty.pod_uids() == pods

        interrupt_restore(empty, backup, scratch)
        assert not list(scratch.iterdir())
        assert not empty.pod_uids(HELPERS)
        output = empty.operate("restore", str(backup), "--yes")
        report(output)
        assert "2 of 3 sales" in output
        assert "emporium up" not in output
        assert not empty.pod_uids(HELPERS)
        assert empty.orders() == saved
        buy(empty, 1)
        assert "up to date" in empty.smoke()


def halted_replicas(shop: Shop) -> int:
    """How many replicas report an unfinished restore."""
    try:
        output = shop.operate("status", "--json")
    except ProgramError as failed:
        output = failed.output
    return len(set(re.findall(r"(\w+-\d) has halted: " + UNFINISHED_REASON, output)))


@pytest.mark.release
def test_a_rollback_during_a_restore_starts_nothing(
    empty: Shop, bucket: Bucket, tmp_path: Path
) -> None:
    """Two catalog replicas still have the old data, and would elect a leader. Repeating the restore
    ends in a store that sells."""
    backup = tmp_path / "shop.backup"
    empty.install(
        "--set=edition=shop,frontend.replicas=1,cache.mode=frontend,archive.replicas=1",
        *(f"--set=archive.url=s3://{bucket.server.bucket}/archive", "--set-literal=items="),
        *bucket.grant(empty.kubectl),
    )
    with empty.evidence_of_failure():
        empty.operate("add-item", "ticket", "--price=25", "--stock=100")
        buy(empty, 1)
        empty.operate("backup", str(backup))
        saved = empty.orders()
        buy(empty, 2)

        interrupt_restore(empty, backup, tmp_path)
        empty.helm.raw("rollback", "shop", "1")
        wait_until("all six replicas halt", READY_S, lambda: halted_replicas(empty) == 6)
        with pytest.raises(ProgramError):
            buy(empty, 1)
        with pytest.raises(ProgramError) as status:
            empty.operate("status")
        report(status.value.output)

        output = empty.operate("restore", str(backup), "--yes")
        report(output)
        assert "2 of 3 sales" in output
        assert empty.orders() == saved
        buy(empty, 1)


@pytest.mark.release
def test_the_archive_takes_the_backups_and_is_not_dropped(empty: Shop, bucket: Bucket) -> None:
    """Neither needs a value of its own."""
    access = [each for each in bucket.grant(empty.kubectl) if each.startswith("--set=archive.")]
    archive = f"--set=archive.url=s3://{bucket.server.bucket}/shop,archive.replicas=1"
    empty.install(SMALL, archive, "--set=backup.enabled=true", *access)
    with empty.evidence_of_failure():
        wait_until(
            "the first backup",
            READY_S,
            lambda: any(key.endswith(".backup") for key in bucket.objects("shop/backups/")),
        )
        assert "up to date" in empty.smoke()
        with pytest.raises(ProgramError) as rejected:
            empty.helm.raw("upgrade", "shop", str(CHART), SMALL)
        assert "acknowledge.noArchive" in rejected.value.output


@pytest.mark.release
def test_an_interrupted_restore_is_abandoned(empty: Shop, tmp_path: Path) -> None:
    """The sole catalog is replaced already, but no order is lost."""
    older, before = tmp_path / "older.backup", tmp_path / "before.backup"
    empty.install(SMALL)
    with empty.evidence_of_failure():
        empty.operate("backup", str(older))
        empty.operate("buy", "4:1")
        saved = empty.orders()
        interrupt_restore(empty, older, tmp_path)
        with pytest.raises(ProgramError) as failed:
            empty.operate("restore", str(older))
        assert "1 of 1 sales" in failed.value.output
        report(empty.operate("backup", str(before)))
        report(empty.operate("restore", str(before), "--yes"))
        assert empty.orders() == saved
        empty.operate("buy", "4:1")


@pytest.mark.release
def test_a_store_that_cannot_start_is_saved_and_restored(empty: Shop, tmp_path: Path) -> None:
    """Its replicas crash, because their mode was changed. That takes a restore."""
    backup = tmp_path / "shop.backup"
    empty.install(SMALL)
    with empty.evidence_of_failure():
        empty.operate("buy", "4:1")
        saved = empty.orders()
        groups = (f"{STORE}-catalog", f"{STORE}-order")
        empty.kubectl.text("scale", "statefulset", *groups, "--replicas=0")

        def stopped(group: str) -> bool:
            return not empty.kubectl.get("statefulset", group)["status"].get("replicas")

        wait_until("the groups stop", READY_S, lambda: all(map(stopped, groups)))
        empty.helm.raw("upgrade", "shop", str(CHART), "--reuse-values", "--set=mode=raft")
        wait_until("the pods exist", READY_S, lambda: not any(map(stopped, groups)))

        def crashes(role: str) -> bool:
            status = empty.kubectl.get("pod", f"{STORE}-{role}-0")["status"]
            return any(each["restartCount"] > 1 for each in status.get("containerStatuses", []))

        wait_until("the replicas crash", READY_S, lambda: crashes("catalog") and crashes("order"))
        report(empty.operate("backup", str(backup)))
        report(empty.operate("restore", str(backup), "--yes"))
        assert empty.orders() == saved
        empty.operate("buy", "4:1")
