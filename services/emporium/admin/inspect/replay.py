"""Rebuilds a group's state by replaying its journals, without running its replicas.

A journal is read at one consistent point, even while its replica runs. Replaying its snapshot and
entries gives the state that the replica would have after them all.

**The group's log** is chosen as a candidate chooses it (PROTOCOL 1.4): the most up-to-date log of a
majority, by (epoch of the last entry, last index). Every acknowledged entry is stored on a
majority, so it is in that log. The log may end with entries that were never acknowledged; a new
leader would commit them, too.
"""

import contextlib
import json
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from emporium.core.contracts.messages.bugs import PROCEDURE, EntryFailed
from emporium.core.contracts.messages.events import BASELINE, ItemBatch
from emporium.core.ledger.json_text import BadState
from emporium.core.ledger.records import change_of
from emporium.core.ledger.row_pages import rows_for_new_group
from emporium.core.ledger.sales import Ledger
from emporium.core.migrations.offline import read_any_journal
from emporium.core.node.bugs import describe, is_bug
from emporium.core.ops.errors import JournalError
from emporium.core.ops.files import JOURNAL
from emporium.core.ops.paths import exists
from emporium.core.replication.feature_levels import unsupported
from emporium.core.replication.log.entry_kinds import check_entry
from emporium.core.replication.membership.bootstrap import data_within, named_digest, voters_of
from emporium.core.replication.membership.voters import VoterList, Voters, majority
from emporium.core.replication.messages import COMMAND, Entry, Snapshot
from emporium.core.replication.snapshots.rows import PAGE_CHARACTERS
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.backup import Backup, JournalReport
from emporium.core.storage.journal_rows import Contents
from emporium.core.storage.row_table import Progress, RowsOfFile
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState

_PAGE_ROWS = 4_096


class DamagedState(LocalError):
    """The state in the journal of replica `name` is unreadable. Other journals may be intact."""

    def __init__(self, name: str, error: Exception) -> None:
        super().__init__(f"{name}: {error}", "run `emporium verify` to check each journal")
        self.name = name


class UnsupportedState(LocalError):
    """A journal or backup has data of a newer release. Callers may skip a corrupt journal and use
    another, but must never skip this error."""

    def __init__(self, name: str, error: Unsupported) -> None:
        super().__init__(f"{name}: {unsupported.explain(error)}")


class FailedEntry(LocalError):
    """The journal of replica `name` is intact, but `apply` raises for the entry at `index`."""

    def __init__(self, name: str, index: int, error: Exception) -> None:
        super().__init__(f"{name}: {EntryFailed(index, describe(error))}", PROCEDURE)
        self.index = index


@contextlib.contextmanager
def reading(name: str) -> Iterator[None]:
    """Convert errors in the state of replica `name` to DamagedState or UnsupportedState."""
    try:
        yield
    except Unsupported as error:
        raise UnsupportedState(name, error) from None
    except (JournalError, BadState, LookupError) as error:
        raise DamagedState(name, error) from None
    except Exception as error:
        if isinstance(error, LocalError) or not is_bug(error):
            raise
        raise DamagedState(name, RuntimeError(describe(error))) from None


@dataclass(frozen=True)
class ReplicaLog:
    """One replica's journal: the report of its check, and its contents when they could be read."""

    name: str  # such as catalog-0
    report: JournalReport
    contents: Contents | None

    @property
    def replica(self) -> int:
        """The id of the replica."""
        return int(self.name.rpartition("-")[2])

    @property
    def table(self) -> RowsOfFile:
        """The ledger rows that are stored in this journal."""
        return RowsOfFile(Path(self.report.path))

    @property
    def last_position(self) -> tuple[int, int]:
        """The epoch and the index of its last entry."""
        return self.report.last_epoch, self.report.last_index

    @cached_property
    def chains(self) -> dict[int, str]:
        """The chain hash after each entry of the journal, by index."""
        if self.contents is None:
            return {}
        chains = {entry.index: entry.chain for entry in self.contents.entries}
        if self.contents.snapshot is not None:
            chains[self.contents.snapshot.index] = self.contents.snapshot.chain
        return chains


