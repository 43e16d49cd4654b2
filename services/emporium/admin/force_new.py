"""`emporium group force-new`: the way back after a majority lost its disks (PROTOCOL 1.8).

The most up-to-date journal that is left of a group, by (epoch of the last entry, last index), is
replayed to its end, and the state becomes the data of a new group: numbers, request ids and the
ledger's chain stay. Entries that only the lost disks held are gone, and no other replica knows
whether there were any.

Every replica's old journal is set aside, never deleted, the chosen one last: after an interruption
the command can be run again.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from emporium.admin.replay import (
    ReplayedState,
    ReplicaLog,
    UnsupportedState,
    choose_log,
    logs_of_voters,
    read_log,
    replay,
    require_access,
    voters_at_end,
)
from emporium.admin.store_backup import check_stopped
from emporium.contracts.roles import GROUPS
from emporium.ledger.sales import keys_of_rows
from emporium.local.errors import LocalError
from emporium.local.folder import NOT_PULLED, StoreFolder
from emporium.local.lost_data import record_formed
from emporium.ops.errors import FatalError
from emporium.ops.terminal import plural
from emporium.replication.voters import majority
from emporium.storage.backup import backup_lines
from emporium.storage.data_folder import RESTORE
from emporium.storage.restore import place_restore, retire

_COUNTED = {"catalog": "sale", "order": "order"}


@dataclass(frozen=True)
class ForceNewPlan:
    """A new group of `role`, before anything is changed."""

    folder: StoreFolder
    role: str
    logs: tuple[ReplicaLog, ...]  # of all replicas, by id
    chosen: ReplicaLog
    state: ReplayedState
    other: ReplayedState | None  # of the other group; None when it has lost its majority

    @property
    def missing(self) -> list[str]:
        """The replicas without a usable journal, each with the reason."""
        return [f"{log.name}: {_defect(log)}" for log in self.logs if _defect(log)]

    @property
    def contradicts(self) -> bool:
        """Whether the orders include sales that the catalog's ledger lacks."""
        if self.other is None:
            return False
        both = (self.state, self.other)
        catalog, order = both if self.role == "catalog" else both[::-1]
        return not catalog.has_sales(order.sales.length, order.sales.chain)


def make_plan(folder: StoreFolder, role: str, store: dict[str, Any]) -> ForceNewPlan:
    """Read the journals that are left. `store` is the store.json. Raises LocalError when the store
    runs, a journal wasn't pulled, a majority is left, or no journal is usable."""
    check_stopped(folder)
    logs = _read(folder, role, store)
    require_access(logs)
    _refuse_repeated(folder, role, logs)
    _refuse_not_pulled(folder, logs)
    chosen = _choose(role, logs)
    _refuse_majority(folder, role, logs, chosen)
    return ForceNewPlan(
        folder, role, logs, chosen, replay(role, chosen), _other(folder, role, store)
    )


def _read(folder: StoreFolder, role: str, store: dict[str, Any]) -> tuple[ReplicaLog, ...]:
    names = [f"{role}-{number}" for number in range(int(store[role]))]
    return tuple(read_log(name, folder.replica(name)) for name in names)


def _defect(log: ReplicaLog) -> str:
    """The reason why a journal can't be used here; empty when it can."""
    if log.contents is None:
        return "; ".join(log.report.problems)
    return "" if log.report.group else "the journal is empty"


def _refuse_repeated(folder: StoreFolder, role: str, logs: tuple[ReplicaLog, ...]) -> None:
    """Refuse when every replica has its starting state already. Raises LocalError."""
    placed = all((folder.replica(log.name) / RESTORE).exists() for log in logs)
    if placed and all(_defect(log) for log in logs):
        raise LocalError(
            f"a new {role} group is already prepared",
            f"run {folder.command('up')} to start it",
        )


def _refuse_not_pulled(folder: StoreFolder, logs: tuple[ReplicaLog, ...]) -> None:
    """Refuse while a journal is still in a volume that couldn't be read: a new group would set it
    aside, with all entries that only it holds. Raises LocalError."""
    marks = {log.name: folder.replica(log.name) / NOT_PULLED for log in logs}
    reasons = [
        f"{name}: {mark.read_text('utf-8').strip()}"
        for name, mark in marks.items()
        if mark.exists()
    ]
    if reasons:
        raise LocalError(
            f"some journals were not pulled and may still be intact ({'; '.join(reasons)})",
            "start those pods, or delete the claims of permanently lost volumes, then run"
            " `emporium pods pull` with a new directory",
        )


