"""A replica's data folder: its lock, and whether its journal can be trusted at a start.

    journal.sqlite (-wal, -shm)   the journal
    high-water-mark               how far the journal has been
    poisoned                      a note: a write or an fsync failed, don't trust the journal
    conflict                      a note: the group has lost entries that are committed here
    missing-rows                  proofs of committed rows that it lacks (see `_proofs_file`)
    restore                       a backup from which a new group is to begin (see `restore`);
                                  it is called restore.used as soon as the group has formed
    restored-7.sqlite             its rows, or those of another replica, until they become the
                                  journal
    rejoin                        from `emporium up`: the group has formed before
    price-decimals                the decimal places of the prices (see `_decimals_file`)
    private                       the store is private (see `_private_file`)
    failed-once                   a simulated failure has happened (see `failing_journal`)
    lock                          held by the process that runs; its id is in it
    set-aside-1, -2 …             journals that were not trusted, with all that belongs to them;
                                  never deleted

| what is found                                                    | outcome   |
|------------------------------------------------------------------|-----------|
| a whole journal, not behind its high-water mark                  | intact    |
| a poisoned journal whose copy verifies (`_poisoned`)             | intact    |
| neither journal nor high-water mark                              | fresh     |
| a journal that is broken, behind its high-water mark or poisoned | amnesiac  |
| a high-water mark without a journal                              | amnesiac  |

An amnesiac replica has forgotten its votes, so that it may not vote: the old files are set aside,
and a new journal with a new incarnation makes it a learner (PROTOCOL 1.6). A sole voter has no
peer to recover from, so its files stay in place and every start fails until an operator acts.
Other replicas keep their files until a leader can replace them (`node/_halted.py`).
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from emporium.ops import files
from emporium.ops._paths import exists
from emporium.ops.clock import SYSTEM, Clock
from emporium.ops.errors import Corrupt, DataFolderInUse, DiskFull, FatalError, JournalError
from emporium.ops.files import CONFLICT, JOURNAL, REJOIN, replace_file, sync_file, sync_folder
from emporium.replication._halting import CONFLICTING_HISTORY, UNTRUSTED_JOURNAL, Halt
from emporium.replication.effects import Durable, Persist
from emporium.replication.rows import RowTable
from emporium.replication.wire import Unsupported
from emporium.storage._poisoned import reason_in
from emporium.storage.failing_journal import SIMULATED
from emporium.storage.journal import HIGH_WATER_MARK, RESTORED_ROWS, Journal, Storage
from emporium.storage.journal_failures import POISONED, is_full

INTACT, FRESH, AMNESIAC = "intact", "fresh", "amnesiac"

RESTORE, RESTORED = files.RESTORE, "restore.used"
"""The backup, in a data folder, from which a new group begins, and its name afterwards."""

_LOCK, _SET_ASIDE = "lock", "set-aside-"
_MOST_SET_ASIDE = 10_000
_RETRY_LOCK_MS = 50.0

# The high-water mark goes last: a move that was cut short is then found as a high-water mark
# without a journal.
_MARKERS = (HIGH_WATER_MARK, files.FORMAT_1_MARKER)
_TRUSTED_FILES = (JOURNAL, f"{JOURNAL}-wal", f"{JOURNAL}-shm", POISONED, CONFLICT, *_MARKERS)

_OF_A_JOURNAL = (JOURNAL, *_MARKERS, RESTORE, RESTORED_ROWS)
"""Without any of these files a journal begins with nothing."""


@dataclass(frozen=True, slots=True)
class Opened:
    """An open journal, and how it was found."""

    journal: Storage
    durable: Durable
    outcome: str  # INTACT, FRESH or AMNESIAC
    sentence: str  # for the log


class FolderLock:
    """The lock of a folder, for one process at a time. The system releases it when the process
    dies."""

    def __init__(self, folder: Path, clock: Clock = SYSTEM) -> None:
        """The folder isn't locked yet."""
        self._path = folder / _LOCK
        self._clock = clock
        self._file = -1

    @property
    def held(self) -> bool:
        """Whether this object holds the lock."""
        return self._file >= 0

    def acquire(self, wait_ms: float) -> None:
        """Take the lock, waiting for another process to go (PROTOCOL 5.4).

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
        with contextlib.suppress(OSError):  # only for people; a full disk is found later
            os.ftruncate(file, 0)
            os.pwrite(file, f"{os.getpid()}\n".encode(), 0)

    def release(self) -> None:
        """Release the lock; a second call does nothing."""
        if self._file >= 0:
            os.close(self._file)
            self._file = -1


@contextlib.contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Keep other processes out of a folder. Raises DataFolderInUse and OSError."""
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
    """The journal of a replica that begins from a backup. The backup is marked as used in the write
    that makes the group durable, before any answer: a group that loses its journals later must not
    begin again from the old backup without an error."""

    def __init__(self, journal: Storage, folder: Path) -> None:
        self._journal = journal
        self._folder = folder

    @property
    def table(self) -> RowTable:
        """As the journal's."""
        return self._journal.table

    def open(self) -> Durable:
        """As the journal's."""
        return self._journal.open()

    def write(self, persist: Persist) -> None:
        """As the journal's. Raises JournalError also when the backup can't be renamed."""
        self._journal.write(persist)
        if persist.bootstrap is not None:
            try:
                use_up(self._folder)
            except OSError as error:
                detail = f"cannot mark the backup in {self._folder} as used: {error}"
                raise JournalError(detail) from error

    def close(self) -> None:
        """As the journal's."""
        self._journal.close()


