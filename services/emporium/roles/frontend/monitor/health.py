"""Determines whether orders can succeed through this frontend, and lists the store's problems."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from emporium.core.contracts.health.leaders import NO_REPLICA
from emporium.core.contracts.health.processes import current_facts, process_of
from emporium.core.contracts.health.store_health import FrontendHealth, HealthProblem
from emporium.core.contracts.health.verdict import diagnose
from emporium.core.contracts.messages.replica_gauges import COPYING_LEDGER
from emporium.core.net import absences
from emporium.core.ops import watched_files
from emporium.roles.frontend.monitor.configuration import reload_problems
from emporium.roles.frontend.monitor.divergence import Divergence
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.monitor.rows import replica_rows
from emporium.roles.frontend.routing.cluster_client import ClusterClient


def assess(
    cluster: ClusterClient,
    divergence: Divergence,
    faults: FaultWatch | None = None,
    frontend: int = 0,
    rows: Sequence[Mapping[str, Any]] = (),
) -> FrontendHealth:
    """Combine the cluster view with the divergence check and the replicas' status reports. Makes no
    network calls. `frontend` is the id of this process. `rows` describe the processes to assess, in
    the format of `/v1/cluster`. By default, only the replicas are assessed."""
    leaders, reason = cluster.leaders(), cluster.why_not_selling()
    for role, leader in leaders.items():
        if faults and leader and faults.awaits_ledger_copy(role, leader.route):
            reason = reason or COPYING_LEDGER
    problems = cluster.stopped.problems() + tuple(
        HealthProblem(each.kind, each.processes, each.ms, str(each)) for each in cluster.problems()
    )
    for role, group in faults.groups.items() if faults else ():
        problems += tuple(group.problems(len(cluster.addresses(role))))
    failed = (what for what, problem in watched_files.problems().items() if problem)
    problems += tuple(reload_problems(f"frontend-{frontend}", failed))
    via = {
        role: None if leader is None or leader.via == NO_REPLICA else leader.via
        for role, leader in leaders.items()
    }
    seen = FrontendHealth(not reason, reason, problems, via)
    rows = rows or replica_rows(cluster, divergence, faults)
    processes = [process_of(current_facts(row, seen)) for row in rows]
    local = faults is not None and faults.supervised
    reason, problems = diagnose(processes, problems, reason, local=local, absent=absences.current())
    if local:
        problems = tuple(map(_with_data_option, problems))
    return FrontendHealth(not reason, reason, problems, via)


def _with_data_option(problem: HealthProblem) -> HealthProblem:
    """If the problem's remedy suggests an `emporium` command, remind the operator to pass `--data`.
    Without it, the command could act on another store in the default directory. A frontend does not
    know the data directory, so it cannot fill in the option itself."""
    if "`emporium " not in problem.remedy:
        return problem
    return replace(problem, remedy=f"{problem.remedy} Add this store's --data option, if any.")
