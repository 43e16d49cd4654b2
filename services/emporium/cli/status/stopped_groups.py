"""`status --namespace`: the causes of an outage that only the StatefulSets show."""

import shlex
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from emporium.admin.backup.pods import Pods, group_size, replacing_since
from emporium.cli.status.health import StoreHealth
from emporium.core.contracts.health.kinds import CRITICAL
from emporium.core.contracts.health.store_health import HealthProblem
from emporium.core.contracts.roles import GROUPS

_UNFINISHED: Final = (
    "Do not scale the StatefulSets or roll the release back. If the store has run since then, or"
    " that restore cannot finish, see docs/operating/restore.md#abandoning-a-restore. Otherwise"
    " repeat that `emporium restore` or `pods place`, unless it still runs."
)


def with_causes(health: StoreHealth, release: Pods) -> StoreHealth:
    """Add a stopped group or an unfinished restore to the problems. Either explains the other
    problems, so their remedies, which assume a fault, are dropped. Raises LocalError."""
    sets, problems = {role: release.statefulset(role) for role in GROUPS}, health.problems
    # `helm rollback` starts the groups of an unfinished restore, whose ledgers may then differ.
    has_mismatch = any(each.kind == "ledger_mismatch" for each in problems)
    if causes := tuple(_causes(release, sets, has_mismatch=has_mismatch)):
        problems = (*causes, *(replace(each, remedy="") for each in problems))
    return replace(health, problems=problems)


def _causes(
    release: Pods, sets: dict[str, dict[str, Any]], *, has_mismatch: bool
) -> Iterator[HealthProblem]:
    stopped = {role: each for role, each in sets.items() if not each["spec"]["replicas"]}
    suspects = sets if has_mismatch else stopped
    if since := max(map(replacing_since, suspects.values()), default=""):
        text = f"the restore of {since} is unfinished"
        yield HealthProblem("unfinished_restore", (*sets,), None, text, CRITICAL, _UNFINISHED)
        return
    for role, each in stopped.items():
        name, replicas = each["metadata"]["name"], group_size(each, role)
        start = release.command("scale", "statefulset", name, f"--replicas={replicas}")
        text = f"the StatefulSet {name} is scaled to 0"
        remedy = f"Unless a recovery is under way, run `{shlex.join(start)}`."
        yield HealthProblem("group_stopped", (role,), None, text, CRITICAL, remedy)
