"""Injects faults repeatedly, and measures the write downtime of each.

A fault's write downtime (`gap` in the code) is the longest time between two successful purchases of
any client, from just before the fault until the store is healthy again, including a failback.
"""

import contextlib
import statistics
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from emporium.client.orders import BUY
from emporium.lab import downtime
from emporium.lab.checkers.history import UNKNOWN, Operation, now_ns
from emporium.lab.cluster.port import DeadlinePassedError, MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext

FaultAction = Callable[[str], object]
"""Injects a fault into the named process, or ends it."""
Compare = Callable[[MemberStatus, MemberStatus], bool]
"""A function that tells whether a fault had its effect, given the replica's status before and after
the fault."""
LATENCY_S = 5.0
"""The maximum latency at which a purchase counts as timely."""
SELLS_AGAIN_S = 30.0
"""The time allowed until the first purchase, once a majority is running again. An idle machine
needs about a second. It takes longer if all six replicas open their journals on one slow disk."""


@dataclass(frozen=True, slots=True)
class Threshold:
    """Limits on the median and the maximum write downtime over all faults, in seconds."""

    median_s: float
    most_s: float

    def verdict(self, gaps: Sequence[float]) -> str:
        """Return a report line that says whether the write downtimes `gaps` meet both limits."""
        median, most = statistics.median(gaps), max(gaps)
        word = "met" if median <= self.median_s and most <= self.most_s else "MISSED"
        return (
            f"{word}: {len(gaps)} faults, median {median:.2f} s (threshold {self.median_s:g}),"
            f" longest {most:.2f} s (threshold {self.most_s:g})"
        )


def restart_together(
    context: ScenarioContext, victims: Sequence[MemberStatus], signal: int
) -> None:
    """Kill processes at once and start them again. Adds the check that the store sells soon after a
    majority of each role is running. Process startup is not counted, because it depends on the
    machine rather than on the store. Raises DeadlinePassedError."""
    with context.outage(kinds.kill(context.cluster, signal), *victims, wait=False) as outage:
        context.all_gone(victims)
    what = f"a majority of {', '.join(outage.names)} is running"
    context.cluster.wait_until(
        lambda: _majorities_run(context, victims), context.options.healthy_s, what
    )
    began = time.monotonic()
    context.wait_for_purchases(1)
    took_s = time.monotonic() - began
    detail = f"{took_s:.2f} s after a majority was running"
    context.check(f"purchases resume within {SELLS_AGAIN_S:g} s", took_s <= SELLS_AGAIN_S, detail)
    context.wait_recovered(outage)
    context.all_restarted(outage)


def _majorities_run(context: ScenarioContext, victims: Sequence[MemberStatus]) -> bool:
    """Whether more than half of the victims of each role are new processes that answer."""
    old = {victim.name: victim.process or victim.pid for victim in victims}
    roles = Counter(victim.role for victim in victims)
    new = Counter(
        replica.role
        for replica in context.cluster.replicas()
        if replica.answers and old.get(replica.name) not in (None, replica.process or replica.pid)
    )
    return all(2 * new[role] > count for role, count in roles.items())


def longest_gap_s(operations: Sequence[Operation], since: int, until: int | None = None) -> float:
    """The longest time without a successful buy from `since` to the last buy, or to `until`."""
    moments = (
        operation.returned
        for operation in operations
        if operation.kind == BUY and operation.acknowledged and operation.returned is not None
    )
    inside = [moment for moment in moments if since < moment < (until or moment + 1)]
    ends = [until] if until else []
    return downtime.measure([since, *inside, *ends]).longest() / 1e9


@dataclass(frozen=True, slots=True)
class Latency:
    """Latency statistics of the purchases that were not rejected."""

    share: float  # the fraction acknowledged within LATENCY_S
    count: int
    longest_s: float  # the highest latency of an acknowledged purchase

    def __str__(self) -> str:
        return (
            f"{self.share:.2%} of {self.count} purchases within {LATENCY_S:g} s,"
            f" the longest took {self.longest_s:.2f} s"
        )


def latency(operations: Sequence[Operation]) -> Latency:
    """The latency of all purchases of a history."""
    buys = [o for o in operations if o.kind == BUY and (o.acknowledged or o.outcome == UNKNOWN)]
    took = [(o.returned - o.invoked) / 1e9 for o in buys if o.acknowledged and o.returned]
    timely = sum(seconds <= LATENCY_S for seconds in took)
    return Latency(timely / max(1, len(buys)), len(buys), max(took, default=0.0))


