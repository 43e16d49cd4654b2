"""Waits until the other processes have found a restarted replica's new address (PROTOCOL 2.8).

Each machine caches DNS answers, so the leader may reach a replaced pod long before the others do.
For example, leader 0 reaches the new replica 1, but replica 2 still has its old address. If 1
reported ready, a rolling update would stop 0 next, and the remaining two could not elect a leader.
"""

from emporium.core.replication.heartbeats.links import Links
from emporium.core.replication.heartbeats.vital_signs import UNREACHABLE
from emporium.core.replication.state import ReplicaState


class Rejoining:
    """Maintains `ReplicaState.awaited`, which stays empty once the wait has ended."""

    def __init__(self, replica: ReplicaState, links: Links) -> None:
        self._replica, self._links = replica, links
        self._deadline = replica.now + replica.settings.address_wait_ms
        if replica.settings.address_wait_ms:
            replica.awaited = ("the leader",)

    def review(self) -> None:
        """Compare this replica's links with its leader's. Call it with each report of vitals."""
        replica, links = self._replica, self._links
        if not replica.awaited:
            return
        # The others do not connect to a new member before their settings list it.
        if replica.leading or replica.outside or replica.now >= self._deadline:
            replica.awaited = ()
        elif leader := links.current(replica.now).get((replica.settings.role, replica.leader_id)):
            reached = {(e.role, e.replica) for e in leader.links if e.round_trip_ms < UNREACHABLE}
            missing = reached - links.answered() - {links.own}
            replica.awaited = tuple(f"{role}-{number}" for role, number in sorted(missing))
