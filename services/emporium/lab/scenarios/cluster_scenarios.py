"""Kubernetes scenarios for node faults, Helm upgrades, scaling and API server outages."""

import contextlib
import functools
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Self

from emporium.client.addresses import base_url
from emporium.client.http_client import StoreError
from emporium.core.contracts.roles import GROUPS, ROLES
from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.port import (
    Cluster,
    DeadlinePassedError,
    FaultInjectionError,
    MemberStatus,
)
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.timed_faults import Compare, Threshold, leader_on_another_node, repeat
from emporium.lab.workload.store import Store

CUT_THRESHOLD = Threshold(3.0, 8.0)
CHANGED = "requests.timeoutMs=4800"
"""A Helm value that every role reads, so changing it replaces every pod."""
OUTAGE_S = 20
CHECK_S = 0.2
BROKEN = 500
"""HTTP statuses from this value up are server errors, which do not tell `_check_token` whether a
token is valid."""


def node_cut(context: ScenarioContext) -> None:
    """Partition the leader's node, then reconnect it; the majority keeps serving."""
    times, proof = context.options.repeats, ("the same processes reconnect", _same_process)
    _on_its_node(
        context, (fault_injection.CUT_NODE, fault_injection.HEAL_NODE), times, proof, CUT_THRESHOLD
    )


def node_crashed(context: ScenarioContext) -> None:
    """Crash and restart the leader's node; its volumes and pods recover."""
    proof = ("the processes were restarted", lambda before, after: not _same_process(before, after))
    _on_its_node(
        context, (fault_injection.CRASH_NODE, fault_injection.RESTART_NODE), len(GROUPS), proof
    )


def _same_process(before: MemberStatus, after: MemberStatus) -> bool:
    return (before.pid, before.process) == (after.pid, after.process)


def _on_its_node(
    context: ScenarioContext,
    faults: tuple[str, str],
    times: int,
    proof: tuple[str, Compare],
    threshold: Threshold | None = None,
) -> None:
    """Inject a fault into a leader's node and recover the node, `times` times. `faults` names the
    actions that begin and end the fault. The leader's pod must be unreachable between them."""
    begin, end = faults
    nodes: list[str] = []
    silent: list[bool] = []

    def inject(name: str) -> None:
        nodes.append(_begin(context, begin, end, name))

    def recover(name: str) -> None:
        try:
            silent.append(not context.replica(name).answers)
        finally:
            context.cluster.inject(end, node=nodes[-1])

    repeat(context, inject, threshold, recover=recover, times=times, proof=proof)
    detail = f"{sum(silent)} of {times}: {', '.join(nodes)}"
    context.evidence(f"{begin} makes the pod unreachable", sum(silent) == times, detail)


def _begin(context: ScenarioContext, begin: str, end: str, pod: str) -> str:
    """Inject the fault `begin` into a pod's node, and return the node's name. A failed injection
    may have been applied in part, so it is undone with `end` before FaultInjectionError is
    raised."""
    try:
        return str(context.cluster.inject(begin, pod=pod)["node"])
    except FaultInjectionError:
        with contextlib.suppress(FaultInjectionError):
            context.cluster.inject(end, pod=pod)
        raise


def node_drained(context: ScenarioContext) -> None:
    """Drain the catalog leader's node; the disruption budget blocks a second eviction."""
    before = leader_on_another_node(context, "catalog")
    begin, end = fault_injection.DRAIN_NODE, fault_injection.UNCORDON_NODE
    nodes: list[str] = []
    drain = kinds.per_process(
        lambda pod: nodes.append(_begin(context, begin, end, pod)),
        lambda _pod: context.cluster.inject(end, node=nodes[-1]),
    )
    with _RunningCounts(context.cluster) as counts, context.outage(drain, before) as outage:
        context.expect_failover(outage)
        context.wait_for_purchases()
        _check_disruption_budget(context, before)
    lowest = counts.lowest
    detail = ", ".join(f"{role} {low} of {counts.all[role]}" for role, low in lowest.items())
    majority = all(2 * low > counts.all[role] for role, low in lowest.items())
    context.check("each group keeps a running majority", lowest and majority, detail)


def _check_disruption_budget(context: ScenarioContext, drained: MemberStatus) -> None:
    """Check that a second eviction is rejected while a group is missing a replica. If the drained
    pod already runs on another node, a follower is evicted first."""
    group = drained.role
    missing = drained.name
    if context.replica(drained.name).healthy:
        missing = next(r.name for r in context.backups(group) if r.name != drained.name)
        context.cluster.wait_until(
            lambda: (
                not context.cluster.inject(fault_injection.EVICT_POD, pod=missing).get("refused")
            ),
            context.options.healthy_s,
            f"{missing} can be evicted after the recovery of {drained.name}",
        )
    answer = context.cluster.inject(fault_injection.EVICT_POD, pod=context.primary(group).name)
    detail = f"{missing} is missing; {answer.get('reason', '')}"
    context.evidence("a second eviction is rejected", answer.get("refused"), detail)


