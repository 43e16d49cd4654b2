"""Connects `restore` and `verify` to a local store's archive."""

import argparse

from emporium.admin.archive.local_store import missing_changes
from emporium.admin.archive.starting import NOT_COMPARED
from emporium.admin.archive.verify import verify_archive
from emporium.admin.backup.object_store import open_target
from emporium.admin.inspect.findings import Finding
from emporium.cli.shared.console import Console
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_json


def chooses_in_archive(arguments: argparse.Namespace) -> bool:
    """Whether `--until` or `--history` selects a point in an archive."""
    return bool(arguments.until or arguments.history)


def archive_of(folder: StoreFolder) -> str:
    """Return the `--archive` URL or directory of the store's last run, or an empty string."""
    return str((read_json(folder.settings_file) or {}).get("ARCHIVE", ""))


def compare(target: str, folder: StoreFolder, console: Console) -> str | None:
    """Like `missing_changes`, but after a failure, print a warning and return None."""
    try:
        return missing_changes(target, folder)
    except LocalError as error:
        console.line(f"Warning: {NOT_COMPARED}: {error}", "yellow")
        return None


def findings(arguments: argparse.Namespace, console: Console) -> list[Finding]:
    """Check the archive for `verify --archive`, and return the findings. Raises LocalError."""
    with open_target(arguments.archive, patient=True) as objects:
        console.line(f"Checking the hash chain in {objects.url}, and replaying it.")
        if not arguments.all:
            console.line("Superseded histories and objects are checked only with --all.")
        return verify_archive(
            objects,
            console.progress,
            until=arguments.until,
            history=arguments.history,
            every_object=arguments.all,
        )
