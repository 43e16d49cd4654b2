"""Fault injection: a journal whose disk fails once, while it writes a given order number.

SQLite's connection raises the error at COMMIT, as with a real disk. The normal failure handling
follows: the journal is poisoned, the process exits, and the next start recovers (`data_folder`). A
file in the data directory keeps the replica from failing again when it catches up.
"""

import json
import sqlite3
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import Any, Final, cast

from emporium.core.storage.journal import Journal, connect

SIMULATED: Final = "simulated by EMPORIUM_FAIL_STORE"
REQUESTED: Final = "simulated by /v1/faults"
FAILED_ONCE: Final = "failed-once"
"""Created in the data directory at the simulated failure. Delete it to allow another failure."""


def failed_fsync(cause: str) -> sqlite3.Error:
    """The error that SQLite raises after a failed fsync. `cause` is SIMULATED or REQUESTED."""
    error = sqlite3.OperationalError(f"disk I/O error, {cause}")
    error.sqlite_errorcode = sqlite3.SQLITE_IOERR_FSYNC
    error.sqlite_errorname = "SQLITE_IOERR_FSYNC"
    return error


class _FailingConnection(sqlite3.Connection):
    """A connection whose COMMIT fails once it has inserted order `number` or a later order."""

    number = 0
    mark = Path()
    _due = False

    def executemany(self, sql: str, parameters: Iterable[Any], /) -> sqlite3.Cursor:
        """Insert log entries, and check whether they reach the order number."""
        rows = list(parameters)
        self._due = self._due or any(_order_in(row) >= self.number for row in rows)
        return super().executemany(sql, rows)

    def execute(self, sql: str, *parameters: Any) -> sqlite3.Cursor:
        """Run one statement, or fail as SQLite does after a failed fsync."""
        if self._due and sql == "COMMIT" and not self.mark.exists():
            self.mark.touch()
            raise failed_fsync(SIMULATED)
        return super().execute(sql, *parameters)


def _order_in(row: tuple[Any, ...]) -> int:
    """The newest order number in a row of the `entries` table; 0 if that entry has no order."""
    for value in row:
        if isinstance(value, str) and value.startswith(('["RecordRows",', '["RecordSales",')):
            last = json.loads(value)[1][-1]
            number, _, orders, *_ = json.loads(last) if isinstance(last, str) else last[1:]
            # The third field of a ledger row counts the orders so far. A `Sale` row has the item id
            # in that field instead, and its row number is also its order number.
            return int(orders if isinstance(orders, int) else number)
    return 0


def _connect(path: Path, number: int) -> sqlite3.Connection:
    connection = cast("_FailingConnection", connect(path, _FailingConnection))
    connection.number, connection.mark = number, path.with_name(FAILED_ONCE)
    return connection


def failing_journal(number: int) -> partial[Journal]:
    """A factory for `DataFolder`, whose journals fail once at order `number` or later."""
    return partial(Journal, connect=partial(_connect, number=number))
