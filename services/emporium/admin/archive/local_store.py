"""Archives the store of `emporium up`, and compares a stopped store with its archive."""

import contextlib
import signal
from collections.abc import Iterator
from dataclasses import replace

from emporium.admin.archive import program
from emporium.admin.archive.archiver import Archiver
from emporium.admin.archive.bases import Retention
from emporium.admin.archive.gap import holds_in, omissions
from emporium.admin.archive.layout import Report
from emporium.admin.archive.ownership import Holds
from emporium.admin.archive.source import CatalogLeader
from emporium.admin.archive.starting import stopped_store, survey_in_time
from emporium.admin.archive.survey import Watch
from emporium.admin.backup.object_store import open_target
from emporium.admin.backup.store_backup import portable_settings, replay_catalog
from emporium.admin.inspect.replay import reading
from emporium.admin.local_store.description import store_in
from emporium.core.ops.config.settings import SETTINGS, Address
from emporium.core.ops.files import JOURNAL
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.local import processes
from emporium.local.folder import StoreFolder
from emporium.local.launcher import KILL_WAIT_S, Launcher
from emporium.local.place import place_of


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

    def ended(line: str) -> None:
        for write in (folder.archive_result_file.write_text, report):
            with contextlib.suppress(OSError):
                write(line)

    source = CatalogLeader(
        lambda: [Address(each.host, each.port) for each in launcher.plan.of("catalog")],
        current_token,
        {"like": like, "settings": portable_settings(launcher.folder)},
    )

    def frontends() -> list[processes.ProcessKey]:
        return [key for name, key in launcher.keys().items() if name.startswith("frontend")]

    with program.archiving(
        source,
        target,
        Retention(int(days), int(hours)),
        report,
        ended,
        place=place_of(folder).id,
        watch=watch,
        has_stopped=lambda: not any(map(processes.alive, frontends())),
    ) as archiver:
        yield archiver
        for key in frontends():
            processes.signal_leader(key, signal.SIGTERM)
        processes.wait_gone(frontends(), KILL_WAIT_S)


def missing_changes(target: str, folder: StoreFolder) -> str:
    """Describe the archived changes without which a store may not sell; empty if it has them all.
    Nothing is written, because the store may belong to another user. Raises LocalError."""
    described = store_in(folder)
    catalogs = [folder.replica(f"catalog-{number}") for number in range(described["catalog"])]
    archive = survey_in_time(target)  # first, because a running store keeps extending it
    if (store := stopped_store(catalogs, place_of(folder).id)).group:
        holds: Holds = replay_catalog(folder, described).has_sales
    else:  # the restored rows become the journal at the first start, even if no group forms then
        table = catalogs[0] / RESTORED_ROWS
        holds = holds_in(table if table.exists() else catalogs[0] / JOURNAL)
    with open_target(target) as objects, reading(catalogs[0].name):
        lines = omissions(objects, archive, replace(store, holds=holds)).values()
    return "\n  ".join([f"{folder.root} lacks changes of {archive.url}:", *lines]) if lines else ""
