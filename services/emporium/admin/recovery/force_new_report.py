"""Explains a plan of `group force-new`: what is left, what is recovered and what is lost."""

from collections.abc import Iterator
from typing import cast

from emporium.admin.inspect.histories import KEEP_CURRENT
from emporium.admin.inspect.missing_rows import lacking_source, recovery_from
from emporium.admin.inspect.rules import broken_rules, cut_batch
from emporium.admin.inspect.superseded import outdated_text
from emporium.admin.recovery.force_new_plan import ForceNewPlan
from emporium.admin.recovery.survivors import defect
from emporium.core.contracts.health.commands import FORCE_NEW
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.missing_orders import is_archive, source_text
from emporium.core.ops.terminal import plural
from emporium.roles.catalog.state_machine import CatalogState

_COUNTED = {"catalog": "sale", "order": "order"}


def explain(plan: ForceNewPlan) -> list[str]:
    """Describe the plan for the operator, as a list of messages. Messages that require action begin
    with WARNING."""
    left = ", ".join(
        f"{log.name} up to entry {log.report.last_index} of epoch {log.report.last_epoch}"
        for log in plan.logs
        if not defect(log) and log.name not in plan.outdated
    )
    reason = (
        "has a majority, but other journals have orders that it lacks or belong to another group"
        if plan.electable
        else "cannot elect a leader, because too few journals belong to confirmed voters"
    )
    causes = (outdated_text(plan.outdated) if plan.outdated else "", plan.conflict)
    if any(causes):
        reason = f"must be replaced, because {', and '.join(filter(None, causes))}"
    if plan.state.failure:
        reason = f"is stopped by a bug. {plan.state.failure}"
    return [
        f"The {plan.role} group {reason}.",
        f"Lost or untrusted {plan.role} journals: {'; '.join(plan.missing) or 'none'}.",
        f"Surviving journals: {left or 'none'}.",
        *_evidence(plan),
        *_sources(plan),
        "The old journals would be quarantined in set-aside-N in each replica's directory.",
        *(_catalog_losses(plan) if plan.role == "catalog" else ()),
        _other_group(plan),
        *_failed_entry(plan),
        *_proven_losses(plan),
        *(
            f"WARNING: {plural(len(each.numbers), 'order')} placed or changed in the history of"
            f" {each.copy.name} cannot be merged, and would first be saved in {each.path}."
            " Reconcile that file: its orders may have been acknowledged, and their numbers and"
            " stock are reused."
            for each in plan.unmerged
        ),
    ]


def _proven_losses(plan: ForceNewPlan) -> Iterator[str]:
    source = lacking_source(plan.folder, plan.logs, plan.state) if plan.role == "catalog" else ""
    # `source` has committed rows that the new catalog lacks. If it is a replica with a conflicting
    # history, `explain` already warns about it.
    if source and (is_archive(source) or not plan.conflict):
        yield (
            f"WARNING: the new catalog would lack the changes of {source_text(source)}."
            f" {recovery_from(plan.folder, source)}."
        )


def _evidence(plan: ForceNewPlan) -> Iterator[str]:
    if names := ", ".join(log.name for log in plan.evidence if log.contents):
        yield f"Untrusted or quarantined journals whose checksums hold: {names}."
        if plan.electable and plan.unmerged:
            yield f"Alternatively, {KEEP_CURRENT}."
    for log in plan.evidence:
        if log.contents is None:
            yield f"No group can start from {log.name}: {defect(log)}."


def _failed_entry(plan: ForceNewPlan) -> Iterator[str]:
    if failure := plan.state.failure:
        if plan.role == "catalog" and plan.state.index < failure.index:
            yield (
                f"WARNING: the catalog would continue without entry {failure.index} and all later"
                " entries. None of them was acknowledged, unless another release has applied them."
                " In that case, start that release instead."
            )
        yield "WARNING: until the bug is fixed, a similar request stops the group again."


def _sources(plan: ForceNewPlan) -> Iterator[str]:
    state, added = plan.state, plan.additions
    own = plural(state.sales.orders - added.orders, _COUNTED[plan.role])
    if plan.placed:
        yield (
            f"A new {plan.role} group would start from the bootstrap state that was placed in"
            f" {plan.chosen.name}: {own}."
        )
    elif state.index:
        yield (
            f"A new {plan.role} group would start from {plan.chosen.name}: entry {state.index} of"
            f" epoch {state.epoch}, {own}."
        )
    else:
        yield "A new catalog group would be rebuilt from the ledger alone."
    if added.rows:
        yield (
            f"It would also get from {added.source}: {plural(added.orders, 'order')} in"
            f" {plural(added.rows, 'ledger row')}."
        )
    yield "Order numbers, their idempotency keys and the ledger's hash chain are preserved."
    if added.dropped:
        yield (
            f"WARNING: the committed ledger rows of {', '.join(added.dropped)} contradict the"
            " recovered ledger and would not be used."
        )


def _catalog_losses(plan: ForceNewPlan) -> Iterator[str]:
    ledger, added = plan.state.sales, plan.additions
    yield (
        f"Any orders after number {ledger.orders} are lost, even if they were acknowledged, and a"
        " client that retries one makes a new purchase. The surviving journals cannot show whether"
        " such orders existed."
    )
    if added.level < EVENTS_LEVEL:
        yield (
            f"WARNING: below feature level {EVENTS_LEVEL}, the ledger does not record restocks and"
            f" price changes. Any after entry {plan.state.index} may be lost, so check each item's"
            " stock and price."
        )
    else:
        yield (
            f"Any restocks, item changes, confirmations and cancellations after ledger row"
            f" {added.last_row} are lost as well."
        )
    yield (
        "The idempotency keys of rejected requests and of single restocks or price changes cannot"
        " be recovered from the orders. A retry with such a key may be executed again."
    )
    for item, units in added.restocked.items():
        yield (
            f"WARNING: the orders for item {item} prove a lost restock of at least"
            f" {plural(units, 'unit')}. Only that quantity is added; restock the rest."
        )
    if added.contradicting:
        yield (
            f"WARNING: the last entries of {', '.join(added.contradicting)} contradict committed"
            " ledger rows and would be discarded, with any item changes among them."
        )
    if added.rows and (text := cut_batch(ledger, added.last_row)):
        yield f"WARNING: {text}"
    for text in broken_rules(cast("CatalogState", plan.state.machine)):
        yield f"WARNING: {text}"


def _other_group(plan: ForceNewPlan) -> str:
    other = "order" if plan.role == "catalog" else "catalog"
    command = plan.folder.command(f"{FORCE_NEW} {other}")
    if plan.with_orders:
        return "The order group would be replaced too, with a copy of the new ledger."
    if plan.other_is_empty:
        return (
            "The order group has no trusted journal and would rebuild itself from the new catalog."
        )
    if plan.other is None:
        return (
            f"WARNING: the {other} group has also lost its majority. Run {command} before you"
            " start the store."
        )
    if plan.contradicts:
        return (
            "WARNING: the catalog's ledger lacks some of these orders, so the store would reject"
            f" every purchase (ledger_mismatch). Run {command} before you start the store."
        )
    if plan.role == "order":
        return (
            f"The catalog's ledger holds {plural(plan.other.sales.orders, 'sale')}. The new group"
            " rebuilds missing orders from it with the same numbers, so no order is lost."
        )
    return "The new ledger includes every recorded order, so the order group can continue."
