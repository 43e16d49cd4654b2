"""The chart's probes, played against the StatefulSet controller of Kubernetes 1.37.

The rule is that of `updateStatefulSetAfterInvariantEstablished` in Kubernetes v1.37.3. With the
policy `Parallel`, it deletes every unready pod of the old revision at once. Only the deletion of
ready pods is limited by `maxUnavailable`.
"""

from dataclasses import dataclass

import pytest

from tests.support.chart import COMPONENT, Document, of_kind, render

ROLES = ("catalog", "order", "frontend")
RELEASED_PROBE = {"periodSeconds": 1, "timeoutSeconds": 2, "failureThreshold": 2}


@dataclass(eq=False)
class Pod:
    """A pod whose new revision never becomes ready."""

    outdated: bool = True
    failed_probes: int = 0


def rendered_specs(readiness: dict[str, int]) -> dict[str, Document]:
    """The StatefulSets' specifications with these probe values, by role."""
    sets = of_kind(render(values={"probes": {"readiness": readiness}}), "StatefulSet")
    return {each["metadata"]["labels"][COMPONENT]: each["spec"] for each in sets}


@pytest.fixture(scope="module", params=[{}, RELEASED_PROBE], ids=["default", "reused"])
def specs(request) -> dict[str, Document]:
    """The specifications of a new store, and after an upgrade with `--reuse-values`."""
    return rendered_specs(request.param)


def survivors(spec: Document, stall_s: int) -> int:
    """The old pods that remain if `/readyz` fails for this long during a stuck rollout. A stall of
    one replica has that effect on the other, which loses its majority."""
    assert spec["podManagementPolicy"] == "Parallel"
    probe = spec["template"]["spec"]["containers"][0]["readinessProbe"]
    budget = spec["updateStrategy"]["rollingUpdate"].get("maxUnavailable", 1)
    pods = [Pod() for _ in range(spec["replicas"])]

    def reconcile() -> None:
        ready = [p for p in pods if p.outdated and p.failed_probes < probe["failureThreshold"]]
        spare = max(0, budget - (len(pods) - len(ready)))
        kept = ready[: len(ready) - spare]
        for pod in pods:
            pod.outdated = pod in kept

    reconcile()
    for _ in range(0, stall_s + 1, probe["periodSeconds"]):
        for pod in pods:
            pod.failed_probes += 1
        reconcile()
    return sum(pod.outdated for pod in pods)


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("stall_s", [0, 4, 25])
def test_a_stall_does_not_spread_a_broken_revision(specs, role, stall_s):
    """The rollout stays at one pod, so sales resume when the stall ends."""
    assert survivors(specs[role], stall_s) == specs[role]["replicas"] - 1


@pytest.mark.parametrize("role", ROLES)
def test_a_lasting_fault_still_makes_pods_unready(specs, role):
    """Services and disruption budgets need to know. The controller then replaces the pods."""
    assert survivors(specs[role], 35) == 0


def test_another_threshold_is_kept():
    """Only the default of earlier charts counts as unset."""
    assert survivors(rendered_specs({"failureThreshold": 3})["order"], 4) == 0
