"""The fault agent injects each fault, refuses impossible ones, and ends all of them."""

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from emporium.lab.cluster import fault_injection
from emporium_e2e import fault_agent
from emporium_e2e.client import ASK_S, Helm, Kubectl
from emporium_e2e.cluster import BY_API, CONTEXT, Cluster
from emporium_e2e.fake_cluster import FakeCluster, World
from emporium_e2e.fault_agent import FaultAgent
from emporium_e2e.settings import Settings
from emporium_tools import signals
from emporium_tools.errors import ToolError

CATALOG_0 = {"pod": "catalog-0"}
EVICT = "kubectl create --raw=/api/v1/namespaces/e2e/pods/shop-catalog-0/eviction"
FAULTS = [
    (fault_injection.KILL_PROCESS, CATALOG_0, {"pid": 4711}, "kill e2e/shop-catalog-0"),
    (fault_injection.FREEZE, CATALOG_0, {}, "freeze e2e/shop-catalog-0"),
    (fault_injection.THAW, CATALOG_0, {}, "thaw e2e/shop-catalog-0"),
    (fault_injection.CUT_NODE, CATALOG_0, {"node": "node-1"}, "cut node-1"),
    (fault_injection.CRASH_NODE, CATALOG_0, {"node": "node-1"}, "crash node-1"),
    (fault_injection.CRASH_NODE, {"node": "node-2"}, {"node": "node-2"}, "crash node-2"),
]


@pytest.mark.parametrize(("verb", "parameters", "fields", "done"), FAULTS)
def test_a_fault_is_done_and_answered(
    agent: FaultAgent,
    world: World,
    verb: str,
    parameters: dict[str, str],
    fields: object,
    done: str,
) -> None:
    """The target is the pod's name in the release, or its node."""
    assert agent.execute(verb, parameters) == {"ok": True, **fields}  # type: ignore[dict-item]
    assert done in world.done


def test_faults_end_in_reverse_order(agent: FaultAgent, world: World) -> None:
    """An interrupt of the run ends them, too."""
    with pytest.raises(KeyboardInterrupt), agent:  # noqa: PT012 (what happens before counts)
        for verb in (
            fault_injection.FREEZE,
            fault_injection.CUT_NODE,
            fault_injection.DRAIN_NODE,
            fault_injection.CRASH_NODE,
        ):
            assert agent.execute(verb, CATALOG_0)["ok"]
        world.done.clear()
        raise KeyboardInterrupt
    recovered = [
        "restart node-1",
        "kubectl uncordon node-1",
        "heal node-1",
        "thaw e2e/shop-catalog-0",
    ]
    assert world.done == recovered


def test_an_ended_fault_isnt_ended_again(agent: FaultAgent, world: World) -> None:
    """Each end that the job requests is done once."""
    with agent:
        for begin, end in (
            (fault_injection.FREEZE, fault_injection.THAW),
            (fault_injection.CUT_NODE, fault_injection.HEAL_NODE),
            (fault_injection.DRAIN_NODE, fault_injection.UNCORDON_NODE),
            (fault_injection.CRASH_NODE, fault_injection.RESTART_NODE),
        ):
            assert agent.execute(begin, CATALOG_0)["ok"]
            assert agent.execute(end, CATALOG_0)["ok"]
        assert agent.execute(fault_injection.API_OUTAGE, {"seconds": "20"}) == {
            "ok": True,
            "seconds": 20.0,
        }
        world.done.clear()
    assert world.done == []


def test_a_fault_that_failed_half_way_is_ended(agent: FaultAgent, world: World) -> None:
    """A failed cut may have had an effect."""
    world.broken = {"cut", "api-stop"}
    with agent:
        assert agent.execute(fault_injection.CUT_NODE, CATALOG_0) == {
            "ok": False,
            "reason": "cut node-1 failed",
        }
        assert not agent.execute(fault_injection.API_OUTAGE, {"seconds": "5"})["ok"]
    assert world.done[-2:] == ["api-start", "heal node-1"]


