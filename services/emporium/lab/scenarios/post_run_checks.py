"""Checks the store's state and the clients' history after each scenario, once its own load has
stopped. Other clients may still be using the store."""

import contextlib
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from emporium.admin.inspect.digests import AutomaticRestock, Digest
from emporium.admin.inspect.findings import Finding
from emporium.client.http_client import Client
from emporium.client.orders import BUY, READ, RESTOCK, SELL, Order
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.lab.checkers import conservation, linearizability, stray_orders
from emporium.lab.checkers.history import OK, Operation
from emporium.lab.checkers.order_operations import RETRY, Tally, lines_of
from emporium.lab.checkers.shop_feed import plain_part
from emporium.lab.cluster.port import DeadlinePassedError
from emporium.lab.scenarios import other_clients
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.items import OWN_QUANTITIES
from emporium.lab.scenarios.store_audit import Reading, StoreAudit, read_digests, replicas_equal

SHOWN_VIOLATIONS = 3
CHECKED = "orders"
"""The key in `result.figures` for the number of new orders. Absent if the store was not checked."""
KINDS_FIGURE = "checked"
"""The key in `result.figures` for the number of orders of each kind."""
OTHERS_FIGURE = "orders_of_others"
WITHOUT_READS = "orders linearizable"
REQUESTED = "no more orders than requests"


def stock_before(context: ScenarioContext, audit: StoreAudit) -> Digest:
    """The catalog's state before a scenario starts. Raises FaultInjectionError."""
    replicas_equal(context)  # only waits; the check follows the scenario
    context.processes_before = {each.name: each.process for each in context.cluster.replicas()}
    if has_carts(context):
        with context.operator() as store:
            audit.feed.begin(store)
    if context.options.shared:  # first, so that the request of each later order is counted
        context.order_requests_before = other_clients.order_requests(context)
    before = _newest(read_digests(context, ["catalog"]))
    context.orders_before = before.length
    return before


def _newest(digests: Sequence[Digest]) -> Digest:
    return max((each for each in digests if each.role == "catalog"), key=lambda each: each.applied)


def check_store(context: ScenarioContext, audit: StoreAudit, before: Digest) -> None:
    """Check the replicas, the orders and the history's linearizability, and add the results to
    `context`. `before` comes from `stock_before`."""
    history = context.recorder.operations()
    context.result.checks.append(replicas_equal(context))
    # This precedes the listing of the orders, which would count as order requests.
    surplus = _orders_without_request(context, before) if context.options.shared else 0
    carts = has_carts(context) or any("lines" in each.request for each in history)
    with context.operator() as store:
        reading = audit.read(context, store, has_feed=carts)
        _check_ledger(context, audit, reading, has_feed=carts)
        _check_history(context, audit, store, before, reading, has_feed=carts)
    _report_kinds(context, Tally(history), carts=carts)
    new = [order for order in reading.orders if order.number > before.length]
    context.result.figures[CHECKED] = len(new)
    own = {each.request_id for each in history}
    unknown = [each for each in new if each.request_id not in own]
    if context.options.shared:
        _add_attempts(context, unknown, audit.feed.edited)
    if context.attempts.periods:
        context.result.checks.append(context.attempts.check(unknown))
    if context.options.shared:
        foreign = [each for each in unknown if not context.attempts.may_have_caused(each)]
        context.result.figures[OTHERS_FIGURE] = len(foreign)
        ordered, written = {each.item for each in foreign}, audit.feed.written_by_others
        if not carts:
            written |= ordered | _restocked_by_others(history, before, _newest(reading.digests))
        if unknown and surplus:
            context.check(REQUESTED, passed=False, detail=f"{surplus} too many")
            return
        context.books.needed |= bool(foreign)
        _judge_unknown_orders(context, new, foreign, counted=surplus is not None or not unknown)
        other_clients.skip_disturbed_checks(context, written, ordered)


def _add_attempts(context: ScenarioContext, unknown: Sequence[Order], edited: set[str]) -> None:
    """Add the history's orders whose duplicates can be told from other clients' orders: those in
    the load's quantities, and those of a test book that nobody else is known to use."""
    attempts, books = context.attempts, {*context.books.created}
    for each in context.recorder.operations():
        if each.kind in (BUY, SELL, RETRY):
            item, quantity, *_ = lines_of(each.request)[0]
            if item in books or (item in context.options.load.items and quantity in OWN_QUANTITIES):
                attempts.add((item, quantity), each.invoked, each.returned)
    foreign = (each for each in unknown if not attempts.may_have_caused(each))
    for book in books & (edited | {stray_orders.terms_of(each)[0] for each in foreign}):
        attempts.periods.pop((book, 1), None)


def _judge_unknown_orders(
    context: ScenarioContext, new: Sequence[Order], foreign: Sequence[Order], *, counted: bool
) -> None:
    """Report the count of order requests, which has found no surplus. It includes reads and
    rejections, so it cannot prove that an order like one of the scenario's own is no duplicate."""
    own = {
        (each.item, each.quantity) for each in context.recorder.operations() if each.acknowledged
    }
    if alike := [each.number for each in foreign if stray_orders.terms_of(each) in own]:
        why = f"order {alike[0]} equals a purchase of this test, but may be another client's"
        context.result.skipped[REQUESTED] = why
    elif counted:
        context.check_cases(Finding(REQUESTED, passed=True, detail=""), new)
    else:
        context.result.skipped[REQUESTED] = "a frontend has restarted, and lost its request counts"


