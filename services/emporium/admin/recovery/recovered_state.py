"""Combines the surviving disks of both groups into the state of a new group. Nothing is written.

The order group records only rows that the catalog has committed. So every row in an order journal
is committed, even if the journal is from an old epoch or belongs to a learner. So are the rows that
a replica has fetched in a state transfer, or was given by a restore. A catalog journal may instead
end in entries that were never committed, so it is compared with the most complete committed copy of
the ledger, called the *reference*. Committed copies contradict each other only after a disk was
rolled back.

`force-new` builds a catalog in four steps:

1. Choose the committed ledger with the most orders, then rows. Replay each catalog journal until it
   contradicts this ledger, and take the result that gets furthest.
2. Apply the later rows of the longest ledger that continues the hash chain.
3. Raise the feature level to that of the order group, and complete the baseline (PROTOCOL 6.5).
4. Export the orders of all other ledgers. Rebuild the order group if it is fenced, or contradicts
   itself or the new ledger.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import product
from typing import cast

from emporium.admin.inspect.histories import History, first_difference, most_complete
from emporium.admin.inspect.replay import ReplayedState, ReplicaLog, reading, replay
from emporium.admin.recovery.catalog_catch_up import catalog_from_baseline, catch_up, records
from emporium.admin.recovery.survivors import LedgerCopy, Remains, Survivor, defect
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.messages.ledger_rows import ROWS_LEVEL, RecordRows
from emporium.core.contracts.messages.order_requests import RecordSales
from emporium.core.ledger.received_rows import required_level
from emporium.core.ledger.sales import BrokenLedger, Ledger, chain_of
from emporium.core.replication import wire
from emporium.core.replication.feature_levels import levels
from emporium.core.replication.messages import SetLevel
from emporium.local.errors import LocalError
from emporium.roles.catalog.items.inventory import BrokenInventory
from emporium.roles.catalog.state_machine import CatalogState

RESTORE_HINT = "save what is left with `emporium export DIR`, then run `emporium restore FILE`"
FOREIGN_HINT = (
    "save both sides with `emporium export DIR`, move the directories of the other or reinitialized"
    " store elsewhere without deleting them, and run this command again"
)


@dataclass(frozen=True)
class Additions:
    """How a new group's state differs from the journal that it starts from."""

    source: str = ""  # the replica that supplied more ledger rows
    rows: int = 0
    orders: int = 0
    level: int = levels.BASE  # the journal's feature level before rows were added
    # By item, the units of lost restocks that were inferred from later sales.
    restocked: dict[str, int] = field(default_factory=dict)
    contradicting: tuple[str, ...] = ()  # replicas whose last entries are discarded
    dropped: tuple[str, ...] = ()  # replicas whose committed rows contradict the new ledger
    last_row: int = 0  # the catalog's last recovered row; recovery may append more


@dataclass(frozen=True)
class Recovered:
    """The state of a new group. `log` is the journal that it is based on or, if the catalog was
    rebuilt from a ledger alone, the journal that supplied that ledger."""

    log: ReplicaLog
    state: ReplayedState
    additions: Additions


def contains(ledger: Ledger, prefix: Ledger) -> bool:
    """Whether `ledger` begins with all rows of `prefix`."""
    return not prefix.length or ledger.holds(prefix.length, prefix.chain)


def longest_orders(order: Remains) -> Survivor | None:
    """The order journal with the most rows. Raises LocalError if another one contradicts it."""
    longest = max(order.states, key=lambda each: each.state.sales.length, default=None)
    for each in order.states:
        if longest is not None and not contains(longest.state.sales, each.state.sales):
            raise _diverged(each.state, LedgerCopy(longest.log.name, longest.state.sales))
    return longest