def _choose(role: str, logs: tuple[ReplicaLog, ...]) -> ReplicaLog:
    left = [log for log in logs if not _defect(log)]
    if not left:
        raise LocalError(
            f"the {role} group has no usable journal"
            f" ({'; '.join(f'{log.name}: {_defect(log)}' for log in logs)})",
            "restore both groups with `emporium restore FILE`",
        )
    groups = {log.report.group for log in left}
    if len(groups) > 1:
        listed = ", ".join(f"{log.name}: {log.report.group[:8]}" for log in left)
        raise LocalError(
            f"the surviving journals belong to different groups ({listed})",
            "move away the directory of the replica that does not belong to this store",
        )
    return max(left, key=lambda log: log.last_position)


def _refuse_majority(
    folder: StoreFolder, role: str, logs: tuple[ReplicaLog, ...], chosen: ReplicaLog
) -> None:
    """Refuse to replace a group that has a majority and so loses nothing. Raises LocalError."""
    voters = voters_at_end(chosen)
    left = logs_of_voters((log for log in logs if not _defect(log)), voters)
    if len(left) >= majority(len(voters)):
        names = ", ".join(log.name for log in left)
        raise LocalError(
            f"the {role} group still has a majority ({names}) and can recover without data loss",
            f"run {folder.command('up')} to start it",
        )


def _other(folder: StoreFolder, role: str, store: dict[str, Any]) -> ReplayedState | None:
    """The state of the other group; None when it has lost its majority."""
    (name,) = (each for each in GROUPS if each != role)
    try:
        return replay(name, choose_log(name, list(_read(folder, name, store))))
    except UnsupportedState:
        raise
    except LocalError:
        return None


# --- explanations ---


def explain(plan: ForceNewPlan) -> list[str]:
    """The plan in sentences: what is left, what would be done, what may be lost."""
    role, state, noun = plan.role, plan.state, _COUNTED[plan.role]
    missing = "; ".join(plan.missing) or "none, but too few of the journals belong to voters"
    start = (
        f"A new {role} group would start from {plan.chosen.name}: entry {state.index} of epoch"
        f" {state.epoch}, {plural(state.sales.orders, noun)}. Order numbers, idempotency keys and"
        " the ledger's hash chain are preserved."
    )
    lost = (
        f"Any entries after {state.index} are lost, even if they were acknowledged. The surviving"
        " journals cannot show whether such entries existed."
    )
    return [
        f"Lost {role} journals: {missing}.",
        f"Surviving journals: {_left(plan)}.",
        start,
        lost,
        "The old journals would be quarantined in set-aside-N in each replica's directory.",
        _consequence(plan),
    ]


def _left(plan: ForceNewPlan) -> str:
    left = [log for log in plan.logs if not _defect(log)]
    return ", ".join(
        f"{log.name} up to entry {log.report.last_index} of epoch {log.report.last_epoch}"
        for log in left
    )


def _consequence(plan: ForceNewPlan) -> str:
    """The effect on the other group, in a sentence."""
    if plan.contradicts:
        return (
            "WARNING: some orders or other events are missing from the catalog's ledger, so the"
            " store would reject every purchase (ledger_mismatch). Restore both groups from one"
            " backup instead."
        )
    if plan.other is None:
        return "WARNING: the other group has also lost its majority."
    if plan.role == "order":
        return (
            f"The catalog's ledger holds {plural(plan.other.sales.orders, 'sale')}. The new group"
            " rebuilds missing orders from it with the same numbers, so no order is lost."
        )
    return (
        f"All {plan.other.sales.orders} orders are in the surviving ledger, so the order group can"
        " continue. A sale missing from both groups is lost with its idempotency key, and a"
        " client that retries it makes a new purchase."
    )


# --- the new group ---


def force_new(plan: ForceNewPlan) -> list[str]:
    """Place the new group's starting state in the folder of every replica. Returns a sentence for
    each. Raises LocalError."""
    record_formed(plan.folder)
    backup = plan.state.backup(plan.role, plan.chosen.report.group, len(plan.logs))
    names = [log.name for log in plan.logs if log is not plan.chosen] + [plan.chosen.name]
    try:
        lines = backup_lines(backup, plan.state.row_texts())
        done = retire(plan.folder.removed(plan.role, len(names)))  # a second run wouldn't come here
        folders = [plan.folder.replica(name) for name in names]
        return done + place_restore(folders, lines, keys_of_rows)
    except (FatalError, OSError) as error:
        raise LocalError(
            f"force-new failed: {error}", "no data was deleted; run the command again"
        ) from None
