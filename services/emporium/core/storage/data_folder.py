"""Locks a replica's data directory, and decides at startup whether its journal can be trusted.

    journal.sqlite (-wal, -shm)   the journal
    high-water-mark               the durability marker: the last transaction the journal reached
    poisoned                      a write, fsync or checksum failed, so the journal is untrusted
    conflict                      the group has lost entries that are committed here
    missing-rows                  proofs of committed rows that are missing (see `_proofs_file`)
    restore                       the header of a backup from which a new group will form (see
                                  `restore`); renamed to restore.used once the group has formed
    restored-7.sqlite             rows from that backup or from another replica; the file later
                                  becomes the journal
    restoring                     a restore is replacing the volumes of a store (see `is_marked`)
    rejoin                        from `emporium up`: the group has formed before
    price-decimals                the decimal places of the prices (see `_decimals_file`)
    private                       the store is private (see `_private_file`)
    failed-once                   a simulated failure has happened (see `failing_journal`)
    lock                          locked by the running process, and contains its PID
    set-aside-1, -2 …             quarantined journals and their related files; never deleted

| found at startup                                          | outcome  |
|-----------------------------------------------------------|----------|
| a valid journal that is not behind its durability marker  | intact   |
| a poisoned journal whose copy verifies (`_poisoned`)      | intact   |
| neither a journal nor a marker                            | fresh    |
| a journal that is corrupt, behind its marker or poisoned  | amnesiac |
| a marker without a journal                                | amnesiac |

An amnesiac replica may have forgotten votes, so it must not vote. Its old files are quarantined,
and it becomes a learner with a new journal and a new incarnation, which is its random identity
(PROTOCOL 1.6). A sole voter has no peer to recover from, so its files stay in place and every start
fails until an operator acts. In a larger group, the replica halts and postpones the quarantine
until there is a leader to recover from (`node/halted.py`).
"""

import contextlib
import errno
import fcntl
import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from emporium.core.contracts.health.commands import STOP_AND_RECOVER
from emporium.core.contracts.health.kinds import UNFINISHED_RESTORE
from emporium.core.ops import files
from emporium.core.ops.clock import SYSTEM, Clock
from emporium.core.ops.errors import Corrupt, DataFolderInUse, DiskFull, FatalError, JournalError
from emporium.core.ops.files import CONFLICT, JOURNAL, REJOIN, replace_file, sync_file, sync_folder
from emporium.core.ops.paths import exists
from emporium.core.replication.effects import Durable, Persist
from emporium.core.replication.log.halting import CONFLICTING_HISTORY, UNTRUSTED_JOURNAL, Halt
from emporium.core.replication.snapshots.rows import RowTable
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.failing_journal import REQUESTED, SIMULATED
from emporium.core.storage.journal import HIGH_WATER_MARK, RESTORED_ROWS, Journal, Storage
from emporium.core.storage.journal_failures import POISONED, is_full
from emporium.core.storage.poisoned import reason_in

INTACT, FRESH, AMNESIAC = "intact", "fresh", "amnesiac"

RESTORE, RESTORED = files.RESTORE, "restore.used"
"""The file names of a restored backup's header, before and after the new group has formed."""

RESTORING = "restoring"
"""The file name of a restore's mark, and the kind of halt that it causes."""
UNFINISHED_REASON = "a restore is unfinished"

_LOCK, _SET_ASIDE = "lock", "set-aside-"
_MOST_SET_ASIDE = 10_000
_RETRY_LOCK_MS = 50.0

# The durability marker is moved last, so that an interrupted quarantine is detected as a marker
# without a journal.
_MARKERS = (HIGH_WATER_MARK, files.FORMAT_1_MARKER)
_TRUSTED_FILES = (JOURNAL, f"{JOURNAL}-wal", f"{JOURNAL}-shm", POISONED, CONFLICT, *_MARKERS)

_OF_A_JOURNAL = (JOURNAL, *_MARKERS, RESTORE, RESTORED_ROWS)
"""If none of these files exists, a new journal has no local data to start from."""


@dataclass(frozen=True, slots=True)
class Opened:
    """An open journal, and the condition in which startup found it."""

    journal: Storage
    durable: Durable
    outcome: str  # INTACT, FRESH or AMNESIAC
    sentence: str  # a log message that describes the outcome


