"""Replaces the data of a store on Kubernetes, for `restore --namespace`."""

import argparse
from functools import partial
from pathlib import Path
from typing import Final

from emporium.admin.archive.outdated import archived_after
from emporium.admin.backup import pods, release_data, store_backup
from emporium.admin.backup.store_backup import StoreBackup
from emporium.admin.inspect.rules import broken_rules
from emporium.cli.selection import release
from emporium.cli.shared.confirmation import require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.restoring import show_restored
from emporium.core.ops.errors import JournalError
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder

_REPEAT: Final = (
    "the store may be stopped, but no data was deleted; run the command again, or see"
    " docs/operating/restore.md#abandoning-a-restore"
)


def replace_data(
    arguments: argparse.Namespace, backup: StoreBackup, scratch: Path, console: Console
) -> None:
    """Count the loss, ask, replace the data, and wait until the store sells. Raises LocalError."""
    warn = partial(console.line, style="yellow")
    store = release.find(arguments, console.progress)
    archive = pods.archive_of(store.statefulset("catalog"))
    restored = release_data.prepare(
        store, backup, arguments.file, scratch / "restored", confirms_archive=bool(archive)
    )
    current = release_data.pulled(store, scratch / "current", warn)
    loss = _loss(current, backup)
    if archive:
        loss += f"\n{_archived_loss(archive, restored)}"
    if arguments.yes:
        warn(loss)
    else:
        require_yes(console, "restore", loss)
    try:
        for line in pods.place(store, restored):
            console.line(f"  {line}")
    except LocalError as error:
        raise LocalError(f"restore failed: {error}", _REPEAT) from None
    except KeyboardInterrupt:
        warn(f"Interrupted: {_REPEAT}.")
        raise
    for line in broken_rules(backup.catalog.head):
        warn(f"Warning: {line}")
    release_data.wait_until_selling(store)
    show_restored(console, backup, f"{release.name_of(store)}. The store is selling.")
    if archive:
        console.line(
            f"If {archive} has discarded orders in an old history, reconcile them and move that"
            " history away, or the store cannot restore itself after a loss; see"
            " docs/operating/restore.md#histories."
        )


def _loss(current: StoreFolder, backup: StoreBackup) -> str:
    """Describe what the restore discards of the volumes. The store sells until it stops, so that is
    never known to be nothing."""
    dropped = store_backup.dropped_by(current, backup) or "the catalog has no later sales"
    text = f"{dropped[0].upper()}{dropped[1:]}."
    return f"{text} The restore stops the store, and discards any order placed until then."


def _archived_loss(archive: str, restored: StoreFolder) -> str:
    """Describe what the restore gives up of the archive, which may be ahead of the volumes."""
    try:
        gaps = archived_after(archive, restored.replica("catalog-0"))
    except (LocalError, JournalError) as error:
        return (
            f"The archive {archive} cannot be read from this machine: {error}\nIt may have orders"
            " that the volumes lack. The store will lose them too, and sell their stock again."
        )
    if not gaps:
        return f"The archive {archive} has no later changes of the backup's store."
    loss = f"The store will lose these changes in {archive}, and sell their stock again:"
    return "\n  ".join([loss, *gaps])
