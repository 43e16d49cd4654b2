"""Measures how far SQLite's write-ahead log has grown since the last checkpoint.

An estimate would be off by a factor of a hundred: keys may share one index page, or each split a
page of its own. Python's `sqlite3` has no WAL hook, so this reads the file, whose format is stable
(https://sqlite.org/fileformat2.html#walformat). SQLite overwrites the log from its start with a new
salt, so a frame is current if it has the header's salt.

The result only decides when to checkpoint. SQLite has no lock on this file that closing it could
drop.
"""

from __future__ import annotations

import os
import struct
from pathlib import Path
from typing import Final

_HEADER: Final = struct.Struct(">8xI4x8s8x")  # the page size and the salt
_FRAME_HEADER_BYTES, _FRAME_SALT_OFFSET = 24, 8


class WriteAheadLog:
    """The log of an open database. All methods raise OSError."""

    def __init__(self, database: Path) -> None:
        self._file = os.open(f"{database.resolve()}-wal", os.O_RDONLY)
        self._salt, self._frames = b"", 0  # at the last checkpoint

    def checkpointed(self, frames: int) -> None:
        """Record the log's length at a checkpoint. A reader can keep it from starting over."""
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
