"""Reads the histograms of durations in the metrics of a store's processes."""

from collections import Counter
from collections.abc import Iterable, Mapping


def buckets(histogram: str, processes: Iterable[Mapping[str, float]]) -> Counter[str]:
    """Sum the cumulative bucket counts of `histogram` over the metrics of all `processes`. The
    result is keyed by each bucket's upper bound in seconds."""
    prefix, counts = f"{histogram}_bucket ", Counter[str]()
    for metrics in processes:
        for name, count in metrics.items():
            if name.startswith(prefix):
                counts[name.removeprefix(prefix)] += int(count)
    return counts


def longest_ms(counts: Counter[str]) -> float:
    """The upper bound, in ms, of the bucket that contains the longest duration."""
    total = max(counts.values())
    return 1000 * min(float(bound) for bound, count in counts.items() if count == total)
