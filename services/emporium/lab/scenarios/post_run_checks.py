"""Checks the store's state and the clients' history after each scenario, once the load has stopped
and the replicas have converged."""

import contextlib
from collections.abc import Sequence

from emporium.admin.inspect.digests import AutomaticRestock, Digest
from emporium.admin.inspect.findings import Finding
from emporium.client.orders import READ, Order
from emporium.core.contracts.messages.events import EVENTS_LEVEL
from emporium.core.contracts.roles import GROUPS
from emporium.lab.checkers import conservation, linearizability
from emporium.lab.checkers.history import Operation
from emporium.lab.checkers.order_operations import Tally
from emporium.lab.checkers.orders import terms
from emporium.lab.checkers.shop_feed import ShopFeed, plain_part
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.workload.store import Store

SAMPLES = 20
"""The approximate number of listed orders that are also fetched individually."""
FEWEST_DIGESTS = 2
"""The minimum number of digests (summaries of a replica's state): one from each group."""
SHOWN_VIOLATIONS = 3
CHECKED = "orders"
"""The key in `result.figures` for the number of new orders. Absent if the store was not checked."""
KINDS_FIGURE = "checked"
"""The key in `result.figures` for the number of orders of each kind."""


class StoreAudit:
    """Reads the state of the store over HTTP, and checks that no order changes between two
    readings."""

    def __init__(self) -> None:
        self._known: dict[int, Order] = {}
        self.feed = ShopFeed()

    def digests(self, context: ScenarioContext) -> list[Digest]:
        """Wait for the replicas to converge, and return their digests, even after a timeout."""
        found: list[Digest] = []

        def equal() -> bool:
            found[:] = _digests(context)
            return bool(found) and conservation.replicas_equal(found).passed

        with contextlib.suppress(DeadlinePassedError):  # the check will show the difference
            context.cluster.wait_until(
                equal, context.options.settle_s, "the replicas have converged"
            )
        return found

    def orders(self, context: ScenarioContext) -> list[Order]:
        """List all orders. Check that earlier orders are unchanged, and that a sample can be read
        by number."""
        store = Store(context.cluster.frontends(), token=context.cluster.operator_token())
        try:
            found = store.orders()
            sample = {order.number: order for order in found[:: max(1, len(found) // SAMPLES)]}
            alone = {number: store.order(number) for number in sample}
        finally:
            store.close()
        now = {order.number: order for order in found}
        lost = [
            f"{was} changed to {now.get(n)}"
            for n, was in self._known.items()
            if terms(now.get(n)) != terms(was)
        ]
        context.check("orders never change", not lost, "; ".join(lost[:5]))
        differs = [f"{n}: {alone[n]}" for n in sample if not _same(alone[n], now[n])]
        context.check("each order can be read by its number", not differs, "; ".join(differs[:5]))
        self._known = now
        return found


def _same(read: Order | None, listed: Order) -> bool:
    """Whether two reads of an order agree."""
    return read is not None and terms(read) == terms(listed) and read.state == listed.state


def _digests(context: ScenarioContext) -> list[Digest]:
    found = []
    for role in GROUPS:
        for replica in context.replicas(role):
            if not replica.answers and not replica.pid and not replica.process:
                # The replica is dead; scenarios that require its recovery check that themselves.
                continue
            try:
                found.append(Digest.of(replica.name, role, context.cluster.digest(replica.name)))
            except FaultInjectionError:
                return []
    return found


def stock_before(context: ScenarioContext, audit: StoreAudit) -> tuple[dict[str, int], int]:
    """The stock of every item and the number of orders, before a scenario starts. Raises
    FaultInjectionError."""
    digests = [digest for digest in audit.digests(context) if digest.role == "catalog"]
    if not digests:
        raise FaultInjectionError("no catalog replica returned a digest")
    best = max(digests, key=lambda digest: digest.applied)
    if has_carts(context):
        with context.operator() as store:
            audit.feed.begin(store)
    return {item: counts["stock"] for item, counts in best.inventory.items()}, best.length


def check_store(
    context: ScenarioContext, audit: StoreAudit, initial: dict[str, int], ordered: int
) -> None:
    """Check the replicas, the orders and the history's linearizability, and add the results to
    `context`. `initial` and `ordered` are the stock and the order count from `stock_before`."""
    history = context.recorder.operations()
    digests = audit.digests(context)
    if len(digests) < FEWEST_DIGESTS:
        context.check("digests", passed=False, detail="some replicas returned no digest")
        return
    orders = audit.orders(context)
    carts = has_carts(context) or any("lines" in each.request for each in history)
    if carts:
        with context.operator() as store:
            orders = audit.feed.with_used(store, orders)
    context.result.checks += conservation.check_all(digests, orders, history)
    new = [order for order in orders if order.number > ordered]
    rule = next((digest.restock for digest in digests if digest.restock), None)
    shared = context.items_with_holds
    used = {line.item for each in orders for line in each.used}
    plain = plain_part(history, shared | used)
    extended_ids = {each.request_id for each in history} - {each.request_id for each in plain}
    items = {each.item for each in (plain if carts else new)} - shared
    counted = [each for each in new if each.item in items and each.request_id not in extended_ids]
    finding = reads_linearizable(plain, initial, counted, rule)
    if finding.passed and carts:
        with context.operator() as store:
            complete = audit.feed.check(store, history, orders, rule, shared)
        finding = Finding(finding.name, complete.passed, complete.detail)
    context.result.checks.append(finding)
    _report_kinds(context, Tally(history), carts=carts)
    context.result.figures[CHECKED] = len(new)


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
