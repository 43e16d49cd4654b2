"""Scenario 19: a flash sale with holds, customer limits, a failover and a feed consumer.

Each run creates its own item and leaves no hold open, so it can share a store with other scenarios.
"""

from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from itertools import islice
from typing import Final

from emporium.admin.inspect.digests import Digest
from emporium.client.http_client import Client, Refused
from emporium.core.contracts.messages.events import EVENTS_LEVEL, EXPIRED
from emporium.core.contracts.messages.shop_requests import CUSTOMER_LIMIT
from emporium.core.contracts.roles import GROUPS
from emporium.core.ops.random_ids import new_suffix
from emporium.lab.cluster.port import Cluster, MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios import flash_sale_checks
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.feed_consumer import FeedConsumer
from emporium.lab.scenarios.flash_sale_customers import LIMIT, PRICE, Crowd, Customer
from emporium.lab.workload.store import Store

CUSTOMERS: Final = 5_000
TICKETS: Final = 1_000
ORDERS_BEFORE_KILL: Final = 100
OPEN_HOLDS: Final = "holds were open throughout the failover"


def unsupported(cluster: Cluster) -> str:
    """Why this store cannot run the sale, or an empty string. Raises FaultInjectionError."""
    replica = max(cluster.replicas("catalog"), key=lambda each: each.feature_level)
    if replica.feature_level < EVENTS_LEVEL:
        return f"requires feature level {EVENTS_LEVEL}"
    if Digest.of(replica.name, replica.role, cluster.digest(replica.name)).restock:
        return "requires a store without automatic restocking"
    return ""


def run(context: ScenarioContext) -> None:
    """Kill both leaders while 5,000 customers compete for 1,000 tickets; exactly 1,000 are sold."""
    leaders = [context.settled_primary(role) for role in GROUPS]
    connect = partial(_connect, context, context.cluster.operator_token())
    crowd = Crowd(f"ticket-{new_suffix()}", connect, context.recorder)
    customers = [Customer(number) for number in range(CUSTOMERS)]
    consumer = FeedConsumer()
    with connect(0) as store, connect(1) as reader, ThreadPoolExecutor() as pool:
        try:
            following = pool.submit(consumer.follow, reader, crowd.stop)
            store.create_item(crowd.item, price=PRICE, stock=TICKETS, limit_per_customer=LIMIT)
            rush = pool.submit(crowd.run, crowd.shop, customers)
            _kill_leaders(context, leaders, crowd, customers, rush)
            context.progress("   selling the abandoned tickets")
            _sell_out(context, store, crowd, customers)
            # The only unpaid holds have expired by now. Try to confirm them, which must fail.
            crowd.run(crowd.pay, customers)
        finally:
            crowd.stop.set()
        following.result()
        _check(context, store, crowd.item, customers, consumer)


def _connect(context: ScenarioContext, token: str, first: int) -> Client:
    frontends = context.cluster.frontends()
    recorder, retry_s = context.recorder, context.options.load_s
    return Store(frontends, first=first, recorder=recorder, token=token, retry_s=retry_s)


def _kill_leaders(
    context: ScenarioContext,
    leaders: Sequence[MemberStatus],
    crowd: Crowd,
    customers: Sequence[Customer],
    rush: Future[None],
) -> None:
    """Kill both leaders while customers are ordering. After the failover, the slow customers
    confirm the holds that they placed under the old leaders."""
    context.cluster.wait_until(
        lambda: rush.done() or _with_orders(customers) >= ORDERS_BEFORE_KILL,
        context.options.load_s,
        f"{ORDERS_BEFORE_KILL} customers have tickets",
    )
    slow = [each for each in customers if each.slow and not each.abandons]
    holds = _with_orders(slow)
    context.progress("   killing both leaders")
    with context.outage(kinds.kill(context.cluster), *leaders) as outage:
        context.all_gone(leaders)
        context.expect_failover(outage)
        context.evidence(OPEN_HOLDS, holds, f"at least {holds}")
        context.assumed_untouched[OPEN_HOLDS] = [crowd.item]
        rush.result()
        crowd.run(crowd.pay, slow)
    context.all_restarted(outage)


def _with_orders(customers: Sequence[Customer]) -> int:
    return sum(each.order is not None for each in customers)


def _sell_out(
    context: ScenarioContext, store: Client, crowd: Crowd, customers: Sequence[Customer]
) -> None:
    """Offer the tickets of expired holds to rejected customers, until nothing is held and no
    ticket or no customer is left."""
    waiting = (each for each in customers if each.order is None and not each.slow)

    def sold_out() -> bool:
        item = store.lookup(crowd.item)
        if invited := list(islice(waiting, item.stock or 0)):
            crowd.run(crowd.shop, invited)
        return not invited and not item.held

    context.cluster.wait_until(sold_out, context.options.load_s, "no ticket is available or held")


def _check(
    context: ScenarioContext,
    store: Client,
    item: str,
    customers: Sequence[Customer],
    consumer: FeedConsumer,
) -> None:
    orders, items = store.orders(), store.items()
    of_sale = [order for order in orders if order.item == item]
    for found in flash_sale_checks.check_sale(TICKETS, customers, of_sale):
        context.check(found.name, found.passed, found.detail, untouched=[item])
    later = consumer.unread(store)
    context.result.checks += flash_sale_checks.check_feed(consumer, items, orders, later)
    expired = sum(order.state == EXPIRED for order in of_sale)
    limited = sum(
        isinstance(attempt, Refused) and attempt.reason == CUSTOMER_LIMIT
        for each in customers
        for attempt in each.excess
    )
    for name, count, detail in (
        ("holds were abandoned", expired, f"{expired} of {len(of_sale)}"),
        ("customers reached their limit", limited, f"{limited} rejections"),
    ):
        context.evidence(name, count, detail)
        context.assumed_untouched[name] = [item]
    context.result.figures.update(
        customers=sum(each.order is not None or bool(each.rejections) for each in customers),
        acknowledged=len(of_sale),
        expired=expired,
    )
