"""Tests of the Raft toy store's order log: commit by a majority, and the repair of a conflict."""

import uuid
from collections.abc import Sequence
from http import HTTPStatus
from itertools import permutations

from emporium.lab.cluster.port import MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.market.customer import (
    MEDIUM,
    SMALL,
    STOCK,
    Customer,
    Placed,
    until_undisturbed,
)
from emporium.lab.scenarios.market.order_replicas import check_caught_up, others
from emporium.lab.scenarios.transcript import ELECTION


def _show_logs(context: ScenarioContext) -> None:
    lines = [
        f"{each.name}: epoch {each.epoch}, last entry {each.last_index}, committed {each.commit}"
        + (", leader" if each.leading else "")
        for each in context.replicas("order")
    ]
    context.transcript.add("The replicas' logs, from their status", lines)


def no_majority(context: ScenarioContext) -> None:
    """Cut all links between the order replicas; no order succeeds until a majority is back."""
    customer, transcript = Customer(context), context.transcript
    context.settled_primary("order")
    (item,) = customer.items(1)

    def cut_all(names: Sequence[str]) -> None:
        for source, target in permutations(names, 2):
            context.cluster.cut(source, target)

    isolation = kinds.FaultKind(cut_all, lambda _name: context.cluster.heal())
    key = str(uuid.uuid4())
    with context.outage(isolation, *context.replicas("order")):
        transcript.say("The replicas are cut off from each other. The leader cannot commit.")
        first = customer.post_order(item, SMALL, key=key)
        context.check(
            "an order without a majority is not confirmed",
            first.status == HTTPStatus.SERVICE_UNAVAILABLE,
        )
        context.expect_evidence("no replica leads", lambda: context.leader("order") is None)
        transcript.say("The leader has stepped down. Another order fails, and has no effect.")
        second = customer.post_order(item, MEDIUM)
        context.check(
            "an order without a leader fails definitely",
            second.status == HTTPStatus.SERVICE_UNAVAILABLE and second.error.get("definite"),
        )
        _show_logs(context)
        transcript.show_events("order", ELECTION)
    transcript.say("The links are back. The client repeats its first order with the same key.")
    customer.check_orders("the repeated order succeeds", [customer.order(item, SMALL, key=key)])
    customer.check_stock("only that order was deducted, and only once", item, STOCK - SMALL)


def log_repair(context: ScenarioContext) -> None:
    """Isolate the order leader with an uncommitted entry; the next leader repairs its log."""
    customer, transcript = Customer(context), context.transcript

    def attempt() -> tuple[MemberStatus, list[Placed]]:
        leader = context.settled_primary("order")
        (item,) = customer.items(1)
        isolation = kinds.two_way_partition(context.cluster, others(context, leader))
        with context.outage(isolation, leader) as outage:
            transcript.say(
                f"The leader, {leader.name}, is cut off from its followers. It appends an order"
                " that it cannot commit, and a new leader writes other entries at that position."
            )
            orders = [customer.order(item, SMALL)]
            context.wait_failover(outage)
            orders.append(customer.order(item, MEDIUM))
            _show_logs(context)
            return context.replica(leader.name), orders

    # A leader that steps down before the order arrives has nothing to repair.
    old, orders = until_undisturbed(context, attempt, lambda found: not _uncommitted(found[0]))
    detail = f"last entry {old.last_index}, committed {old.commit}"
    context.evidence(f"{old.name} has an uncommitted entry", _uncommitted(old), detail)
    transcript.say(f"The links are back. {old.name} replaces its conflicting entry.")
    transcript.expect_event("the conflicting entry is removed", old.name, 'message="log truncated"')
    check_caught_up(context, old.name, orders[-1].number)
    _show_logs(context)
    transcript.say(f"{old.name} returns both orders.")
    customer.check_orders("the repaired replica has both orders", orders, old.name)
    customer.check_stock("each order was deducted once", orders[0].item, STOCK - SMALL - MEDIUM)


def _uncommitted(replica: MemberStatus) -> bool:
    return replica.last_index > replica.commit
