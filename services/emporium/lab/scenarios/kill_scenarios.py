"""Scenarios 9, 10, 11 and 16: kill one process, two processes or all replicas under load."""

from contextlib import ExitStack
from signal import SIGKILL

from emporium.core.contracts.roles import GROUPS
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.timed_faults import restart_together


def order_primary(context: ScenarioContext) -> None:
    """Kill the order leader; a follower takes over and the old leader rejoins."""
    _kill_leaders(context, "order")


def cache_and_frontend(context: ScenarioContext) -> None:
    """Kill the cache, then a frontend; clients use the other frontend."""
    frontends = context.replicas("frontend")
    victims = [*context.replicas("cache"), frontends[-1]]
    with ExitStack() as stack:
        for victim in victims:
            stack.enter_context(context.outage(kinds.kill(context.cluster), victim, wait=False))
            context.all_gone([victim])
            context.wait_for_purchases()
    context.check("purchases continue", passed=True, detail="through the other frontend")
    healthy = {replica.name: replica for replica in context.wait_healthy()}
    for victim in victims:
        context.new_process(victim, healthy[victim.name])


def everything_at_once(context: ScenarioContext) -> None:
    """Kill and restart all catalog and order replicas; the store recovers."""
    primaries = {role: context.primary(role) for role in GROUPS}
    victims = [replica for role in GROUPS for replica in context.replicas(role)]
    restart_together(context, victims, SIGKILL)
    for role, before in primaries.items():
        context.new_epoch(role, before, context.wait_leader(role, before.epoch))


def both_primaries(context: ScenarioContext) -> None:
    """Kill the catalog and order leaders together; both groups fail over."""
    _kill_leaders(context, *GROUPS)


def _kill_leaders(context: ScenarioContext, *roles: str) -> None:
    leaders = [context.settled_primary(role) for role in roles]
    with context.outage(kinds.kill(context.cluster), *leaders) as outage:
        context.all_gone(leaders)
        context.expect_failover(outage)
        context.wait_for_purchases()
    context.all_restarted(outage)