@dataclass(frozen=True)
class ReplayedState:
    """The state of replica `name` after entry `index`, whose epoch and chain hash are `epoch` and
    `chain`."""

    name: str
    index: int
    epoch: int
    chain: str
    machine: CatalogState | OrderState
    failure: FailedEntry | None = None  # set by `salvage` if an entry could not be applied

    @cached_property
    def digest(self) -> str:
        """A hash of the whole state."""
        return self.machine.digest()

    @property
    def sales(self) -> Ledger:
        """The ledger of a catalog replica, or an order replica's copy of it."""
        machine = self.machine
        return machine.ledger if isinstance(machine, CatalogState) else machine.orders

    def backup(self, role: str, group: str, replicas: int) -> Backup:
        """A backup of this state, for a new group of size `replicas`. `row_texts` yields its
        rows."""
        return Backup(
            role=role,
            group=group,
            index=self.index,
            epoch=self.epoch,
            chain=self.chain,
            voters=tuple(range(replicas)),
            ledger_length=self.sales.length,
            ledger_chain=self.sales.chain,
            head=self.machine.head(),
            stamp=time.time_ns() // 1_000_000,
        )

    def row_texts(self) -> Iterator[str]:
        """Yield the state's ledger rows as text, with their log indexes reset to 0, for restoring
        into a new group. Raises DamagedState."""
        rows, done = self.machine.rows, 0
        with reading(self.name):
            while page := rows.after(done, rows.length, _PAGE_ROWS, PAGE_CHARACTERS):
                done += len(page)
                yield from rows_for_new_group(page)

    @property
    def written(self) -> bool:
        """Whether the ledger has more than the initial items."""
        with reading(self.name):
            last = self.sales.sale(self.sales.length)
        change = None if last is None else change_of(last)
        is_initial = change is None or (isinstance(change, ItemBatch) and change.action == BASELINE)
        return self.sales.orders > 0 or not is_initial

    def has_sales(self, length: int, chain: str) -> bool:
        """Whether the first `length` ledger rows have the chain hash `chain`.
        Raises DamagedState."""
        with reading(self.name):
            return not length or self.sales.holds(length, chain)

    def inventory(self) -> dict[str, dict[str, int]]:
        """The catalog's stock and its changes by item; empty for an order replica."""
        if not isinstance(self.machine, CatalogState):
            return {}
        inventory: dict[str, dict[str, int]] = json.loads(self.machine.inventory.text())
        return inventory


def read_log(name: str, folder: Path, show_rows: Progress | None = None) -> ReplicaLog:
    """Check and read a replica's journal. If the progress callback `show_rows` is given, also
    verify every ledger row."""
    return ReplicaLog(name, *read_any_journal(folder, show_rows))


def replay(
    role: str, log: ReplicaLog, upto: int = 0, digests: dict[int, str] | None = None
) -> ReplayedState:
    """Replay a journal, and return the state after entry `upto` (0: the last entry). `digests`
    gets the state's digest at each earlier index that it has as a key. Raises DamagedState,
    UnsupportedState, FailedEntry, and LocalError when the journal has a gap before that entry."""
    upto = upto or log.report.last_index
    contents = log.contents
    if contents is None and log.report.problems:
        raise LocalError(f"{log.name}: {'; '.join(log.report.problems)}")
    if contents is None or contents.bootstrap is None:
        raise LocalError(f"{log.name}: the replica has not joined a group yet")
    machine = CatalogState(log.table) if role == "catalog" else OrderState(log.table)
    with reading(log.name):
        at, epoch, chain = _start(machine, contents.bootstrap, contents.snapshot, upto)
        for entry in contents.entries:
            if at < entry.index <= upto:
                if entry.index != at + 1:
                    break
                if digests and at in digests:
                    digests[at] = machine.digest()
                check_entry(entry)
                if entry.kind == COMMAND:
                    _apply(machine, entry, log.name)
                at, epoch, chain = entry.index, entry.epoch, entry.chain
    if at != upto:
        raise LocalError(f"{log.name}: the journal is missing entries at or before index {upto}")
    return ReplayedState(log.name, at, epoch, chain, machine)


