"""Bulk-copies a peer's ledger rows before a replica without a journal starts (`storage.row_copy`).

If the source stops responding, the copy continues from another peer. A replica that cannot copy
starts without rows, and fetches them like any lagging follower
(`replication/snapshots/state_transfer.py`).

When the whole group starts at once, no peer responds yet, and a new group has no rows anyway. The
replica therefore starts without a copy. If it then turns out to lack many rows (`lacks_many`), it
restarts and copies them.

Example: replicas 0 and 1 have 5,000,000 rows, and replica 2 has lost its disk. Replica 2 starts
first, finds no source, and creates a journal. Replicas 0 and 1 start, and 0 becomes the leader.
Replica 2 requests the leader's state, and learns the number of rows. It is not a voter until it has
those rows, so no majority depends on its journal. It deletes the journal, which is equivalent to
another disk loss, and copies the rows.
"""

import contextlib
import sqlite3
from collections import Counter, deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from emporium.core.contracts.rules.limits import LAST_NUMBER
from emporium.core.net.connection_manager import CallInFlight, ConnectionManager, credentials_from
from emporium.core.net.connector import HANDSHAKE_TIMES
from emporium.core.net.faults import FaultTable
from emporium.core.net.frames import Peer
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.config.settings import ReplicaSettings
from emporium.core.ops.errors import CallError, FatalError, Overloaded
from emporium.core.ops.files import sync_file
from emporium.core.ops.lifecycle import PROCESS
from emporium.core.ops.telemetry import logs
from emporium.core.replication.messages import CopiedRows, CopyRows
from emporium.core.replication.snapshots.rows import KeysOf
from emporium.core.replication.snapshots.write_queue import BACKLOG_KEYS
from emporium.core.storage.row_copy import IN_FLIGHT, PART_ROWS, RowCopy

FEWEST: Final = 2 * PART_ROWS
"""The minimum number of rows for a bulk copy. Below it, normal state transfer is as fast."""
PART_MS: Final = 5_000.0
PATIENCE_MS: Final = 60_000.0
"""After this long without a usable batch of rows (a "part"), the bulk copy is abandoned for the
slower state transfer."""
REST_MS: Final = 10.0
_log = logs.logger("rows")

Progress = Callable[[str], None]


def lacks_many(status: Mapping[str, Any]) -> bool:
    """Whether the replica is a learner that lacks enough rows for a bulk copy to be faster."""
    return status.get("voter") is False and int(status.get("missing_rows", 0)) >= FEWEST


@dataclass(frozen=True, slots=True)
class _Source:
    """A peer from which rows can be copied, with its group id and its number of rows."""

    replica: int
    group: str
    rows: int


def copy_rows(
    path: Path, settings: ReplicaSettings, faults: FaultTable, keys_of: KeysOf, progress: Progress
) -> bool:
    """Copy a peer's rows into a new file at `path`, and return whether that succeeded. Raises
    FatalError if the process is shutting down; the next start then repeats the copy."""
    own, timeout_ms = Peer(settings.role, settings.replica), float(settings.heartbeat_interval_ms)
    others = {
        replica: (address.host, address.port)
        for replica, address in enumerate(settings.internal(own.role))
        if replica != own.replica
    }
    if not others:
        return False
    # The preferred leader comes last, because it is the busiest replica.
    leads_last = sorted(others, reverse=settings.modes[own.role] != "leader")
    try:
        credentials = credentials_from(settings)
        connections = ConnectionManager(own, {own.role: others}, credentials, faults, timeout_ms)
    except OSError:  # normal startup will report the problem with the TLS files
        return False
    connections.start()
    try:
        sources = _find_sources(connections, leads_last)
        if sources and _copy(path, keys_of, connections, sources, progress):
            return True
    except (ValueError, OSError, sqlite3.Error) as error:
        _log.warning("row copy failed", extra=logs.fields(error=error))
    finally:
        connections.close()
    path.unlink(missing_ok=True)
    return False