def remove_restored_rows(folder: Path) -> None:
    """With the log that a start leaves beside them when it is killed: SQLite would put it into the
    next file of that name. Raises OSError."""
    for end in ("-wal", "-shm", ""):
        (folder / f"{RESTORED_ROWS}{end}").unlink(missing_ok=True)


def use_up(folder: Path) -> None:
    """Rename the backup in `folder`, because the new group is durable. A second call does nothing.
    Raises OSError."""
    remove_restored_rows(folder)  # where an old group goes on after all
    with contextlib.suppress(FileNotFoundError):
        (folder / RESTORE).replace(folder / RESTORED)
        sync_folder(folder)


class DataFolder:
    """A replica's folder. `open` again after `close` is allowed."""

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
        """No file is touched before `open`. `journal` makes the storage; tests give one whose disk
        fails. `copy_rows` copies the rows of another replica into a new file, for a new journal;
        whether it has. `sole_voter`: the group has no other replica. `role` selects the
        advice in errors. `open_journal` may migrate the directory, which is locked by then.
        `repair` may make a poisoned journal usable. With `keep_untrusted`, `open` raises Halt
        instead of quarantining a journal."""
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
        self.began_empty = False  # `open` has made the journal, without rows
        self._forgets = False

    def open(self) -> Opened:
        """Lock the folder, then open the journal that is in it or a new one.

        Raises DataFolderInUse, DiskFull, JournalError for a newer format or a folder that can't be
        used, and what `copy_rows` raises. A broken journal is no error: it is set aside, unless
        it is a sole voter's. After Halt, the folder stays locked.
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
        except (FatalError, Unsupported):
            self.close()
            raise

    @property
    def had_journal(self) -> bool:
        """Whether the directory shows an earlier journal, and no backup is placed to succeed it."""
        names = {each.name for each in self.folder.iterdir()}
        return RESTORE not in names and any(
            name in (RESTORED, REJOIN) or name.startswith(_SET_ASIDE) for name in names
        )

    def check_files(self) -> None:
        """Raise JournalError if the open journal was deleted or replaced."""
        if isinstance(self._journal, Journal):
            self._journal.check_files()

    def mark_committed(self, committed: tuple[int, str]) -> None:
        """Record `Effects.committed` in the durability marker. Raises JournalError."""
        if isinstance(self._journal, Journal):
            self._journal.mark_committed(committed)
            self._marker_changed = True

    def sync_marker(self) -> None:
        """Let the recorded commit survive a power cut, if the disk allows. For any thread."""
        if self._marker_changed:
            self._marker_changed = False
            with contextlib.suppress(OSError):
                sync_file(self.folder / HIGH_WATER_MARK)

    def record(self, halt: Halt) -> None:
        """Make every later `open` reject the journal for this reason. Raises OSError."""
        note = CONFLICT if halt.kind == CONFLICTING_HISTORY else POISONED
        replace_file(self.folder / note, f"{halt}\n")

    def _needs_operator(self, reason: str) -> JournalError:
        remedy = (
            "To rebuild the orders from the catalog, move that directory away (on Kubernetes,"
            " delete the pod and its volume claim)."
            if self._role == "order"
            else "To recover what the disks still have, stop the store and run `emporium group"
            " force-new catalog` (on Kubernetes, between `emporium pods pull` and `emporium pods"
            " place`). To return to a backup instead, run `emporium restore FILE`."
        )
        return JournalError(
            f"{reason}. This replica is the only voter of its group and cannot recover from a peer;"
            f" its files stay in {self.folder}. {remedy}"
        )

    def _open(self) -> Opened:
        has_journal = exists(self.folder / JOURNAL)
        if has_journal and exists(self.folder / CONFLICT):
            raise Halt(CONFLICTING_HISTORY, reason_in(self.folder / CONFLICT))
        (self.folder / CONFLICT).unlink(missing_ok=True)
        if has_journal and exists(self.folder / POISONED):
            self._repair(self.folder)
        reason = self._poisoned()
        if self._sole_voter and SIMULATED in reason:  # the transaction was only rolled back
            (self.folder / POISONED).unlink()
            reason = ""
        if not reason:
            if not has_journal and self._sole_voter and self.had_journal:
                raise self._needs_operator("the journal is missing")
            try:
                return self._found(INTACT if has_journal else FRESH)
            except Corrupt as error:
                reason = error.detail
                # Else a move was cut short, and the journal begins from the rows now.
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
        """The rows from which the journal was to begin are damaged: each start would find them
        again. Raises JournalError for those of a backup, which only a person can place anew."""
        if exists(self.folder / RESTORE):
            raise JournalError(f"the restored rows are corrupt: {reason}; run the restore again")
        remove_restored_rows(self.folder)

    def _poisoned(self) -> str:
        note = self.folder / POISONED
        return f"the journal is poisoned ({reason_in(note)})" if exists(note) else ""

    def _found(self, outcome: str) -> Opened:
        for half in self.folder.glob(f"{RESTORED_ROWS}.*"):
            half.unlink()  # a copy or a restore was killed meanwhile
        copied = self.folder / f"{RESTORED_ROWS}.copied"
        self.began_empty = not any(exists(self.folder / name) for name in _OF_A_JOURNAL)
        if self.began_empty and self._copy_rows(copied):
            copied.rename(self.folder / RESTORED_ROWS)
            self.began_empty = False
        journal = self._make_journal(self.folder)
        durable = self._open_journal(journal)
        self._journal = journal
        if durable.bootstrap is not None:
            use_up(self.folder)  # killed when the group had just formed
            (self.folder / REJOIN).unlink(missing_ok=True)
        elif exists(self.folder / RESTORE):
            journal = _Beginning(journal, self.folder)
        return Opened(journal, durable, outcome, _describe(outcome, durable))

    def forget(self) -> None:
        """Let `close` delete the journal that began empty, as if the disk were lost once more: the
        next `open` begins with copied rows. Only for a replica that was no voter since."""
        self._forgets = self.began_empty

    def close(self) -> None:
        """Close the journal and unlock the folder; a second call does nothing."""
        if self._journal is not None:
            self._journal.close()
            self._journal = None
            if self._forgets:
                with contextlib.suppress(OSError):  # half deleted, it is set aside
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
    """Move the journal, its high-water mark and its note into a new folder beside them, and name
    that.

    Raises OSError. Cut short at any point, the next start still finds an amnesiac.
    """
    place = _new_place(folder)
    for name in _TRUSTED_FILES:
        if name == HIGH_WATER_MARK:
            sync_folder(folder)  # so that a power cut can't bring the journal back without it
        with contextlib.suppress(FileNotFoundError):
            (folder / name).rename(place / name)
    sync_folder(place)
    sync_folder(folder)
    return place


def _new_place(folder: Path) -> Path:
    """The number is above all others, so that the numbers give the order of the quarantines."""
    used = (each.name.removeprefix(_SET_ASIDE) for each in folder.glob(f"{_SET_ASIDE}*"))
    numbers = [int(each) for each in used if each.isdecimal() and int(each) < _MOST_SET_ASIDE]
    last = max(numbers, default=0)
    place = folder / f"{_SET_ASIDE}{last}"
    here, there = ({n for n in _TRUSTED_FILES if exists(each / n)} for each in (folder, place))
    if JOURNAL in there and HIGH_WATER_MARK in here and not here & there:
        return place  # an interrupted move continues
    for number in range(last + 1, _MOST_SET_ASIDE):
        with contextlib.suppress(FileExistsError):
            place = folder / f"{_SET_ASIDE}{number}"
            place.mkdir(mode=0o700)
            return place
    raise OSError(
        errno.EMLINK, f"{folder} has reached the limit of {_MOST_SET_ASIDE} quarantined journals"
    )
