"""The program that `emporium pods` runs inside a replica's pod. Its source is passed to
`python3 -c`, so the image does not need to include it. During a rollout the pod runs another
release than the sender, so only `place` imports from the pod's package.

    copy     write the journals as a tar to standard output, even while the replica runs
    backup   the same, without the quarantined journals that the live journal has caught up with
    mark     keep a stopped replica from starting
    place    install a backup from standard input as a stopped replica's bootstrap state
    unmark   let it start again
    read     write the backup with a given name to standard output
    ends     print the length and last hash of each backup's ledger, as JSON
    list     print the names and sizes of the backups
    delete   delete the backup or quarantined journal with a given name
    wait     keep the volume mounted until a signal arrives
"""

import contextlib
import fcntl
import io
import json
import os
import shutil
import signal
import sqlite3
import sys
import tarfile
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import BinaryIO

from emporium.admin.inspect.quarantine import SET_ASIDE, SUPERSEDED, Outline, outline, quarantined

ENDS = frozenset({signal.SIGTERM, signal.SIGINT})
SUFFIX = ".backup"
JOURNAL = "journal.sqlite"
POISONED = "poisoned"
RESTORING = "restoring"
_DECIMALS = "price-decimals"
_PRIVATE = "private"
_CONFLICT = "conflict"
_NOTES = (POISONED, _CONFLICT, _DECIMALS, "missing-rows")
COPIED = ("mark", "high-water-mark", JOURNAL, f"{JOURNAL}-wal", *_NOTES)
"""The files to copy, in order. `mark` is the durability marker of a journal that is not migrated
yet."""


def copy(folder: Path, out: BinaryIO, *, overtaken: bool = True) -> None:
    """Write a tar with the journal of a data directory, followed by its quarantined journals.

    Journals that a restore or `force-new` has superseded are omitted, but only once the replica has
    started from the new state. If `overtaken` is false, a quarantined journal is also omitted once
    the live journal has caught up with it. Raises OSError and sqlite3.Error.
    """
    earlier = _before_place(folder)
    own = earlier or folder
    live = Outline(own) if overtaken or (own / POISONED).exists() else outline(own, _connect)
    with tarfile.open(fileobj=out, mode="w|") as tar:
        _add(tar, own, "")
        if (folder / RESTORING).exists():
            _add_note(tar, RESTORING, "")
        kept, superseded = quarantined(folder, _connect, earlier=earlier)
        if superseded:
            _add_note(tar, SUPERSEDED, " ".join(sorted(superseded)))
        for old in kept:
            if _has_overtaken(live, old):
                continue
            if old.group and _is_readable(old.directory):
                _add(tar, old.directory, f"{old.directory.name}/")
            else:
                _add_note(tar, f"{old.directory.name}/{POISONED}", "empty or unreadable in its pod")


def _before_place(folder: Path) -> Path | None:
    """The journal that `place` has quarantined, unless the replica has started since."""
    names = filter(None, (SET_ASIDE.fullmatch(path.name) for path in folder.glob("set-aside-*")))
    last = max(names, key=lambda name: int(name[1]), default=None)
    is_pending = (folder / "restore").exists() and not (folder / JOURNAL).exists()
    return folder / last[0] if last and is_pending else None


def _add_note(tar: tarfile.TarFile, name: str, text: str) -> None:
    member, data = tarfile.TarInfo(name), f"{text}\n".encode()
    member.size = len(data)
    tar.addfile(member, io.BytesIO(data))


def _is_readable(folder: Path) -> bool:
    """Whether all files of the quarantined journal in `folder` can be read. This is checked first,
    because a read error would abort the whole tar, which also carries the replica's current
    journal."""
    try:
        for name in COPIED:
            with contextlib.suppress(FileNotFoundError), (folder / name).open("rb") as file:
                while file.read(1 << 20):
                    pass
    except OSError:
        return False
    return True


def _has_overtaken(live: Outline, old: Outline) -> bool:
    caught_up = live.group == old.group and live.last_index >= old.last_index
    return live.rows > old.rows or (live.rows == old.rows > 0 and caught_up)


def _add(tar: tarfile.TarFile, folder: Path, prefix: str) -> None:
    """Add the files of one journal to the tar, even while its replica writes to them.

    The durability marker is copied first. A marker copied after the journal could be newer than the
    journal's copy, which would then seem to have lost transactions.

    A read transaction stays open while the database file and then its write-ahead log (WAL) are
    copied. It keeps SQLite from overwriting WAL pages that the copied database lacks, so the two
    copies are consistent. Raises OSError and sqlite3.Error.
    """
    with contextlib.ExitStack() as stack:
        for name in COPIED:
            with contextlib.suppress(FileNotFoundError):
                if name == JOURNAL and (folder / name).stat():
                    stack.enter_context(_reader(folder / name))
                # Keep the file open until all files are copied. Closing any descriptor of the
                # journal drops the read transaction's POSIX lock, and a replica that stops would
                # then delete the WAL.
                file = stack.enter_context((folder / name).open("rb"))
                tar.addfile(tar.gettarinfo(arcname=prefix + name, fileobj=file), file)


def _connect(path: Path) -> sqlite3.Connection:
    return sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True, isolation_level=None)


