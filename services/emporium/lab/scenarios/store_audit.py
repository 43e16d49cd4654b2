"""Reads a store's state for the checks after a scenario, while other clients may keep writing.

Such a store has no moment at which all replicas and listings agree. So replicas are compared at
equal log indexes, as `emporium verify` does, and each replica's totals are compared with the orders
at that replica's own position of the ledger.
"""

import contextlib
import math
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from emporium.admin.inspect.digests import Digest
from emporium.admin.inspect.findings import Finding
from emporium.client.http_client import Client
from emporium.client.orders import Order
from emporium.core.contracts.roles import GROUPS
from emporium.core.ledger.compared_summaries import ComparedSummaries
from emporium.core.ops.terminal import plural
from emporium.lab.checkers.conservation import SHOWN
from emporium.lab.checkers.orders import terms
from emporium.lab.checkers.shop_feed import ShopFeed
from emporium.lab.cluster.port import DeadlinePassedError, FaultInjectionError
from emporium.lab.scenarios.context import ScenarioContext

SAMPLES = 20
"""The approximate number of listed orders that are also fetched individually."""


@dataclass(frozen=True, slots=True)
class Reading:
    """The digests of all running replicas, and the orders up to the newest digest."""

    digests: list[Digest]
    orders: list[Order]


class StoreAudit:
    """Reads the state of the store over HTTP, and checks that no order changes between two
    readings."""

    def __init__(self) -> None:
        self._known: dict[int, Order] = {}
        self.feed = ShopFeed()

    def read(self, context: ScenarioContext, store: Client, *, has_feed: bool) -> Reading:
        """Read the digests and the orders. Check that earlier orders are unchanged, and that a
        sample can be read by number. Raises StoreError and FaultInjectionError."""
        if has_feed:
            self.feed.end(store)
        # The first listing precedes the digests, so an order that no replica counts is noticed.
        orders = store.orders()
        digests = read_digests(context, GROUPS)
        length = max((each.length for each in digests), default=0)
        rows = max((each.rows or 0 for each in digests), default=0)

        def is_visible() -> bool:
            """A replica applies an order a moment before clients may see it."""
            if (newest := orders[-1].number if orders else 0) < length:
                orders.extend(each for each in store.orders(after=newest) if each.number <= length)
            listed = orders[-1].number if orders else 0
            return listed >= length and (not has_feed or self.feed.read(store) >= rows)

        with contextlib.suppress(DeadlinePassedError):  # the checks will show what is missing
            context.cluster.wait_until(
                is_visible, context.options.settle_s, "all orders are listed"
            )
        self._check_unchanged(context, orders)
        self._check_sample(context, store, orders, has_feed=has_feed)
        return Reading(digests, orders)

    def orders_at(self, orders: Sequence[Order], digest: Digest) -> list[Order]:
        """The orders as they were at a replica's position of the ledger."""
        placed = [each for each in orders if each.number <= digest.length]
        return self.feed.as_of(placed, digest.rows or math.inf)

    def _check_unchanged(self, context: ScenarioContext, orders: Sequence[Order]) -> None:
        now = {order.number: order for order in orders}
        lost = [
            f"{was} changed to {now.get(n)}"
            for n, was in self._known.items()
            if terms(now.get(n)) != terms(was)
        ]
        detail = "; ".join(lost[:SHOWN]) or plural(len(self._known), "earlier order")
        context.check_cases(Finding("orders never change", not lost, detail), self._known)
        self._known = now

    def _check_sample(
        self, context: ScenarioContext, store: Client, orders: Sequence[Order], *, has_feed: bool
    ) -> None:
        sample = orders[:: max(1, len(orders) // SAMPLES)]
        reads = [store.order(order.number) for order in sample]
        if has_feed:
            self.feed.read(store)
        differs = [
            f"{listed.number}: {read}"
            for listed, read in zip(sample, reads, strict=True)
            if read is None
            or terms(read) != terms(listed)
            or read.state not in (listed.state, *self.feed.states_since_end(listed.number))
        ]
        detail = "; ".join(differs[:SHOWN]) or f"a sample of {len(sample)}"
        finding = Finding("each order can be read by its number", not differs, detail)
        context.check_cases(finding, sample)


def _running(context: ScenarioContext, role: str) -> list[str]:
    """The replicas that are not dead. Scenarios that require a recovery check that themselves."""
    return [r.name for r in context.replicas(role) if r.answers or r.pid or r.process]


def read_digests(context: ScenarioContext, roles: Sequence[str]) -> list[Digest]:
    """The digests of these groups' running replicas. Raises FaultInjectionError."""
    found: list[Digest] = []
    errors: list[FaultInjectionError] = []

    def all_responded() -> bool:
        try:
            found[:] = [
                Digest.of(name, role, context.cluster.digest(name))
                for role in roles
                for name in _running(context, role)
            ]
        except FaultInjectionError as error:
            errors.append(error)
        return bool(found)

    try:
        context.cluster.wait_until(all_responded, context.options.settle_s, "replicas respond")
    except DeadlinePassedError as error:
        raise (errors[-1] if errors else FaultInjectionError(str(error))) from error
    return found


def replicas_equal(context: ScenarioContext) -> Finding:
    """Wait until every running replica has reached the catalog's current ledger row, and has been
    compared with another replica at the same log index. The groups must have the same ledger."""
    compared = ComparedSummaries()
    reached: dict[str, int] = {}
    target: int | None = None
    unanswered = ""

    def problems() -> list[str]:
        found = sorted(compared.states.differences)
        found += [unanswered] if unanswered else []
        found += [
            f"{name} is at ledger row {row}, and has not reached row {target}"
            for name, row in reached.items()
            if row < (target or 0)
        ]
        found += [f"{name} was at no log index of another" for name in compared.states.alone()]
        return found or ([] if compared.groups_compared else ["the groups share no ledger row"])

    def is_decided() -> bool:
        nonlocal target, unanswered
        reached.clear()
        try:
            for role in GROUPS:
                rows, names = compared.rows, _running(context, role)
                summaries = {name: context.cluster.summary(name, rows) for name in names}
                compared.add(role, summaries)
                reached.update({name: each.totals[-1].row for name, each in summaries.items()})
                target = max(reached.values(), default=0) if target is None else target
        except FaultInjectionError as error:
            unanswered = str(error)
            return False
        unanswered = ""
        return bool(compared.states.differences) or not problems()

    with contextlib.suppress(DeadlinePassedError):
        context.cluster.wait_until(is_decided, context.options.settle_s, "the replicas converge")
    wrong = "; ".join(problems()[:SHOWN])
    return Finding("replicas equal", not wrong, wrong or _compared(context, reached))


def _compared(context: ScenarioContext, names: Collection[str]) -> str:
    """Describe the compared replicas. A platform may have restarted one that a scenario killed."""
    replicas = [each for role in GROUPS for each in context.replicas(role)]
    before = context.processes_before
    groups = {
        "down": [each.name for each in replicas if each.name not in names],
        "restarted before this check": [
            each.name
            for each in replicas
            if each.name in names and before.get(each.name, each.process) != each.process
        ],
    }
    notes = [f"{word}: {', '.join(found)}" for word, found in groups.items() if found]
    return "; ".join([f"{len(names)} running catalog and order replicas", *notes])
