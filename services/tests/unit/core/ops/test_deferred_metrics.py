"""Metric updates are applied in batches, and before every scrape."""

import pytest
from prometheus_client import Histogram

from emporium.core.ops.telemetry.deferred import MAX_DEFERRED, DeferredUpdates
from emporium.core.ops.telemetry.metrics import SECONDS, Metrics, ReplicaMetrics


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


def test_a_batched_histogram_has_the_samples_of_the_library() -> None:
    """Also for values on a bucket's bound and above the last bound."""
    metrics = Metrics("cache", 0)
    labels = ("role", "id", "route")
    reference = Histogram("emporium_request_seconds", "", labels, buckets=SECONDS, registry=None)
    for count, seconds in enumerate([0, *SECONDS, 0.3, 99] * MAX_DEFERRED):
        route = f"/{count % 2}"
        metrics.request(route, 200 + count % 3, seconds)
        reference.labels("cache", "0", route).observe(seconds)
    (expected,) = reference.collect()
    (found,) = (each for each in metrics.registry.collect() if each.name == expected.name)
    assert [each[:2] for each in found.samples] == [each[:2] for each in expected.samples]
    values = [each.value for each in expected.samples]
    assert [each.value for each in found.samples] == pytest.approx(values)


def test_no_metric_has_a_created_series() -> None:
    """The library adds one to each counter by default."""
    metrics = Metrics("cache", 0)
    metrics.request("/", 200, 0.1)
    assert b"_created" not in metrics.text()


def test_a_batch_is_bounded_without_scrapes() -> None:
    """A full batch is applied, and a scrape applies the rest."""
    deferred, applied = DeferredUpdates(), list[float]()
    record = deferred.batched(applied.extend)
    for value in range(MAX_DEFERRED + 1):
        record(value)
    assert len(applied) == MAX_DEFERRED
    deferred.collect()
    assert applied == list(range(MAX_DEFERRED + 1))