@contextlib.contextmanager
def _reader(path: Path) -> Iterator[None]:
    with contextlib.closing(_connect(path)) as connection:
        try:
            connection.execute("BEGIN")
            connection.execute("SELECT count(*) FROM sqlite_schema").fetchone()
        except sqlite3.DatabaseError as error:
            # Copy a corrupt journal anyway. If the copy failed, recovery would have to assume that
            # the missing journal is intact, and would refuse to continue without it.
            if error.sqlite_errorcode not in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
                raise
        yield


def _backups(folder: Path) -> list[Path]:
    """The backup files, oldest first. Raises FileNotFoundError if there is none."""
    if found := sorted(folder.glob(f"*{SUFFIX}")):
        return found
    raise FileNotFoundError("no backup exists yet")


def _ledger_end(path: Path) -> tuple[int, str] | None:
    """The length and last hash of the catalog's ledger in a backup (`store_backup.py` describes the
    file), or None if they are unreadable. No checksum is verified."""
    unreadable = contextlib.suppress(OSError, StopIteration, ValueError, LookupError, TypeError)
    with unreadable, path.open("rb") as file:
        next(file)
        order_rows = json.loads(next(file))["body"]["ledger_length"]
        catalog = json.loads(next(islice(file, order_rows + 1, None)))["body"]
        return int(catalog["ledger_length"]), str(catalog["ledger_chain"])
    return None


def _named(name: str, paths: list[Path]) -> Path:
    found = {path.name: path for path in paths}
    if name not in found:
        raise FileNotFoundError(f"{name!r} not found; the volume has {', '.join(found) or 'none'}")
    return found[name]


def _delete(folder: Path, name: str) -> None:
    if name.endswith(SUFFIX):
        _named(name, _backups(folder)).unlink()
        return
    path, live = _named(name, sorted(folder.glob("set-aside-*"))), outline(folder, _connect)
    counted = [old for old in quarantined(folder, _connect)[0] if old.directory == path]
    if not live.group or any(
        old.group and ((path / _CONFLICT).exists() or not _has_overtaken(live, old))
        for old in counted
    ):
        raise PermissionError(
            f"{name} may have orders that the replica lacks; wait until it has caught up, or check"
            " with `emporium pods pull` and `emporium verify`"
        )
    shutil.rmtree(path)


def _set_mark(folder: Path, *, marked: bool) -> None:
    """Durably add or remove the mark. A replica reads it only at its start, so none may run."""
    with (folder / "lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise OSError("the replica was started during the restore") from None
        (folder / RESTORING).touch()
        if not marked:
            (folder / RESTORING).unlink()
        directory = os.open(folder, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)


def _place(folder: Path, lines: Iterable[str]) -> None:
    try:
        from emporium.core.ledger.sales import keys_of_rows  # noqa: PLC0415
        from emporium.core.ops.errors import DataFolderInUse, JournalError  # noqa: PLC0415
        from emporium.core.storage.restore import place_restore  # noqa: PLC0415
    except ImportError as error:
        sys.exit(
            f"the pod runs another release than this command ({error}); use that release's"
            " `emporium pods`"
        )
    try:
        print(*place_restore([folder], lines, keys_of_rows))
    except (DataFolderInUse, JournalError) as error:
        sys.exit(f"{type(error).__name__}: {error}")
    # Remove the old store's recorded settings. The caller has checked that the new state matches
    # the pods' settings, and the replica records those when it starts.
    (folder / _DECIMALS).unlink(missing_ok=True)
    (folder / _PRIVATE).unlink(missing_ok=True)


def main(arguments: list[str]) -> int:
    """Run one of the commands. Returns 1 after an error, which is printed to standard
    error."""
    folder = Path(os.environ["EMPORIUM_DATA_DIR"])
    try:
        match arguments:
            case ["copy" | "backup" as command]:
                copy(folder, sys.stdout.buffer, overtaken=command == "copy")
            case ["mark" | "unmark" as command]:
                _set_mark(folder, marked=command == "mark")
            case ["place"]:
                lines = io.TextIOWrapper(sys.stdin.buffer, "utf-8", newline="\n")
                try:
                    _place(folder, lines)
                finally:
                    # A repeated or failed restore needs no rows, but `kubectl exec` hangs while its
                    # input is unread.
                    while lines.buffer.read(2**20):
                        pass
            case ["read", name]:
                with _named(name, _backups(folder)).open("rb") as file:
                    shutil.copyfileobj(file, sys.stdout.buffer)
            case ["ends"]:
                print(json.dumps({path.name: _ledger_end(path) for path in _backups(folder)}))
            case ["list"]:
                for path in _backups(folder):
                    print(f"{path.name}  {path.stat().st_size:>15,} bytes")
            case ["delete", name]:
                _delete(folder, name)
            case ["wait"]:
                # The first process of a container receives only signals that it blocks or handles.
                signal.pthread_sigmask(signal.SIG_BLOCK, ENDS)
                signal.sigwait(ENDS)
            case _:
                print(f"unknown command {arguments}", file=sys.stderr)
                return 2
    except (OSError, sqlite3.Error) as error:
        print(f"{type(error).__name__}: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
