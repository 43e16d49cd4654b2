"""Histograms that count a batch of values at once, which `prometheus_client` cannot."""

import math
import threading
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from prometheus_client.metrics_core import HistogramMetricFamily, Metric
from prometheus_client.registry import Collector
from prometheus_client.utils import floatToGoString


@dataclass(slots=True)
class _Series:
    counts: list[int]  # for each bucket, the number of values up to its upper bound
    total: float = 0.0


class BatchHistogram(Collector):
    """Exports the same samples as the library's `Histogram`. Thread-safe."""

    def __init__(self, name: str, text: str, bounds: Sequence[float]) -> None:
        self._name, self._text, self._bounds = name, text, (*bounds, math.inf)
        self._series: dict[tuple[tuple[str, str], ...], _Series] = {}
        self._lock = threading.Lock()

    def observe(self, labels: Mapping[str, str], values: Sequence[float]) -> None:
        """Count the values. An empty batch only creates the series."""
        key, ordered = tuple(labels.items()), sorted(values)
        with self._lock:
            if key not in self._series:
                self._series[key] = _Series([0] * len(self._bounds))
            series = self._series[key]
            series.total += sum(values)
            for bucket, bound in enumerate(self._bounds):
                series.counts[bucket] += bisect_right(ordered, bound)

    def describe(self) -> list[Metric]:
        """Return this histogram's name, type and help text, as a metric without samples."""
        return [HistogramMetricFamily(self._name, self._text)]

    def collect(self) -> Iterator[Metric]:
        """Yield this histogram with the current samples of each label combination."""
        name, (family,) = self._name, self.describe()
        with self._lock:
            for key, series in self._series.items():
                for bound, count in zip(self._bounds, series.counts, strict=True):
                    le = floatToGoString(bound)  # type: ignore[no-untyped-call]
                    family.add_sample(f"{name}_bucket", dict(key, le=le), float(count))
                family.add_sample(f"{name}_count", dict(key), float(series.counts[-1]))
                family.add_sample(f"{name}_sum", dict(key), series.total)
        yield family