def recover_orders(order: Remains, catalog: ReplayedState | None) -> Recovered:
    """Build a new order group's state from the newest order journal, and any later rows on the
    other order disks. The later rows are not added if `catalog` has them too, because the new group
    then fetches them from the catalog. Raises LocalError if no journal is usable."""
    if not order.histories:
        raise _no_journal(order, "start the store; it rebuilds the orders from the catalog")
    newest = order.histories[0]
    state, ledger = newest.state, newest.state.sales
    copies = [*_copies(order.histories), *order.transfers]
    source = _longest(copies, ledger)
    dropped = _contradicting(copies, ledger if source is None else source.ledger)
    if source is None or (catalog is not None and contains(catalog.sales, source.ledger)):
        return Recovered(newest.log, state, Additions(level=state.machine.level, dropped=dropped))
    rows, orders = source.ledger.length - ledger.length, source.ledger.orders - ledger.orders
    additions = Additions(source.name, rows, orders, state.machine.level, dropped=dropped)
    with reading(source.name):
        for record in records(source.ledger, ledger.length, source.ledger.length):
            machine = state.machine
            if machine.level < (level := required_level(record)):
                machine.apply(state.index, wire.encode(SetLevel(level)))
            text = source.ledger.rows.text(record.number)
            as_text = machine.level >= ROWS_LEVEL
            command = RecordRows((text,)) if as_text else RecordSales((record,))
            machine.apply(state.index, wire.encode(command))
    return Recovered(newest.log, state, additions)


def recover_catalog(
    catalog: Remains, order: Remains, sells_within_stock: Callable[[], bool]
) -> Recovered:
    """Build a new catalog's state: take the newest state that agrees with the most complete
    history, and apply all later ledger rows to it. Raises LocalError if the disks belong to
    different stores or the items are unknown."""
    _require_one_store(catalog, order)
    copies = [*_copies(order.histories), *order.transfers, *catalog.transfers]
    reference = _reference(copies, [*catalog.histories, *order.histories])
    known = [] if reference is None else [reference.ledger]
    contradicting = _contradicting(_copies(catalog.histories), *known)
    start = _agreeing(catalog, reference) or _rebuilt(catalog, order, reference, sells_within_stock)
    machine = cast("CatalogState", start.state.machine)
    source = _longest(copies, machine.ledger, *known) or LedgerCopy("", machine.ledger)
    dropped = _contradicting(copies, source.ledger)
    last_row = source.ledger.length
    rows = last_row - machine.ledger.length
    added_orders, own_level = source.ledger.orders - machine.ledger.orders, machine.level
    level = max((each.state.machine.level for each in order.states), default=levels.BASE)
    try:
        restocked = catch_up(machine, source.ledger, level)
    except (BrokenLedger, BrokenInventory, KeyError) as error:
        raise LocalError(
            f"the ledger of {source.name} does not continue the catalog of {start.log.name}:"
            f" {error}",
            FOREIGN_HINT,
        ) from None
    additions = Additions(
        source.name, rows, added_orders, own_level, restocked, contradicting, dropped, last_row
    )
    return Recovered(start.log, start.state, additions)


def _copies(survivors: Iterable[Survivor | History]) -> list[LedgerCopy]:
    return [LedgerCopy(each.log.name, each.state.sales) for each in survivors]


def _reference(copies: list[LedgerCopy], histories: list[History]) -> LedgerCopy | None:
    """Choose the reference: the longest committed copy of the ledger that begins with the committed
    rows of the most complete history (the journal with the most committed orders)."""
    if not histories:
        return max(copies, key=lambda copy: copy.ledger.length, default=None)
    best = most_complete(histories)
    ledger = best.state.sales
    if best.rows < ledger.length:
        ledger = replay("catalog", best.log, best.commit).sales
    return _longest(copies, ledger) or LedgerCopy(best.log.name, ledger)


def _contradicting(copies: Iterable[LedgerCopy], *ledgers: Ledger) -> tuple[str, ...]:
    """Name the replicas whose ledger differs from one of `ledgers` in a row that both have."""
    names = (
        copy.name
        for copy in copies
        if any(first_difference(copy.ledger, ledger) for ledger in ledgers)
    )
    return tuple(dict.fromkeys(names))


