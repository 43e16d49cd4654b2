"""Applies `ownership.decide` before a store starts, for `up`, `restore` and the init container."""

import contextlib
import threading
from collections.abc import Callable, Sequence
from pathlib import Path
from time import sleep
from typing import Final

from emporium.admin.archive.layout import Report
from emporium.admin.archive.ownership import (
    Action,
    Archive,
    Store,
    Verdict,
    decide,
    first_proofs,
    proofs_at_start,
)
from emporium.admin.archive.survey import QUIET_S, Watch, survey
from emporium.admin.backup.object_store import open_target
from emporium.admin.inspect.quarantine import outline
from emporium.core.contracts.health.missing_changes import OTHER_OWNER
from emporium.core.ops.errors import JournalError
from emporium.core.storage.data_folder import DataFolder, locked
from emporium.core.storage.proofs_file import read_proofs, write_proofs
from emporium.core.storage.restore import placed_backup
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError

WAIT_S: Final = 5.0
"""How long an unreachable archive may delay the start of a store that has its data."""
NOT_COMPARED: Final = "the data was not compared with the archive"
_POLL_S: Final = 2


class OwnerRunning(LocalError):
    """Another store writes to the archive."""


def await_turn(
    read: Callable[[], Archive], store: Store | None, watch: Watch, report: Report
) -> tuple[Archive, Verdict]:
    """Decide until the verdict is not to wait. Raises OwnerRunning, and whatever `read` raises."""
    is_announced = False
    while True:
        archive = read()
        verdict = decide(store, archive, is_quiet=watch.is_quiet(archive))
        if verdict.action is not Action.WAIT:
            return archive, verdict
        if watch.has_changed:
            raise OwnerRunning(f"a running store owns {archive.url}", OTHER_OWNER)
        if not is_announced:
            report(f"Watching {archive.url} for {QUIET_S} s, in case its store is still running.")
            is_announced = True
        sleep(_POLL_S)


def survey_in_time(target: str) -> Archive:
    """Read an archive within `WAIT_S`. A thread does that, because a hung mount has no timeout.
    Raises LocalError."""
    results: list[Archive | LocalError] = [LocalError(f"{target} did not respond in {WAIT_S:g} s")]

    def read() -> None:
        try:
            with open_target(target) as objects:
                results.append(survey(objects))
        except LocalError as error:
            results.append(error)

    reader = threading.Thread(target=read, name="archive-survey", daemon=True)
    reader.start()
    reader.join(WAIT_S)
    if isinstance(found := results[-1], LocalError):
        raise found
    return found


def stopped_store(directories: Sequence[Path], place: str) -> Store:
    """The store of these catalog replicas, on the assumption that it has every row."""
    best = max((outline(each, connect_read_only) for each in directories), key=lambda o: o.rows)
    path, proofs = best.directory, () if best.group else first_proofs(None)
    with contextlib.suppress(JournalError, OSError):  # the replica migrates or reports such a file
        proofs = read_proofs(path) if best.group else first_proofs(placed_backup(path, "catalog"))
    return Store(lambda _row, _chain: True, best.group, place, proofs)


def place_proofs(archive: Archive | None, directory: Path, place: str) -> None:
    """Keep a catalog replica from selling before the verdict allows it. `archive` is None if it is
    unreachable, which stops only a new group. Raises FatalError and OSError."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    with locked(directory):
        store, stored = stopped_store([directory], place), read_proofs(directory)
        if store.group and archive:
            write_proofs(directory, proofs_at_start(store, archive))
        elif not (store.group or DataFolder(directory).had_journal):
            # An unreadable journal may still belong to the group of the stored proofs.
            write_proofs(directory, (*(each for each in stored if each.group), *store.proofs))
