"""Gives the processes of a test store wrong clocks and failing syncs.

The JSON file in $BAD_MACHINE has `clocks` (seconds ahead, by process name) and `syncs` (the names
of the replicas whose syncs fail). The data of a failed sync stays readable, as on Linux.
"""

import errno
import functools
import json
import os
import sqlite3
import time
from pathlib import Path

FILE = Path(os.environ["BAD_MACHINE"])
real_time_ns, real_fsync, real_connect = time.time_ns, os.fsync, sqlite3.connect


@functools.lru_cache(1)
def _faults(_tick):
    name = f"{os.environ.get('EMPORIUM_ROLE')}-{os.environ.get('EMPORIUM_ID')}"
    faults = json.loads(FILE.read_text())
    return faults["clocks"].get(name, 0), name in faults["syncs"]


def _current():
    return _faults(int(time.monotonic() * 20))


def _fsync(file):
    if _current()[1]:
        raise OSError(errno.EIO, os.strerror(errno.EIO))
    real_fsync(file)


class _Connection(sqlite3.Connection):
    def execute(self, sql, *parameters):
        cursor = super().execute(sql, *parameters)
        if sql == "COMMIT" and _current()[1]:
            error = sqlite3.OperationalError("disk I/O error")
            error.sqlite_errorcode = sqlite3.SQLITE_IOERR_FSYNC
            raise error
        return cursor


time.time_ns = functools.partial(lambda: real_time_ns() + _current()[0] * 10**9)
time.time = functools.partial(lambda: time.time_ns() / 1e9)
os.fsync = _fsync
sqlite3.connect = lambda *words, **named: real_connect(*words, **named | {"factory": _Connection})
