"""Finds the replicas that stay much slower than the fastest of their group (PROTOCOL 2.6).

The comparison is relative, so that load or a fault that affects every replica singles out none.
"""

from collections.abc import Mapping
from typing import Final

from emporium.core.replication.heartbeats.vital_signs import SLOW_TIMEOUTS, UNREACHABLE

SLOW_FOR_TIMEOUTS: Final = 3
UNREACHABLE_FOR_TIMEOUTS: Final = 1
"""A replica with a broken link is impaired after this many failure timeouts. Replicas report the
state of their links twice per timeout, so if the same fault affects the other replicas, their
reports arrive before this replica is singled out."""


def much_slower(cost_ms: float, other_ms: float, timeout_ms: float) -> bool:
    """Whether `cost_ms` exceeds `other_ms` by enough to justify switching to another replica."""
    return cost_ms > 2 * other_ms + SLOW_TIMEOUTS * timeout_ms


class Outliers:
    """Tracks slow replicas. `suspects` has the replicas that are much slower than the fastest
    replica now, and `impaired` has those that have been suspects for some time."""

    def __init__(self, timeout_ms: float) -> None:
        """`timeout_ms` is the configured failure timeout."""
        self._timeout_ms = timeout_ms
        self.suspects: dict[int, float] = {}  # replica id → when it became a suspect
        self.impaired: frozenset[int] = frozenset()

    def update(self, costs_ms: Mapping[int, float], now: float) -> None:
        """Recompute `suspects` and `impaired` from `costs_ms`, the latency of each replica id."""
        best_ms = min(costs_ms.values(), default=0.0)
        self.suspects = {
            replica: self.suspects.get(replica, now)
            for replica, cost_ms in costs_ms.items()
            if much_slower(cost_ms, best_ms, self._timeout_ms)
        }
        self.impaired = frozenset(
            replica
            for replica, since in self.suspects.items()
            if now - since >= self._required_ms(costs_ms[replica])
        )

    def _required_ms(self, cost_ms: float) -> float:
        down = cost_ms >= UNREACHABLE
        return (UNREACHABLE_FOR_TIMEOUTS if down else SLOW_FOR_TIMEOUTS) * self._timeout_ms
