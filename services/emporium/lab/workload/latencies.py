"""Computes percentiles and summaries of request latencies."""

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass


def percentile(values: Sequence[float], share: float) -> float:
    """Return the nearest-rank percentile, such as p99 for a `share` of 0.99. Raises ValueError if
    `values` is empty."""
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
        """Summarize the latencies of successful requests. `failed` counts the other requests."""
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
