"""Scenarios 41 and 42: faults that stay in place while the store has to keep selling.

The times that they measure are reported as figures, and never compared with a threshold.
"""

import contextlib
import time
from typing import Final

from emporium.client.http_client import Recorded
from emporium.lab.checkers.history import now_ns
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.faults.runner import Outage
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.frontend_views import reaches, view_of
from emporium.lab.scenarios.timed_faults import longest_gap_s
from emporium.lab.workload.store import Store

SYNC_DELAY_MS: Final = 400.0
RELAYED_PURCHASES: Final = 10


def partial_partition(context: ScenarioContext) -> None:
    """Cut the order leader from the catalog leader, then a frontend; sales resume.

    The order group changes its leader. The first partition stays in place while the new leader is
    partitioned from a frontend. A follower then has to relay that frontend's purchases.
    """
    catalog, order = context.settled_primary("catalog"), context.settled_primary("order")
    injected = now_ns()
    with context.outage(kinds.two_way_partition(context.cluster, [catalog.name]), order) as outage:
        successor = _expect_handover(context, outage)
        context.wait_for_purchases()
        operations = context.recorder.operations()
        context.result.figures["sales_resumed_s"] = longest_gap_s(operations, injected, now_ns())
        with context.outage(_frontend_cut(context), successor, wait=False) as second:
            _expect_relayed_sales(context, second)
            _expect_stable_leader(context, successor)


def slow_disk(context: ScenarioContext) -> None:
    """Slow the catalog leader's disk; it hands over and stays a follower while slow."""
    slow = context.settled_primary("catalog")
    with context.outage(kinds.slow_disk(context.cluster, SYNC_DELAY_MS), slow) as outage:
        successor = _expect_handover(context, outage)
        context.wait_for_purchases()
        _expect_stable_leader(context, successor)
        healed_s = time.monotonic()
    if context.fails_back("catalog"):
        # Use a long deadline. A replica's failback delay grows each time it loses leadership, so
        # after earlier scenarios it can be a minute (PROTOCOL 2.4).
        preferred = context.wait_for_failback("catalog", context.options.load_s)
        context.result.figures["failback_s"] = time.monotonic() - healed_s
        context.check("the preferred replica leads after the heal", passed=True, detail=preferred)


def _expect_handover(context: ScenarioContext, outage: Outage) -> MemberStatus:
    """Wait until the leader that `outage` affects has handed over, and return its successor."""
    (before,) = outage.targets
    found: list[MemberStatus] = []

    def moved() -> bool:
        leader = context.leader(before.role)
        if leader is not None and leader.epoch > before.epoch and leader.name != before.name:
            found.append(leader)
        return bool(found)

    what = f"{before.name} has handed over"
    context.cluster.wait_until(moved, context.options.takeover_s, what)
    context.result.figures["handover_s"] = time.monotonic() - outage.began_s
    context.new_epoch(before.role, before, found[0])
    context.expect_evidence(
        f"{before.name} reports that it is impaired", lambda: context.replica(before.name).impaired
    )
    return found[0]


def _expect_stable_leader(context: ScenarioContext, leader: MemberStatus) -> None:
    """Check that no election occurs. It compares epochs rather than leaders, so that it also
    notices if leadership moved away and back between two polls."""
    epochs = [leader.epoch]

    def changed() -> bool:
        epochs.extend(each.epoch for each in context.replicas(leader.role) if each.answers)
        return max(epochs) > leader.epoch

    hold_s = context.options.hold_s
    with contextlib.suppress(DeadlinePassedError):
        context.cluster.wait_until(changed, hold_s, "the epoch changes")
    context.check(
        f"{leader.name} remains the leader while the fault lasts",
        max(epochs) == leader.epoch,
        f"epoch {leader.epoch} → {max(epochs)}, observed for up to {hold_s:g} s",
    )


def _frontend_cut(context: ScenarioContext) -> kinds.FaultKind:
    """Drop a replica's messages to the first frontend. The partition is one-way, because link
    faults can be set only on replicas."""
    return kinds.partition(context.cluster, [context.replicas("frontend")[0].name])


def _expect_relayed_sales(context: ScenarioContext, outage: Outage) -> None:
    """Check that the partitioned frontend still sells, with a client that uses only this frontend.
    The background load cannot show that, because it fails over to the other frontends."""
    (leader,), frontend = outage.targets, context.cluster.frontends()[0]
    item, deadline_s, sold = context.options.load.items[0], context.options.load.deadline_s, 0
    with Store([frontend], name="relayed", recorder=context.recorder, retry_s=deadline_s) as store:
        while sold < RELAYED_PURCHASES and isinstance(store.buy(item), Recorded):
            context.result.figures.setdefault("relay_s", time.monotonic() - outage.began_s)
            sold += 1
    detail = f"{sold} of {RELAYED_PURCHASES} purchases"
    context.check("the partitioned frontend sells", sold == RELAYED_PURCHASES, detail)
    context.expect_evidence(
        f"the frontend cannot reach {leader.name}",
        lambda: not reaches(view_of(frontend), leader.role, leader.replica),
    )
