"""Detects that the files of an open journal were deleted or replaced.

Writes and fsyncs to an unlinked file succeed, and SQLite does not notice in WAL mode. The check
uses `stat` only: closing a second descriptor of the database would drop SQLite's POSIX locks.
"""

import os
from pathlib import Path

from emporium.core.ops.errors import JournalError


class JournalLost(JournalError):
    """The next start would not find the files that this process writes to."""


class JournalFiles:
    """Identifies a database and its write-ahead log by their inodes. An open file's inode is never
    reused, so a replacement always has a different inode."""

    def __init__(self, path: Path) -> None:
        """Record the files that SQLite has open. Raises OSError."""
        self._path = str(path)  # `Path` would double the cost of the check after each commit
        paths = (path, Path(f"{path.resolve()}-wal"))
        self._opened = {str(each): each.stat() for each in paths}

    def modified(self) -> bool:
        """Whether the database file was written in place since the last call. Raises JournalLost
        if a file was deleted or replaced, and OSError."""
        before = self._opened[self._path].st_mtime_ns
        for path, opened in self._opened.items():
            try:
                found = os.stat(path)  # noqa: PTH116
            except FileNotFoundError, NotADirectoryError:
                raise JournalLost(f"{path} was deleted or moved while in use") from None
            if (found.st_dev, found.st_ino) != (opened.st_dev, opened.st_ino):
                raise JournalLost(f"{path} was replaced while in use")
            self._opened[path] = found
        return self._opened[self._path].st_mtime_ns != before
