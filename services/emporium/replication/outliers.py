"""Finds the replicas that stay much slower than the fastest of their group (PROTOCOL 2.6).

The comparison is relative, so that load or a fault that affects every replica singles out none.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from emporium.replication.vital_signs import SLOW_TIMEOUTS, UNREACHABLE

SLOW_FOR_TIMEOUTS: Final = 3
UNREACHABLE_FOR_TIMEOUTS: Final = 1
"""Two intervals of vitals, which give the peers time to report a fault that affects them too."""


def much_slower(cost_ms: float, other_ms: float, timeout_ms: float) -> bool:
    """Whether a latency is so much higher than another that a change is worth its disruption."""
    return cost_ms > 2 * other_ms + SLOW_TIMEOUTS * timeout_ms


class Outliers:
    """`suspects` are much slower than the fastest replica now, and `impaired` have been so for
    some time."""

    def __init__(self, timeout_ms: float) -> None:
        """`timeout_ms` is the configured failure timeout."""
        self._timeout_ms = timeout_ms
        self.suspects: dict[int, float] = {}  # id → since when
        self.impaired: frozenset[int] = frozenset()

    def update(self, costs_ms: Mapping[int, float], now: float) -> None:
        """Compare the current latencies, by replica id."""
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
