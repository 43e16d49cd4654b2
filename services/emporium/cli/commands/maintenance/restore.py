"""`restore`: replace a store's data from a backup or an archive."""

import argparse
import contextlib
import os
import shlex
from functools import partial
from pathlib import Path

from emporium.admin.archive.local_store import missing_changes
from emporium.admin.archive.ownership import Action
from emporium.admin.archive.restore import add_options
from emporium.admin.archive.starting import await_turn
from emporium.admin.archive.survey import Watch, survey
from emporium.admin.backup import release_data, store_backup
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.unfinished import mark_if_empty, restoring, unmark
from emporium.admin.inspect.missing_rows import recovery_from
from emporium.cli.selection.options import KUBERNETES, Use, declare
from emporium.cli.shared.archive import archive_of, chooses_in_archive, compare
from emporium.cli.shared.console import Console
from emporium.cli.shared.options import Commands, folder_of
from emporium.cli.shared.restoring import backup_from, place
from emporium.cli.shared.restoring_pods import replace_data
from emporium.core.contracts.messages.missing_orders import ARCHIVE
from emporium.core.ops.config.archive_target import is_url
from emporium.local.errors import CommandLineError, LocalError
from emporium.local.folder import StoreFolder
from emporium.local.modes import add_mode

_NEEDS_SOURCE = "restore needs a backup file, or an archive's s3:// URL or directory"


def register(commands: Commands) -> None:
    """Add the parser."""
    parser = commands.add_parser("restore")
    declare(parser, Use(replaces_data=True), "data", *KUBERNETES)
    parser.add_argument(
        "file",
        nargs="?",
        metavar="FILE",
        help="file written by `emporium backup`, or an archive's s3:// URL or directory (default:"
        " the store's own archive)",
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
    """Write a backup's data to a release, or to a data directory for the next `up`."""
    if arguments.namespace:
        return _restore_release(arguments, console)
    folder = folder_of(arguments)
    if arguments.file is None:
        arguments.file = archive_of(folder)
        if not arguments.file:
            raise CommandLineError(_NEEDS_SOURCE, "it can be omitted if the last run had --archive")
    source = str(arguments.file)
    if arguments.if_exists:
        if os.path.isfile(source):  # noqa: PTH113 - it never raises
            raise CommandLineError(
                f"--if-exists needs an archive's s3:// URL or directory, not {source}"
            )
        if not needs_restore(arguments, folder, console):
            return 0
    store_backup.check_stopped(folder)
    if _is_archive(arguments):
        point, added = (arguments.until, arguments.history), ""
        with contextlib.suppress(LocalError):  # `place` asks before it replaces an unreadable store
            added = "" if arguments.until else missing_changes(source, folder)
        with restoring(folder), backup_from(source, folder, console, *point) as backup:
            place(folder, backup, arguments.mode, console, yes=arguments.yes, added=added)
        target = shlex.quote(source)
    else:
        with restoring(folder):
            backup = store_backup.read_store_backup(Path(source), console.progress)
            place(folder, backup, arguments.mode, console, yes=arguments.yes)
        target = "TARGET"
    if backup.had_archive and not archive_of(folder):
        start = folder.command(f"up --archive {target}")
        console.line(f"Run {start} to start the store, or pass --archive '' for a drill.")
    else:
        console.line(f"Run {folder.command('up')} to start the store.")
    return 0


def _is_archive(arguments: argparse.Namespace) -> bool:
    """Whether the source is an archive. Raises CommandLineError if the options need one."""
    source = str(arguments.file)
    if is_url(source) or (source and os.path.isdir(source)):  # noqa: PTH112 - it never raises
        return True
    if chooses_in_archive(arguments):
        raise CommandLineError(
            f"--until and --history need an archive's s3:// URL or directory, not {source}"
        )
    return False


def _restore_release(arguments: argparse.Namespace, console: Console) -> int:
    if arguments.file is None:
        raise CommandLineError(_NEEDS_SOURCE)
    if arguments.mode or arguments.if_exists:
        raise CommandLineError(
            "--mode and --if-exists cannot be combined with --namespace",
            "the chart's values `mode` and `archive.url` have these effects",
        )
    with contextlib.ExitStack() as stack:
        scratch = stack.enter_context(release_data.scratch())
        if _is_archive(arguments):
            point = arguments.until, arguments.history
            reading = backup_from(arguments.file, StoreFolder(scratch), console, *point)
            backup = stack.enter_context(reading)
        else:
            backup = store_backup.read_store_backup(Path(arguments.file), console.progress)
        replace_data(arguments, backup, scratch, console)
    return 0


def needs_restore(arguments: argparse.Namespace, folder: StoreFolder, console: Console) -> bool:
    """Whether `restore --if-exists` should restore the store. Raises LocalError."""
    with open_target(arguments.file, patient=True) as objects:
        if not mark_if_empty(folder):
            if missing := compare(objects.url, folder, console):
                raise LocalError(missing, recovery_from(folder, ARCHIVE))
            console.line(f"Not restoring: {folder.root} already has a store.")
            return False
        _, verdict = await_turn(partial(survey, objects), None, Watch(), console.line)
    if verdict.action is not Action.SELL or chooses_in_archive(arguments) or not unmark(folder):
        return True
    console.line(f"Not restoring: {objects.url} has nothing to restore.")
    return False
