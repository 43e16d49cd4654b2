"""Scenarios 17 and 18, under load: frontends disagree about the leader, or all of them crash.

In mode `leader`, the frontends nominate the leader of the order group, so either fault could
disrupt its elections. The replicas must still agree on one leader.
"""

from emporium.lab.cluster.port import MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.frontend_views import reaches, view_of

GROUP = "order"


def _picks(context: ScenarioContext) -> list[int | None]:
    """For each frontend, the ID of the order replica that it nominates as leader. In modes without
    nominations, it is the leader's ID, or None if the frontend cannot reach the leader."""
    found = []
    for frontend in context.cluster.frontends():
        view = view_of(frontend)
        leader = view["leaders"][GROUP]
        # Check that the frontend has a direct link to the leader, because a partitioned frontend
        # still learns from the followers who leads.
        direct = leader["id"] if leader and reaches(view, GROUP, leader["id"]) else None
        found.append(view["nominated"].get(GROUP, direct))
    return found


def two_frontends(context: ScenarioContext) -> None:
    """Partition the order leader from one frontend; the leader does not change."""
    frontends = context.replicas("frontend")
    before = context.settled_primary(GROUP)
    picks: list[int | None] = []

    def contradict() -> bool:
        picks[:] = _picks(context)
        return len(set(picks)) > 1

    with context.outage(kinds.partition(context.cluster, [frontends[0].name]), before):
        what = "the frontends reach or nominate different leaders"
        context.cluster.wait_until(contradict, context.options.takeover_s, what)
        context.evidence(what, shown=True, detail=f"{GROUP} leader per frontend: {picks}")
        context.wait_for_purchases()
        after = context.primary(GROUP)
    same = (after.name, after.epoch) == (before.name, before.epoch)
    detail = f"{before.name} in epoch {before.epoch} → {after.name} in epoch {after.epoch}"
    context.check("the leader is unchanged", same, detail)


def frontends_gone(context: ScenarioContext) -> None:
    """Kill all frontends and the order leader; the replicas elect a new leader."""
    before = context.settled_primary(GROUP)
    victims: list[MemberStatus] = [*context.replicas("frontend"), before]
    with context.outage(kinds.kill(context.cluster), *victims) as outage:
        context.all_gone(victims)
        context.expect_failover(outage)
    context.all_restarted(outage)
