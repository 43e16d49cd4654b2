"""Migrates a replica's directory when the replica starts. The caller holds the directory's lock.

The new journal is written and verified in `migrating/`, and one rename makes it the journal. Until
then the directory still opens with the old release, and an interrupted migration starts over.
"""

import contextlib
import shutil
import sqlite3
from collections.abc import Callable
from dataclasses import dataclass
from itertools import count, islice
from pathlib import Path
from typing import Final

from emporium.core.ledger.sales import keys_of_rows
from emporium.core.migrations import backups, journal_1
from emporium.core.migrations.translation import counted, translate
from emporium.core.ops.errors import Corrupt, DiskFull, JournalError
from emporium.core.ops.files import (
    FORMAT_1_MARKER,
    JOURNAL,
    RESTORE,
    replace_file,
    sync_file,
    sync_folder,
)
from emporium.core.ops.paths import exists
from emporium.core.ops.telemetry import logs
from emporium.core.replication.effects import Durable, Persist
from emporium.core.replication.messages import COMMAND
from emporium.core.replication.snapshots.rows import Row, RowTable
from emporium.core.replication.state_machine import StateMachine
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.backup import encode_backup, read_journal
from emporium.core.storage.journal import Storage, connect
from emporium.core.storage.journal_failures import is_full
from emporium.core.storage.journal_rows import UnsupportedFormat
from emporium.core.storage.restore import PAGE_ROWS, restore_bootstrap
from emporium.core.storage.row_table import Progress, SqliteRows

DRAFT: Final = "migrating"
ORIGINAL: Final = "format-1"

_log = logs.logger("migration")


@dataclass(frozen=True, slots=True)
class Migration:
    """Opens the journal in `directory`, after converting what an earlier release left there."""

    directory: Path
    role: str
    machine: Callable[[RowTable], StateMachine]
    progress: Progress

    def open(self, journal: Storage) -> Durable:
        """Like `journal.open`, but migrate old data first. Raises Corrupt only if the existing
        journal is corrupt, never because the conversion failed."""
        marker = self.directory / FORMAT_1_MARKER
        if exists(marker) and not exists(self.directory / JOURNAL):
            raise Corrupt(f"the journal is missing, but {FORMAT_1_MARKER} exists")
        try:
            durable = journal.open()
        except UnsupportedFormat as error:
            if error.version != journal_1.VERSION:
                raise
            self._migrate_journal()
            durable = journal.open()
        try:
            shutil.rmtree(self.directory / DRAFT, ignore_errors=True)
            marker.unlink(missing_ok=True)
            if durable.bootstrap is None:
                self._migrate_placed_backup(journal)
        except BaseException:
            journal.close()
            raise
        return durable

    def _report(self, text: str) -> None:
        _log.info("migrating data of an earlier release: %s", text)
        self.progress(f"migrating its data ({text})")

    def _migrate_journal(self) -> None:
        path, draft = self.directory / JOURNAL, self.directory / DRAFT / JOURNAL
        shutil.rmtree(draft.parent, ignore_errors=True)
        try:
            draft.parent.mkdir(mode=0o700)
            translate(self.directory, draft, self._report)
            self._verify(draft)
            _checkpoint(draft)
            _checkpoint(path)
            self._keep_original()
            draft.replace(path)
        except Corrupt:
            raise
        except (JournalError, sqlite3.Error, OSError) as error:
            if is_full(error.__cause__ or error, draft):
                size = sum(each.stat().st_size for each in self.directory.glob(f"{JOURNAL}*"))
                raise DiskFull(
                    f"no space left to migrate {path} from format 1. The journal is intact;"
                    f" make {2 * size // 2**20 + 1} MiB available and start the replica again"
                ) from error
            raise JournalError(
                f"cannot migrate {path} from format 1: {error}. The journal is intact, and the"
                " release that wrote it can still open it"
            ) from error
        finally:
            shutil.rmtree(draft.parent, ignore_errors=True)
        sync_folder(self.directory)
        _log.info("migrated the journal; the original is kept in %s", self.directory / ORIGINAL)

    def _verify(self, draft: Path) -> None:
        """Read the new journal back, check the hash chains of its log and ledger, and replay its
        log."""
        report, contents = read_journal(
            draft, lambda text: self._report(f"{text} verified"), keys_of_rows
        )
        if contents is None:
            raise JournalError(f"verification failed: {'; '.join(report.problems)}")
        if (snapshot := contents.snapshot) is None:
            return
        tail = [entry for entry in contents.entries if entry.index > snapshot.index]
        with contextlib.closing(connect(draft)) as connection:
            machine = self.machine(SqliteRows(connection, lambda error: JournalError(str(error))))
            try:
                machine.resume(snapshot.head)
                for entry in counted(tail, len(tail), "entries verified", self._report):
                    if entry.kind == COMMAND:
                        machine.apply(entry.index, entry.command)
            except (Unsupported, ValueError, RuntimeError) as error:
                raise JournalError(f"cannot replay it with role {self.role}: {error}") from error

    def _keep_original(self) -> None:
        kept = self.directory / ORIGINAL / JOURNAL
        kept.parent.mkdir(mode=0o700, exist_ok=True)
        kept.unlink(missing_ok=True)
        try:
            kept.hardlink_to(self.directory / JOURNAL)
        except OSError:  # some file systems have no hard links
            shutil.copy(self.directory / JOURNAL, kept)
            sync_file(kept)
        sync_folder(kept.parent)
        sync_folder(self.directory)

    def _migrate_placed_backup(self, journal: Storage) -> None:
        """Convert an old-format backup that a restore left in the directory, if there is one.

        Its rows are written to the empty journal, and the backup file is then rewritten in the
        current format with only its header.
        """
        if (placed := backups.read_placed(self.directory, self.role)) is None:
            return
        backup, texts = placed
        rows = map(Row, count(1), keys_of_rows("", texts), texts)
        pending = counted(rows, len(texts), "sales", self._report)
        while page := list(islice(pending, PAGE_ROWS)):
            journal.write(Persist(rows=page))
        try:
            self.machine(journal.table).start(restore_bootstrap(backup, journal.table))
        except (Unsupported, ValueError) as error:
            raise JournalError(f"cannot migrate {self.directory / RESTORE}: {error}") from error
        replace_file(self.directory / RESTORE, encode_backup(backup))


def _checkpoint(path: Path) -> None:
    """Merge the write-ahead log into the database file before a rename. SQLite would otherwise
    apply the leftover write-ahead log to the next database that gets this name."""
    with contextlib.closing(connect(path)) as connection:
        connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchall()
    # SQLite deletes this file with the last connection. If it remains, another program is
    # connected.
    if exists(Path(f"{path.resolve()}-wal")):
        raise JournalError("another program has it open; close that program and start again")
    sync_file(path)