def _find_sources(connections: ConnectionManager, replicas: list[int]) -> deque[_Source]:
    """The peers that have many rows, do not lag, and have the most common group id. A replica that
    was removed and has returned may still belong to an older group."""
    role, found = connections.own.role, list[_Source]()
    patience_ms = HANDSHAKE_TIMES * connections.connect_timeout_ms
    late = SYSTEM.now_ms() + patience_ms
    for replica in replicas:
        if not _await_stream(connections, replica, late):
            continue
        call = connections.call(role, replica, CopyRows(0, LAST_NUMBER, None), patience_ms)
        try:
            copied, _ = call.wait(patience_ms)
        except (CallError, Overloaded) as error:
            _log.info("no rows", extra=logs.fields(of=f"{role}-{replica}", error=error))
            continue
        if isinstance(copied, CopiedRows) and copied.last >= FEWEST:
            found.append(_Source(replica, copied.group, copied.last))
    groups = Counter(each.group for each in found)
    found = [each for each in found if each.group == groups.most_common(1)[0][0]]
    newest = max((each.rows for each in found), default=0)
    # A peer reports only its rows on disk. Even an up-to-date peer may have more rows in its write
    # queue. That queue holds at most `BACKLOG_KEYS` lookup keys, and each row has at least one key.
    # So a peer lags only if it is at least `BACKLOG_KEYS` rows behind.
    return deque(each for each in found if each.rows > newest - BACKLOG_KEYS)


def _await_stream(connections: ConnectionManager, replica: int, late: float) -> bool:
    """Wait for a stream to `replica` until the time `late`. A replica that is not listening, as
    when the whole group is starting, is not awaited."""
    role = connections.own.role
    while not connections.connected(role, replica):
        if connections.refuses(role, replica) or SYSTEM.now_ms() >= late:
            return False
        SYSTEM.sleep_ms(REST_MS)
    return True


class _Parts:
    """Requests the rows in batches ("parts"), from one source replica at a time."""

    def __init__(
        self, copy: RowCopy, connections: ConnectionManager, sources: deque[_Source]
    ) -> None:
        self._copy, self._connections, self._sources = copy, connections, sources
        self._calls = deque[tuple[CopyRows, CallInFlight]]()

    @property
    def source(self) -> str:
        """The name of the current source replica."""
        return f"{self._connections.own.role}-{self._sources[0].replica}"

    def ask(self) -> None:
        """Keep up to `IN_FLIGHT` requests in flight. If a part had an unexpected number of rows,
        the following request has the wrong offset and is abandoned."""
        role, source = self._connections.own.role, self._sources[0].replica
        while self._calls and self._calls[0][0] != self._copy.ask():
            self._calls.popleft()[1].abandon()
        while len(self._calls) < IN_FLIGHT and (ask := self._copy.ask(len(self._calls))):
            self._calls.append((ask, self._connections.call(role, source, ask, PART_MS)))

    def next(self) -> object:
        """Wait for the next part. Raises CallError and Overloaded."""
        self.ask()
        return self._calls.popleft()[1].wait(PART_MS)[0]

    def change_source(self) -> None:
        """Switch to another source, if there is one."""
        self._sources.rotate()
        self._calls.clear()


def _copy(
    path: Path,
    keys_of: KeysOf,
    connections: ConnectionManager,
    sources: deque[_Source],
    progress: Progress,
) -> bool:
    """Copy the rows from `sources` into a new file at `path`. Returns False if no usable part
    arrives for `PATIENCE_MS`. Raises FatalError, ValueError, OSError and sqlite3.Error."""
    began = received = SYSTEM.now_ms()
    last = min(each.rows for each in sources)
    with contextlib.closing(RowCopy(path, keys_of, sources[0].group, last)) as copy:
        parts = _Parts(copy, connections, sources)
        while copy.ask() is not None:
            if PROCESS.shutting_down:
                raise FatalError("stopped while copying rows")
            if SYSTEM.now_ms() - received > PATIENCE_MS:
                return False
            try:
                copy.take(parts.next())
                parts.ask()  # the source reads the next parts while this part is written
                copy.write()
                # Sync each part. One large sync at the end would stall replicas on the same disk.
                sync_file(path)
            except (CallError, Overloaded, ValueError) as error:
                _log.info("no rows", extra=logs.fields(of=parts.source, error=error))
                copy.go_back()
                parts.change_source()
                SYSTEM.sleep_ms(connections.connect_timeout_ms)
                continue
            received = SYSTEM.now_ms()
            progress(f"copying rows from {parts.source}: {copy.rows:,} of {last:,}")
        copy.check()
    seconds = round((received - began) / 1000, 1)
    _log.info("rows copied", extra=logs.fields(rows=last, seconds=seconds))
    return True
