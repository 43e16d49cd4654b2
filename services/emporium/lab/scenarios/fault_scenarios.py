"""Scenarios 12-15, under load: a pause, a retry storm, a lost disk and one-way partitions."""

import contextlib
import threading
from typing import Any

from emporium.client.http_client import Order, Recorded, Refused
from emporium.client.orders import BUY
from emporium.client.outcomes import OrderOutcome, PurchaseOutcome
from emporium.core.ops.random_ids import new_request_id
from emporium.lab.checkers.history import now_ns
from emporium.lab.checkers.order_operations import operation
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.items import OWN_QUANTITIES
from emporium.lab.scenarios.post_run_checks import has_carts
from emporium.lab.workload.store import Store

STORM_CLIENTS = 10
STORM_CALLS = 8
BETWEEN = 5
STALE_EVENT = "stale_epoch_refused"
DELAY_MS = 300.0
"""The delay of the leader's messages in `pause_primary`. With default settings, it exceeds the
heartbeat interval, so a message is always pending, but stays below the failure timeout."""


def _refused(context: ScenarioContext, names: list[str]) -> dict[str, int]:
    """The number of messages rejected for a stale epoch, for each named replica that responds."""
    counts = {name: context.cluster.event_counts(name) for name in names}
    return {name: events.get(STALE_EVENT, 0) for name, events in counts.items() if events}


def pause_primary(context: ScenarioContext) -> None:
    """Pause the catalog leader until failover; its stale messages are rejected.

    The leader's outgoing messages are delayed, so that some are still queued when it is paused.
    When it resumes, they reach the other replicas with an epoch that is outdated by then.
    """
    before = context.settled_primary("catalog")
    others = [r.name for r in context.replicas("catalog") if r.name != before.name]
    with context.outage(kinds.delay(context.cluster, others, DELAY_MS), before) as outage:
        context.wait_for_purchases(BETWEEN)
        _pause(context, before, others)
    (zombie,) = outage.recovered
    context.evidence(
        "the same process resumed",
        (zombie.pid, zombie.process) == (before.pid, before.process),
        f"process {zombie.process or zombie.pid}",
    )
    context.check(
        "the old leader adopts the new epoch",
        zombie.epoch > before.epoch,
        f"epoch {before.epoch} → {zombie.epoch}",
    )


def _pause(context: ScenarioContext, before: MemberStatus, others: list[str]) -> None:
    """Pause the leader until another replica leads. Then resume it, and wait until a replica
    rejects a message of its old epoch."""
    before_pause: dict[str, int] = {}
    found: dict[str, int] = {}

    def all_counted() -> bool:
        before_pause.update(_refused(context, others))
        return len(before_pause) == len(others)

    def one_refused() -> bool:
        found.update(_refused(context, others))
        return any(count > before_pause.setdefault(name, count) for name, count in found.items())

    # Read the followers' counters before the pause, as a baseline. A timeout is harmless, because a
    # replica that has counted no event yet reports no counters.
    with contextlib.suppress(DeadlinePassedError):
        context.cluster.wait_until(
            all_counted, context.options.settle_s, "all followers report event counts"
        )
    with context.outage(kinds.pause(context.cluster), before, wait=False) as outage:
        context.expect_failover(outage)
        context.wait_for_purchases()
    with contextlib.suppress(DeadlinePassedError):  # a timeout is reported below
        what = "a stale message is rejected"
        context.cluster.wait_until(one_refused, context.options.settle_s, what)
    refused = sum(count - before_pause.get(name, 0) for name, count in found.items())
    context.evidence("stale messages are rejected", refused, f"{refused} rejected")


def retry_storm(context: ScenarioContext) -> None:
    """Send one idempotency key from many clients; exactly one order is created."""
    items = context.options.load.items
    request_id, item, quantity = new_request_id(), items[0], OWN_QUANTITIES[0]
    gate = threading.Barrier(STORM_CLIENTS)
    results: list[PurchaseOutcome] = []
    cart: dict[str, Any] = {
        "lines": [(each, quantity) for each in items[:2]],
        "customer": "storm",
        "hold_seconds": None,
    }
    cart_key = new_request_id() if has_carts(context) else ""
    carts: list[OrderOutcome] = []

    def client(number: int) -> None:
        store = Store(
            context.cluster.frontends(),
            name=f"storm{number}",
            first=number,
            recorder=context.recorder,
        )
        gate.wait(10)
        results.extend(store.buy(item, quantity, BUY, request_id) for _ in range(STORM_CALLS))
        if cart_key:
            gate.wait(context.options.load_s)
            invoked = now_ns()
            outcome = store.place_order(**cart, request_id=cart_key)
            context.recorder.record(operation(store.name, BUY, cart, invoked, outcome))
            carts.append(outcome)
        store.close()

    threads = [threading.Thread(target=client, args=(n,)) for n in range(STORM_CLIENTS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(context.options.load_s)
    bought = [result for result in results if isinstance(result, Recorded)]
    numbers = {result.number for result in bought}
    context.check("all requests return the same order", len(numbers) == 1, f"{numbers}")
    calls = STORM_CLIENTS * STORM_CALLS
    context.check("all requests succeed", len(bought) == calls, f"{len(bought)} of {calls}")
    if cart_key:
        placed = [each.number for each in carts if isinstance(each, Order)]
        same = len(placed) == STORM_CLIENTS and len(set(placed)) == 1
        context.check("all requests for a cart return the same order", same, f"{placed}")
    repeats = sum(result.repeated for result in bought)
    context.evidence(
        "retries are deduplicated", repeats >= calls // 2, f"{repeats} of {calls} requests"
    )
    store = context.store(recorded=False)
    purchase = store.purchase(request_id)
    found = isinstance(purchase, Recorded) and purchase.number in numbers
    context.check("the order is found by its idempotency key", found, f"{purchase}")
    other = store.buy(item, 2, BUY, request_id)
    conflict = isinstance(other, Refused) and other.reason == "conflict"
    context.check("a different purchase with the same key is rejected", conflict, f"{other}")
    store.close()


def lost_disk(context: ScenarioContext) -> None:
    """Delete a follower's data in each group; it rebuilds and votes again."""
    victims = [context.backups(role)[-1] for role in context.replicated_groups()]
    with context.outage(kinds.lose_disk(context.cluster), *victims) as outage:
        context.wait_for_purchases()
    for victim, replica in zip(victims, outage.recovered, strict=True):
        context.evidence(
            f"{victim.name} has a new incarnation",
            replica.incarnation and replica.incarnation != victim.incarnation,
            f"{victim.incarnation} → {replica.incarnation}",
        )
        context.check(f"{victim.name} is a voter again", replica.voter and replica.caught_up)


def one_way_cuts(context: ScenarioContext) -> None:
    """Drop the catalog leader's outgoing, then incoming messages; it is replaced."""
    for outward in (True, False):
        before = context.settled_primary("catalog")
        others = [r.name for r in context.replicas("catalog") if r.name != before.name]
        partition = kinds.partition(context.cluster, others, outgoing=outward)
        with context.outage(partition, before) as outage:
            (after,) = context.wait_failover(outage)
            direction = "outgoing" if outward else "incoming"
            context.evidence(
                f"failover when the leader's {direction} messages are dropped",
                after.epoch > before.epoch and after.name != before.name,
                f"{before.name} in epoch {before.epoch} → {after.name} in epoch {after.epoch}",
            )
            context.wait_for_purchases()
