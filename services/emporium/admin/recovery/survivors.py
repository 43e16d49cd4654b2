"""Reads what is left of a group: the state in each intact journal, and every copy of the ledger.

Instead of a journal, a replica may have a *bootstrap state*: the snapshot and ledger rows that
`restore` or `force-new` has written for a new group that has not formed yet.
"""

import contextlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path

from emporium.admin.inspect.histories import History, find_evidence, overruled, replayable
from emporium.admin.inspect.replay import (
    DamagedState,
    ReplayedState,
    ReplicaLog,
    UnsupportedState,
    read_log,
    reading,
)
from emporium.admin.inspect.salvage import salvage
from emporium.admin.recovery.electability import can_elect
from emporium.core.ledger.records import continues
from emporium.core.ledger.sales import Ledger, keys_of_rows
from emporium.core.ops.paths import exists
from emporium.core.replication.snapshots.rows import PAGE_CHARACTERS, PAGE_ROWS, Rows
from emporium.core.replication.wire import Unsupported
from emporium.core.storage.backup import Backup
from emporium.core.storage.data_folder import RESTORE, RESTORED
from emporium.core.storage.journal import RESTORED_ROWS
from emporium.core.storage.restore import placed_backup, restore_bootstrap
from emporium.core.storage.row_table import Progress, RowsOfFile
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder, forced_role
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.state_machine import OrderState


@dataclass(frozen=True)
class Survivor:
    """A replica's journal, and the state that it yields."""

    log: ReplicaLog
    state: ReplayedState


@dataclass(frozen=True)
class LedgerCopy:
    """The ledger rows on the disk of replica `name`."""

    name: str
    ledger: Ledger


@dataclass(frozen=True)
class Remains:
    """The surviving data on the disks of one group."""

    role: str
    logs: tuple[ReplicaLog, ...]  # of the configured replicas, by id
    removed: tuple[ReplicaLog, ...]  # of replicas that the group had before it shrank
    survivors: tuple[Survivor, ...]  # including non-voters; most up-to-date log first
    electable: bool
    # The bootstrap state, if the group has not formed yet and all replicas have the same state.
    prepared: Survivor | None
    # Committed ledger rows from unfinished state transfers, bootstrap states and `continued`.
    transfers: tuple[LedgerCopy, ...]
    # Whether `survivors` holds bootstrap states, because they have replaced the group's journals.
    placed: bool
    # Replicas that were given a bootstrap state, even if it is corrupt or they have already started
    # from it.
    replaced: tuple[str, ...]
    # Journals that cannot vote but show what was committed, such as quarantined journals.
    evidence: tuple[History, ...] = ()
    outsiders: tuple[History, ...] = ()  # intact journals of other groups
    overruled: tuple[str, ...] = ()  # replicas with committed entries that the next leader lacks
    ambiguous: bool = False  # several groups have an equal claim to be the current one
    unreadable: tuple[ReplicaLog, ...] = ()  # `evidence` journals that cannot be read
    # The `transfers` that extend a survivor's ledger with intact rows of a corrupt journal.
    continued: tuple[LedgerCopy, ...] = ()
    # Replicas that were rolled back to a group that an operator has since replaced.
    outdated: tuple[str, ...] = ()

    @cached_property
    def histories(self) -> list[History]:
        """Every state that a new group may start from, the preferred one first."""
        found = [
            History.of(
                each.log, each.state, all_entries=self.placed or (self.electable and not rank)
            )
            for rank, each in enumerate(self.states)
        ]
        found += self.evidence
        if not (self.placed or self.electable or self.stopped):
            found.sort(key=lambda each: each.log.last_position, reverse=True)
        return found

    @property
    def ledgers(self) -> list[LedgerCopy]:
        """Every ledger on the disks, whether committed or not."""
        journals = (*self.histories, *self.outsiders)
        return [
            *(LedgerCopy(each.log.name, each.state.sales) for each in journals),
            *self.transfers,
        ]

    @property
    def states(self) -> tuple[Survivor, ...]:
        """The group's current states: only `prepared` if it is set, and otherwise `survivors`."""
        return self.survivors if self.prepared is None else (self.prepared,)

    @property
    def stopped(self) -> list[Survivor]:
        """The survivors with an entry that cannot be applied."""
        return [each for each in self.survivors if each.state.failure]

    @property
    def starts(self) -> bool:
        """Whether the group gets a leader without `force-new`."""
        return self.electable or self.prepared is not None


