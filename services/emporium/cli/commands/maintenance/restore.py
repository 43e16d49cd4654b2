"""`restore`: replace a stopped store's data from a backup or an archive."""

import argparse
import contextlib
import os
import shlex
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from emporium.admin import audit_files
from emporium.admin.archive.local_store import added_by, expect_current_data, find_missing
from emporium.admin.archive.presence import has_lost_store
from emporium.admin.archive.restore import add_options, read_archive
from emporium.admin.backup import store_backup
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.scratch import remove_abandoned, scratch_in
from emporium.admin.backup.store_backup import StoreBackup
from emporium.admin.backup.unfinished import mark_if_empty, restoring, unmark
from emporium.admin.inspect.rules import broken_rules
from emporium.cli.selection.options import Use, declare
from emporium.cli.shared.archive import archive_of, chooses_in_archive
from emporium.cli.shared.confirmation import can_ask, require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, folder_of
from emporium.core.ops.config.archive_target import is_url
from emporium.core.ops.terminal import plural
from emporium.core.storage.proofs_file import PROOFS
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder
from emporium.local.modes import add_mode


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("restore", help="restore a stopped store from a backup or archive")
    declare(parser, Use(replaces_data=True), "data")
    parser.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="file written by `emporium backup`, or an archive's s3:// URL or directory (default:"
        " if orders are missing, the store's own archive)",
    )
    add_options(parser)
    parser.add_argument(
        "--if-exists",
        action="store_true",
        help="do nothing if the data directory has a store or the archive is new, and fail if the"
        " store lacks archived changes, or another store still writes to the archive (default:"
        " always restore)",
    )
    add_mode(parser, "the mode in the backup")
    parser.add_argument(
        "--yes",
        action="store_true",
        help="discard or add changes without asking (default: ask; without a terminal, add changes"
        " but discard none)",
    )
    parser.set_defaults(run=restore_store)


def restore_store(arguments: argparse.Namespace, console: Console) -> int:
    """Write a backup's data to the data directory, from which the next `up` starts."""
    folder = folder_of(arguments)
    if arguments.file is None:
        arguments.file = archive_of(folder)
        if not (arguments.file and _lacks_orders(arguments.file, folder, console)):
            raise CommandLineError(
                "restore needs a backup file, or an archive's s3:// URL or directory",
                "it can be omitted only if orders are missing, and the last run had --archive",
            )
    source = str(arguments.file)
    if arguments.if_exists:
        if os.path.isfile(source):  # noqa: PTH113 - it never raises
            raise CommandLineError(
                f"--if-exists needs an archive's s3:// URL or directory, not {source}"
            )
        if not needs_restore(arguments, folder, console):
            return 0
    store_backup.check_stopped(folder)
    if is_url(source) or (source and os.path.isdir(source)):  # noqa: PTH112 - it never raises
        with restoring(folder), backup_from(arguments, folder, console) as backup:
            _place(folder, backup, arguments, console)
        if not archive_of(folder):
            console.line(f"Unless this is a drill, add `--archive {shlex.quote(source)}`.")
    elif chooses_in_archive(arguments):
        raise CommandLineError(
            f"--until and --history need an archive's s3:// URL or directory, not {source}"
        )
    else:
        with restoring(folder):
            backup = store_backup.read_store_backup(Path(source), console.progress)
            _place(folder, backup, arguments, console)
    return 0


def _lacks_orders(archive: str, folder: StoreFolder, console: Console) -> bool:
    if any(folder.root.glob(f"replicas/*/{PROOFS}")):
        return True
    return find_missing(archive, folder, console.line, console.line, console.progress) is not None


def _confirm(folder: StoreFolder, backup: StoreBackup, console: Console, *, yes: bool) -> None:
    """Show what the restore would add to an existing store, and ask before it adds or discards
    changes. A script needs --yes only to discard changes."""
    if added := added_by(folder, backup):
        console.line(f"The restore adds to the store in {folder.root}: {added.extent}")
        for line in added.items:
            console.line(f"  {line}")
    if yes:
        return
    if dropped := store_backup.dropped_by(folder, backup):
        require_yes(console, "restore", f"{folder.root}: {dropped}")
    elif added and can_ask():
        resume = f"{folder.command('resume-sales')} after {folder.command('up')}"
        warning = f"If a clone or a rehearsal made these changes, cancel, and run {resume}."
        require_yes(console, "restore", warning)


def _place(
    folder: StoreFolder,
    backup: store_backup.StoreBackup,
    arguments: argparse.Namespace,
    console: Console,
) -> None:
    """Write the backup into the data directory, once the operator has confirmed that."""
    store_backup.check_stopped(folder)
    _confirm(folder, backup, console, yes=arguments.yes)
    for line in store_backup.restore(folder, backup, arguments.mode, console.progress):
        console.line(f"  {line}")
    audit_files.record(folder, "restored", backup=backup.made)
    for line in broken_rules(backup.catalog.head):
        console.line(f"Warning: {line}", "yellow")
    console.line(
        f"Restored the backup of {backup.made} ({plural(backup.orders('catalog'), 'sale')}) to"
        f" {folder.root}. Run {folder.command('up')} to start the store."
    )


def needs_restore(arguments: argparse.Namespace, folder: StoreFolder, console: Console) -> bool:
    """Whether `restore --if-exists` should restore the store. Raises LocalError."""
    with open_target(arguments.file, patient=True) as objects:
        if not mark_if_empty(folder):
            warn = partial(console.line, style="yellow")
            expect_current_data(objects.url, folder, console.line, warn, console.progress)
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
    """Build a backup from the archive, staged in the data directory. Raises LocalError."""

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
