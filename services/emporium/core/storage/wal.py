"""Measures how far SQLite's write-ahead log has grown since the last checkpoint.

An estimate from the number of inserted keys could be off by a factor of a hundred: the keys may
share one index page, or each split a page of its own. Python's `sqlite3` has no WAL hook, so this
reads the file, whose format is stable (https://sqlite.org/fileformat2.html#walformat). The WAL is a
sequence of frames, each with one page. After a checkpoint, SQLite writes a new salt to the header
and overwrites the WAL from its start, so only frames with the header's salt are current.

The result only decides when to checkpoint. Closing any descriptor of a file drops the process's
POSIX locks on it, but that is harmless here, because SQLite does not lock the WAL file.
"""

import os
import struct
from pathlib import Path
from typing import Final

_HEADER: Final = struct.Struct(">8xI4x8s8x")  # the page size and the salt
_FRAME_HEADER_BYTES, _FRAME_SALT_OFFSET = 24, 8


class WriteAheadLog:
    """The WAL file of an open database. All methods raise OSError."""

    def __init__(self, database: Path) -> None:
        self._file = os.open(f"{database.resolve()}-wal", os.O_RDONLY)
        self._salt, self._frames = b"", 0  # the WAL's salt and length at the last checkpoint

    def checkpointed(self, frames: int) -> None:
        """Record the WAL's length at a checkpoint. If a concurrent reader keeps SQLite from
        restarting the WAL, later growth is measured from this length."""
        self._salt, self._frames = self._header()[1], max(frames, 0)

    def has_grown_by(self, frames: int) -> bool:
        """Whether at least `frames` pages were appended since the last checkpoint."""
        page_bytes, salt = self._header()
        if salt == self._salt:
            frames += self._frames
        start = _HEADER.size + (frames - 1) * (_FRAME_HEADER_BYTES + page_bytes)
        return os.pread(self._file, len(salt), start + _FRAME_SALT_OFFSET) == salt

    def close(self) -> None:
        """Close the file."""
        os.close(self._file)

    def _header(self) -> tuple[int, bytes]:
        return _HEADER.unpack(os.pread(self._file, _HEADER.size, 0).ljust(_HEADER.size, b"\0"))