def defect(log: ReplicaLog) -> str:
    """The reason why a journal has no state; empty if it has one."""
    if log.contents is None:
        return "; ".join(log.report.problems)
    return "" if log.report.group else "the journal is empty"


def read_remains(folder: StoreFolder, role: str, replicas: int, progress: Progress) -> Remains:
    """Check and replay every journal of a group. Raises UnsupportedState."""
    paths = [folder.replica(f"{role}-{number}") for number in range(replicas)]
    found = [_check(path, progress) for path in (*paths, *folder.removed(role, replicas))]
    evidence, old = find_evidence(folder, found[:replicas], progress)
    current = [log for log in found[:replicas] if log.name not in old]
    group = _group_of(current if old or _groups(current) else found)
    read = [_replay(role, log, group) for log in found]
    logs = tuple(log for log, _ in read[:replicas])
    survivors = [Survivor(log, state) for log, state in read if state is not None]
    survivors.sort(key=lambda each: each.log.last_position, reverse=True)
    working = _members(logs, group)
    if failed := {each.log.name for each in survivors if each.state.failure}:
        # Some replicas cannot apply a log entry, but another replica may have a snapshot from after
        # that entry. Among the states that agree with the most up-to-date log, prefer the state
        # with the highest applied index.
        newest = survivors[0].log.chains.items()
        survivors.sort(key=lambda e: -e.state.index * ((e.state.index, e.state.chain) in newest))
        # If even the best state stops at that entry, no replica can lead, because log sync would
        # pass the entry to any new leader.
        spreads = survivors[0].state.failure
        working = [] if spreads else [log for log in working if log.name not in failed]
    transfers = [_transferred(log, state) for log, state in read if log.report.group in ("", group)]
    unreadable = {log.name: log for log in evidence if log.contents is None}
    unchecked = find_evidence(folder, found[:replicas])[0] if unreadable else []
    corrupt = replayable(role, (log for log in unchecked if log.name in unreadable))
    continued = tuple(copy for each in corrupt for copy in _continued(role, survivors, each))
    transfers += continued
    placed = [
        each for each in map(partial(_placed, role), paths, logs, strict=True) if each is not None
    ]
    states = [Survivor(log, state) for _, log, state in placed]
    states.sort(key=lambda each: each.state.sales.length, reverse=True)
    transfers += [LedgerCopy(each.log.name, each.state.sales) for each in states]
    unformed = bool(placed) and not _groups(logs)
    complete = len(placed) == replicas and all(each[0] == placed[0][0] for each in placed)
    # The files `RESTORE` and `RESTORED` normally show that a bootstrap state has replaced a
    # journal. Ignore them after an interrupted `force-new`, which may have written part of a
    # bootstrap state, but has not quarantined any journal.
    marks = () if forced_role(folder) == role else (RESTORE, RESTORED)
    electable = can_elect(working)
    outsiders = [log for log in logs if log.report.group != group]
    outsiders += [log for log in evidence if log.name in old]
    return Remains(
        role,
        logs,
        tuple(log for log, _ in read[replicas:]),
        tuple(states if unformed else survivors),
        electable,
        states[0] if unformed and complete else None,
        tuple(each for each in transfers if each is not None),
        unformed,
        tuple(
            path.name
            for path, log in zip(paths, logs, strict=True)
            if not log.report.inaccessible and any(exists(path / mark) for mark in marks)
        ),
        tuple(replayable(role, [log for log in evidence if log.name not in old])),
        tuple(replayable(role, outsiders)),
        tuple(overruled(logs, working if electable else [])),
        not group and bool(_groups(current)),
        tuple(unreadable.values()),
        continued,
        tuple(old),
    )


def _continued(role: str, survivors: list[Survivor], corrupt: History) -> Iterator[LedgerCopy]:
    """Yield a survivor's ledger, extended by the later rows of the journal `corrupt`. That succeeds
    if the corruption affects only rows that the survivor already has."""
    source = corrupt.state.sales
    for survivor in sorted(survivors, key=lambda each: -each.state.sales.length):
        if survivor.state.sales.length >= corrupt.rows:
            continue
        with contextlib.suppress(DamagedState), reading(corrupt.log.name):
            ledger = salvage(role, survivor.log).sales
            for number in range(ledger.length + 1, corrupt.rows + 1):
                row = (source.record(number), source.rows.text(number))
                if not ledger.following([row]):
                    break
                ledger.append(survivor.state.index, *row)
            else:
                yield LedgerCopy(corrupt.log.name, ledger)
                return


