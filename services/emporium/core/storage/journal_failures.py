"""Classifies journal failures by SQLite's result codes (https://sqlite.org/rescode.html).

| failure                                                        | journal     |
|----------------------------------------------------------------|-------------|
| corruption, found by SQLite or by a checksum                   | poisoned    |
| a device error during a write, or any failed fsync             | poisoned    |
| a full disk                                                    | kept        |
| anything else: locks, permissions, memory, a failed read       | kept        |

A failed write or fsync is corruption that no check can see: the page cache still shows pages that
never reached the disk. To *poison* a journal is to create the file `poisoned` beside it, so that
the next start does not trust the journal (see `poisoned.py`). After the other failures, the
journal can be kept, because SQLite has stored the transaction entirely or not at all.
"""

import contextlib
import errno
import os
import resource
import sqlite3
from pathlib import Path

from emporium.core.ops.errors import Corrupt, DiskFull, JournalError
from emporium.core.ops.files import HIGH_WATER_MARK, sync_file, sync_folder
from emporium.core.storage.sqlite_access import access_problem, error_code

POISONED = "poisoned"

_FULL_ERRNO = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
_NEEDS_SPACE = (  # what SQLite reports when a file can't grow and the errno isn't ENOSPC
    sqlite3.SQLITE_IOERR_WRITE,
    sqlite3.SQLITE_IOERR_SHMOPEN,
    sqlite3.SQLITE_IOERR_SHMSIZE,
    sqlite3.SQLITE_IOERR_SHMMAP,
)
_CORRUPTION = (
    sqlite3.SQLITE_CORRUPT,
    sqlite3.SQLITE_NOTADB,
    # The journal always runs the same SQL statements, so the following errors mean that the schema
    # or a stored value has changed.
    sqlite3.SQLITE_ERROR,
    sqlite3.SQLITE_CONSTRAINT,
    sqlite3.SQLITE_MISMATCH,
)
# These codes are compared by name, because Python defines only the constants of the SQLite version
# that it was built with.
_CORRUPTION_IO = ("SQLITE_IOERR_DATA", "SQLITE_IOERR_CORRUPTFS")
_LOST_WRITE = (
    sqlite3.SQLITE_IOERR,
    sqlite3.SQLITE_IOERR_WRITE,
    sqlite3.SQLITE_IOERR_FSYNC,
    sqlite3.SQLITE_IOERR_DIR_FSYNC,
    sqlite3.SQLITE_IOERR_TRUNCATE,
)
_WRITE_VERSION_OFFSET = 18  # in the database header
_PROBE_BYTES = 64 * 1024


def is_corruption(error: BaseException) -> bool:
    """Whether the error shows that the contents of the database are wrong."""
    code = error_code(error)
    if not code:  # Python raises OperationalError without a code for text that is not UTF-8
        return isinstance(error, Corrupt | sqlite3.OperationalError)
    return (
        code & 0xFF in _CORRUPTION
        or code == sqlite3.SQLITE_IOERR_SHORT_READ
        or _name(error) in _CORRUPTION_IO
    )


def is_full(error: BaseException, path: Path) -> bool:
    """Whether a failed write of the journal at `path` means that there is no space.

    SQLite has a code for a full disk, but reports a quota or a file-size limit as a failed write,
    so this function probes for both. A failed fsync never counts as a full disk.
    """
    if isinstance(error, OSError):
        return error.errno in _FULL_ERRNO
    code = error_code(error)
    if code & 0xFF == sqlite3.SQLITE_FULL:
        return True
    return code in _NEEDS_SPACE and (_at_size_limit(path) or _no_space(path.parent))


def _at_size_limit(path: Path) -> bool:
    """Whether a file of the journal is within `_PROBE_BYTES` of the process's file-size limit."""
    limit, _ = resource.getrlimit(resource.RLIMIT_FSIZE)
    if limit == resource.RLIM_INFINITY:
        return False
    sizes = [_size(path.with_name(path.name + end)) for end in ("", "-wal", "-shm")]
    return max(sizes) + _PROBE_BYTES >= limit


def _size(path: Path) -> int:
    try:
        return path.stat().st_size
    except OSError:
        return 0


