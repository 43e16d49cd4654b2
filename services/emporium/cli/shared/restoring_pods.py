"""Replaces the data of a store on Kubernetes, for `restore --namespace`."""

import argparse
from functools import partial
from pathlib import Path
from typing import Final

from emporium.admin.archive.gap import holds_in, omissions
from emporium.admin.archive.ownership import EVERY_ROW, Row, Store, giving_up
from emporium.admin.archive.starting import stopped_store
from emporium.admin.archive.survey import survey
from emporium.admin.backup import pods, release_data, store_backup
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.store_backup import StoreBackup
from emporium.admin.inspect.rules import broken_rules
from emporium.cli.selection import release
from emporium.cli.shared.confirmation import require_yes
from emporium.cli.shared.console import Console
from emporium.cli.shared.restoring import show_restored
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import RESTORE, replace_file
from emporium.core.storage.backup import encode_backup
from emporium.core.storage.journal import RESTORED_ROWS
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
    restored = release_data.prepare(store, backup, arguments.file, scratch / "restored")
    current = release_data.pulled(store, scratch / "current", warn)
    loss = _loss(current, backup)
    if archive:
        text, rows = _archived_loss(archive, restored)
        loss += f"\n{text}"
        # The release's own history grows until the restore stops it.
        if group := stopped_store(list(current.root.glob("replicas/catalog-?")), "").group:
            rows.append(Row(group[:16], EVERY_ROW))
        for header in restored.root.glob(f"replicas/catalog-?/{RESTORE}"):
            replace_file(header, encode_backup(giving_up(backup.catalog, rows)))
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


def _loss(current: StoreFolder, backup: StoreBackup) -> str:
    """Describe what the restore discards of the volumes. The store sells until it stops, so that is
    never known to be nothing."""
    dropped = store_backup.dropped_by(current, backup) or "the catalog has no later sales"
    text = f"{dropped[0].upper()}{dropped[1:]}."
    return f"{text} The restore stops the store, and discards any order placed until then."


def _archived_loss(archive: str, restored: StoreFolder) -> tuple[str, list[Row]]:
    """Describe what the restore gives up of the archive, which may be ahead of the volumes. Also
    returns the last row that was counted in each history."""
    store = Store(holds_in(restored.replica("catalog-0") / RESTORED_ROWS))
    try:
        with open_target(archive) as objects:
            # Other credentials or another endpoint may lead to an empty bucket of the same name.
            if not (found := survey(objects)).histories:
                raise LocalError("no history was found")  # noqa: TRY301 - as for any other cause
            gaps = omissions(objects, found, store)
    except (LocalError, JournalError) as error:
        return (
            f"The archive {archive} cannot be read from this machine: {error}\nIt may have orders"
            " that the volumes lack. The store will lose them too, and sell their stock again."
        ), [Row("", EVERY_ROW)]
    if not gaps:
        return f"The archive {archive} has no later changes.", []
    loss = f"The store will lose these changes in {archive}, and sell their stock again:"
    return "\n  ".join([loss, *gaps.values()]), list(gaps)