def replay_once(role: str, logs: Iterable[ReplicaLog]) -> dict[str, ReplayedState]:
    """Of the logs with the same last entry, replay only the one with the oldest snapshot. Returns
    its state under the name of each whose own snapshot equals the replayed state at that index."""
    states: dict[str, ReplayedState] = {}
    equal: dict[str, list[ReplicaLog]] = {}
    for log in sorted((x for x in logs if x.contents), key=lambda x: x.report.snapshot_index):
        equal.setdefault(log.report.last_chain, []).append(log)
    for first, *others in equal.values():
        digests = {max(log.report.snapshot_index, 1): "" for log in others}
        with contextlib.suppress(LocalError):  # a replay of its own reports the error
            states[first.name] = state = replay(role, first, digests=digests)
            for log in others:
                index = max(log.report.snapshot_index, 1)
                if replay(role, log, index).digest == digests[index]:
                    states[log.name] = state
    return states


def _apply(machine: CatalogState | OrderState, entry: Entry, name: str) -> None:
    try:
        machine.apply(entry.index, entry.command)
    except Exception as error:
        if is_bug(error):
            raise FailedEntry(name, entry.index, error) from None
        raise


def _start(
    machine: CatalogState | OrderState, bootstrap: Entry, snapshot: Snapshot | None, upto: int
) -> tuple[int, int, str]:
    """Load the snapshot, or the data of the bootstrap entry. Returns its index, epoch and chain
    hash."""
    check_entry(bootstrap)
    if snapshot is not None and (snapshot.index <= upto or named_digest(bootstrap)):
        with unsupported.located(f"snapshot at index {snapshot.index}"):
            machine.resume(snapshot.head)
        return snapshot.index, snapshot.epoch, snapshot.chain
    with unsupported.located("log entry 1"):
        machine.start(data_within(bootstrap))
    return bootstrap.index, bootstrap.epoch, bootstrap.chain


def has_sales(folder: StoreFolder) -> bool:
    """Whether a catalog replica's journal has an order or an item change, or cannot be read."""
    for path in sorted((folder.root / "replicas").glob("catalog-*")):
        try:
            log = read_log(path.name, path)
            if log.contents is None and exists(path / JOURNAL):
                return True
            if log.contents and log.contents.bootstrap and replay("catalog", log).written:
                return True
        except LocalError:
            return True
    return False


def voters_at_end(log: ReplicaLog) -> VoterList:
    """The voter set at the end of a log; empty if the replica has not joined a group."""
    return voter_changes(log).at(log.report.last_index)


def voter_changes(log: ReplicaLog) -> Voters:
    """The voter set of a log's snapshot, with the changes after it."""
    contents = log.contents
    if contents is None or contents.bootstrap is None:
        return Voters()
    with reading(log.name):
        check_entry(contents.bootstrap)
        voters, after = Voters(tuple(voters_of(contents.bootstrap))), 0
        if contents.snapshot is not None:
            voters, after = Voters(contents.snapshot.voters), contents.snapshot.index
        for entry in contents.entries:
            if entry.index > after:
                voters.add(entry)
    return voters


def logs_of_voters(logs: Iterable[ReplicaLog], voters: VoterList) -> list[ReplicaLog]:
    """Select the logs of the replicas in `voters`. The incarnation must match too, because a
    replica that has lost its disk keeps its id, but not its data."""
    return [log for log in logs if (log.replica, log.report.incarnation) in voters]


def require_access(logs: Iterable[ReplicaLog]) -> None:
    """Raise LocalError if a journal could not be accessed. It may be intact, so callers must not
    treat it as lost."""
    for log in logs:
        if log.report.inaccessible:
            raise LocalError(f"{log.name}: {'; '.join(log.report.problems)}")


def choose_log(role: str, logs: list[ReplicaLog]) -> ReplicaLog:
    """Choose the most up-to-date of a group's `logs`. Raises LocalError unless a majority of the
    voters have intact journals of the same group."""
    for log in logs:
        if log.report.unsupported:
            raise UnsupportedState(log.name, Unsupported(log.report.unsupported))
    size = len(logs)
    for group in sorted({log.report.group for log in logs if log.report.group}):
        usable = [log for log in logs if log.contents is not None and log.report.group == group]
        if usable:
            voters = voters_at_end(max(usable, key=lambda log: log.last_position))
            size = len(voters)
            voter_logs = logs_of_voters(usable, voters)
            if len(voter_logs) >= majority(size):
                return max(voter_logs, key=lambda log: log.last_position)
    require_access(logs)
    raise LocalError(
        f"no majority of the {size} {role} journals is intact and from the same group",
        "run `emporium verify` to check each journal",
    )
