"""The archive on the command line: `archive`, and its part of `up` and `restore`."""

from __future__ import annotations

import argparse
import contextlib
import signal
from collections.abc import Iterator

from emporium.admin._archive import archiver
from emporium.admin._archive.bases import Retention
from emporium.admin._archive.restore import occasionally, read_archive
from emporium.admin._archive.source import CatalogLeader
from emporium.admin._backup.object_store import open_target
from emporium.admin._backup.scratch import remove_abandoned, scratch_in
from emporium.admin._backup.store_backup import StoreBackup, check_stopped, portable_settings
from emporium.cli.console import Console
from emporium.cli.options import Commands
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.local.launcher import KILL_WAIT_S, Launcher
from emporium.ops.config.settings import SETTINGS, Address


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser(
        "archive",
        help="continuously archive a store that was started by hand",
        description="Copy the ledger to an archive until interrupted. The catalog replicas need"
        " EMPORIUM_ARCHIVE. `emporium up --archive` and the Helm chart run their own archivers.",
    )
    archiver.add_arguments(parser)
    parser.set_defaults(run=lambda arguments, console: archiver.run(arguments, console.line))


@contextlib.contextmanager
def while_up(launcher: Launcher, like: str, console: Console) -> Iterator[None]:
    """Archive the store of `up`, if it has a target. The block then ends by stopping the frontends,
    so that the archive gets their last orders."""
    chosen = dict(launcher.plan.settings)
    target, days, hours = (
        chosen.get(SETTINGS[name].name, SETTINGS[name].default)
        for name in ("archive", "archive_retention_days", "archive_base_interval_hours")
    )
    if not target:
        yield
        return
    token = launcher.folder.token()

    def current_token() -> str:
        nonlocal token
        token = launcher.folder.token() or token  # the data directory may have been deleted
        return token

    source = CatalogLeader(
        lambda: [Address(each.host, each.port) for each in launcher.plan.of("catalog")],
        current_token,
        {"like": like, "settings": portable_settings(launcher.folder)},
    )
    retention = Retention(int(days), int(hours))
    with archiver.archiving(
        source, target, retention, lambda line: console.line(f"Archive: {line}")
    ):
        yield
        frontends = [key for name, key in launcher.keys().items() if name.startswith("frontend")]
        for key in frontends:
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends, KILL_WAIT_S)


@contextlib.contextmanager
def backup_from(
    arguments: argparse.Namespace, folder: StoreFolder, console: Console
) -> Iterator[StoreBackup]:
    """The backup that `restore` asks for, staged in the data directory. Raises LocalError."""

    def warn(line: str) -> None:
        console.progress("")
        console.line(f"Warning: {line}", "yellow")

    def is_restored() -> bool:
        return folder.store_file.exists() and not folder.restoring_file.exists()

    check_stopped(folder)
    progress = console.progress if console.stream.isatty() else occasionally(console.line)
    with (
        open_target(arguments.file, patient=True) as objects,
        folder.removed_on_failure(keep=is_restored),
    ):
        folder.make()
        remove_abandoned(folder.root)
        with scratch_in(folder.root) as scratch:
            found = read_archive(
                objects, scratch, warn, progress, until=arguments.until, history=arguments.history
            )
            console.line(found.summary())
            yield found.backup
