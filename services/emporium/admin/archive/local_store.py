"""Archives the store of `emporium up`, and compares a stopped store with its archive."""

import contextlib
import signal
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from emporium.admin.archive import program
from emporium.admin.archive.archiver import Archiver
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.gap import Gap, gap_in_table, gap_lines, holds_in
from emporium.admin.archive.layout import Report
from emporium.admin.archive.ownership import decide
from emporium.admin.archive.source import CatalogLeader
from emporium.admin.archive.starting import stopped_store, survey_in_time
from emporium.admin.archive.survey import Watch
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.store_backup import StoreBackup, portable_settings, replay_catalog
from emporium.admin.inspect.missing_rows import recovery_from
from emporium.admin.local_store.description import store_in
from emporium.core.contracts.messages.missing_orders import ARCHIVE
from emporium.core.ops.config.settings import SETTINGS, Address
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.row_table import RowsOfFile
from emporium.local import processes
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, read_store
from emporium.local.launcher import KILL_WAIT_S, Launcher
from emporium.local.place import place_of


class MissingChanges(LocalError):
    """A store lacks changes that its archive has."""


@contextlib.contextmanager
def archiving(
    launcher: Launcher, like: str, report: Report, watch: Watch | None
) -> Iterator[Archiver | None]:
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
        yield None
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

    def frontends() -> list[processes.ProcessKey]:
        return [key for name, key in launcher.keys().items() if name.startswith("frontend")]

    with program.archiving(
        source,
        target,
        retention,
        report_with_prefix,
        ended,
        place=place_of(folder).id,
        watch=watch,
        has_stopped=lambda: not any(map(processes.alive, frontends())),
    ) as archiver:
        yield archiver
        for key in frontends():
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends(), KILL_WAIT_S)


def catalogs_of(folder: StoreFolder, count: int) -> list[Path]:
    """The directories of a store's catalog replicas."""
    return [folder.replica(f"catalog-{number}") for number in range(count)]


def expect_current_data(target: str, folder: StoreFolder) -> None:
    """Raise MissingChanges if the store would not sell beside this archive, and another LocalError
    if they cannot be compared. Nothing is written, because the store may belong to another user."""
    described = store_in(folder)
    catalogs = catalogs_of(folder, described["catalog"])
    archive = survey_in_time(target)  # first, because a running store keeps extending it
    store = stopped_store(catalogs, place_of(folder).id)
    if store.group:
        store = replace(store, holds=replay_catalog(folder, described).has_sales)
    else:  # the restored rows become the journal at the first start, even if no group forms then
        tables = (catalogs[0] / name for name in (RESTORED_ROWS, JOURNAL))
        table = next(filter(Path.exists, tables), catalogs[0] / JOURNAL)
        store = replace(store, holds=holds_in(RowsOfFile(table)))
    try:
        verdict = decide(store, archive, is_quiet=True)
    except JournalError as error:
        raise LocalError(str(error)) from None
    if verdict.missing:
        with open_target(target) as objects:
            lines = gap_lines(objects, archive, verdict, store.holds)
        problem = "\n  ".join([f"{folder.root}: {verdict.reason} of {archive.url}:", *lines])
        raise MissingChanges(problem, recovery_from(folder, ARCHIVE))


def added_by(folder: StoreFolder, backup: StoreBackup) -> Gap | None:
    """The changes that a backup from an archive would add to the store in `folder`. None if there
    are none, or if the directory has no readable store."""
    try:
        if backup.table is None or (store := read_store(folder)) is None:
            return None
        return gap_in_table(RowsOfFile(backup.table), replay_catalog(folder, store).has_sales)
    except Exception:  # noqa: BLE001 - `dropped_by` asks before an unreadable store is replaced
        return None
