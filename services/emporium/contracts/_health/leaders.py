"""Who leads, as heartbeats tell it. It decides which replica is asked, never what is safe."""

from __future__ import annotations

from collections.abc import Iterable

from emporium.replication.messages import Heartbeat

NO_REPLICA = -1
"""In place of a replica's id: none is known."""


def newest_leader(heartbeats: Iterable[Heartbeat]) -> Heartbeat | None:
    """Return the heartbeat of the newest epoch that leads and reaches a majority; None without one.
    Of two that claim one epoch, the one that doesn't give way."""
    leading = [
        heartbeat for heartbeat in heartbeats if heartbeat.leading and heartbeat.reaches_majority
    ]
    return max(
        leading, key=lambda heartbeat: (heartbeat.epoch, not heartbeat.gives_way), default=None
    )


class LeaderWatch:
    """The leader of one group, for a process that needs to know nothing else of the cluster."""

    def __init__(self, role: str, failure_timeout_ms: float) -> None:
        self._role = role
        self._timeout_ms = failure_timeout_ms
        self._observed: dict[int, tuple[Heartbeat, float]] = {}

    def observe(self, heartbeat: Heartbeat, now: float) -> None:
        """Take a heartbeat of any role in."""
        if heartbeat.role == self._role:
            self._observed[heartbeat.replica] = (heartbeat, now)

    def leader(self, now: float) -> int:
        """Return the id of the leader, or NO_REPLICA."""
        fresh = [
            heartbeat for heartbeat, at in self._observed.values() if now - at <= self._timeout_ms
        ]
        leader = newest_leader(fresh)
        return NO_REPLICA if leader is None else leader.replica
