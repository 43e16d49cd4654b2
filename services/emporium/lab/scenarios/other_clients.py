"""Notices other clients of a shared store, and skips the checks that they make undecidable.

Most checks are skipped only if they have failed and there is independent evidence of other clients.
Once others have placed an order, the bookstore's scenarios buy items of their own (`own_items`),
and skip the golden logs without comparing them. On an idle store, every check applies.
"""

import contextlib
from collections.abc import Collection
from typing import Final, NamedTuple

from emporium.lab.checkers.stray_orders import requests_without_order
from emporium.lab.cluster.port import FaultInjectionError
from emporium.lab.scenarios.context import ScenarioContext

_MONITORING: Final = "/v1/cluster"
"""The prefix of the routes that do not touch items or orders."""
CACHE_ROUTES: Final = (
    *("/products", "/stocks", "/rm", "/invalidate"),
    *("/v1/item", "/v1/availability", "/v1/sales"),
)
"""The prefixes of the routes that use a market design's cache. An order does not: it only
invalidates its own item."""
_ORDER_ROUTES: Final = frozenset(
    ("/v1/orders", "/orders", "/orders/", "/orders/<number_or_name>", "/order")
) | {"/buy", "/buy/<number>"}
"""The routes that create orders. The counters do not tell methods apart, so they include reads."""


class Traffic(NamedTuple):
    """The frontends' requests and the ledger's rows, minus those in the scenario's client log and
    history. Only the difference between two readings has a meaning."""

    requests: int = 0
    rows: int = 0

    def since(self, earlier: Traffic) -> bool:
        """Whether other clients have used the store since the `earlier` reading."""
        return self.requests > earlier.requests or self.rows > earlier.rows


def requests(
    context: ScenarioContext, prefixes: tuple[str, ...] = ("",), but: tuple[str, ...] = ()
) -> int:
    """The number of requests that the frontends have served on the routes with these prefixes,
    `but` not with those; 0 unless the store is shared."""
    if not context.options.shared:
        return 0
    return sum(
        count
        for frontend in context.replicas("frontend")
        for route, count in context.cluster.request_counts(frontend.name).items()
        if route.startswith(prefixes) and not route.startswith((_MONITORING, *but))
    )


def order_requests(context: ScenarioContext) -> dict[tuple[str, str], int]:
    """The requests on the routes that create orders, by the role and identity of each process."""
    return {
        (role, f"{each.name} {each.process or each.pid}"): sum(
            count
            for route, count in context.cluster.request_counts(each.name).items()
            if route in _ORDER_ROUTES
        )
        for role in ("frontend", "order")
        for each in context.replicas(role)
    }


def most_orders(context: ScenarioContext) -> int | None:
    """The number of orders that the requests since the scenario began can have created. None if a
    frontend has ended, and its counters with it."""
    before, now = context.order_requests_before, order_requests(context)
    if any(role == "frontend" for role, _ in before.keys() - now.keys()):
        return None
    served = sum(max(0, count - before.get(process, 0)) for process, count in now.items())
    own = len(context.served_without_order) + requests_without_order(context.recorder.operations())
    return served - own


def traffic(context: ScenarioContext) -> Traffic:
    """Read the counters of a shared store. The ledger also shows holds that have expired."""
    if not context.options.shared:
        return Traffic()
    sends = tuple(f"Send request {url}/" for url in context.cluster.frontends())
    sent = sum(line.partition(": ")[2].startswith(sends) for line in context.log.lines())
    rows = 0
    for replica in context.replicas("catalog"):
        with contextlib.suppress(FaultInjectionError):
            if replica.answers:
                rows = max(rows, context.cluster.summary(replica.name).totals[-1].row)
    ordered = sum(each.acknowledged for each in context.recorder.operations())
    return Traffic(requests(context) - sent, rows - ordered)


def skip_disturbed_checks(
    context: ScenarioContext, written: Collection[str], ordered: Collection[str]
) -> None:
    """Skip each failed check that assumed that others leave an item alone. They have changed the
    `written` items during the run, and bought or sold the `ordered` ones during this scenario."""
    result = context.result
    for findings in (result.checks, result.evidence):
        for found in [each for each in findings if not each.passed]:
            items = [
                each for each in context.assumed_untouched.get(found.name, ()) if each in written
            ]
            items += [each for each in ordered if each == context.assumed_unordered.get(found.name)]
            if items:
                findings.remove(found)
                result.skipped[found.name] = f"other clients ordered or changed item {items[0]}"