def leader_on_another_node(context: ScenarioContext, role: str) -> MemberStatus:
    """Transfer leadership to replica 0, and return its status. The pod that runs the scenarios
    never shares a node with replica 0, so it survives a fault of that node. Waiting for a failback
    instead would take minutes after repeated faults (PROTOCOL 2.4). Raises DeadlinePassedError."""

    def leads() -> bool:
        if context.primary(role).replica == 0:
            return True
        with context.operator() as store:
            store.attempt("PUT", f"/v1/cluster/leaders/{role}", body={"id": 0})
        return False

    context.cluster.wait_until(leads, context.options.healthy_s, f"{role}-0 is the leader")
    return context.primary(role)


def inject_timed(
    context: ScenarioContext, role: str, inject: FaultAction, recover: FaultAction | None = None
) -> tuple[float, MemberStatus, MemberStatus]:
    """Inject a fault into the leader of a group, wait until purchases succeed under a new leader,
    recover the replica, and wait until the store is healthy. Returns the write downtime in seconds,
    and the replica's status before and after. Raises DeadlinePassedError."""
    # Only faults of a whole Kubernetes node have a `recover` action. They must not hit the node on
    # which this code runs.
    before = context.primary(role) if recover is None else leader_on_another_node(context, role)
    injected = now_ns()
    with context.outage(kinds.per_process(inject, recover), before) as outage:
        context.wait_failover(outage)
        context.wait_for_purchases(10)
    context.wait_for_purchases(1)
    gap = longest_gap_s(context.recorder.operations(), injected, now_ns())
    return gap, before, outage.recovered[0]


def _proved(
    context: ScenarioContext, proof: Compare, before: MemberStatus, now: MemberStatus
) -> MemberStatus:
    """Poll the replica until `proof` holds or the deadline passes, and return its last status. A
    busy platform may still report the old process when the new process is already serving."""
    found = [now]

    def proves() -> bool:
        if proof(before, found[-1]):
            return True
        found.append(context.replica(before.name))
        return False

    with contextlib.suppress(DeadlinePassedError):  # on a timeout, `repeat` reports the failure
        context.cluster.wait_until(
            proves, context.options.settle_s, f"{before.name} shows the effect of the fault"
        )
    return found[-1]


def repeat(
    context: ScenarioContext,
    inject: FaultAction,
    threshold: Threshold | None = None,
    *,
    recover: FaultAction | None = None,
    times: int = 0,
    proof: tuple[str, Compare] | None = None,
) -> None:
    """Inject a fault into the leader of each replicated group in turn, `times` times (0 means
    `options.repeats`), and report the write downtimes. `proof` is a label for the report, and a
    test that each fault really had its effect. A missed threshold is reported but does not fail the
    scenario, because it depends on the machine's speed."""
    gaps: list[float] = []
    shown: list[bool] = []
    processes: list[str] = []
    groups = context.replicated_groups()
    epochs = {role: context.primary(role).epoch for role in groups}
    times = times or context.options.repeats
    for number in range(times):
        role = groups[number % len(groups)]
        gap, before, now = inject_timed(context, role, inject, recover)
        gaps.append(gap)
        if proof is not None:
            now = _proved(context, proof[1], before, now)
            shown.append(proof[1](before, now))
        processes.append(f"{now.name} {before.process or before.pid} → {now.process or now.pid}")
        context.progress(f"   {number + 1}/{times} {role} leader: write downtime {gaps[-1]:.2f} s")
    after = {role: context.primary(role).epoch for role in groups}
    detail = ", ".join(f"{role} {epochs[role]} → {after[role]}" for role in groups)
    if proof is not None:
        context.evidence(proof[0], all(shown), ", ".join(processes))
    newer = all(after[role] > epochs[role] for role in groups[: len(gaps)])
    context.evidence("a new epoch for each fault", newer, detail)
    context.result.figures["gaps_s"] = " ".join(f"{gap:.2f}" for gap in gaps)
    context.result.figures["gap_median_s"] = statistics.median(gaps)
    context.result.figures["gap_longest_s"] = max(gaps)
    if threshold is not None:
        context.result.figures["threshold"] = threshold.verdict(gaps)