def _orders_without_request(context: ScenarioContext, before: Digest) -> int | None:
    """The number of new orders that no client can have requested, or None if that is unknown."""
    surplus: int | None = None

    def is_explained() -> bool:
        """A request is counted a moment after its order exists."""
        nonlocal surplus
        new = _newest(read_digests(context, ["catalog"])).length - before.length
        most = other_clients.most_orders(context)
        surplus = None if most is None else max(0, new - most)
        return not surplus

    with contextlib.suppress(DeadlinePassedError):  # the caller reports the surplus
        context.cluster.wait_until(is_explained, context.options.settle_s, REQUESTED)
    return surplus


def _check_ledger(
    context: ScenarioContext, audit: StoreAudit, reading: Reading, *, has_feed: bool
) -> None:
    digests, orders = reading.digests, reading.orders
    orders_at, catalog = partial(audit.orders_at, orders), _newest(digests)
    reduced: set[str] = set()
    if context.options.shared:
        restocked = {item for item, counts in catalog.inventory.items() if counts["restocked"]}
        reduced = audit.feed.edited if has_feed else restocked
    for finding in (
        conservation.conserved(digests, orders_at),
        conservation.nothing_oversold(digests, orders_at(catalog), reduced),
        conservation.numbers_without_gap(orders, max(each.length for each in digests)),
        conservation.one_order_per_request(orders),
    ):
        context.check_cases(finding, orders)
    history = context.recorder.operations()
    acknowledged = [each for each in history if each.acknowledged]
    context.check_cases(conservation.acknowledged_are_there(orders, history), acknowledged)


def _check_history(
    context: ScenarioContext,
    audit: StoreAudit,
    store: Client,
    before: Digest,
    reading: Reading,
    *,
    has_feed: bool,
) -> None:
    """Check that the history is linearizable. Only the feed tells when other clients wrote, so it
    alone decides about the items that they may have changed."""
    history, catalog = context.recorder.operations(), _newest(reading.digests)
    orders = audit.orders_at(reading.orders, catalog)
    shared = set(context.items_with_holds)
    if context.options.shared and has_feed:
        shared |= catalog.inventory.keys()
    elif context.options.shared:
        shared |= _restocked_by_others(history, before, catalog)
        for item in sorted(shared & {each.item for each in history}):
            why = f"other clients' restocks can be judged only from feature level {EVENTS_LEVEL}"
            context.result.skipped[f"reads of item {item} linearizable"] = why
    plain = plain_part(history, shared | {line.item for each in orders for line in each.used})
    extended_ids = {each.request_id for each in history} - {each.request_id for each in plain}
    new = [order for order in orders if order.number > before.length]
    items = {each.item for each in (plain if has_feed else new)} - shared
    counted = [each for each in new if each.item in items and each.request_id not in extended_ids]
    initial = {item: counts["stock"] for item, counts in before.inventory.items()}
    finding = reads_linearizable(plain, initial, counted, catalog.restock)
    if finding.passed and has_feed:
        complete = audit.feed.check(store, history, reading.orders, catalog.restock, shared)
        finding = Finding(finding.name, complete.passed, complete.detail)
    if finding.passed and not any(each.kind == READ for each in history):
        finding = replace(finding, name=WITHOUT_READS)
    context.check_cases(finding, history)


def _restocked_by_others(history: Sequence[Operation], before: Digest, after: Digest) -> set[str]:
    """The items whose restocked units differ from those that the history explains."""
    expected = {item: counts["restocked"] for item, counts in before.inventory.items()}
    for each in history:
        if (each.kind, each.outcome) == (RESTOCK, OK):
            expected[each.item] = expected.get(each.item, 0) + each.quantity
    return {
        item
        for item, counts in after.inventory.items()
        if counts["restocked"] != expected.get(item)
    }


def has_carts(context: ScenarioContext) -> bool:
    """Whether the store's feature level is high enough for carts and the event feed."""
    return any(each.feature_level >= EVENTS_LEVEL for each in context.replicas("catalog"))


def _is_mixed(context: ScenarioContext) -> bool:
    """Whether the scenario has a background load that also uses carts, holds and cancellations,
    provided that the store supports them."""
    return context.load is not None and context.load.operator_token is not None


def wait_for_every_kind(context: ScenarioContext) -> None:
    """Wait until every kind of order has succeeded. Otherwise a short run could end before its
    first hold expires, or before the load has used the carts that an upgrade has just enabled."""
    if _is_mixed(context) and has_carts(context):
        with contextlib.suppress(DeadlinePassedError):  # `_report_kinds` reports what is missing
            context.cluster.wait_until(
                lambda: not Tally(context.recorder.operations()).missing(),
                context.options.settle_s,
                "every kind of order has succeeded",
            )


def _report_kinds(context: ScenarioContext, tally: Tally, *, carts: bool) -> None:
    text = str(tally)
    if _is_mixed(context) and carts:
        missing = ", ".join(tally.missing())
        detail = f"no {missing}" if missing else "plain purchases, carts, holds and cancellations"
        context.evidence("every kind of order succeeded", not missing, detail)
    elif _is_mixed(context):
        text += f" (carts, holds and cancellations require feature level {EVENTS_LEVEL})"
    if text:
        context.result.figures[KINDS_FIGURE] = text


def reads_linearizable(
    history: Sequence[Operation],
    initial: dict[str, int],
    orders: Sequence[Order],
    restock: AutomaticRestock | None = None,
) -> Finding:
    """Run `linearizability.check` on a history without carts and cancellations. `restock` describes
    the store's automatic restock."""
    violations = linearizability.check(history, initial, orders, restock=restock)
    reads = sum(operation.kind == READ for operation in history)
    detail = f"{len(history)} operations, including {reads} reads"
    if violations:
        detail = "\n".join(str(violation) for violation in violations[:SHOWN_VIOLATIONS])
    return Finding("reads linearizable", not violations, detail)
