"""Derives the deprecated metrics during a scrape, so that they add no cost to requests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from prometheus_client.metrics_core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector
from prometheus_client.samples import Sample

from emporium.core.ops import deprecated_names
from emporium.core.ops.telemetry.meanings import COUNTERS, meaning


def deprecated_gauges(status: Mapping[str, Any], labels: Mapping[str, str]) -> Iterator[Metric]:
    """Yield the deprecated gauges for a process's status."""
    role = labels.get("role", "")
    aliases = deprecated_names.FIELDS.get(role, {})
    values = deprecated_names.with_aliases(role, status)
    for name in (*aliases, *deprecated_names.GAUGES.get(role, ())):
        if isinstance(value := values.get(name), int | float):
            advice = " or ".join(map(_replacement, aliases.get(name, (name,))))
            gauge = GaugeMetricFamily(
                f"emporium_{name}", f"Deprecated: use {advice}", labels=list(labels)
            )
            gauge.add_metric(list(labels.values()), float(value))
            yield gauge


def _replacement(field: str) -> str:
    if meaning(field) is None:
        return f"the field {field} of /status"
    return f"emporium_{field}_total" if field in COUNTERS else f"emporium_{field}"


class ExportedMetrics(Collector):
    """A registry's metrics, with or without the deprecated series of counters and histograms."""

    def __init__(self, registry: Collector, *, deprecated: bool) -> None:
        self._registry = registry
        self._deprecated = deprecated

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics of one scrape."""
        metrics = list(self._registry.collect())
        if self._deprecated:
            _add_aliases(metrics)
        for metric in metrics:
            # Filter the `_created` series here, because `prometheus_client` can only disable them
            # for all metrics of the process.
            if not (self._deprecated and metric.name in deprecated_names.CREATED):
                created = f"{metric.name}_created"
                metric.samples = [each for each in metric.samples if each.name != created]
            yield metric


def _add_aliases(metrics: list[Metric]) -> None:
    by_name = {metric.name: metric for metric in metrics}
    for name, metric in by_name.items():
        if old_name := deprecated_names.HISTOGRAMS.get(name):
            alias = Metric(old_name, f"Deprecated: use {name}", metric.type)
            alias.samples = _renamed_samples(metric, old_name)
            metrics.append(alias)
        if event := deprecated_names.EVENTS.get(name):
            events = by_name["emporium_events"]
            events.samples += _renamed_samples(metric, events.name, event=event)


def _renamed_samples(metric: Metric, name: str, **labels: str) -> list[Sample]:
    return [
        each._replace(name=name + each.name.removeprefix(metric.name), labels=each.labels | labels)
        for each in metric.samples
    ]