class FolderLock:
    """An exclusive lock on a directory. The kernel releases it when the process dies."""

    def __init__(self, folder: Path, clock: Clock = SYSTEM) -> None:
        self._path = folder / _LOCK
        self._clock = clock
        self._file = -1

    @property
    def held(self) -> bool:
        """Whether this object holds the lock."""
        return self._file >= 0

    def acquire(self, wait_ms: float) -> None:
        """Acquire the lock, waiting for another process to release it (PROTOCOL 5.4).

        Raises DataFolderInUse after `wait_ms`, and OSError.
        """
        file = os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600)
        deadline = self._clock.now_ms() + wait_ms
        while not _try_lock(file):
            if self._clock.now_ms() >= deadline:
                owner = os.pread(file, 32, 0).decode("ascii", "replace").strip() or "unknown"
                os.close(file)
                raise DataFolderInUse(
                    f"the data directory {self._path.parent} is in use by another process (PID"
                    f" {owner}); gave up after {wait_ms:g} ms"
                )
            self._clock.sleep_ms(_RETRY_LOCK_MS)
        self._file = file
        # The PID is informational; a full disk is detected later.
        with contextlib.suppress(OSError):
            os.ftruncate(file, 0)
            os.pwrite(file, f"{os.getpid()}\n".encode(), 0)

    def release(self) -> None:
        """Release the lock; a second call does nothing."""
        if self._file >= 0:
            os.close(self._file)
            self._file = -1


