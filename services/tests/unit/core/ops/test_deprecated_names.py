"""Deprecated status fields and metrics carry the values of their replacements."""

import json

import pytest
from prometheus_client.parser import text_string_to_metric_families

from emporium.core.http.process.health import Health, page
from emporium.core.ops.telemetry.metrics import Metrics, ReplicaMetrics

COUNTS = "hits misses fills fills_refused invalidated grants sessions lapses granter".split()
REPLICA = {
    "reigning": "leading",
    "primary": "leader",
    "hears_majority": "reaches_majority",
    "released": "visible_index",
    "queue": "waiting_events",
    "refused_requests": "dropped_events",
    "lost_operations": "lost_activity_lines",
    **{name: name for name in ("id", "replica", "refused_connections", "dropped_frames")},
}
CACHE = {
    "floor": "minimum_index",
    "key_floors": "key_minimum_indexes",
    **{name: name for name in COUNTS},
}
OLD_NAMES = {
    "catalog": REPLICA,
    "order": {**REPLICA, "ledger_trouble": "ledger_mismatch"},
    "cache": {**CACHE, "replica": "replica"},
    "frontend": {
        "catalog_primary": "catalog_leader",
        "order_primary": "order_leader",
        **{name: name for name in ("replica", "catalog_epoch", "order_epoch")},
        **{f"holder_{old}": new for old, new in CACHE.items()},
        **{f"holder_{name}": name for name in ("lease", "epoch", "copies")},
    },
}


def served(status):
    """The health port's response for a status."""
    health = Health(lambda: status, lambda: "", lambda: 0)
    return json.loads(page("/status", health, Metrics(status["role"], 0)).body)


def scrape(metrics):
    """Maps each sample name to a list of (type, labels, value)."""
    found = {}
    for family in text_string_to_metric_families(metrics.text().decode()):
        for each in family.samples:
            name = each.name.removeprefix("emporium_")
            found.setdefault(name, []).append((family.type, each.labels, each.value))
    return found


@pytest.mark.parametrize("role", OLD_NAMES)
def test_old_fields_and_gauges_have_the_current_values(role):
    """Each field has a distinct value, so swapped aliases are detected."""
    status = {"role": role} | {new: 10 + i for i, new in enumerate(OLD_NAMES[role].values())}
    expected = {old: status[new] for old, new in OLD_NAMES[role].items()}
    assert served(status) == status | expected
    on, off = Metrics(role, 2), Metrics(role, 2, deprecated=False)
    for metrics in (on, off):
        metrics.show(iter([status]).__next__)  # a second read in one scrape would raise
    current = scrape(off)
    added = {name: samples for name, samples in scrape(on).items() if name not in current}
    labels = {"role": role, "id": "2"}
    assert added == {old: [("gauge", labels, value)] for old, value in expected.items()}


@pytest.mark.parametrize("transferring", [False, True])
@pytest.mark.parametrize("shutting_down", [False, True])
def test_leaving_means_transferring_or_shutting_down(transferring, shutting_down):
    """One old flag covers both current flags."""
    status = {"role": "order", "transferring": transferring, "shutting_down": shutting_down}
    assert served(status)["leaving"] is (transferring or shutting_down)


def test_an_absent_field_has_no_alias():
    """A replica that is shut down reports only a few fields."""
    assert served({"role": "order", "up": False}) == {"role": "order", "up": False}


def test_the_old_histogram_equals_its_replacement():
    """Both names report the same observations."""
    metrics = ReplicaMetrics("order", 0)
    metrics.sync(0.003)
    found = scrape(metrics)
    for part in ("bucket", "sum", "count"):
        assert found[f"sync_seconds_{part}"] == found[f"journal_sync_seconds_{part}"]


def test_reign_open_starts_at_zero_and_no_event_is_counted_twice():
    """The old alert on leader changes needs the series before the first election."""

    def events():
        return [(labels["event"], value) for _, labels, value in scrape(metrics)["events_total"]]

    metrics = ReplicaMetrics("order", 0)
    assert events() == [("reign_open", 0)]
    metrics.report("campaign_started", 3)
    metrics.report("leadership_open", 2)
    assert events() == [("campaign_started", 3), ("reign_open", 2)]


def test_only_metrics_that_had_a_created_series_have_one():
    """Newer counters and histograms gain no series."""
    metrics = ReplicaMetrics("order", 0)
    metrics.request("/buy", 200, 0.1)
    old = ("requests", "request_seconds", "events", "step_seconds", "step_events", "sync_seconds")
    created = {name for name in scrape(metrics) if name.endswith("_created")}
    assert created == {f"{name}_created" for name in old}
