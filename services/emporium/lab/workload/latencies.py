"""Computes percentiles and summaries of request latencies."""

from __future__ import annotations

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass


def percentile(values: Sequence[float], share: float) -> float:
    """The smallest value that at least `share` (0 to 1) of all values don't exceed. Raises
    ValueError for no values."""
    found = sorted(values)
    if not found:
        raise ValueError("no values")
    return found[max(0, math.ceil(share * len(found)) - 1)]


@dataclass(frozen=True, slots=True)
class LatencySummary:
    """Latency statistics for one type of request, in ms. `count` includes the `failed` requests,
    but the latencies do not. All latencies are 0 if every request failed."""

    count: int
    failed: int
    mean_ms: float = 0.0
    p50_ms: float = 0.0
    p95_ms: float = 0.0
    p99_ms: float = 0.0
    max_ms: float = 0.0

    @classmethod
    def of(cls, latencies_ms: Sequence[float], failed: int) -> LatencySummary:
        """The summary of these response times."""
        count = len(latencies_ms) + failed
        if not latencies_ms:
            return cls(count, failed)
        return cls(
            count,
            failed,
            statistics.fmean(latencies_ms),
            percentile(latencies_ms, 0.5),
            percentile(latencies_ms, 0.95),
            percentile(latencies_ms, 0.99),
            max(latencies_ms),
        )
