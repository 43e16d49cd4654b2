"""Archives the store of `emporium up`, and compares a stopped store with its archive."""

from __future__ import annotations

import contextlib
import signal
from collections.abc import Iterator

from emporium.admin._archive import program
from emporium.admin._archive.bases import Retention
from emporium.admin._archive.layout import Say
from emporium.admin._archive.proofs import place_proofs
from emporium.admin._archive.source import CatalogLeader
from emporium.admin._backup.store_backup import portable_settings
from emporium.admin._inspect.survey import NOT_ROLLED_BACK, history_findings
from emporium.admin._inspect.verify import members_of, read_groups
from emporium.admin._local_store.description import store_in
from emporium.admin._local_store.last_run import is_copy_without
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import KILL_WAIT_S, Launcher
from emporium.ops.config.settings import SETTINGS, Address
from emporium.storage.row_table import Progress


@contextlib.contextmanager
def archiving(launcher: Launcher, like: str, say: Say) -> Iterator[None]:
    """Run the archiver during a `with` block, if the store has an archive target.

    The frontends are stopped before the archiver, so that the archive gets their last orders.
    `like` is the store's preset.
    """
    chosen = dict(launcher.plan.settings)
    target, days, hours = (
        chosen.get(SETTINGS[name].name, SETTINGS[name].default)
        for name in ("archive", "archive_retention_days", "archive_base_interval_hours")
    )
    folder = launcher.folder
    if not target:
        folder.archive_state_file.unlink(missing_ok=True)
        yield
        return
    token = launcher.folder.token()

    def current_token() -> str:
        nonlocal token
        token = launcher.folder.token() or token  # the data directory may have been deleted
        return token

    def report(line: str) -> None:
        say(f"Archive: {line}")

    def ended(line: str) -> None:
        for write in (folder.archive_result_file.write_text, say):
            with contextlib.suppress(OSError):
                write(line)

    source = CatalogLeader(
        lambda: [Address(each.host, each.port) for each in launcher.plan.of("catalog")],
        current_token,
        {"like": like, "settings": portable_settings(launcher.folder)},
    )
    retention = Retention(int(days), int(hours))
    with program.archiving(source, target, retention, folder.archive_state_file, report, ended):
        yield
        frontends = [key for name, key in launcher.keys().items() if name.startswith("frontend")]
        for key in frontends:
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends, KILL_WAIT_S)


def place_end(target: str, folder: StoreFolder, warn: Say) -> bool:
    """Write the number and hash of the last archived row to a stopped store's catalog replicas, so
    that they can detect a rollback. Returns whether the archive has a history of this store."""
    replicas = sorted(folder.root.glob("replicas/catalog-[0-9]"))
    return place_proofs(target, replicas, warn)


def expect_current_data(
    target: str, folder: StoreFolder, say: Say, warn: Say, progress: Progress
) -> None:
    """Raise LocalError if a stopped store is older than its archive."""
    members = members_of(folder, store_in(folder))
    if members.launcher or is_copy_without(folder, target):
        return
    if not place_end(target, folder, warn):
        say(f"No history of this store was read from {target}.")
        return
    logs = read_groups(folder, members.names, progress, every_row=False)
    for finding in history_findings(folder, logs, target):
        if finding.name == NOT_ROLLED_BACK:
            problem, _, advice = finding.detail.partition("; ")
            raise LocalError(f"{folder.root} was rolled back: {problem}", advice)
