"""The steps of `backup` and `restore` on Kubernetes, around `pods.pull` and `pods.place`.
Functions raise LocalError."""

import contextlib
import json
import shlex
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from emporium.admin.backup import pods, store_backup
from emporium.admin.backup.pods import Pods
from emporium.admin.backup.store_backup import StoreBackup
from emporium.core.contracts.roles import GROUPS
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.interrupts import stop_signals_interrupt

SELLING_S: Final = 600.0
_READ_STATUS: Final = """\
import http.client, os, socket
port = int(os.environ["EMPORIUM_PORT"]) + int(os.environ["EMPORIUM_HEALTH_OFFSET"])
connection = http.client.HTTPConnection(socket.gethostname(), port, timeout=5)
connection.request("GET", "/status")
print(connection.getresponse().read().decode())
"""
"""Runs in a frontend's pod, whose health port needs neither a token nor a CA."""


@contextlib.contextmanager
def scratch() -> Iterator[Path]:
    """A private temporary directory, which is removed also after SIGTERM or SIGHUP."""
    with stop_signals_interrupt(), tempfile.TemporaryDirectory(prefix="emporium-pods-") as name:
        yield Path(name)


def pulled(release: Pods, directory: Path, warn: Callable[[str], object]) -> StoreFolder:
    """Copy the journals into a new directory. `warn` gets a line for each that is not intact."""
    folder = StoreFolder(directory)
    for line, intact in pods.pull_checked(release, folder):
        if not intact:
            warn(line)
    return folder


def prepare(release: Pods, backup: StoreBackup, source: str, directory: Path) -> StoreFolder:
    """Restore `backup` into a new directory for `pods.place`, with the release's replica counts.
    This finds every problem with the backup or the release before a pod stops."""
    sets = {role: release.statefulset(role) for role in GROUPS}
    pods.check_fit(source, backup.edition, backup.price_decimals, backup.settings, sets.values())
    sizes = {role: pods.group_size(each, role) for role, each in sets.items()}
    names = (f"{release.store}-{role}-{n}" for role, size in sizes.items() for n in range(size))
    if missing := [name for name in names if not release.claim(name)]:
        raise LocalError(
            f"there is no volume claim for {', '.join(missing)}",
            "a restore needs persistence; if a claim was deleted, start its pod to recreate it",
        )
    folder = StoreFolder(directory)
    fitted = replace(backup, replicas=sizes)
    store_backup.restore(folder, fitted, {}, release.progress)
    return folder


def wait_until_selling(release: Pods) -> None:
    """Wait until every frontend can sell."""
    until = time.monotonic() + SELLING_S
    while reason := _obstacle(release):
        if time.monotonic() > until:
            raise LocalError(
                f"the data is restored, but the store does not sell yet: {reason}",
                f"see `{shlex.join(release.command('get', 'pods'))}`",
            )
        release.progress(f"waiting for the store: {reason}")
        time.sleep(pods.POLL_S)


def _obstacle(release: Pods) -> str:
    """Why a frontend cannot sell; empty if all can."""
    count = release.statefulset("frontend")["spec"]["replicas"]
    for number in range(count or 1):
        words = ("exec", f"{release.store}-frontend-{number}", "--", "python3", "-c", _READ_STATUS)
        try:
            health = json.loads(release.run(*words))["health"]
        except (LocalError, ValueError) as error:
            return f"frontend-{number} does not respond: {error}"
        if not health["selling"]:
            return health["reason"] or f"frontend-{number} cannot sell"
    return ""
