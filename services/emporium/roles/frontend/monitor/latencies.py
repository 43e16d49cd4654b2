"""Latency histograms that can be summed across frontends. Bucket bounds grow by 10% each."""

import math
from collections import Counter
from collections.abc import Mapping
from typing import Final

SHORTEST_MS: Final = 0.1
GROWTH: Final = 1.1
LAST_BUCKET: Final = 160
"""The last bucket holds all latencies above about six minutes."""


def bucket_of(took_ms: float) -> int:
    """Return the index of the histogram bucket that counts this latency."""
    if took_ms <= SHORTEST_MS:
        return 0
    return min(LAST_BUCKET, 1 + int(math.log(took_ms / SHORTEST_MS, GROWTH)))


def percentile(counts: Mapping[int, int], share: float) -> float | None:
    """The latency in ms at the quantile `share`, accurate to 10%. None if there are no samples."""
    left = share * sum(counts.values())
    for bucket in sorted(counts):
        left -= counts[bucket]
        if left <= 0:
            return round(SHORTEST_MS * GROWTH**bucket, 1)
    return None


def total(parts: list[tuple[tuple[int, int], ...]]) -> Counter[int]:
    """The sum of several lists of (bucket, count)."""
    found: Counter[int] = Counter()
    for part in parts:
        for bucket, count in part:
            found[bucket] += count
    return found
