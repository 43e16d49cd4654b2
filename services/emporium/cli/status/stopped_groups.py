"""`status --namespace`: the causes of an outage that only Kubernetes has."""

import shlex
from collections.abc import Iterator
from dataclasses import replace

from emporium.admin.backup.pods import Pods, group_size
from emporium.cli.status.health import StoreHealth
from emporium.core.contracts.health.kinds import CRITICAL
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.roles import GROUPS


def with_causes(health: StoreHealth, release: Pods) -> StoreHealth:
    """Add a stopped group to the problems. It explains the other problems, so their remedies, which
    assume a fault, are dropped. Raises LocalError."""
    problems = health.problems
    if causes := tuple(_causes(release)):
        problems = (*causes, *(replace(each, remedy="") for each in problems))
    return replace(health, problems=problems)


def _causes(release: Pods) -> Iterator[HealthProblem]:
    for role in GROUPS:
        if (found := release.statefulset(role))["spec"]["replicas"]:
            continue
        name, replicas = found["metadata"]["name"], group_size(found, role)
        start = release.command("scale", "statefulset", name, f"--replicas={replicas}")
        text = f"the StatefulSet {name} is scaled to 0"
        remedy = f"Unless a recovery is under way, run `{shlex.join(start)}`."
        yield HealthProblem("group_stopped", (role,), None, text, CRITICAL, remedy)
