"""Replaces the data of a store on Kubernetes, for `restore --namespace`."""

import argparse
from functools import partial
from pathlib import Path
from typing import Final

from emporium.admin.backup import pods, release_data, store_backup
from emporium.admin.backup.store_backup import StoreBackup
from emporium.admin.inspect.rules import broken_rules
from emporium.cli.selection import release
from emporium.cli.shared.confirmation import require_yes
from emporium.cli.shared.console import Console
from emporium.core.ops.terminal import plural
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder

_REPEAT: Final = "the store may be stopped, but no data was deleted; run the command again"


def replace_data(
    arguments: argparse.Namespace, backup: StoreBackup, scratch: Path, console: Console
) -> None:
    """Count the loss, ask, replace the data, and wait until the store sells. Raises LocalError."""
    warn = partial(console.line, style="yellow")
    store = release.find(arguments, console.progress)
    restored = release_data.prepare(store, backup, arguments.file, scratch / "restored")
    archive = pods.archive_of(store.statefulset("catalog"))
    current = release_data.pulled(store, scratch / "current", warn)
    loss = _loss(current, backup, archive)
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
    console.line(
        f"Restored the backup of {backup.made} ({plural(backup.orders('catalog'), 'sale')}) to"
        f" {release.name_of(store)}. The store is selling."
    )
    if archive:
        console.line(
            f"{archive} keeps any discarded orders in its old history. Reconcile them, and move"
            " that history away, or the store cannot restore itself after a loss; see"
            " docs/operating/restore.md#histories."
        )


def _loss(current: StoreFolder, backup: StoreBackup, archive: str) -> str:
    """Describe what the restore discards. The store sells until it stops, so that is never known to
    be nothing."""
    dropped = store_backup.dropped_by(current, backup) or "the store has no later sales"
    text = f"{dropped[0].upper()}{dropped[1:]}."
    text += " The restore stops the store, and discards any order placed until then."
    return f"{text} The newest orders stay in {archive}." if archive else text