class _RunningCounts:
    """Counts the running processes of each group while the block runs, and keeps the lowest count.
    It counts processes rather than successful requests, because a PodDisruptionBudget only keeps
    pods running. Clients may still need time to reach a new leader."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._count, name="running-counts", daemon=True)
        self.lowest: dict[str, int] = {}
        self.all: dict[str, int] = {}

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()

    def _count(self) -> None:
        stopped = False
        while not stopped:
            replicas = self._cluster.replicas()
            for role in GROUPS:
                group = [r for r in replicas if r.role == role]
                running = sum(bool(r.pid or r.process) for r in group)
                self.all[role] = len(group)
                self.lowest[role] = min(running, self.lowest.get(role, running))
            stopped = self._stopped.wait(CHECK_S)


def upgrade(context: ScenarioContext) -> None:
    """Run `helm upgrade` with a changed setting; every pod is replaced in turn."""
    _roll(context, lambda: context.cluster.inject(fault_injection.UPGRADE, set=CHANGED))


def rollback(context: ScenarioContext) -> None:
    """Run `helm rollback`; every pod is replaced in turn."""
    _roll(context, lambda: context.cluster.inject(fault_injection.ROLLBACK))


def _roll(context: ScenarioContext, update: Callable[[], object]) -> None:
    """Replace every pod by a rolling update. Every purchase and read of the background load must
    get a response, which `runner.finish` checks after stopping the load."""
    context.all_answered = True
    before = context.cluster.replicas()
    update()
    now = {replica.name: replica for replica in context.wait_healthy()}
    for replica in before:
        context.new_process(replica, now[replica.name])
    context.wait_for_purchases()


def next_version(context: ScenarioContext) -> None:
    """Upgrade to an image with the next message version, then roll back."""
    tag = context.options.next_tag
    values = ",".join(f"image.tags.{role}={tag}" for role in ROLES)
    version = max(_message_versions(context).values())
    _prove_version(context, version, "before")
    try:
        _roll(context, lambda: context.cluster.inject(fault_injection.UPGRADE, set=values))
        _prove_version(context, version + 1, "after the upgrade")
    finally:
        _roll(context, lambda: context.cluster.inject(fault_injection.ROLLBACK))
    _prove_version(context, version, "after the rollback")


def _message_versions(context: ScenarioContext) -> dict[str, int]:
    """The wire protocol version that each catalog and order replica uses."""
    return {r.name: r.message_version for role in GROUPS for r in context.replicas(role)}


def _prove_version(context: ScenarioContext, version: int, when: str) -> None:
    """Wait until every replica uses this wire protocol version, which requires its old connections
    to close, and record the result in the report."""
    with contextlib.suppress(DeadlinePassedError):  # a timeout is reported below
        context.cluster.wait_until(
            lambda: set(_message_versions(context).values()) == {version},
            context.options.settle_s,
            f"all replicas use message version {version}",
        )
    found = _message_versions(context)
    detail = ", ".join(f"{name} {used}" for name, used in found.items())
    shown = version > 0 and set(found.values()) == {version}
    context.evidence(f"all replicas use message version {version} {when}", shown, detail)


def secrets_rotated(context: ScenarioContext) -> None:
    """Rotate the group secret and the operator token; the old token is rejected.

    Processes authenticate each other with the group secret. No process reveals it, so its rotation
    is checked indirectly: after each Helm upgrade, every pod must be new and reach its peers. The
    operator token is checked directly, by sending the old and the new token.
    """
    secret, token = context.cluster.secret_generations()
    old = context.cluster.operator_token()
    for values in (
        f"secrets.generation={secret + 1},secrets.acceptPrevious=true",
        "secrets.acceptPrevious=false",
        f"secrets.operatorTokenGeneration={token + 1}",
    ):
        _roll(
            context, functools.partial(context.cluster.inject, fault_injection.UPGRADE, set=values)
        )
    context.cluster.wait_until(  # the kubelet updates a mounted Secret within about a minute
        lambda: context.cluster.operator_token() != old,
        context.options.healthy_s,
        "the new operator token is mounted",
    )
    now = (secret + 1, token + 1)
    found = context.cluster.secret_generations()
    context.evidence(
        "the pods use the new secret generations", found == now, f"{(secret, token)} → {found}"
    )
    _check_token(context, "the old operator token is rejected", old, 401)
    _check_token(
        context, "the new operator token is accepted", context.cluster.operator_token(), 200
    )


def _check_token(context: ScenarioContext, what: str, token: str, expected: int) -> None:
    """Record whether every catalog replica responds to `token` with the `expected` status."""
    client = Store(context.cluster.frontends(), token=token)
    found: dict[str, int] = {}

    def all_answered() -> bool:
        group = context.replicas("catalog")
        for replica in group:
            with contextlib.suppress(StoreError):  # a busy replica is polled again
                found[replica.name] = client.get_at(f"{base_url(replica.address)}/v1/digest").status
        return len(found) == len(group) and max(found.values()) < BROKEN

    try:
        context.cluster.wait_until(
            all_answered, context.options.settle_s, "all catalog replicas respond"
        )
    except DeadlinePassedError:
        pass  # the statuses received so far are judged below
    finally:
        client.close()
    detail = ", ".join(f"{name} {status}" for name, status in found.items())
    context.evidence(what, set(found.values()) == {expected}, detail)


def api_outage(context: ScenarioContext) -> None:
    """Stop the Kubernetes API server temporarily; purchases continue."""
    # Let pending failbacks finish first. Otherwise their leader changes would be blamed on the
    # outage.
    for role in GROUPS:
        context.settled_primary(role)
    before = {r.name: (r.process, r.epoch) for r in context.wait_healthy()}
    outage = _BackgroundFault(
        lambda: context.cluster.inject(fault_injection.API_OUTAGE, seconds=str(OUTAGE_S))
    )
    silent = _first_silence(context, outage)
    context.evidence("the API server is unreachable", silent, "listing pods fails")
    context.wait_for_purchases(context.options.during)
    silent_after = not context.cluster.reachable()
    detail = f"{context.options.during} purchases before the API server returned"
    context.evidence("purchases continue during the outage", silent_after, detail)
    outage.wait()
    after = {r.name: (r.process, r.epoch) for r in context.wait_healthy()}
    changed = [name for name, state in after.items() if state != before.get(name)]
    context.check("no replica and no leader changed", not changed, ", ".join(changed))


def _first_silence(context: ScenarioContext, outage: _BackgroundFault) -> bool:
    """Wait until the API server is unreachable (True) or the outage is over (False)."""
    silent = False

    def silent_or_over() -> bool:
        nonlocal silent
        silent = not context.cluster.reachable()
        return silent or outage.over

    context.cluster.wait_until(
        silent_or_over, context.options.healthy_s, "the API server is unreachable"
    )
    return silent


@dataclass
class _BackgroundFault:
    """A fault that is injected by a thread of its own."""

    inject: Callable[[], object]
    errors: list[Exception] = field(default_factory=list)

    def __post_init__(self) -> None:
        self._thread = threading.Thread(target=self._run, name="background-fault", daemon=True)
        self._thread.start()

    def _run(self) -> None:
        try:
            self.inject()
        except FaultInjectionError as error:
            self.errors.append(error)

    @property
    def over(self) -> bool:
        """Whether the `inject` call has returned."""
        return not self._thread.is_alive()

    def wait(self) -> None:
        """Wait for the thread, and re-raise its FaultInjectionError, if any."""
        self._thread.join()
        for error in self.errors:
            raise error


def scaled(context: ScenarioContext) -> None:
    """Scale the StatefulSets up and down; the set of voters does not change."""
    counts = {role: len(context.replicas(role)) for role in ("catalog", "frontend", "order")}
    now: list[MemberStatus] = []
    for role, steps in (("catalog", (2, 0, -1, 0)), ("frontend", (1, 0)), ("order", (1, 0))):
        found: list[int] = []
        try:
            for step in steps:
                found.append(_scale(context, role, counts[role] + step))
                context.wait_for_purchases()
        finally:
            context.cluster.inject(fault_injection.SCALE, role=role, replicas=str(counts[role]))
        now = context.wait_healthy()
        expected = [counts[role] + step for step in steps]
        detail = " → ".join(map(str, found))
        context.evidence(f"{role} was scaled, and each pod started", found == expected, detail)
    voters = {role: sum(r.voter for r in now if r.role == role) for role in GROUPS}
    expected_voters = {role: counts[role] for role in GROUPS}
    context.check("the voters are unchanged", voters == expected_voters, f"{voters}")


def _scale(context: ScenarioContext, role: str, count: int) -> int:
    """Scale a role, and wait until it has `count` pods that have all started. They need not stay
    running, because an extra pod that is not in the store's settings exits at once. Returns the
    number of pods."""
    context.cluster.inject(fault_injection.SCALE, role=role, replicas=str(count))
    found: dict[str, bool] = {}

    def all_started() -> bool:
        with contextlib.suppress(FaultInjectionError):  # if the API server is busy, poll again
            found.clear()
            found.update(context.cluster.pods(role))
        return len(found) == count and all(found.values())

    what = f"{role} has {count} started pods"
    context.cluster.wait_until(all_started, context.options.healthy_s, what)
    return len(found)
