"""`emporium group force-new`: replaces a group that cannot recover by itself (PROTOCOL 1.8).

`survivors` reads the disks of both groups, `recovered_state` combines them, `force_new_report`
explains the result and `new_group` writes it. This module decides whether the group may be
replaced: it must be unable to elect a leader that can apply its log, or be a catalog that lacks
committed rows. Conflicting histories in either group are resolved by replacing the catalog.
"""

from dataclasses import replace
from functools import partial
from typing import Any, cast

from emporium.admin.backup.store_backup import check_stopped
from emporium.admin.inspect.histories import KEEP_CURRENT, conflict_in
from emporium.admin.inspect.replay import ReplayedState, require_access
from emporium.admin.inspect.standalone import StandaloneFolder
from emporium.admin.inspect.survey import is_pulled
from emporium.admin.recovery.force_new_plan import ForceNewPlan
from emporium.admin.recovery.new_group import place_group
from emporium.admin.recovery.recovered_state import (
    FOREIGN_HINT,
    contains,
    longest_orders,
    recover_catalog,
    recover_orders,
)
from emporium.admin.recovery.survivors import Remains, defect, read_remains
from emporium.admin.recovery.unmerged import find_unmerged
from emporium.contracts.edition import COURSE
from emporium.core.contracts.health.commands import FORCE_NEW, RECOVER_CATALOG
from emporium.core.contracts.messages.bugs import PROCEDURE
from emporium.core.contracts.rules.price_decimals import decimals_in
from emporium.core.migrations import journal_1
from emporium.core.ops.paths import exists
from emporium.core.storage.row_table import Progress
from emporium.editions import EditionError, find_edition
from emporium.local.errors import LocalError
from emporium.local.folder import NOT_PULLED, StoreFolder
from emporium.roles.catalog.state_machine import CatalogState


class _AlreadyReplaced(LocalError):
    """The order group was already replaced along with the catalog. This is not a failure, because a
    recovery procedure may run the command for both groups."""

    exit_code = 0


def make_plan(
    folder: StoreFolder, role: str, store: dict[str, Any], progress: Progress = lambda _: None
) -> ForceNewPlan:
    """Read the surviving journals, and plan a new group for `role` without writing anything.
    `store` is the store.json. Raises LocalError if the store is running, a journal cannot be read,
    or the group is healthy or cannot be recovered."""
    check_stopped(folder)
    try:
        order = read_remains(folder, "order", int(store["order"]), progress)
        catalog = read_remains(folder, "catalog", int(store["catalog"]), progress)
    finally:
        progress("")
    own = catalog if role == "catalog" else order
    _require_all_disks(folder, own)
    _require_one_group(own)
    conflict = _conflict(catalog, order)
    if own.prepared is not None and not conflict:
        kind = _AlreadyReplaced if role == "order" and catalog.prepared else LocalError
        raise kind(f"a new {role} group is already prepared", _next(folder, catalog, order))
    if role == "catalog":
        plan = _plan_catalog(folder, catalog, order, store, conflict)
    elif conflict:
        raise LocalError(
            f"a new order group alone would not help, because {conflict}",
            f"run {folder.command(RECOVER_CATALOG)}, which repairs both groups",
        )
    else:
        plan = _plan_orders(folder, catalog, order)
    kept = plan.state if role == "catalog" or plan.contradicts else plan.other or plan.state
    copies = [*(catalog.ledgers if role == "catalog" else ()), *order.ledgers]
    evidence = [each.log for each in (*catalog.evidence, *order.evidence)]
    plan = replace(
        plan,
        unmerged=find_unmerged(folder, kept.sales, copies, decimals_in(store)),
        evidence=(*evidence, *catalog.unreadable, *order.unreadable),
        outdated=(*(catalog.outdated if role == "catalog" else ()), *order.outdated),
    )
    if own.stopped:
        return replace(plan, state=replace(plan.state, failure=own.stopped[0].state.failure))
    return plan


def force_new(plan: ForceNewPlan, progress: Progress = lambda _: None) -> list[str]:
    """Write the new group's initial state to the directory of every replica. Returns a status
    message for each. Raises LocalError."""
    check_stopped(plan.folder)
    saved = [each.save(progress) for each in plan.unmerged]
    progress("")
    backup = plan.state.backup(plan.role, plan.chosen.report.group, len(plan.logs))
    source = plan.chosen.name if plan.placed else ""
    rows = plan.state.row_texts()
    return place_group(plan.folder, backup, rows, source, with_orders=plan.with_orders) + saved


def _conflict(catalog: Remains, order: Remains) -> str:
    """Describe how the replicas' disks contradict each other; empty if they do not."""
    histories = [*catalog.histories, *order.histories]
    if conflict := conflict_in(histories, catalog.overruled + order.overruled):
        return conflict
    if catalog.starts and _is_fenced(order, catalog.states[0].state):
        return "the order group is older than the one that the catalog has registered"
    return ""


def _is_fenced(order: Remains, catalog: ReplayedState) -> bool:
    """Whether the order replicas were rolled back to an earlier order group, whose requests the
    catalog rejects because it has since accepted a newer group."""
    former = cast("CatalogState", catalog.machine).former_groups
    return order.electable and order.survivors[0].log.report.group in former


