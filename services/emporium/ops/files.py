"""Functions for files: some survive a power cut, some bound the size of logs."""

from __future__ import annotations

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
"""In a replica's directory: the backup from which a new group begins."""
REJOIN: Final = "rejoin"
"""In a replica's directory: its group has formed, so it must not form another."""
CONFLICT: Final = "conflict"
"""In a replica's directory: the journal has committed entries that its group has lost."""
HIGH_WATER_MARK: Final = "high-water-mark"
"""In a replica's directory: the durability marker."""
FORMAT_1_MARKER: Final = "mark"
"""In a replica's directory: the durability marker of a journal that is not migrated yet."""
PATH_BYTES: Final = 504
"""The longest path that SQLite opens: of its 512 it keeps 8 for a suffix."""


def sync_file(path: Path) -> None:
    """Bring a file's data to stable storage. Raises OSError."""
    file = os.open(path, os.O_RDONLY)
    try:
        if sys.platform == "darwin":  # there, fsync leaves the data in the disk's own cache
            fcntl.fcntl(file, fcntl.F_FULLFSYNC)
        else:
            os.fsync(file)
    finally:
        os.close(file)


def sync_folder(path: Path) -> None:
    """Bring a folder's entries to stable storage, after files in it were made or renamed."""
    file = os.open(path, os.O_RDONLY)
    try:
        os.fsync(file)
    finally:
        os.close(file)


def replace_file(path: Path, text: str, like: os.stat_result | None = None) -> None:
    """As `replace_lines`, with one text. Raises OSError."""
    replace_lines(path, (text,), like)


def replace_lines(path: Path, texts: Iterable[str], like: os.stat_result | None = None) -> None:
    """Write a file as a whole or not at all, readable by its owner only. It is first written under
    a unique name, which is removed after an error. Raises OSError, and what `texts` raises.
    With `like`, it gets that file's owner and mode instead."""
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
    """Rename the older files of a log, the newest of `kept` to path.1, so that `path` is free;
    return `path`. Raises OSError."""
    for number in range(kept, 1, -1):
        with contextlib.suppress(FileNotFoundError):
            path.with_name(f"{path.name}.{number - 1}").replace(
                path.with_name(f"{path.name}.{number}")
            )
    return path.with_name(f"{path.name}.1")


def cut_off(path: Path, bound: int, kept: int) -> bool:
    """Move the content of a log above `bound` bytes to path.1, while another process appends to it;
    return whether it was moved. A line that is written at that moment may be lost, and all of the
    content when the disk is full.

    Raises OSError."""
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
    """Whether SQLite can open a journal in this folder: its path, with and without links, must be
    short enough."""
    paths = (folder.absolute() / JOURNAL, Path(os.path.realpath(folder)) / JOURNAL)
    return all(len(os.fsencode(path)) <= PATH_BYTES for path in paths)
