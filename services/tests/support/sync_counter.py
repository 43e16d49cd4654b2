"""Counts how often SQLite brings a file to the disk, whatever it was told to do.

SQLite reaches files through a table of functions, its VFS. A copy of the default one becomes the
default for a while: it opens as before, and `xSync` of what it opened counts first. So what is
counted is the call that leads to fsync, of the very connection that the journal uses.
"""

import _sqlite3
import ctypes
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from ctypes import CFUNCTYPE, POINTER, Structure, c_char_p, c_int, c_int64, c_void_p
from typing import Any, ClassVar

import pytest

METHODS = 18  # of version 3 of SQLite's table of file methods
WRITE, SYNC = 2, 4  # xClose, xRead, xWrite, xTruncate, xSync
OPEN = CFUNCTYPE(c_int, c_void_p, c_void_p, c_void_p, c_int, c_void_p)
"""The path as a pointer: SQLite keeps it for as long as the file is open."""
SYNCED = CFUNCTYPE(c_int, c_void_p, c_int)
WRITTEN = CFUNCTYPE(c_int, c_void_p, c_void_p, c_int, c_int64)
OnCall = Callable[[str, int, bytes | None], object]


class _Methods(Structure):
    _fields_: ClassVar = [("version", c_int), ("call", c_void_p * METHODS)]


class _File(Structure):
    _fields_: ClassVar = [("methods", POINTER(_Methods))]


class _Vfs(Structure):
    _fields_: ClassVar = [
        ("version", c_int),
        ("file_size", c_int),
        ("path_length", c_int),
        ("next", c_void_p),
        ("name", c_char_p),
        ("data", c_void_p),
        ("open", c_void_p),
        ("rest", c_void_p * 15),
    ]


@contextmanager
def counted_syncs(on_call: OnCall = lambda *_: None) -> Iterator[Counter[str]]:
    """Syncs by the end of the file's name ("journal.db-wal"), of all connections made meanwhile.
    `on_call` gets the name, offset and data of each write, and None as the data of a sync."""
    library = ctypes.CDLL(_sqlite3.__file__)
    try:
        find, register = library.sqlite3_vfs_find, library.sqlite3_vfs_register
        forget = library.sqlite3_vfs_unregister
    except AttributeError:
        pytest.skip("this Python's SQLite doesn't show its functions")
    find.restype = POINTER(_Vfs)
    original = find(None)
    counts: Counter[str] = Counter()
    kept: list[Any] = []  # what SQLite points to must stay
    vfs = _Vfs()
    ctypes.memmove(ctypes.byref(vfs), original, ctypes.sizeof(_Vfs))
    first_open = OPEN(original.contents.open)

    def opened(_vfs: int, path: int | None, file: int, flags: int, told: int) -> int:
        code = first_open(ctypes.cast(original, c_void_p).value, path, file, flags, told)
        mine = ctypes.cast(file, POINTER(_File)).contents
        name = ctypes.string_at(path).decode().rpartition("/")[2] if path else ""
        if code == 0 and mine.methods:
            mine.methods = ctypes.pointer(
                _counting(mine.methods.contents, name, counts, kept, on_call)
            )
        return int(code)

    open_here = OPEN(opened)
    vfs.open, vfs.name = ctypes.cast(open_here, c_void_p).value, b"counting"
    kept += [vfs, open_here]
    register(ctypes.byref(vfs), 1)
    try:
        yield counts
    finally:
        forget(ctypes.byref(vfs))


def _counting(
    methods: _Methods, name: str, counts: Counter[str], kept: list[Any], on_call: OnCall
) -> _Methods:
    first_sync = SYNCED(methods.call[SYNC])
    first_write = WRITTEN(methods.call[WRITE])

    def written(file: int, data: int, size: int, offset: int) -> int:
        on_call(name, offset, ctypes.string_at(data, size))
        return int(first_write(file, data, size, offset))

    def synced(file: int, flags: int) -> int:
        counts[name] += 1
        on_call(name, 0, None)
        return int(first_sync(file, flags))

    sync_here, changed = SYNCED(synced), _Methods()
    ctypes.memmove(ctypes.byref(changed), ctypes.byref(methods), ctypes.sizeof(_Methods))
    changed.call[SYNC] = ctypes.cast(sync_here, c_void_p).value
    write_here = WRITTEN(written)
    changed.call[WRITE] = ctypes.cast(write_here, c_void_p).value
    kept += [sync_here, write_here, changed]
    return changed
