"""`status --namespace`: the causes of an outage that only Kubernetes has."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from emporium.admin.backup.pods import Pods, group_size
from emporium.cli.status.health import StoreHealth
from emporium.core.contracts.health.kinds import CRITICAL
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.roles import GROUPS
from emporium.core.storage.data_folder import UNFINISHED_REASON, UNFINISHED_RESTORE

_REPEAT: Final = (
    "Repeat that `emporium restore` or `pods place`, unless it still runs. To keep the earlier"
    " data, see docs/operating/restore.md#abandoning-a-restore."
)


def with_causes(health: StoreHealth, release: Pods) -> StoreHealth:
    """Add a stopped group or an unfinished restore to the problems. Either explains the other
    problems, so their remedies, which assume a fault, are dropped. Raises LocalError."""
    problems = health.problems
    if causes := tuple(_causes(release, problems)):
        problems = (*causes, *(replace(each, remedy="") for each in problems))
    return replace(health, problems=problems)


def _causes(release: Pods, problems: Sequence[HealthProblem]) -> Iterator[HealthProblem]:
    if any(UNFINISHED_REASON in each.text for each in problems):
        yield HealthProblem(UNFINISHED_RESTORE, GROUPS, None, UNFINISHED_REASON, CRITICAL, _REPEAT)
        return
    for role in GROUPS:
        if (found := release.statefulset(role))["spec"]["replicas"]:
            continue
        name, replicas = found["metadata"]["name"], group_size(found, role)
        start = release.command("scale", "statefulset", name, f"--replicas={replicas}")
        text = f"the StatefulSet {name} is scaled to 0"
        remedy = f"Unless a recovery is under way, run `{shlex.join(start)}`."
        yield HealthProblem("group_stopped", (role,), None, text, CRITICAL, remedy)
