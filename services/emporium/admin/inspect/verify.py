"""Implements `emporium verify`: checks that the journals are intact and the replicas agree.

Journals are checked whether the store runs or not. If the whole group is running, the replicas are
compared by the states that their processes report, and otherwise by replaying their journals.
"""

import contextlib
import tempfile
import time
from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from emporium.admin.inspect.digests import (
    Digest,
    DigestUnavailable,
    fetch_digest,
    fetch_summary,
)
from emporium.admin.inspect.findings import Finding
from emporium.admin.inspect.placed import check_placed, is_placed
from emporium.admin.inspect.replay import (
    DamagedState,
    FailedEntry,
    ReplayedState,
    ReplicaLog,
    UnsupportedState,
    choose_log,
    read_log,
    reading,
    replay,
)
from emporium.admin.inspect.rules import rules_finding
from emporium.core.contracts.roles import GROUPS
from emporium.core.ledger.compared_states import ComparedStates, Counts, item_errors
from emporium.core.ledger.compared_summaries import ComparedSummaries
from emporium.core.ops.terminal import plural
from emporium.core.storage.row_table import Progress
from emporium.local.errors import LocalError
from emporium.local.folder import StoreFolder
from emporium.local.launcher import Launcher
from emporium.local.layout import Endpoint
from emporium.local.readiness import fetches, status_of
from emporium.roles.catalog.state_machine import CatalogState

EQUAL_S = 10.0
POLL_S = 0.02
SHOWN = 5  # failures that a finding lists
EQUAL, CONSERVATION = "replicas equal", "stock = initial + restocked + sold back - bought"
_REFUTED: dict[type, str] = {
    DamagedState: "is intact",
    UnsupportedState: "is supported",
    FailedEntry: "can be applied",
}


@dataclass(frozen=True, slots=True)
class StoreMembers:
    """The replicas of a store by group, and its launcher while it runs."""

    names: dict[str, list[str]]
    launcher: Launcher | None


def members_of(folder: StoreFolder, store: dict[str, Any]) -> StoreMembers:
    """The replicas of the store in `folder`. `store` is its store.json."""
    names = {role: [f"{role}-{n}" for n in range(int(store[role]))] for role in GROUPS}
    try:
        return StoreMembers(names, Launcher.running(folder))
    except LocalError:
        return StoreMembers(names, None)


def read_groups(
    folder: StoreFolder, names: dict[str, list[str]], progress: Progress, *, every_row: bool
) -> dict[str, list[ReplicaLog]]:
    """Read and check the journals of both groups; with `every_row`, also all ledger rows. The order
    journals come first, so that the catalog has all their orders even while the store sells."""

    def read(name: str) -> ReplicaLog:
        progress(f"checking {name}")
        shown: Progress = lambda text: progress(f"checking {name}: {text}")  # noqa: E731
        return read_log(name, folder.replica(name), shown if every_row else None)

    logs = {role: [read(name) for name in names[role]] for role in ("order", "catalog")}
    progress("")
    return logs


def fetching_rows(replicas: Iterable[Endpoint]) -> dict[str, str]:
    """Map each replica that is still fetching ledger rows from its peers to a progress message.
    Such a replica has no journal yet, or a journal without a state."""
    found = {each.name: fetches(status_of(each)) for each in replicas}
    return {name: how_far for name, how_far in found.items() if how_far}


def check_journals(logs: list[ReplicaLog]) -> list[Finding]:
    """Check each journal, and the items in the newest catalog journal. Returns a finding for each
    check."""
    findings, rules = {}, None
    for log in sorted(logs, key=lambda each: each.last_position, reverse=True):
        findings[log.name], items = _check_journal(log, with_items=rules is None)
        rules = rules or items
    return [findings[log.name] for log in logs] + ([rules] if rules else [])


