"""Archives the store of `emporium up`, and compares a stopped store with its archive."""

import contextlib
import shlex
import signal
from collections.abc import Iterator
from pathlib import Path

from emporium.admin.archive import program
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.gap import Gap, gap_in_history, gap_in_table
from emporium.admin.archive.layout import History, Report
from emporium.admin.archive.markers import find_end
from emporium.admin.archive.outdated import expect_current_at_new_target, expect_current_restore
from emporium.admin.archive.presence import MOUNTED, seems_new
from emporium.admin.archive.proofs import place_proofs, read_ends
from emporium.admin.archive.source import CatalogLeader
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.store_backup import StoreBackup, portable_settings, replay_catalog
from emporium.admin.inspect.survey import NONE_MISSING, Comparison, compare_groups
from emporium.admin.inspect.verify import members_of, read_groups
from emporium.admin.local_store.description import store_in
from emporium.admin.local_store.last_run import is_copy_without
from emporium.core.ops.config.archive_target import is_url
from emporium.core.ops.config.settings import SETTINGS, Address
from emporium.core.ops.files import RESTORE
from emporium.core.ops.paths import exists
from emporium.core.storage.row_table import Progress, RowsOfFile
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store
from emporium.local.launcher import KILL_WAIT_S, Launcher


@contextlib.contextmanager
def archiving(launcher: Launcher, like: str, report: Report) -> Iterator[None]:
    """Run the archiver during a `with` block, if the store has an archive target.

    The frontends are stopped before the archiver, so that the archive gets their last orders.
    `like` is the store's preset.
    """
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

    def report_with_prefix(line: str) -> None:
        report(f"Archive: {line}")

    def ended(line: str) -> None:
        for write in (folder.archive_result_file.write_text, report):
            with contextlib.suppress(OSError):
                write(line)

    source = CatalogLeader(
        lambda: [Address(each.host, each.port) for each in launcher.plan.of("catalog")],
        current_token,
        {"like": like, "settings": portable_settings(launcher.folder)},
    )
    retention = Retention(int(days), int(hours))
    with program.archiving(
        source, target, retention, folder.archive_state_file, report_with_prefix, ended
    ):
        yield
        frontends = [key for name, key in launcher.keys().items() if name.startswith("frontend")]
        for key in frontends:
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends, KILL_WAIT_S)


def place_end(target: str, folder: StoreFolder, warn: Report) -> None:
    """Write the number and hash of the last archived row to a stopped store's catalog replicas, so
    that they can detect that they lack it."""
    place_proofs(target, _catalogs(folder), warn)


def check_restored(target: str, folder: StoreFolder, *, is_new_target: bool) -> None:
    """Raise LocalError if the store was restored without changes that `target` has."""
    catalogs = _catalogs(folder)
    restore = f"run {folder.command(f'restore {shlex.quote(target)}')}"
    if any(exists(each / RESTORE) for each in catalogs):
        with open_target(target) as objects:
            if not is_url(objects.url) and seems_new(Path(objects.url), folder.root):
                objects.put(MOUNTED, b"")
        expect_current_restore(target, catalogs, restore)
    elif is_new_target:
        expect_current_at_new_target(target, catalogs, restore)


def _catalogs(folder: StoreFolder) -> list[Path]:
    return sorted(folder.root.glob("replicas/catalog-[0-9]"))


def find_missing(
    target: str, folder: StoreFolder, report: Report, warn: Report, progress: Progress
) -> Comparison | None:
    """Compare a stopped store with its archive, and return the result if the store lacks committed
    changes. Nothing is written, because the store may belong to another user. Raises LocalError."""
    members = members_of(folder, store_in(folder))
    if members.launcher or is_copy_without(folder, target):
        return None
    if not (ends := read_ends(target, _catalogs(folder), warn)):
        report(f"No history of this store was read from {target}.")
        return None
    logs = read_groups(folder, members.names, progress, every_row=False)
    try:
        found = compare_groups(folder, logs, target, ends)
    except LocalError as error:
        warn(f"Warning: the data was not compared with the archive: {error}")
        return None
    return found if found and NONE_MISSING in found.problems else None


def expect_current_data(
    target: str, folder: StoreFolder, report: Report, warn: Report, progress: Progress
) -> None:
    """Raise LocalError if a stopped store lacks changes that its archive has."""
    if found := find_missing(target, folder, report, warn, progress):
        problem = f"{folder.root}: {found.problems[NONE_MISSING]}"
        raise LocalError("\n  ".join([problem, *_gaps(target, found)]), found.advice)


def _gaps(target: str, found: Comparison) -> Iterator[str]:
    """Describe what the store lacks of each archived history of its catalog group."""
    for own in found.catalog.histories[:1]:
        try:
            with open_target(target) as objects:
                for history in History.all(objects):
                    tip = history.belongs_to(own.log.report.group) and find_end(history).tip
                    if tip and (gap := gap_in_history(history, tip, own.state.has_sales)):
                        yield f"Missing from history {history.name}: {gap}."
        except LocalError as error:
            yield f"The changes cannot be listed: {error}"


def added_by(folder: StoreFolder, backup: StoreBackup) -> Gap | None:
    """The changes that a backup from an archive would add to the store in `folder`. None if there
    are none, or if the directory has no readable store."""
    try:
        if backup.table is None or (store := read_store(folder)) is None:
            return None
        return gap_in_table(RowsOfFile(backup.table), replay_catalog(folder, store).has_sales)
    except Exception:  # noqa: BLE001 - `dropped_by` asks before an unreadable store is replaced
        return None