@contextlib.contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Keep other processes out of a directory. Raises DataFolderInUse and OSError."""
    lock = FolderLock(folder)
    lock.acquire(0.0)
    try:
        yield
    finally:
        lock.release()


def _try_lock(file: int) -> bool:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        if error.errno in (errno.EWOULDBLOCK, errno.EACCES):
            return False
        raise
    return True


class _Beginning:
    """Wraps the journal of a replica that starts from a backup.

    The write that persists the bootstrap entry also marks the backup as used, before any response
    is sent. Otherwise a group that later lost its journals would silently restart from the old
    backup.
    """

    def __init__(self, journal: Storage, folder: Path) -> None:
        self._journal = journal
        self._folder = folder

    @property
    def table(self) -> RowTable:
        """See `Storage`."""
        return self._journal.table

    def open(self) -> Durable:
        """See `Storage`."""
        return self._journal.open()

    def write(self, persist: Persist) -> None:
        """See `Storage`. Also raises JournalError if the backup cannot be renamed."""
        self._journal.write(persist)
        if persist.bootstrap is not None:
            try:
                use_up(self._folder)
            except OSError as error:
                detail = f"cannot mark the backup in {self._folder} as used: {error}"
                raise JournalError(detail) from error

    def close(self) -> None:
        """See `Storage`."""
        self._journal.close()


def remove_restored_rows(folder: Path) -> None:
    """Delete the restored rows, and any write-ahead log left by a killed process, which SQLite
    would apply to the next file of that name. Raises OSError."""
    for end in ("-wal", "-shm", ""):
        (folder / f"{RESTORED_ROWS}{end}").unlink(missing_ok=True)


def use_up(folder: Path) -> None:
    """Mark the backup in `folder` as used, once the group is durable. Idempotent. Raises
    OSError."""
    remove_restored_rows(folder)  # the restored rows remain if the replica kept its old journal
    with contextlib.suppress(FileNotFoundError):
        (folder / RESTORE).replace(folder / RESTORED)
        sync_folder(folder)


def is_marked(folder: Path) -> bool:
    """Whether an unfinished restore has marked this directory, so that nothing else may use or
    change its data. `admin/backup/pods.py` explains the mark. Raises OSError."""
    return exists(folder / RESTORING)


class DataFolder:
    """A replica's data directory. It may be reopened after `close`."""

    def __init__(
        self,
        folder: Path,
        lock_wait_ms: float = 0.0,
        *,
        journal: Callable[[Path], Storage] = Journal,
        copy_rows: Callable[[Path], bool] = lambda _: False,
        sole_voter: bool = False,
        role: str = "catalog",
        open_journal: Callable[[Storage], Durable] = lambda journal: journal.open(),
        repair: Callable[[Path], None] = lambda _: None,
        keep_untrusted: bool = False,
    ) -> None:
        """No file is touched before `open`.

        - `journal` creates the storage; tests pass a journal with a failing disk.
        - `copy_rows` copies another replica's rows to a new file, and returns whether it did.
        - `sole_voter` means that the group has no other replica.
        - `role` selects the advice in error messages.
        - `open_journal` may migrate the directory, which is locked by then.
        - `repair` may make a poisoned journal usable.
        - `keep_untrusted` makes `open` raise Halt instead of quarantining a journal.
        """
        self._repair, self._keep_untrusted = repair, keep_untrusted
        self._marker_changed = False
        self._open_journal = open_journal
        self._role = role
        self._sole_voter = sole_voter
        self.folder = folder
        self._lock_wait_ms = lock_wait_ms
        self._lock = FolderLock(folder)
        self._make_journal = journal
        self._copy_rows = copy_rows
        self._journal: Storage | None = None
        self.began_empty = False  # `open` created the journal, with no restored or copied rows
        self._forgets = False

    def open(self) -> Opened:
        """Lock the directory, then open or create its journal.

        Raises DataFolderInUse, DiskFull, JournalError for a newer format or an unusable directory,
        and any error of `copy_rows`. An untrusted journal is quarantined, except with `sole_voter`
        (JournalError) or `keep_untrusted` (Halt). A recorded conflict and a restore's mark also
        raise Halt. After Halt, the directory stays locked.
        """
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
            if not self._lock.held:
                self._lock.acquire(self._lock_wait_ms)
            return self._open()
        except OSError as error:
            self.close()
            kind = DiskFull if is_full(error, self.folder / JOURNAL) else JournalError
            raise kind(f"cannot use the data directory {self.folder}: {error}") from error
        except FatalError, Unsupported:
            self.close()
            raise

    @property
    def had_journal(self) -> bool:
        """Whether the directory has traces of an earlier journal, and no restore is pending."""
        names = {each.name for each in self.folder.iterdir()}
        return RESTORE not in names and any(
            name in (RESTORED, REJOIN) or name.startswith(_SET_ASIDE) for name in names
        )

    def check_files(self) -> None:
        """Raise JournalError if the open journal was deleted or replaced."""
        if isinstance(self._journal, Journal):
            self._journal.check_files()

    def mark_committed(self, committed: tuple[int, str]) -> None:
        """Record the index and chain hash of the last committed entry in the durability marker.
        Raises JournalError."""
        if isinstance(self._journal, Journal):
            self._journal.mark_committed(committed)
            self._marker_changed = True

    def sync_marker(self) -> None:
        """Sync the durability marker if `mark_committed` has changed it, ignoring errors. Any
        thread may call this."""
        if self._marker_changed:
            self._marker_changed = False
            with contextlib.suppress(OSError):
                sync_file(self.folder / HIGH_WATER_MARK)

    def record(self, halt: Halt) -> None:
        """Store the reason of `halt`, so that every later `open` rejects the journal. Raises
        OSError."""
        note = CONFLICT if halt.kind == CONFLICTING_HISTORY else POISONED
        replace_file(self.folder / note, f"{halt}\n")

    def _needs_operator(self, reason: str) -> JournalError:
        remedy = (
            "To rebuild the orders from the catalog, move that directory away (on Kubernetes,"
            " delete the pod and its volume claim)."
            if self._role == "order"
            else f"To recover what the disks still have, {STOP_AND_RECOVER}"
            " (on Kubernetes, between `emporium pods pull` and `emporium pods"
            " place`). To return to a backup instead, run `emporium restore FILE`."
        )
        return JournalError(
            f"{reason}. This replica is the only voter of its group and cannot recover from a peer;"
            f" its files stay in {self.folder}. {remedy}"
        )

    def _open(self) -> Opened:
        if is_marked(self.folder):
            raise Halt(UNFINISHED_RESTORE, UNFINISHED_REASON)
        has_journal = exists(self.folder / JOURNAL)
        if has_journal and exists(self.folder / CONFLICT):
            raise Halt(CONFLICTING_HISTORY, reason_in(self.folder / CONFLICT))
        (self.folder / CONFLICT).unlink(missing_ok=True)
        if has_journal and exists(self.folder / POISONED):
            self._repair(self.folder)
        reason = self._poisoned()
        # A simulated disk failure only rolls back one transaction, so the journal is intact.
        if self._sole_voter and (SIMULATED in reason or REQUESTED in reason):
            (self.folder / POISONED).unlink()
            reason = ""
        if not reason:
            if not has_journal and self._sole_voter and self.had_journal:
                raise self._needs_operator("the journal is missing")
            try:
                return self._found(INTACT if has_journal else FRESH)
            except Corrupt as error:
                reason = error.detail
                # Drop the restored or copied rows only if no journal file exists, because the
                # corruption must then be in those rows. If any journal file exists, keep the rows,
                # because the error may instead come from files that an interrupted quarantine has
                # left behind.
                if not any(exists(self.folder / name) for name in _TRUSTED_FILES):
                    self._drop_rows(reason)
                    return self._found(FRESH)
        if self._sole_voter:
            raise self._needs_operator(reason)
        if self._keep_untrusted and has_journal and not exists(self.folder / RESTORE):
            raise Halt(UNTRUSTED_JOURNAL, reason)
        place = set_aside(self.folder)
        opened = self._found(AMNESIAC)
        sentence = f"{reason}: quarantined in {place.name}; {opened.sentence}"
        return Opened(opened.journal, opened.durable, AMNESIAC, sentence)

    def _drop_rows(self, reason: str) -> None:
        """Delete corrupt copied rows, on which every start would otherwise fail. Raises
        JournalError if they are from a backup, which only an operator can restore again."""
        if exists(self.folder / RESTORE):
            raise JournalError(f"the restored rows are corrupt: {reason}; run the restore again")
        remove_restored_rows(self.folder)

    def _poisoned(self) -> str:
        note = self.folder / POISONED
        return f"the journal is poisoned ({reason_in(note)})" if exists(note) else ""

    def _found(self, outcome: str) -> Opened:
        for half in self.folder.glob(f"{RESTORED_ROWS}.*"):
            half.unlink()  # left by an interrupted row copy or restore
        copied = self.folder / f"{RESTORED_ROWS}.copied"
        self.began_empty = not any(exists(self.folder / name) for name in _OF_A_JOURNAL)
        if self.began_empty and self._copy_rows(copied):
            copied.rename(self.folder / RESTORED_ROWS)
            self.began_empty = False
        journal = self._make_journal(self.folder)
        durable = self._open_journal(journal)
        self._journal = journal
        if durable.bootstrap is not None:
            # The replica may have crashed after forming the group, but before this cleanup.
            use_up(self.folder)
            (self.folder / REJOIN).unlink(missing_ok=True)
        elif exists(self.folder / RESTORE):
            journal = _Beginning(journal, self.folder)
        return Opened(journal, durable, outcome, _describe(outcome, durable))

    def forget(self) -> None:
        """Make `close` delete the journal if it was created empty, so that the next `open` can copy
        the ledger rows in bulk from another replica. This is equivalent to another disk loss, and
        is only allowed if the replica has not been a voter since the journal was created."""
        self._forgets = self.began_empty

    def close(self) -> None:
        """Close the journal and unlock the directory; a second call does nothing."""
        if self._journal is not None:
            self._journal.close()
            self._journal = None
            if self._forgets:
                # If only some files are deleted, the next start quarantines the rest.
                with contextlib.suppress(OSError):
                    for name in _TRUSTED_FILES:
                        (self.folder / name).unlink(missing_ok=True)
                self._forgets = False
        self._lock.release()


