"""The restore drill of docs/operating/restore.md, from a backup of the chart's CronJob."""

import os
import shlex
from pathlib import Path

import pytest

from emporium.cli import main as cli
from emporium.client.http_client import Recorded
from emporium.lab.scenarios.items import LOAD_ITEMS
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.rights import MATRIX, rights_of
from emporium_e2e.session import RunResult
from emporium_e2e.workload import STORE, Shop

BACKUP = f"{STORE}-backup"
JOB = "drill"
BACKUP_S = 300.0


def emporium(*words: object) -> None:
    """Run a command of `emporium`, which has to succeed."""
    assert cli.main([str(word) for word in words]) == 0


@pytest.mark.release
def test_a_backup_of_the_cronjob_is_restored(
    shop: Shop,
    found: RunResult,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The store has exactly the orders that it had, without the one after the backup, and sells."""
    assert found.verdicts
    kubectl = tmp_path / "kubectl"
    command = shlex.join(["env", f"KUBECONFIG={shop.kubectl.env.get('KUBECONFIG', '')}"])
    kubectl.write_text(f'#!/bin/sh\nexec {command} {shlex.join(shop.kubectl.command())} "$@"\n')
    kubectl.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    where = ("--namespace", shop.namespace, "--store", STORE)
    with shop.evidence_of_failure():
        # Helm recreates missing objects: the scenario job must not start again.
        options = ("--set=client.job.enabled=false", "--set=backup.volume.size=1Gi")
        backups = "--set=backup.enabled=true,acknowledge.backupsInNamespace=true"
        shop.helm.upgrade(backups, *options, wait_s=ROLL_S)
        assert rights_of(shop, "backup") == MATRIX["backup"]
        complete = ("wait", "--for=condition=complete", f"--timeout={BACKUP_S:g}s")
        first = "--selector=app.kubernetes.io/component=backup"
        shop.kubectl.text(*complete, "job", first, deadline_s=BACKUP_S + 30)
        before = shop.orders()
        shop.kubectl.text("create", "job", JOB, f"--from=cronjob/{BACKUP}")
        shop.kubectl.text(*complete, f"job/{JOB}", deadline_s=BACKUP_S + 30)
        with shop.open_store() as store:
            assert isinstance(store.buy(LOAD_ITEMS[0]), Recorded)
        emporium("pods", "fetch", tmp_path / "shop.backup", *where)
        emporium("restore", tmp_path / "shop.backup", "--yes", *where)
        assert "Phase:          Succeeded" in shop.smoke()
        assert shop.orders() == before
        with shop.open_store() as store:
            assert isinstance(store.buy(LOAD_ITEMS[0]), Recorded)
        shop.helm.upgrade("--set=backup.enabled=false", wait_s=ROLL_S)
        shop.kubectl.text("delete", "pvc", BACKUP)