def _check_journal(log: ReplicaLog, *, with_items: bool) -> tuple[Finding, Finding | None]:
    """Check a journal by replaying all its entries. `compare_journals` does not cover that, because
    it stops at the last entry that all journals share."""
    report, name, items = log.report, f"journal of {log.name}", None
    detail = "; ".join(report.problems)
    if report.unsupported:
        return Finding(f"{name} is supported", passed=False, detail=detail), None
    try:
        machine = replay(log.name.partition("-")[0], log).machine
        if with_items and isinstance(machine, CatalogState):
            with reading(log.name):
                items = rules_finding(machine)
    except LocalError as error:  # errors that are not in `_REFUTED` appear in other findings
        if claim := _REFUTED.get(type(error)):
            detail = str(error).removeprefix(f"{log.name}: ")
            return Finding(f"{name} {claim}", passed=False, detail=detail), None
    if report.whole:
        detail = f"{report.last_index} entries, snapshot at {report.snapshot_index}"
    return Finding(f"{name} is intact", report.whole, detail), items


# --- comparing running replicas ---


def compare_running(launcher: Launcher, without: Container[str] = ()) -> list[Finding]:
    """Compare the states that the replicas report, except for those in `without`. Polls until every
    replica has been compared or `EQUAL_S` has passed."""
    token = launcher.folder.token()
    groups = {
        role: [each for each in launcher.plan.of(role) if each.name not in without]
        for role in GROUPS
    }
    try:
        return _compare_summaries(groups, token)
    except DigestUnavailable as error:
        return [Finding(EQUAL, passed=False, detail=str(error))]


def _compare_summaries(groups: dict[str, list[Endpoint]], token: str) -> list[Finding]:
    """Compare the replicas' summaries, which have hashes of their states but no per-item counts.
    Then check the stock of every item at one catalog replica."""
    compared = ComparedSummaries()
    deadline = time.monotonic() + EQUAL_S
    while not compared.complete and time.monotonic() <= deadline:
        for role, group in groups.items():
            rows = compared.rows
            compared.add(
                role, {r.name: fetch_summary(r.name, r.address, token, rows) for r in group}
            )
        time.sleep(POLL_S)
    # Summaries only show that replicas differ. After a mismatch, fetch the item counts of every
    # replica, which identify the differing items if the store is idle.
    asked = groups if compared.mismatches else {"catalog": groups["catalog"][:1]}
    errors = wrong_counts(_digests(asked, token)) or compared.mismatches
    items = f"{compared.items} items" if compared.groups_compared else ""
    return _findings(compared.states, errors, items)


def _digests(groups: dict[str, list[Endpoint]], token: str) -> list[Digest]:
    return [
        Digest.of(each.name, role, fetch_digest(each.name, each.address, token))
        for role, group in groups.items()
        for each in group
    ]


def wrong_counts(digests: Sequence[Digest]) -> set[str]:
    """Check each catalog replica's item counts, and compare them with those of the order replicas
    that have the same ledger length."""
    orders = defaultdict[int, list[Counts | None]](list)
    for each in digests:
        if each.role == "order":
            orders[each.rows or each.length].append(each.inventory)
    return {
        f"{catalog.name}, {error}"
        for catalog in digests
        if catalog.role == "catalog"
        for sums in orders[catalog.rows or catalog.length] or [None]
        for error in item_errors(catalog.inventory, sums)
    }


def _findings(states: ComparedStates[Any], errors: set[str], compared: str) -> list[Finding]:
    unequal = "; ".join(sorted(states.differences)[:SHOWN])
    wrong = "; ".join(sorted(errors)[:SHOWN])
    detail = f"{sum(map(len, states.replicas.values()))} replicas"
    if alone := ", ".join(states.alone()):
        detail = f"cannot compare {alone}: never observed at the same index as another replica"
    items = compared or "the groups were never observed at the same ledger length"
    return [
        Finding(EQUAL, not unequal and not alone, unequal or detail),
        Finding(CONSERVATION, bool(compared) and not wrong, wrong or items),
    ]


# --- comparing journals ---


