"""Finds a group's leader from heartbeats. Routing uses the result; safety never depends on it."""

from collections.abc import Iterable

from emporium.core.replication.messages import Heartbeat

NO_REPLICA = -1
"""The replica id that means "unknown"."""


def newest_leader(heartbeats: Iterable[Heartbeat]) -> Heartbeat | None:
    """The heartbeat of the newest leader that reaches a majority, or None. Within one epoch, a
    leader that is not stepping down (`gives_way`) is preferred."""
    leading = [
        heartbeat for heartbeat in heartbeats if heartbeat.leading and heartbeat.reaches_majority
    ]
    return max(
        leading, key=lambda heartbeat: (heartbeat.epoch, not heartbeat.gives_way), default=None
    )


class LeaderWatch:
    """Tracks one group's leader, for a process that needs no other cluster state."""

    def __init__(self, role: str, failure_timeout_ms: float) -> None:
        self._role = role
        self._timeout_ms = failure_timeout_ms
        self._observed: dict[int, tuple[Heartbeat, float]] = {}

    def observe(self, heartbeat: Heartbeat, now: float) -> None:
        """Record a heartbeat. Heartbeats of other roles are ignored."""
        if heartbeat.role == self._role:
            self._observed[heartbeat.replica] = (heartbeat, now)

    def leader(self, now: float) -> int:
        """Return the id of the leader, or NO_REPLICA."""
        fresh = [
            heartbeat for heartbeat, at in self._observed.values() if now - at <= self._timeout_ms
        ]
        leader = newest_leader(fresh)
        return NO_REPLICA if leader is None else leader.replica
