"""Helpers for opening SQLite databases: version and permission checks, and lock retries."""

import os
import sqlite3
from collections.abc import Callable
from pathlib import Path

from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.errors import JournalError
from emporium.core.ops.paths import exists

MIN_VERSION = (3, 36, 0)
"""The first SQLite version whose default build has `serialize`, which `row_copy` needs."""
BUSY_TIMEOUT_MS = 30_000.0
_RETRY_MS = 10.0
_CONTENTION = (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED, sqlite3.SQLITE_PROTOCOL)


def check_version() -> None:
    """Raise JournalError if SQLite is too old; its syntax errors would look like corruption."""
    if sqlite3.sqlite_version_info < MIN_VERSION:
        raise JournalError(
            f"SQLite {'.'.join(map(str, MIN_VERSION))} or newer is required,"
            f" but this Python uses {sqlite3.sqlite_version}"
        )


def error_code(error: BaseException) -> int:
    """SQLite's extended error code; 0 when the error has none."""
    return int(getattr(error, "sqlite_errorcode", 0) or 0)


def retry_busy[Result](attempt: Callable[[], Result]) -> Result:
    """Retry while another connection holds a lock, for `BUSY_TIMEOUT_MS` after the first failure.
    SQLite's own busy handler is not called for every kind of contention."""
    deadline = None
    while True:
        try:
            return attempt()
        except sqlite3.Error as error:
            deadline = deadline or SYSTEM.now_ms() + BUSY_TIMEOUT_MS
            if error_code(error) & 0xFF not in _CONTENTION or SYSTEM.now_ms() >= deadline:
                raise
        SYSTEM.sleep_ms(_RETRY_MS)


def access_problem(path: Path, *, write: bool) -> str:
    """Why this process cannot read, or write, the database at `path`; empty if it can."""
    mode = os.R_OK | os.W_OK if write else os.R_OK
    for each in (path.parent, path, Path(f"{path}-wal"), Path(f"{path}-shm")):
        if not os.access(each, mode) and os.access(each, os.F_OK):
            if write and os.statvfs(each).f_flag & os.ST_RDONLY:
                return f"{each} is on a read-only file system"
            action = "write" if os.access(each, os.R_OK) else "read"
            return f"user id {os.geteuid()} has no permission to {action} {each}"
    return ""


def connect_read_only(path: Path) -> sqlite3.Connection:
    """Open a database that another process may be using. Raises sqlite3.Error and OSError.

    A reader normally creates the `-wal` and `-shm` files, which fails in a read-only directory.
    However, if either file is missing, no process has the database open. In a read-only directory,
    such a database is therefore read without locks, which needs no new files.
    """
    # For a symbolic link, SQLite keeps the `-wal` and `-shm` files beside the link's target.
    path = path.resolve()
    options, private_index = "mode=ro", False
    if not os.access(path.parent, os.W_OK):
        if not exists(Path(f"{path}-wal")):
            options += "&immutable=1"
        elif not exists(Path(f"{path}-shm")):  # `immutable` would ignore the write-ahead log
            options += "&vfs=unix-none"
            private_index = True
    uri = f"{path.absolute().as_uri()}?{options}"
    connection = sqlite3.connect(uri, uri=True, isolation_level=None, check_same_thread=False)
    if private_index:
        connection.execute("PRAGMA locking_mode = EXCLUSIVE")
    return connection
