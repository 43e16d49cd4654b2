"""Scenarios 9, 10, 11 and 16: kill -9 under load, of one process, of two, of all replicas."""

from __future__ import annotations

from signal import SIGKILL

from emporium.contracts.roles import GROUPS
from emporium.lab.cluster.port import KILL
from emporium.lab.scenarios.context import NotPossibleError, ScenarioContext
from emporium.lab.scenarios.timed_faults import restart_together


def order_primary(context: ScenarioContext) -> None:
    """Kill -9 of the order primary: a backup takes over, and the killed replica comes back."""
    context.needs(KILL)
    before = context.settled_primary("order")
    context.cluster.kill(before.name)
    context.new_epoch("order", before, context.wait_leader("order", before.epoch))
    context.wait_for_purchases()
    (after,) = context.start_again(before.name)
    context.new_process(before, after)


def cache_and_frontend(context: ScenarioContext) -> None:
    """Kill -9 of the cache, then of one of two frontends: clients use the other one."""
    context.needs(KILL)
    frontends = context.replicas("frontend")
    if len(frontends) == 1:
        raise NotPossibleError("a second frontend is needed")
    victims = [*context.replicas("cache"), frontends[-1]]
    for victim in victims:
        context.cluster.kill(victim.name)
        context.all_gone([victim])
        context.wait_for_purchases()
    context.check("purchases go on meanwhile", passed=True, detail="through the other frontend")
    for before, after in zip(victims, context.start_again(*[v.name for v in victims]), strict=True):
        context.new_process(before, after)


def everything_at_once(context: ScenarioContext) -> None:
    """Kill -9 of all catalog and order replicas at once: the store recovers by itself."""
    context.needs(KILL)
    primaries = {role: context.primary(role) for role in GROUPS}
    victims = [replica for role in GROUPS for replica in context.replicas(role)]
    restart_together(context, victims, SIGKILL)
    for role, before in primaries.items():
        context.new_epoch(role, before, context.wait_leader(role, before.epoch))


def both_primaries(context: ScenarioContext) -> None:
    """Kill -9 of the catalog's and the order's primary at once."""
    context.needs(KILL)
    before = {role: context.settled_primary(role) for role in GROUPS}
    context.cluster.kill_all([victim.name for victim in before.values()])
    context.all_gone(list(before.values()))
    for role, victim in before.items():
        context.new_epoch(role, victim, context.wait_leader(role, victim.epoch))
    context.wait_for_purchases()
    names = [victim.name for victim in before.values()]
    for victim, after in zip(before.values(), context.start_again(*names), strict=True):
        context.new_process(victim, after)
