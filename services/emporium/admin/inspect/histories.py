"""Determines each journal's committed ledger rows, and finds the most complete history.

A journal is *untrusted* if it is poisoned (marked as failed), is quarantined, or has lost
transactions according to its durability marker file. It may have forgotten a vote, so it never
counts towards an election. If its checksums are valid, it is still *evidence* of what was
committed. CLI commands only read it, and copy the verified data to new files.
"""

import contextlib
import os
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from emporium.admin.inspect.quarantine import quarantined
from emporium.admin.inspect.replay import ReplayedState, ReplicaLog, reading
from emporium.admin.inspect.salvage import salvage
from emporium.admin.inspect.superseded import outdated
from emporium.core.ledger.sales import Ledger, keys_of_rows
from emporium.core.ops.files import CONFLICT
from emporium.core.ops.terminal import plural
from emporium.core.storage.backup import read_journal
from emporium.core.storage.high_water_mark import read_commit
from emporium.core.storage.journal import HIGH_WATER_MARK
from emporium.core.storage.row_table import Progress
from emporium.core.storage.sqlite_access import connect_read_only
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, forced_role
from emporium.roles.order.state_machine import OrderState

KEEP_CURRENT = (
    "to keep the current history without a quarantined journal's orders, move its set-aside-N"
    " directory elsewhere"
)


@dataclass(frozen=True)
class History:
    """A journal's final state, and the part of its ledger that is known to be committed."""

    log: ReplicaLog
    state: ReplayedState
    commit: int  # log index
    rows: int
    orders: int
    chain: str

    @staticmethod
    def of(log: ReplicaLog, state: ReplayedState, *, all_entries: bool = False) -> History:
        """Find the committed part of `state`. Pass `all_entries` for the log that the next leader
        would adopt: all its entries then count, because that leader would commit them. Raises
        DamagedState."""
        ledger, commit, rows = state.sales, state.index, state.sales.length
        with reading(log.name):
            # All rows of an order replica are committed, because the catalog sends it only
            # committed rows. A catalog replica writes a row to its table only after applying the
            # entry, so the last stored row proves that its entry is committed.
            if not all_entries and not isinstance(state.machine, OrderState):
                commit, stored = _commit_index(log), min(log.table.last, rows)
                if stored and log.table.text(stored) == ledger.rows.text(stored):
                    commit = max(commit, ledger.index_of(stored))
                rows = ledger.visible(commit)
            chain = ledger.chain_at(rows) or ""
            return History(log, state, commit, rows, ledger.orders_at(rows), chain)

    @property
    def is_quarantined(self) -> bool:
        """Whether the log is in a quarantined journal."""
        return "/" in self.log.name

    def is_in(self, state: ReplayedState) -> bool:
        """Whether the ledger of `state` has all committed rows of this history. Raises
        DamagedState."""
        return state.has_sales(self.rows, self.chain)


def most_complete(histories: Sequence[History]) -> History:
    """The history with the most committed orders. In a tie, prefer the history with more rows, then
    the history that more journals share, then the first in the list."""
    copies = Counter(each.chain for each in histories)
    return max(histories, key=lambda each: (each.orders, each.rows, copies[each.chain]))


def first_difference(one: Ledger, other: Ledger) -> int:
    """The first row in which two ledgers differ; 0 if one is a prefix of the other."""
    rows = range(1, min(one.length, other.length) + 1)
    equal = bisect_left(rows, 1, key=lambda row: int(one.chain_at(row) != other.chain_at(row)))
    return rows[equal] if equal < len(rows) else 0


def _commit_index(log: ReplicaLog) -> int:
    known = max(log.report.snapshot_index, 1)
    with contextlib.suppress(OSError):
        marked = read_commit(Path(log.report.path).with_name(HIGH_WATER_MARK))
        if marked and log.chains.get(marked[0]) == marked[1]:
            return max(known, marked[0])
    return known


def overruled(logs: Sequence[ReplicaLog], majority: Sequence[ReplicaLog]) -> list[str]:
    """List the replicas that have halted because of conflicting histories, or that have a committed
    entry which the newest log in `majority` lacks. Only a rolled-back disk can cause that."""
    names = {log.name for log in logs if os.path.lexists(Path(log.report.path).with_name(CONFLICT))}
    for log in majority:
        newest, index = max(majority, key=lambda each: each.last_position), _commit_index(log)
        if index >= min(newest.chains, default=0) and newest.chains.get(index) != log.chains.get(
            index
        ):
            names.add(log.name)
    return sorted(names)


def conflict_in(histories: Sequence[History], replicas: Sequence[str]) -> str:
    """Describe how committed histories conflict, if they do. `replicas` names the replicas whose
    committed entries conflict with a later leader's log (see `overruled`)."""
    if histories:
        best = most_complete(histories)
        if forked := [each for each in histories if not each.is_in(best.state)]:
            return f"the history of {listed([best])} conflicts with {listed(forked)}"
    if replicas:
        return f"committed entries of {', '.join(replicas)} conflict with a later leader's history"
    return ""


def listed(histories: Iterable[History]) -> str:
    """Name each history with its number of orders."""
    return ", ".join(f"{each.log.name} ({plural(each.orders, 'order')})" for each in histories)


def includes(log: ReplicaLog, other: ReplicaLog) -> bool:
    """Whether `log` has every entry of `other`. False also if `log` has been compacted past the
    last entry of `other`, so that the hashes cannot be compared."""
    return log.chains.get(other.report.last_index) == other.report.last_chain


def find_evidence(
    folder: StoreFolder, logs: Sequence[ReplicaLog], show_rows: Progress | None = None
) -> tuple[list[ReplicaLog], set[str]]:
    """Read the untrusted and quarantined journals of the replicas with these `logs`. Returns those
    journals, readable or not, and the names of the replicas that were rolled back to a group that
    an operator has since replaced. If the progress callback `show_rows` is given, every ledger row
    is verified too."""
    paths, groups, superseded = {}, {}, set[str]()
    for log in logs:
        directory = folder.replica(log.name)
        if log.report.inaccessible:
            continue
        if log.report.problems and log.report.group:
            paths[log.name] = directory
        interrupted = forced_role(folder) == log.name.partition("-")[0]
        kept, replaced = quarantined(directory, connect_read_only, interrupted=interrupted)
        superseded |= replaced
        for each in kept:
            name = f"{log.name}/{each.directory.name}"
            paths[name], groups[name] = each.directory, each.group
    found = [
        ReplicaLog(name, *read_journal(path, show_rows, keys_of_rows, untrusted=True))
        for name, path in paths.items()
        if groups.get(name) not in superseded
    ]
    return found, outdated({log.name: log.report.group for log in logs}, superseded)


def replayable(role: str, logs: Iterable[ReplicaLog]) -> Iterator[History]:
    """Replay each journal and yield its history, skipping journals that cannot be replayed."""
    for log in logs:
        with contextlib.suppress(LocalError):
            yield History.of(log, salvage(role, log))