def _no_space(folder: Path) -> bool:
    """Whether writing a temporary file of 64 KiB fails for lack of space."""
    probe = folder / "probe"
    try:
        file = os.open(probe, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    except OSError as error:
        return error.errno in _FULL_ERRNO
    try:
        return os.write(file, b"\0" * _PROBE_BYTES) < _PROBE_BYTES
    except OSError as error:
        return error.errno in _FULL_ERRNO
    finally:
        os.close(file)
        with contextlib.suppress(OSError):
            probe.unlink()


def poison(path: Path, reason: str) -> None:
    """Mark the journal at `path` as untrusted with the file `poisoned`, if the disk allows."""
    note = path.with_name(POISONED)
    with contextlib.suppress(OSError):
        note.write_text(f"{reason}\n", encoding="utf-8")
        sync_file(note)
        sync_folder(note.parent)


def poisoned(action: str, error: Exception, path: Path) -> JournalError:
    """Poison the journal, and return the fatal error. The durability marker is a separate file that
    records the journal's last transaction. After a device error, the marker's last write may never
    reach the disk. The marker is therefore copied into the file `poisoned`, where it tells the next
    start which transactions the journal must have."""
    reason = f"{action} the journal failed: {error} ({_name(error)})"
    lines = [reason]
    if not is_corruption(error):
        with contextlib.suppress(OSError):
            marker = path.with_name(HIGH_WATER_MARK).read_text("ascii", "replace")
            lines += map(str.strip, marker.strip().splitlines())
    poison(path, "\n".join(lines))
    return JournalError(f"{reason}; repair the disk, and the replica recovers at its next start")


def unavailable(action: str, error: Exception, path: Path) -> JournalError:
    """The error for a journal that is inaccessible but not corrupt. `action` is "opened", "read" or
    "written"."""
    cause = access_problem(path, write=action != "read") or f"{error} ({_name(error)})"
    return JournalError(f"the journal {path} cannot be {action}: {cause}")


def writing_failed(error: Exception, path: Path) -> JournalError:
    """Return the fatal error for a failed write, and poison the journal after a device error or
    corruption. An OSError comes from writing the durability marker, not from SQLite."""
    if is_full(error, path):
        return DiskFull(f"no space left for the journal in {path.parent}: {error}")
    device_failed = error_code(error) in (*_LOST_WRITE, sqlite3.SQLITE_IOERR_READ)
    if device_failed or isinstance(error, OSError) or is_corruption(error):
        return poisoned("writing", error, path)
    return unavailable("written", error, path)


def reading_failed(error: Exception, path: Path) -> JournalError:
    """Return the fatal error for a running replica's failed read, and poison the journal if the
    read found corruption."""
    if is_corruption(error):
        return poisoned("reading", error, path)
    return unavailable("read", error, path)


def opening_failed(error: Exception, path: Path) -> JournalError:
    """Classify an error from opening the journal: Corrupt if its contents are wrong, and otherwise
    another JournalError. The caller must close the connection first."""
    code = error_code(error)
    if code in _LOST_WRITE or getattr(error, "errno", 0) == errno.EIO or is_full(error, path):
        return writing_failed(error, path)
    bad_header = code == sqlite3.SQLITE_READONLY and _bad_write_version(path)
    if (is_corruption(error) or bad_header) and _may_write(path):
        return Corrupt(f"the journal is corrupt: {error} ({_name(error)})")
    return unavailable("opened", error, path)


def _may_write(path: Path) -> bool:
    return not access_problem(path, write=True)


def _bad_write_version(path: Path) -> bool:
    """Whether the header's write version is corrupt (above 2). SQLite reports this corruption as a
    read-only database."""
    try:
        with path.open("rb") as file:
            file.seek(_WRITE_VERSION_OFFSET)
            return file.read(1) > b"\x02"
    except OSError:
        return False


def _name(error: BaseException) -> str:
    if isinstance(error, OSError) and error.errno is not None:
        return errno.errorcode.get(error.errno, str(error.errno))
    return str(getattr(error, "sqlite_errorname", type(error).__name__))
