"""Chooses how a frontend reaches each group while links are down or slow (PROTOCOL 2.7).

Like the `ClusterView` that owns it, this code does no I/O. It uses the replicas' *vitals*, their
periodic reports about links and disks.
"""

import math
from collections.abc import Collection, Iterable

from emporium.core.replication.heartbeats.links import Links
from emporium.core.replication.heartbeats.outliers import Outliers
from emporium.core.replication.heartbeats.vital_signs import (
    INTERVAL_TIMEOUTS,
    UNREACHABLE,
    Name,
    Vitals,
)


class Routes:
    """Tracks one frontend's links, and which replicas are slow to reach. Times are in ms."""

    def __init__(self, own: Name, roles: Iterable[str], timeout_ms: float) -> None:
        """`timeout_ms` is the failure timeout."""
        self.links = Links(own, timeout_ms)
        self._timeout_ms = timeout_ms
        self._outliers = {role: Outliers(timeout_ms) for role in roles}
        self._costs_ms: dict[str, dict[int, float]] = {role: {} for role in self._outliers}
        self._reported = -math.inf

    def report(self, now: float) -> Vitals | None:
        """Return this frontend's vitals if it is time to send them again, and otherwise None. Also
        updates which replicas count as slow."""
        if now - self._reported < INTERVAL_TIMEOUTS * self._timeout_ms:
            return None
        self._reported = now
        own = Vitals(*self.links.own, now, self.links.report(now))
        current = self.links.current(now).values()
        for role, outliers in self._outliers.items():
            self._costs_ms[role] = {
                each.replica: _cost_ms(own, each) for each in current if each.role == role
            }
            outliers.update(self._costs_ms[role], now)
        return own

    def avoided(self, role: str) -> frozenset[int]:
        """The replicas through which requests are persistently much slower than through others."""
        return self._outliers[role].impaired

    def reports_of_leader(self, role: str, now: float) -> list[tuple[Vitals, float]]:
        """The vitals of the followers that reach a leader, and when each last heard from it."""
        oldest = now - (1 + INTERVAL_TIMEOUTS) * self._timeout_ms
        found = [
            (each, self.links.received(name) - each.leader_silent_ms)
            for name, each in self.links.current(now).items()
            if each.role == role and each.round_trip_ms((role, each.leader)) < UNREACHABLE
        ]
        return [(each, heard) for each, heard in found if heard >= oldest]

    def relay(self, role: str, followers: Collection[int], previous: int) -> int:
        """Choose the follower that relays requests to the leader. `followers` must not be empty.
        The `previous` relay is kept unless it appears slow."""
        suspects, costs_ms = self._outliers[role].suspects, self._costs_ms[role]
        return min(
            followers,
            key=lambda each: (each in suspects, each != previous, costs_ms.get(each, 0.0)),
        )


def _cost_ms(own: Vitals, replica: Vitals) -> float:
    """The extra latency of sending a request through `replica`: the round trip to it and, for a
    follower, also its disk sync and its round trip to the leader."""
    direct_ms = own.round_trip_ms(replica.name)
    if replica.leader == replica.replica:
        return direct_ms
    onward_ms = replica.round_trip_ms((replica.role, replica.leader))
    return min(direct_ms + replica.sync_ms + onward_ms, UNREACHABLE)
