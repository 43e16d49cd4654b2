"""Decides whether a load balancer should send requests to this frontend.

An outage of a group affects all frontends. If they all became unready, nothing would serve the web
UI, the reads that still work, or the store's error responses. A frontend that knows no leader of a
group therefore becomes unready only if the fault may be its own.
"""

from emporium.core.contracts.messages.frontend_reports import FrontendReport
from emporium.core.contracts.roles import GROUPS
from emporium.core.net import absences
from emporium.core.ops.clock import SYSTEM
from emporium.core.ops.lifecycle import PROCESS
from emporium.roles.frontend.monitor.peers import Peers
from emporium.roles.frontend.routing.cluster_client import ClusterClient


class DegradedReport(FrontendReport, frozen=True):
    """Sent to the other frontends instead of FrontendReport while this frontend knows no leader of
    some group, or is shutting down."""


def why_degraded(cluster: ClusterClient) -> str:
    """Why this frontend cannot take over the requests of other frontends; empty if it can."""
    if PROCESS.shutting_down:
        return "shutting down"
    for role in GROUPS:
        if cluster.leader(role) is None:
            return f"the {role} group has no known leader"
    return ""


class Readiness:
    """Computes the result of `/readyz`."""

    def __init__(self, cluster: ClusterClient, peers: Peers) -> None:
        self._cluster, self._peers = cluster, peers
        self._has_served = False

    def observe(self) -> None:
        """Record whether this frontend has ever known both groups' leaders. If it has, a later
        outage is not caused by its own configuration."""
        if not self._has_served and not why_degraded(self._cluster):
            self._has_served = True

    def unready(self) -> str:
        """Why this frontend should get no requests; empty if it should."""
        reason = why_degraded(self._cluster)
        if not reason or PROCESS.shutting_down:
            return reason
        suspicion = self._suspicion()
        return absences.explained(f"{reason}, and {suspicion}") if suspicion else ""

    def _suspicion(self) -> str:
        """Explain why the lack of a known leader may be this frontend's own fault. Returns "" if
        the outage appears to affect all frontends."""
        cluster, peers = self._cluster, self._peers
        reached = [bool(cluster.heartbeats(role)) for role in GROUPS]
        if not any(reached):
            return "no replica is reachable"
        reports = peers.reports(SYSTEM.now_ms())
        if not all(isinstance(each, DegradedReport) for each in reports.values()):
            return "another frontend knows both leaders"
        permanent = set(range(min(peers.minimum, len(peers.addresses))))
        silent = permanent - {peers.own, *reports}
        if silent and 2 * len(silent) >= len(permanent) and not any(map(cluster.leader, GROUPS)):
            return "this frontend may be on the minority side of a partition"
        # Stay ready if this frontend has worked before. A new frontend is also ready if it reaches
        # a replica of each group and one group's leader confirms that the other group is
        # unavailable. The fault is then not this frontend's, so it can sell once the outage ends.
        if self._has_served or (all(reached) and cluster.leader_reports_outage()):
            return ""
        return "this frontend has never known both leaders"
