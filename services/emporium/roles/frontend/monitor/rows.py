"""Combines a frontend's information about each replica into a row of `/v1/cluster`."""

from emporium.roles.frontend.monitor.divergence import Divergence
from emporium.roles.frontend.monitor.fault_watch import FaultWatch
from emporium.roles.frontend.routing.cluster_client import ClusterClient


def replica_rows(
    cluster: ClusterClient, divergence: Divergence, faults: FaultWatch | None
) -> list[dict[str, object]]:
    """Describe each replica for `/v1/cluster`: its last heartbeat, whether its state has diverged,
    its gauges and its injected faults."""
    rows = cluster.rows()
    for row in rows:
        row.update(divergence.flags(row))
        if faults:
            who = str(row["role"]), int(str(row["id"]))
            condition = faults.condition(*who, healthy=bool(row["healthy"]))
            row.update(faults.gauges(*who), **condition, faults=faults.of(*who))
            if row["leading"]:
                row.update(faults.leader_change(*who, row.get("epoch")))
    return rows
