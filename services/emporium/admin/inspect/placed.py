"""Checks a group that `restore` or `group force-new` has prepared, and that has not formed yet.

Those commands write a snapshot and ledger rows, the *placed state*, to each replica's directory.
This module loads that state as the replica would at its first start (`storage/restore.py`). The
group forms only if every replica has the same state, so an intact majority is not enough.
"""

import contextlib
import sqlite3
from pathlib import Path

from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.replay import ReplayedState, ReplicaLog, reading
from emporium.admin.inspect.rules import rules_finding
from emporium.core.ledger.sales import keys_of_rows
from emporium.core.migrations import backups
from emporium.core.ops.errors import Corrupt, JournalError
from emporium.core.ops.files import JOURNAL, RESTORE
from emporium.core.ops.paths import exists
from emporium.core.ops.terminal import plural
from emporium.core.storage.backup import Backup
from emporium.core.storage.decimals_file import stored_decimals
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.restore import placed_backup, restore_bootstrap, write_rows
from emporium.core.storage.row_table import Progress, RowsOfFile, check_rows
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState


def is_placed(folder: StoreFolder, logs: list[ReplicaLog]) -> bool:
    """Whether the group of these replicas waits for its first start."""
    has_journal = any(log.report.group or log.report.inaccessible for log in logs)
    return not has_journal and any(exists(folder.replica(log.name) / RESTORE) for log in logs)


def check_placed(
    folder: StoreFolder, role: str, logs: list[ReplicaLog], scratch: Path, progress: Progress
) -> tuple[list[Finding], ReplayedState | None]:
    """Verify and compare the placed states of a group's replicas. Returns the findings, and the
    first intact state. That state may read its rows from a file in the directory `scratch`."""
    findings, rules, first = [], [], None
    alike: dict[tuple[str, int | None], list[str]] = {}
    for log in logs:
        directory, title = folder.replica(log.name), f"restored state of {log.name} is intact"
        try:
            with reading(log.name):
                backup, table = _read(directory, role, log, scratch, progress)
                state = _started(log.name, backup, table)
                alike.setdefault((backup.head, stored_decimals(directory)), []).append(log.name)
                if first is None and isinstance(state.machine, CatalogState):
                    rules.append(rules_finding(state.machine))
        except LocalError as error:
            detail = str(error).removeprefix(f"{log.name}: ")
            findings.append(Finding(title, passed=False, detail=detail))
        else:
            first, rows = first or state, plural(state.sales.length, "ledger row")
            findings.append(Finding(title, passed=True, detail=rows))
    progress("")
    if len(logs) > 1 and alike:
        detail = " differ from ".join(map(", ".join, alike.values()))
        findings.append(Finding(f"restored {role} states agree", len(alike) == 1, detail))
    return findings + rules, first


def _read(
    directory: Path, role: str, log: ReplicaLog, scratch: Path, progress: Progress
) -> tuple[Backup, RowsOfFile]:
    """Load a replica's placed snapshot, and verify its ledger rows. Raises JournalError."""
    path = directory / RESTORED_ROWS
    if exists(directory / JOURNAL):  # the first start has turned the rows into a journal
        path = directory / JOURNAL
        if not log.report.whole:
            raise Corrupt("; ".join(log.report.problems))
    try:
        if old := backups.read_placed(directory, role):
            write_rows(path := scratch / log.name, iter(old[1]), keys_of_rows)
        backup = old[0] if old else placed_backup(directory, role)
        if backup is None or not exists(path):
            missing = path if backup else directory / RESTORE
            raise Corrupt(f"{missing} is missing; run the restore again")
        with contextlib.closing(connect_read_only(path)) as connection:
            check_rows(
                connection,
                backup.ledger_length,
                lambda text: progress(f"checking {log.name}: {text}"),
                keys_of_rows,
            )
    except (sqlite3.Error, OSError) as error:
        raise JournalError(f"cannot read the restored files in {directory}: {error}") from None
    return backup, RowsOfFile(path)


def _started(name: str, backup: Backup, table: RowsOfFile) -> ReplayedState:
    machine = CatalogState(table) if backup.role == "catalog" else OrderState(table)
    machine.start(restore_bootstrap(backup, table))
    state = ReplayedState(name, backup.index, backup.epoch, backup.chain, machine)
    if state.sales.length != backup.ledger_length:
        raise Corrupt(f"the state covers {state.sales.length} of {backup.ledger_length} rows")
    return state
