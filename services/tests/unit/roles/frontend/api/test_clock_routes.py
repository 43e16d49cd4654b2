"""Resetting cluster time through a frontend."""

from emporium.core.contracts.messages.clock import ClockReport, ClocksDiffer
from emporium.core.ops.clock import SYSTEM
from emporium.roles.frontend.routing.sale_clock import MAX_AGE_MS
from tests.support.in_memory.frontend import OPERATOR
from tests.support.in_memory.upgrading_frontend import finalized_frontend


def test_a_clock_reset_responds_only_after_the_frontends_cached_catalog_time_has_expired(
    monkeypatch,
):
    """Availability that is read afterwards therefore uses the new time."""
    shop = finalized_frontend(ClockReport(9_000, 2_000, 0, 0, (), 0, ()))
    monkeypatch.setattr(SYSTEM, "sleep_ms", shop.clock.sleep_ms)
    started = shop.clock.now_ms()
    assert shop.client.post("/v1/cluster/clock", headers=OPERATOR).json["offset_seconds"] == -7
    assert shop.clock.now_ms() - started > MAX_AGE_MS


def test_a_clock_reset_returns_409_with_a_replicas_time_when_the_clocks_disagree():
    """The operator needs to see which machine's clock is wrong."""
    client = finalized_frontend(ClocksDiffer(((0, 0), (2, 3_600_000)))).client
    response = client.post("/v1/cluster/clock", headers=OPERATOR)
    assert response.status_code == 409
    assert "catalog-2 has 1970-01-01T01:00" in response.json["detail"]
