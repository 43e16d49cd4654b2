"""File helpers: durable writes, log rotation, and the file names in a data directory."""

import contextlib
import fcntl
import os
import shutil
import sys
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Final

JOURNAL: Final = "journal.sqlite"
RESTORE: Final = "restore"
"""A file in a replica's directory, with the header of the backup from which a new group forms."""
REJOIN: Final = "rejoin"
"""A file in a replica's directory. It records that the group has formed before, so the replica must
rejoin that group instead of forming a new group."""
CONFLICT: Final = "conflict"
"""A file in a replica's directory. It records that the journal has committed entries that the group
has lost."""
HIGH_WATER_MARK: Final = "high-water-mark"
"""A file in a replica's directory: the durability marker, which reveals whether the journal has
lost transactions."""
FORMAT_1_MARKER: Final = "mark"
"""The name of the durability marker in journal format 1, until the journal is migrated."""
PATH_BYTES: Final = 504
"""The longest path that SQLite opens: it reserves 8 of its 512 bytes for a suffix."""


def sync_file(path: Path) -> None:
    """Flush a file's data to stable storage. Raises OSError."""
    file = os.open(path, os.O_RDONLY)
    try:
        if sys.platform == "darwin":  # there, fsync leaves the data in the disk's own cache
            fcntl.fcntl(file, fcntl.F_FULLFSYNC)
        else:
            os.fsync(file)
    finally:
        os.close(file)


def sync_folder(path: Path) -> None:
    """Flush a directory to stable storage, after files in it were created or renamed."""
    file = os.open(path, os.O_RDONLY)
    try:
        os.fsync(file)
    finally:
        os.close(file)


def replace_file(path: Path, text: str, like: os.stat_result | None = None) -> None:
    """Like `replace_lines`, for a single string. Raises OSError."""
    replace_lines(path, (text,), like)


def replace_lines(path: Path, texts: Iterable[str], like: os.stat_result | None = None) -> None:
    """Replace a file atomically and durably with the concatenated `texts`. The new file is first
    written under a unique name, which is removed after an error. It gets the owner and mode in
    `like`, and by default only its owner can read it. Raises OSError, and any error of `texts`."""
    handle, name = tempfile.mkstemp(prefix=".emporium-", dir=path.parent)
    temporary = Path(name)
    try:
        with os.fdopen(handle, "wb") as stream:
            for text in texts:
                stream.write(text.encode())
        if like:
            os.chown(temporary, like.st_uid, like.st_gid)
            temporary.chmod(like.st_mode & 0o777)
        sync_file(temporary)
        temporary.replace(path)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise
    sync_folder(path.parent)


def make_way(path: Path, kept: int) -> Path:
    """Shift a log's rotated files (path.1 to path.2, and so on up to `kept`), and return path.1,
    which the caller may overwrite. Raises OSError."""
    for number in range(kept, 1, -1):
        with contextlib.suppress(FileNotFoundError):
            path.with_name(f"{path.name}.{number - 1}").replace(
                path.with_name(f"{path.name}.{number}")
            )
    return path.with_name(f"{path.name}.1")


def cut_off(path: Path, bound: int, kept: int) -> bool:
    """Rotate a log that exceeds `bound` bytes by copying it to path.1 and truncating it, while
    another process appends to it. Returns whether it was rotated. A line written at that moment may
    be lost, and on a full disk all of the content is lost.

    Raises OSError.
    """
    if path.stat().st_size <= bound:
        return False
    older = make_way(path, kept)
    try:
        shutil.copyfile(path, older)
    except OSError:
        older.unlink(missing_ok=True)
    os.truncate(path, 0)
    return True


def fits(folder: Path) -> bool:
    """Whether the journal's path in this directory is short enough for SQLite, both before and
    after resolving symbolic links."""
    paths = (folder.absolute() / JOURNAL, Path(os.path.realpath(folder)) / JOURNAL)
    return all(len(os.fsencode(path)) <= PATH_BYTES for path in paths)
