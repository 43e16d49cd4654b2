"""Metric updates are applied in batches, and before every scrape."""

from __future__ import annotations

import pytest

from emporium.ops.telemetry.deferred import MAX_DEFERRED, DeferredUpdates
from emporium.ops.telemetry.metrics import Metrics, ReplicaMetrics


def histogram_counts(metrics: Metrics) -> list[float]:
    """The observation counts of the histograms that are not empty, from one scrape."""
    samples = [sample for family in metrics.registry.collect() for sample in family.samples]
    return [each.value for each in samples if each.name.endswith("_count") and each.value]


@pytest.mark.parametrize("count", [1, MAX_DEFERRED + 1])
def test_a_scrape_sees_every_update_once(count: int) -> None:
    """The first scrape includes all deferred updates, and the second adds none."""
    metrics = ReplicaMetrics("catalog", 0)
    for _ in range(count):
        metrics.step(0.001, 0.001, 1)
        metrics.sync(0.001)
    assert histogram_counts(metrics) == [count] * 4
    assert histogram_counts(metrics) == [count] * 4


def test_the_queue_is_bounded_without_scrapes() -> None:
    """A full queue is applied in order."""
    deferred, applied = DeferredUpdates(), list[float]()
    for value in range(MAX_DEFERRED):
        deferred.add((applied.append, value))
    assert applied == list(range(MAX_DEFERRED))