def _check(path: Path, progress: Progress) -> ReplicaLog:
    """Read the journal in `path` and verify every ledger row, so that a corrupt journal is never
    preferred to an intact journal."""
    progress(f"checking {path.name}")
    log = read_log(path.name, path, lambda text: progress(f"checking {path.name}: {text}"))
    if log.report.unsupported:
        raise UnsupportedState(log.name, Unsupported(log.report.unsupported))
    return log


def _groups(logs: Sequence[ReplicaLog]) -> set[str]:
    return {log.report.group for log in logs if not defect(log)}


def _members(logs: Sequence[ReplicaLog], group: str) -> list[ReplicaLog]:
    return [log for log in logs if not defect(log) and log.report.group == group]


def _group_of(logs: Sequence[ReplicaLog]) -> str:
    """Return the group id that the usable `logs` share. If they belong to several groups, return
    the id of the group that can elect a leader. Empty if there is no such group."""
    groups = sorted(_groups(logs))
    if len(groups) == 1:
        return groups[0]
    return next((group for group in groups if can_elect(_members(logs, group))), "")


def _replay(role: str, log: ReplicaLog, group: str) -> tuple[ReplicaLog, ReplayedState | None]:
    """Replay a journal, and return it with its state. The state is None if the journal is unusable
    or not of `group`. If the replay fails, the returned journal is marked as corrupt."""
    if defect(log) or log.report.group != group:
        return log, None
    try:
        return log, salvage(role, log)
    except UnsupportedState:
        raise
    except LocalError as error:
        problem = str(error).removeprefix(f"{log.name}: ")
        return ReplicaLog(log.name, replace(log.report, problems=(problem,)), None), None


def _transferred(log: ReplicaLog, state: ReplayedState | None) -> LedgerCopy | None:
    """The ledger of an unfinished state transfer, in which the replica has fetched rows beyond its
    own state. None if there are no such rows, or if they are corrupt."""
    if log.contents is None:
        return None
    rows = Rows(log.table, keys_of_rows)
    ledger = Ledger(rows)
    checked = log.contents.snapshot.rows if log.contents.snapshot else 0
    try:
        with reading(log.name):
            last = rows.table.last
            if last <= (0 if state is None else state.sales.length):
                return None
            _check_rows(rows, checked, last)
            # Replacing an order takes two rows. Drop the first if the second is missing, because it
            # would cancel the old order without placing the new order.
            last -= continues(ledger.record(last))
            ledger.resume(last, ledger.record(last).chain)
    except DamagedState:
        return None
    return LedgerCopy(log.name, ledger)


def _check_rows(rows: Rows, checked: int, last: int) -> None:
    rows.resume(last)
    while page := rows.after(checked, last, PAGE_ROWS, PAGE_CHARACTERS):
        keys_of_rows(rows.known_text(checked), page)
        checked += len(page)


def _placed(
    role: str, path: Path, log: ReplicaLog
) -> tuple[Backup, ReplicaLog, ReplayedState] | None:
    """Load a replica's bootstrap state. None if it is missing or corrupt, or if the replica has a
    usable journal. The returned `ReplicaLog` has the id of the group that the state came from."""
    if not defect(log):
        return None
    try:
        with reading(log.name):
            backup = placed_backup(path, role)
            if backup is None:
                return None
            # A replica's first start turns the bootstrap state's row file into its journal.
            table = log.table if log.contents else RowsOfFile(path / RESTORED_ROWS)
            machine = CatalogState(table) if role == "catalog" else OrderState(table)
            machine.start(restore_bootstrap(backup, table))
            _check_rows(Rows(table, keys_of_rows), 0, backup.ledger_length)
    except DamagedState, OSError:
        return None
    origin = ReplicaLog(log.name, replace(log.report, group=backup.group), log.contents)
    return (
        backup,
        origin,
        ReplayedState(log.name, backup.index, backup.epoch, backup.chain, machine),
    )
