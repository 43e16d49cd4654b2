"""Kubernetes scenarios that delete pods and kill processes."""

from emporium.lab.cluster import fault_injection
from emporium.lab.cluster.port import MemberStatus
from emporium.lab.faults import kinds
from emporium.lab.scenarios.context import ScenarioContext
from emporium.lab.scenarios.timed_faults import Threshold, latency, repeat, restart_together

GRACEFUL, FORCED = 15, 9
GRACEFUL_THRESHOLD, SIGKILL_THRESHOLD = Threshold(0.5, 2.0), Threshold(1.5, 5.0)
ROLLING_SHARE = 0.999
ROLLING_LOAD_S = 900.0


def graceful_deletion(context: ScenarioContext) -> None:
    """Delete the leader's pod gracefully; it transfers leadership."""
    repeat(context, lambda name: context.cluster.kill(name, GRACEFUL), GRACEFUL_THRESHOLD)


def forced_deletion(context: ScenarioContext) -> None:
    """Force-delete the leader's pod; the replacement waits for the same volume."""
    repeat(context, lambda name: context.cluster.inject(fault_injection.FORCE_DELETE, pod=name))


def process_killed(context: ScenarioContext) -> None:
    """Kill the leader's process; its container restarts in the same pod."""

    def inject(name: str) -> None:
        context.cluster.inject(fault_injection.KILL_PROCESS, pod=name)

    repeat(
        context,
        inject,
        SIGKILL_THRESHOLD,
        proof=("containers restarted in the same pods", _container_restarted),
    )


def _container_restarted(before: MemberStatus, after: MemberStatus) -> bool:
    """Whether the replica runs in the same pod as before, but in a new container."""
    (pod, _, container), (now, _, another) = (r.process.partition("/") for r in (before, after))
    return bool(pod) and now == pod and another not in ("", container)


def role_deleted(context: ScenarioContext) -> None:
    """Delete all pods of each role in turn; every role recovers."""
    for role in ("cache", "catalog", "order", "frontend"):
        victims = context.replicas(role)
        if victims:
            restart_together(context, victims, FORCED)
            context.wait_for_purchases()


def release_restarted(context: ScenarioContext) -> None:
    """Delete all pods at once; the store recovers with all its data."""
    restart_together(context, context.cluster.replicas(), GRACEFUL)


def rolling_deletion(context: ScenarioContext) -> None:
    """Delete each pod in turn under sustained load, and measure purchase latency."""
    if context.load is None:
        return
    needed = context.options.rolling_purchases
    start = context.load.counts().acknowledged
    pods = [replica.name for replica in context.cluster.replicas()]
    share = needed // len(pods) + 1
    for number, name in enumerate(pods, 1):
        outage = context.inject(kinds.kill(context.cluster, GRACEFUL), context.replica(name))
        context.recover(outage)
        context.wait_recovered(outage)
        context.all_restarted(outage)
        context.progress(f"   {number}/{len(pods)} {name}")
        context.load.wait_acknowledged(number * share, ROLLING_LOAD_S, since=start)
    found = latency(context.recorder.operations())
    context.evidence(f"{needed} purchases", found.count >= needed, f"{found.count}")
    word = "met" if found.share >= ROLLING_SHARE else "MISSED"
    context.result.figures["threshold"] = f"{word}: {found} (threshold {ROLLING_SHARE:.1%})"
