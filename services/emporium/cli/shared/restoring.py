"""The steps that `restore` and `up` share to write a backup into a data directory."""

import contextlib
from collections.abc import Iterator

from emporium.admin import audit_files
from emporium.admin.archive.restore import read_archive
from emporium.admin.backup import store_backup
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.scratch import remove_abandoned, scratch_in
from emporium.admin.backup.store_backup import StoreBackup
from emporium.admin.inspect.rules import broken_rules
from emporium.cli.shared.confirmation import can_ask, require_yes
from emporium.cli.shared.console import Console
from emporium.core.ops.terminal import plural
from emporium.local.folder import StoreFolder


def place(
    folder: StoreFolder,
    backup: StoreBackup,
    modes: dict[str, str],
    console: Console,
    *,
    yes: bool = False,
    added: str = "",
) -> None:
    """Write the backup into the data directory, once the operator has confirmed that. `added`
    describes the changes that it brings back. A script needs `yes` only to discard changes."""
    store_backup.check_stopped(folder)
    if added:
        console.line(added)
    if not yes and (dropped := store_backup.dropped_by(folder, backup)):
        require_yes(console, "restore", f"{folder.root}: {dropped}")
    elif not yes and added and can_ask():
        resume = f"{folder.command('resume-sales')} after {folder.command('up')}"
        warning = f"If a clone or a rehearsal made these changes, cancel, and run {resume}."
        require_yes(console, "restore", warning)
    for line in store_backup.restore(folder, backup, modes, console.progress):
        console.line(f"  {line}")
    audit_files.record(folder, "restored", backup=backup.made)
    for line in broken_rules(backup.catalog.head):
        console.line(f"Warning: {line}", "yellow")
    show_restored(console, backup, f"{folder.root}.")


def show_restored(console: Console, backup: StoreBackup, target: str) -> None:
    """Print what a restore has brought back, and what it has not. `target` ends the sentence."""
    sales = plural(backup.orders("catalog"), "sale")
    console.line(f"Restored {sales}, with the last change at {backup.made}, to {target}")
    console.line(
        "Any later orders are lost, and new orders reuse their numbers. Before you admit buyers,"
        " see docs/operating/restore.md#what-your-backend-must-reconcile."
    )


@contextlib.contextmanager
def backup_from(
    target: str, folder: StoreFolder, console: Console, until: int = 0, history: str = ""
) -> Iterator[StoreBackup]:
    """Build a backup from the archive, staged in the data directory. Raises LocalError."""

    def warn(line: str) -> None:
        console.line(f"Warning: {line}", "yellow")

    remove_abandoned(folder.root)
    with open_target(target, patient=True) as objects, scratch_in(folder.root) as scratch:
        found = read_archive(objects, scratch, warn, console.progress, until=until, history=history)
        console.line(found.summary())
        yield found.backup
