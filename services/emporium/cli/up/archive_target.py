"""Protects a store and its archive before `up` starts it.

An empty store must not sell what its archive has sold, a restored store must not silently stop
archiving, and a copy must not write to its original's archive.
"""

import argparse
import os
from pathlib import Path

from emporium.admin.archive.presence import MOUNTED, NoArchiveError, has_lost_store, seems_new
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.store_backup import HAD_ARCHIVE, check_stopped
from emporium.admin.backup.unfinished import is_empty, mark_if_empty, restoring, unmark
from emporium.admin.local_store.last_run import unconfirmed_archive
from emporium.cli.shared.confirmation import can_ask, require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.restoring import backup_from, place
from emporium.cli.up.arguments import RequestedStore
from emporium.cli.up.settings import chosen_settings
from emporium.local.errors import CommandLineError
from emporium.local.folder import StoreFolder, read_json


def restore_lost_store(
    arguments: argparse.Namespace, folder: StoreFolder, console: Console
) -> None:
    """Restore the archive if it has a store, and the data directory has none. Raises LocalError,
    also if that cannot be determined."""
    target = chosen_settings(arguments, os.environ, folder).get("ARCHIVE")
    if not target or not is_empty(folder):
        return
    check_stopped(folder)
    with open_target(target, patient=True) as objects:
        try:
            is_lost = has_lost_store(objects, console.line)
        except NoArchiveError:
            if not _may_create(Path(objects.url), folder, console):
                raise
            objects.put(MOUNTED, b"")
            # The volume may have been mounted while the question was open.
            is_lost = has_lost_store(objects, console.line)
    if is_lost or (folder.restoring_file.exists() and not unmark(folder)):
        mark_if_empty(folder)
        with restoring(folder), backup_from(target, folder, console) as backup:
            place(folder, backup, arguments.mode, console)


def _may_create(archive: Path, folder: StoreFolder, console: Console) -> bool:
    """Whether an empty store may create its archive. Raises CommandLineError on a refusal."""
    if folder.was_used():
        return False
    if seems_new(archive, folder.root):
        return True
    if not can_ask():
        return False
    require_yes(
        console,
        "start",
        f"{archive} has no archive, so this creates a new store. If the store has run before, its"
        " seats would be sold again: mount the archive's volume, or correct the path.",
    )
    return True


def confirm_target(
    arguments: argparse.Namespace, requested: RequestedStore, folder: StoreFolder, console: Console
) -> None:
    """Raise CommandLineError unless it is certain where the store should archive, if at all."""
    if "ARCHIVE" not in dict(requested.plan.settings):
        if arguments.archive is None and HAD_ARCHIVE in (read_json(folder.settings_file) or {}):
            raise CommandLineError(
                f"{folder.root} was restored from a store that may have had an archive",
                "add --archive TARGET if it replaces that store, or --archive '' for a drill",
            )
    elif requested.run and (target := unconfirmed_archive(folder, requested.run)):
        doubt = (
            f"{folder.root} seems to have been copied or moved. If {target} is the archive of an"
            " original that is still in use, writing to it stops the original's sales."
        )
        if not can_ask():
            raise CommandLineError(
                doubt,
                "for a copy, add --archive ''; to archive there, run this command once at a"
                " terminal, and confirm",
            )
        require_yes(console, "start", doubt)