def check_files(
    folder: StoreFolder, logs: dict[str, list[ReplicaLog]], progress: Progress, *, compare: bool
) -> list[Finding]:
    """Check each replica's journal, or, if its group has not formed yet, the state that `restore`
    or `force-new` has written for it. With `compare`, also compare the journals of each group, and
    the two groups."""
    findings, compared, placed = [], [], {}
    with contextlib.ExitStack() as stack:
        for role in GROUPS:
            if is_placed(folder, logs[role]):
                scratch = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="emporium-")))
                found, placed[role] = check_placed(folder, role, logs[role], scratch, progress)
                findings += found
            else:
                findings += check_journals(logs[role])
                compared += compare_journals(role, logs[role]) if compare else []
        if compare and all(placed.values()):
            compared += compare_groups(logs, placed)
    return findings + compared


def compare_journals(role: str, logs: list[ReplicaLog]) -> list[Finding]:
    """Check that the intact journals, replayed up to their last common entry, give the same state.
    A journal whose snapshot is after that entry cannot reproduce the state at that entry. For such
    a journal, the check is only that its ledger begins with the rows of the common state."""
    intact = [log for log in logs if log.contents is not None and log.report.group]
    name = f"{role} journals agree"
    if not intact:
        return [Finding(name, passed=False, detail="no usable journal to compare")]
    if len({log.report.group for log in intact}) > 1:
        return [Finding(name, passed=False, detail="the journals belong to different groups")]
    common = common_index(intact)
    try:
        reaching = [log for log in intact if log.report.snapshot_index <= common]
        states = {log.name: replay(role, log, common) for log in reaching}
        ahead = {log.name: replay(role, log) for log in intact if log not in reaching}
        first = next(iter(states.values()))
        sales = first.sales
        wrong = [n for n, s in states.items() if (s.chain, s.digest) != (first.chain, first.digest)]
        wrong += [n for n, s in ahead.items() if not s.has_sales(sales.length, sales.chain)]
    except LocalError as error:
        return [Finding(name, passed=False, detail=str(error))]
    detail = f"{len(states)} replayed up to entry {common}, {plural(sales.orders, 'sale')}"
    if wrong:
        detail = f"{', '.join(wrong)} and {intact[0].name} differ at entry {common}"
    findings = [Finding(name, not wrong, detail)]
    return findings + [_tail(log, common) for log in intact if log.report.last_index > common]


def common_index(logs: list[ReplicaLog]) -> int:
    """The last index at which all logs have the same chain hash. If there is none, returns the last
    index of the shortest log. A lagging replica is not an error, and neither are unacknowledged
    entries at the end, which a leader will replace."""
    least = min(log.report.last_index for log in logs)
    lowest = max(log.report.snapshot_index for log in logs)
    for index in range(least, max(lowest, 1) - 1, -1):
        chains = {log.chains.get(index, "") for log in logs}
        if len(chains) == 1 and chains != {""}:
            return index
    return least


def _tail(log: ReplicaLog, common: int) -> Finding:
    count = log.report.last_index - common
    detail = f"{count} more after entry {common}, the last entry common to all journals"
    return Finding(f"journal of {log.name} is ahead", passed=True, detail=detail)


def compare_groups(
    logs: dict[str, list[ReplicaLog]], placed: Mapping[str, ReplayedState | None] | None = None
) -> list[Finding]:
    """Check that the orders are a prefix of the catalog's ledger, and that the stock of each item
    is conserved. `placed` has the restored states of groups that have not formed yet. Any other
    group is replayed from the log that a new leader would choose."""
    name = "orders are in the ledger"
    try:
        states = {
            role: (placed or {}).get(role) or replay(role, choose_log(role, logs[role]))
            for role in GROUPS
        }
        catalog, order = states["catalog"], states["order"]
        orders, sales = order.sales, catalog.sales
        holds = catalog.has_sales(orders.length, orders.chain)
    except LocalError as error:
        return [Finding(name, passed=False, detail=str(error))]
    detail = f"{plural(orders.orders, 'order')}, {plural(sales.orders, 'sale')}"
    inventory = catalog.inventory()
    wrong = list(item_errors(inventory))
    if (
        orders.length == sales.length
        and order.machine.totals_digest != catalog.machine.totals_digest
    ):
        wrong.append(f"the groups have different item totals at ledger row {sales.length}")
    return [
        Finding(name, holds, detail),
        Finding(CONSERVATION, not wrong, "; ".join(wrong[:SHOWN]) or f"{len(inventory)} items"),
    ]
