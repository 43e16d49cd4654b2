"""The archive on the command line: `archive`, and its part of `up`, `restore` and `verify`."""

from __future__ import annotations

import argparse
import contextlib
import signal
from collections.abc import Iterator

from emporium.admin._archive import program
from emporium.admin._archive.bases import Retention
from emporium.admin._archive.presence import has_lost_store
from emporium.admin._archive.proofs import place_proofs
from emporium.admin._archive.restore import read_archive
from emporium.admin._archive.source import CatalogLeader
from emporium.admin._archive.verify import verify_archive
from emporium.admin._backup.object_store import open_target
from emporium.admin._backup.scratch import remove_abandoned, scratch_in
from emporium.admin._backup.store_backup import StoreBackup, portable_settings
from emporium.admin._backup.unfinished import mark_if_empty, unmark
from emporium.admin._inspect.findings import Finding
from emporium.admin._inspect.survey import NOT_ROLLED_BACK, history_findings
from emporium.admin._inspect.verify import members_of, read_groups
from emporium.cli._shared.console import Console
from emporium.cli._shared.options import Commands, store_in
from emporium.cli._up.last_run import is_copy_without
from emporium.local import processes
from emporium.local.errors import LocalError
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
    program.add_arguments(parser)
    parser.set_defaults(run=lambda arguments, console: program.run(arguments, console.line))


@contextlib.contextmanager
def while_up(launcher: Launcher, like: str, console: Console) -> Iterator[None]:
    """Archive the store of `up`, if it has a target. The block then ends by stopping the frontends,
    so that the archive gets their last orders."""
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

    def say(line: str) -> None:
        console.line(f"Archive: {line}")

    def ended(line: str) -> None:
        for write in (folder.archive_result_file.write_text, console.line):
            with contextlib.suppress(OSError):
                write(line)

    source = CatalogLeader(
        lambda: [Address(each.host, each.port) for each in launcher.plan.of("catalog")],
        current_token,
        {"like": like, "settings": portable_settings(launcher.folder)},
    )
    retention = Retention(int(days), int(hours))
    with program.archiving(source, target, retention, folder.archive_state_file, say, ended):
        yield
        frontends = [key for name, key in launcher.keys().items() if name.startswith("frontend")]
        for key in frontends:
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends, KILL_WAIT_S)


def place_archive_end(target: str, folder: StoreFolder, console: Console) -> bool:
    """`place_proofs` for a stopped store."""
    replicas = sorted(folder.root.glob("replicas/catalog-[0-9]"))
    return place_proofs(target, replicas, lambda line: console.line(line, "yellow"))


def _expect_current_data(target: str, folder: StoreFolder, console: Console) -> None:
    """Raise LocalError if a stopped store is older than its archive."""
    members = members_of(folder, store_in(folder))
    if members.launcher or is_copy_without(folder, target):
        return
    if not place_archive_end(target, folder, console):
        console.line(f"No history of this store was read from {target}.")
        return
    logs = read_groups(folder, members.names, console.progress, every_row=False)
    for finding in history_findings(folder, logs, target):
        if finding.name == NOT_ROLLED_BACK:
            problem, _, advice = finding.detail.partition("; ")
            raise LocalError(f"{folder.root} was rolled back: {problem}", advice)


def needs_restore(arguments: argparse.Namespace, folder: StoreFolder, console: Console) -> bool:
    """The decision of `restore --if-exists`. Raises LocalError."""
    with open_target(arguments.file, patient=True) as objects:
        if not mark_if_empty(folder):
            _expect_current_data(objects.url, folder, console)
            console.line(f"Not restoring: {folder.root} already has a store.")
            return False
        if has_lost_store(objects, console.line) or arguments.until or arguments.history:
            return True
    if not unmark(folder):
        return True
    console.line(f"Not restoring: {objects.url} has nothing to restore.")
    return False


@contextlib.contextmanager
def backup_from(
    arguments: argparse.Namespace, folder: StoreFolder, console: Console
) -> Iterator[StoreBackup]:
    """The backup that `restore` asks for, staged in the data directory. Raises LocalError."""

    def warn(line: str) -> None:
        console.line(f"Warning: {line}", "yellow")

    remove_abandoned(folder.root)
    with open_target(arguments.file, patient=True) as objects, scratch_in(folder.root) as scratch:
        found = read_archive(
            objects,
            scratch,
            warn,
            console.progress,
            until=arguments.until,
            history=arguments.history,
        )
        console.line(found.summary())
        yield found.backup


def findings(arguments: argparse.Namespace, console: Console) -> list[Finding]:
    """The result of `verify --archive`. Raises LocalError."""
    with open_target(arguments.archive, patient=True) as objects:
        console.line(f"Checking the hash chain in {objects.url}, and replaying it.")
        if not arguments.all:
            console.line("Objects that a base backup supersedes are checked only with --all.")
        return verify_archive(
            objects,
            console.progress,
            until=arguments.until,
            history=arguments.history,
            every_object=arguments.all,
        )