def _is_complete(catalog: Remains, order: Remains) -> bool:
    """Whether the catalog group can start without being replaced, and its ledger has every
    committed row that was found on the disks of either group."""
    if not catalog.starts:
        return False
    state = catalog.states[0].state
    return all(each.is_in(state) for each in (*catalog.histories, *order.histories)) and all(
        contains(state.sales, each.ledger) for each in (*catalog.continued, *order.continued)
    )


def _plan_orders(folder: StoreFolder, catalog: Remains, order: Remains) -> ForceNewPlan:
    if order.electable:
        raise _has_majority(order, _next(folder, catalog, order))
    other = catalog.states[0].state if catalog.starts else None
    new = recover_orders(order, other)
    if (failure := new.state.failure) and new.state.index < failure.index:
        raise LocalError(f"{failure}; a new group would stop at the same ledger row", PROCEDURE)
    return ForceNewPlan(
        folder, "order", order.logs, new.log, new.state, other, new.additions, placed=order.placed
    )


def _plan_catalog(
    folder: StoreFolder, catalog: Remains, order: Remains, store: dict[str, Any], conflict: str
) -> ForceNewPlan:
    # All order journals must be read too. Otherwise a replica whose journal was skipped could later
    # lead the order group with rows that the new catalog lacks.
    _require_all_disks(folder, order)
    _require_one_group(order)
    has_outsiders = catalog.outsiders or order.outsiders
    if _is_complete(catalog, order) and not conflict and not has_outsiders:
        raise _has_majority(catalog, _next(folder, catalog, order))
    new = recover_catalog(catalog, order, partial(_sells_within_stock, store))
    with_orders = bool(
        order.overruled
        or order.outsiders
        or (conflict and not order.starts)
        or _is_fenced(order, new.state)
        or not all(each.is_in(new.state) for each in order.histories)
    )
    orders = None if with_orders else longest_orders(order)
    other = orders.state if orders is not None and order.starts else None
    return ForceNewPlan(
        folder,
        "catalog",
        catalog.logs,
        new.log,
        new.state,
        other,
        new.additions,
        other_is_empty=orders is None,
        electable=catalog.electable,
        placed=catalog.placed,
        conflict=conflict,
        with_orders=with_orders,
    )


def _require_all_disks(folder: StoreFolder, group: Remains) -> None:
    """Raise LocalError if a journal may be intact, but is inaccessible or was not pulled from its
    Kubernetes volume."""
    require_access([*group.logs, *group.removed])
    for log in group.unreadable:
        # A quarantined journal in format 1 is left over from before the format migration. It is
        # never read, so it does not block recovery.
        if log.report.inaccessible and log.report.format_version != journal_1.VERSION:
            raise LocalError(f"{log.name}: {defect(log)}", f"make it readable; or, {KEEP_CURRENT}")
    marks = {log.name: folder.replica(log.name) / NOT_PULLED for log in group.logs}
    reasons = [
        f"{name}: {mark.read_text('utf-8').strip()}" for name, mark in marks.items() if exists(mark)
    ]
    if reasons:
        raise LocalError(
            f"some journals were not pulled and may still be intact ({'; '.join(reasons)})",
            "start those pods, scale their StatefulSet to 0 if they crash, or delete the claims of"
            " permanently lost volumes, then run `emporium pods pull` with a new directory",
        )


def _require_one_group(group: Remains) -> None:
    groups = {log.name: log.report.group for log in group.logs if not defect(log)}
    if group.ambiguous:
        names = ", ".join(f"{name}: {group[:8]}" for name, group in groups.items())
        raise LocalError(
            f"the surviving journals belong to different groups ({names})",
            FOREIGN_HINT,
        )


def _has_majority(group: Remains, hint: str) -> LocalError:
    names = ", ".join(log.name for log in group.logs if not defect(log))
    return LocalError(
        f"the {group.role} group still has a majority ({names}) and needs no replacement", hint
    )


def _next(folder: StoreFolder, catalog: Remains, order: Remains) -> str:
    """Tell the operator what to do next, when the group passed to `force-new` needs no
    replacement."""
    if not _is_complete(catalog, order):
        return f"the catalog needs recovery; run {folder.command(RECOVER_CATALOG)}"
    if order.survivors and not order.starts:
        return f"the order group needs recovery; run {folder.command(f'{FORCE_NEW} order')}"
    step = f"run {folder.command('up')} to start it"
    if isinstance(folder, StandaloneFolder):
        step = "start the replicas"
    elif is_pulled(folder):
        is_prepared = catalog.prepared or order.prepared
        step = "run `emporium pods place`" if is_prepared else "start the store's pods"
    if names := ", ".join(log.name for log in (*catalog.unreadable, *order.unreadable)):
        step += f". Skipped as corrupt: {names}; {KEEP_CURRENT}"
    return step


def _sells_within_stock(store: dict[str, Any]) -> bool:
    """Whether the store's edition rejects selling back more units than are in stock. This is the
    only setting in a catalog's state that cannot be rebuilt from the ledger."""
    try:
        edition = find_edition(str(store["edition"]), dialect=str(store.get("dialect") or COURSE))
    except EditionError as error:
        raise LocalError(f"cannot rebuild the catalog: {error}") from None
    return edition.sells_within_stock