def _longest(copies: Iterable[LedgerCopy], own: Ledger, *others: Ledger) -> LedgerCopy | None:
    """Return the longest of `copies` that is longer than `own`, and has `own` and each of `others`
    as a prefix. None if there is no such copy."""
    extending = [
        copy
        for copy in copies
        if copy.ledger.length > own.length
        and all(contains(copy.ledger, prefix) for prefix in (own, *others))
    ]
    return max(extending, key=lambda copy: copy.ledger.length, default=None)


def _require_one_store(catalog: Remains, order: Remains) -> None:
    """Reject ledgers that began with different items."""
    for own, other in product(catalog.histories, _copies([*order.histories, *catalog.evidence])):
        first = other.ledger.sale(1)
        # `base` is the hash that precedes row 1. A catalog that was rebuilt from a ledger lacks it.
        base = own.state.sales.base
        if first and base and first.chain != chain_of(base, other.ledger.rows.text(1)):
            raise _diverged(own.state, other)


def _agreeing(catalog: Remains, reference: LedgerCopy | None) -> Survivor | None:
    """The catalog state that shares the most rows with `reference`. Ties go to the first in
    `catalog.histories`."""
    if reference is None:
        return None
    ledger = reference.ledger
    found = filter(None, (_rewound(each, ledger) for each in catalog.histories))
    return max(found, key=lambda each: min(each.state.sales.length, ledger.length), default=None)


def _rewound(history: History, reference: Ledger) -> Survivor | None:
    """Return a catalog journal's state before its first entry that contradicts `reference`, or its
    final state if none does. None if a snapshot covers that entry."""
    log, ledger = history.log, history.state.sales
    row = first_difference(ledger, reference)
    if not row:
        return Survivor(log, history.state)
    index = ledger.index_of(row)
    in_snapshot = index <= max(log.report.snapshot_index, 1)
    return None if in_snapshot else Survivor(log, replay("catalog", log, index - 1))


def _rebuilt(
    catalog: Remains,
    order: Remains,
    reference: LedgerCopy | None,
    sells_within_stock: Callable[[], bool],
) -> Survivor:
    if catalog.replaced and not catalog.histories:
        raise LocalError(
            "cannot rebuild the catalog from the ledger, because a used or unusable bootstrap state"
            f" in {', '.join(catalog.replaced)} may have had more orders",
            "after `emporium pods place`, run `emporium pods pull` with a new directory; otherwise"
            " repeat the restore that placed it, or move those directories elsewhere, without"
            " deleting them, to rebuild with only the order group's orders",
        )
    if reference is not None:
        try:
            machine = catalog_from_baseline(
                reference.ledger, sells_within_stock=sells_within_stock()
            )
        except BrokenInventory as error:
            raise LocalError(
                f"the ledger of {reference.name} has an invalid baseline: {error}", RESTORE_HINT
            ) from None
        if machine is not None:
            logs = [each.log for each in order.histories]
            logs += [*order.logs, *order.removed, *catalog.logs, *catalog.removed]
            log = next(each for each in logs if each.name == reference.name)
            return Survivor(log, ReplayedState(log.name, 0, 0, "", machine))
        if catalog.survivors:
            raise LocalError(str(_diverged(catalog.survivors[0].state, reference)), RESTORE_HINT)
    reason = f"no order journal lists the items, which needs feature level {EVENTS_LEVEL}"
    raise _no_journal(catalog, f"{reason}; {RESTORE_HINT}")


def _no_journal(group: Remains, hint: str) -> LocalError:
    defects = "; ".join(f"{log.name}: {defect(log)}" for log in group.logs)
    return LocalError(f"the {group.role} group has no usable journal ({defects})", hint)


def _diverged(one: ReplayedState, other: LedgerCopy) -> LocalError:
    return LocalError(
        f"the histories of {one.name} and {other.name} have diverged at ledger row"
        f" {first_difference(one.sales, other.ledger) or 1} and cannot be merged",
        FOREIGN_HINT,
    )