def _describe(outcome: str, durable: Durable) -> str:
    if outcome == FRESH:
        return f"created a journal in an empty data directory, incarnation {durable.incarnation}"
    if outcome == AMNESIAC:
        return f"reinitialized as a learner, incarnation {durable.incarnation}"
    snapshot = durable.snapshot.index if durable.snapshot else 0
    last = durable.entries[-1].index if durable.entries else snapshot
    return (
        f"the journal is intact: log up to {last}, snapshot at {snapshot}, vote in epoch"
        f" {durable.voted_for.epoch}, incarnation {durable.incarnation}"
    )


def set_aside(folder: Path) -> Path:
    """Quarantine the journal and its related files in a new subdirectory, and return its path.

    Raises OSError. If this is interrupted at any point, the replica still starts as an amnesiac.
    """
    place = _new_place(folder)
    for name in _TRUSTED_FILES:
        if name == HIGH_WATER_MARK:
            sync_folder(folder)  # a power cut must not bring the journal back without its marker
        with contextlib.suppress(FileNotFoundError):
            (folder / name).rename(place / name)
    sync_folder(place)
    sync_folder(folder)
    return place


def _new_place(folder: Path) -> Path:
    """Choose a quarantine directory. It gets the highest number, even if a lower number is free, so
    that the numbers stay in chronological order."""
    used = (each.name.removeprefix(_SET_ASIDE) for each in folder.glob(f"{_SET_ASIDE}*"))
    numbers = [int(each) for each in used if each.isdecimal() and int(each) < _MOST_SET_ASIDE]
    last = max(numbers, default=0)
    place = folder / f"{_SET_ASIDE}{last}"
    here, there = ({n for n in _TRUSTED_FILES if exists(each / n)} for each in (folder, place))
    if JOURNAL in there and HIGH_WATER_MARK in here and not here & there:
        return place  # continue an interrupted quarantine in the same directory
    for number in range(last + 1, _MOST_SET_ASIDE):
        with contextlib.suppress(FileExistsError):
            place = folder / f"{_SET_ASIDE}{number}"
            place.mkdir(mode=0o700)
            return place
    raise OSError(
        errno.EMLINK, f"{folder} has reached the limit of {_MOST_SET_ASIDE} quarantined journals"
    )