def test_a_failed_recovery_prevents_no_other(agent: FaultAgent, world: World) -> None:
    """All faults are ended, and the error names the failed one."""
    world.broken = {"heal"}
    for verb in (fault_injection.FREEZE, fault_injection.CUT_NODE):
        agent.execute(verb, CATALOG_0)
    with pytest.raises(ToolError, match="heal node-1"), agent:
        pass
    assert world.done[-2:] == ["heal node-1", "thaw e2e/shop-catalog-0"]


def test_an_unexpected_error_prevents_no_other_recovery(
    agent: FaultAgent, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The error may come from an invalid answer, for example."""

    def broken(node: str) -> None:
        raise ValueError(node)

    monkeypatch.setattr(agent._cluster, "heal", broken)
    for verb in (fault_injection.FREEZE, fault_injection.CUT_NODE):
        agent.execute(verb, CATALOG_0)
    assert agent.recover() == ["heal node-1: node-1"]
    assert world.done[-1] == "thaw e2e/shop-catalog-0"


@pytest.fixture
def _handlers() -> Iterator[None]:
    """Handle every signal, also SIGHUP under nohup, and restore the handlers afterwards."""
    before = {number: signal.signal(number, signal.SIG_DFL) for number in signals.SIGNALS}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.mark.usefixtures("_handlers")
@pytest.mark.parametrize("number", signals.SIGNALS)
def test_a_signal_doesnt_interrupt_the_recovery(
    agent: FaultAgent, world: World, monkeypatch: pytest.MonkeyPatch, number: signal.Signals
) -> None:
    """This holds for a first signal at the end of a run, and for a second one after an
    interrupt."""
    signals.unwind()

    def heal(node: str) -> None:
        signal.raise_signal(number)
        world.done.append(f"heal {node}")

    monkeypatch.setattr(agent._cluster, "heal", heal)
    with agent:
        agent.execute(fault_injection.CUT_NODE, CATALOG_0)
    assert world.done[-1] == "heal node-1"
    with pytest.raises(KeyboardInterrupt), agent:  # noqa: PT012 (what happens before counts)
        agent.execute(fault_injection.CUT_NODE, CATALOG_0)
        world.done.clear()
        signal.raise_signal(number)
    assert world.done == ["heal node-1"]
    signal.raise_signal(number)  # the clean-up after it isn't interrupted either


def test_the_job_waits_longer_than_any_roll_out() -> None:
    """Otherwise the next scenario would start during a roll-out. The sum has Helm's limit, the call
    and the revision."""
    assert fault_agent.ROLL_S + 2 * ASK_S < fault_injection.ANSWER_S
    assert fault_agent.NODE_S + 2 * ASK_S < fault_injection.ANSWER_S


# --- drains ---

DRAIN = "kubectl drain node-1 --ignore-daemonsets --delete-emptydir-data"
OURS = "app.kubernetes.io/instance=shop"


class SharedCluster(FakeCluster):
    """A cluster of kind context."""

    kind = CONTEXT
    verbs = BY_API


@pytest.fixture
def sharing(world: World, kubectl: Kubectl) -> FaultAgent:
    """A fault agent for a cluster that others use, too; their pods aren't on the node."""
    world.answers["kubectl get pods --all-namespaces"] = {
        "items": [{"metadata": {"name": "shop-catalog-0", "namespace": "e2e"}}]
    }
    return FaultAgent(
        SharedCluster(world), kubectl, Helm(kubectl.program, kubectl, "shop", Path("c")), "shop"
    )


def test_a_drain_of_the_own_cluster_evicts_all_pods(agent: FaultAgent, world: World) -> None:
    """The command is that of an administrator."""
    assert agent.execute(fault_injection.DRAIN_NODE, CATALOG_0) == {"ok": True, "node": "node-1"}
    assert f"{DRAIN} --timeout=300s" in world.done


def test_a_drain_of_a_shared_cluster_evicts_own_pods_only(
    sharing: FaultAgent, world: World
) -> None:
    """A selector limits the drain to the release."""
    assert sharing.execute(fault_injection.DRAIN_NODE, CATALOG_0) == {
        "ok": True,
        "node": "node-1",
    }
    assert f"{DRAIN} --pod-selector={OURS} --timeout=300s" in world.done
    listed = next(done for done in world.done if "--all-namespaces" in done)
    assert f"--selector={OURS} --field-selector=spec.nodeName=node-1" in listed


def test_a_drain_that_would_hit_another_release_is_refused(
    sharing: FaultAgent, world: World
) -> None:
    """A release of the same name in another namespace has the same label."""
    world.answers["kubectl get pods --all-namespaces"] = {
        "items": [{"metadata": {"name": "shop-cache-0", "namespace": "theirs"}}]
    }
    answer = sharing.execute(fault_injection.DRAIN_NODE, CATALOG_0)
    assert not answer["ok"]
    assert "theirs" in answer["reason"]
    assert not any("drain" in done for done in world.done)


def test_a_cordoned_node_isnt_drained(agent: FaultAgent, world: World) -> None:
    """At the end it would be uncordoned, against the wish of its administrator."""
    world.answers["kubectl get node node-1"] = {"spec": {"unschedulable": True}}
    with agent:
        answer = agent.execute(fault_injection.DRAIN_NODE, CATALOG_0)
    assert not answer["ok"]
    assert "node-1" in answer["reason"]
    assert not any("drain" in done or "uncordon" in done for done in world.done)


def test_a_failed_drain_may_be_repeated(agent: FaultAgent, world: World) -> None:
    """The agent itself has cordoned the node."""
    world.answers["kubectl drain"] = ToolError("not done within 330 s")
    with agent:
        assert not agent.execute(fault_injection.DRAIN_NODE, CATALOG_0)["ok"]
        world.answers["kubectl get node node-1"] = {"spec": {"unschedulable": True}}
        world.answers["kubectl drain"] = ""
        assert agent.execute(fault_injection.DRAIN_NODE, CATALOG_0)["ok"]
    assert world.done[-1] == "kubectl uncordon node-1"


def test_the_end_of_a_missing_fault_is_refused(agent: FaultAgent) -> None:
    """The answer names the node."""
    answer = agent.execute(fault_injection.HEAL_NODE, {"node": "node-2"})
    assert not answer["ok"]
    assert "node-2" in answer["reason"]


@pytest.mark.parametrize(
    "verb", [fault_injection.CUT_NODE, fault_injection.CRASH_NODE, fault_injection.DRAIN_NODE]
)
def test_the_jobs_own_node_is_spared(agent: FaultAgent, world: World, verb: str) -> None:
    """order-1 runs on it."""
    answer = agent.execute(verb, {"pod": "order-1"})
    assert "node-3" in answer["reason"]
    assert not any(done.startswith(("cut", "crash", "kubectl drain")) for done in world.done)


def test_an_eviction_is_allowed(agent: FaultAgent, world: World) -> None:
    """It is the API's eviction, not a deletion."""
    assert agent.execute(fault_injection.EVICT_POD, CATALOG_0) == {
        "ok": True,
        "refused": False,
        "reason": "",
    }
    assert '"kind": "Eviction"' in world.done[-1]


def test_an_eviction_is_refused(agent: FaultAgent, world: World) -> None:
    """A disruption budget refuses it; any other error isn't a refusal."""
    refusal = "Error from server (TooManyRequests): Cannot evict pod: it would violate the budget."
    world.answers[EVICT] = ToolError(f"failed (1): kubectl create\n    {refusal}")
    assert agent.execute(fault_injection.EVICT_POD, CATALOG_0) == {
        "ok": True,
        "refused": True,
        "reason": refusal,
    }
    world.answers[EVICT] = ToolError("failed (1): kubectl create\n    (NotFound)")
    assert not agent.execute(fault_injection.EVICT_POD, CATALOG_0)["ok"]


def test_a_lost_disk_is_another_claim(
    agent: FaultAgent, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The claim and the pod are deleted; a pod that waits for a missing claim is deleted again."""
    monkeypatch.setattr(fault_agent, "STUCK_S", 0.0)
    old, new = {"metadata": {"uid": "a"}}, {"metadata": {"uid": "b"}, "status": {"phase": "Bound"}}
    world.answers["kubectl get pvc"] = [old, old, "", "", new]
    assert agent.execute(fault_injection.LOSE_DISK, CATALOG_0)["ok"]
    deletions = [done for done in world.done if "delete" in done]
    assert deletions[0] == "kubectl delete pvc data-shop-catalog-0 --wait=false"
    assert len([done for done in deletions if "delete pod shop-catalog-0" in done]) >= 2


def test_a_pod_with_an_unbound_claim_is_deleted_again(
    agent: FaultAgent, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The pod had its node before the claim existed, so the provisioner has no node."""
    monkeypatch.setattr(fault_agent, "UNBOUND_S", 0.0)
    old = {"metadata": {"uid": "a"}}
    pending = {"metadata": {"uid": "b"}, "status": {"phase": "Pending"}}
    bound = {"metadata": {"uid": "b"}, "status": {"phase": "Bound"}}
    world.answers["kubectl get pvc"] = [old, pending, pending, bound]
    assert agent.execute(fault_injection.LOSE_DISK, CATALOG_0)["ok"]
    assert len([done for done in world.done if "delete pod shop-catalog-0" in done]) >= 2


def test_an_old_claim_that_stays_is_a_failure(
    agent: FaultAgent, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The job must not take the old disk for a new one."""
    monkeypatch.setattr(fault_agent, "DISK_S", 0.05)
    world.answers["kubectl get pvc"] = {"metadata": {"uid": "a"}}
    assert not agent.execute(fault_injection.LOSE_DISK, CATALOG_0)["ok"]


def test_upgrade_and_rollback(agent: FaultAgent, world: World) -> None:
    """The current values stay, and the answer has the new revision."""
    answer = agent.execute(fault_injection.UPGRADE, {"set": "image.tags.catalog=v2,logLevel=debug"})
    assert answer == {"ok": True, "revision": 3}
    assert any(
        "--reset-then-reuse-values --set=image.tags.catalog=v2,logLevel=debug --wait" in d
        for d in world.done
    )
    assert agent.execute(fault_injection.ROLLBACK, {})["ok"]
    assert any("helm rollback shop --wait" in done for done in world.done)


def test_a_rollback_never_removes_the_job(agent: FaultAgent, world: World) -> None:
    """The revision before the job's start has no job."""
    world.answers["helm history"] = [[{"revision": 1}, {"revision": 2}]]
    reason = agent.execute(fault_injection.ROLLBACK, {})["reason"]
    assert "upgrade" in reason
    assert not any("rollback" in done for done in world.done)


@pytest.mark.parametrize(
    ("verb", "parameters", "why"),
    [
        (fault_injection.UPGRADE, {"set": "a b"}, "'a b'"),
        (fault_injection.API_OUTAGE, {"seconds": "many"}, "many"),
        (fault_injection.API_OUTAGE, {"seconds": "3600"}, "3600"),
        (fault_injection.CUT_NODE, {}, "pod"),
        (
            fault_injection.DRAIN_NODE,
            {"node": "--all"},
            "'--all'",
        ),
        ("dance", {}, "dance"),
    ],
)
def test_an_invalid_request_is_answered_with_the_reason(
    agent: FaultAgent, verb: str, parameters: dict[str, str], why: str
) -> None:
    """It raises no exception, since the job waits for an answer."""
    answer = agent.execute(verb, parameters)
    assert not answer["ok"]
    assert why in answer["reason"]


def test_a_context_has_only_the_faults_of_the_api(world: World, kubectl: Kubectl) -> None:
    """The job gets no other verb, and any other one is refused."""
    helm = Helm(kubectl.program, kubectl, "shop", kubectl.program)
    agent = FaultAgent(Cluster(Settings(context="mine"), "asked for"), kubectl, helm, "shop")
    assert agent.available_verbs() == [
        *(
            fault_injection.LOSE_DISK,
            fault_injection.DRAIN_NODE,
            fault_injection.UNCORDON_NODE,
            fault_injection.EVICT_POD,
        ),
        *(fault_injection.UPGRADE, fault_injection.ROLLBACK, fault_injection.COLLECT),
    ]
    assert not agent.execute(fault_injection.CUT_NODE, {"node": "node-1"})["ok"]
    assert world.done == []
