"""The health that a frontend reports in `/v1/cluster` and in its metrics."""

import pytest
from prometheus_client.parser import text_string_to_metric_families

from emporium.core.ops.telemetry.metrics import FrontendMetrics
from emporium.core.ops.telemetry.problem_metrics import ProblemCollector
from emporium.roles.frontend.monitor.divergence import Divergence
from emporium.roles.frontend.monitor.health import assess
from emporium.roles.frontend.routing.diagnosis import LINK_DOWN, SLOW_DISK, SLOW_LINK, Problem
from emporium.roles.frontend.routing.view import ClusterChange, ObservedLeader

PROBLEMS = (
    Problem(LINK_DOWN, ("catalog-0", "order-0")),
    Problem(SLOW_LINK, ("frontend-1", "order-2"), 600),
    Problem(SLOW_DISK, ("catalog-1",), 400),
)


def health_of(shop):
    """The `health` of `/v1/cluster`, validated against the OpenAPI document."""
    return shop.client.get("/v1/cluster").json["health"]


def test_a_healthy_store_reports_that_it_sells_has_no_problems_and_reaches_leaders_directly(shop):
    direct = {"catalog": None, "order": None}
    assert health_of(shop) == {"selling": True, "reason": "", "problems": [], "via": direct}


@pytest.mark.parametrize("role", ["catalog", "order"])
def test_a_group_without_a_leader_is_reported_as_the_reason_for_not_selling(shop, role):
    shop.connections.heartbeat(role, 0, leading=False)
    health = health_of(shop)
    assert health["selling"] is False
    assert role in health["reason"]


def test_a_degraded_store_is_reported_as_selling_with_its_problems_and_their_processes(
    shop, monkeypatch
):
    monkeypatch.setattr(shop.cluster, "problems", lambda: PROBLEMS)
    health = health_of(shop)
    assert health["selling"] is True
    for shown, problem in zip(health["problems"], PROBLEMS, strict=True):
        assert Problem(shown["kind"], tuple(shown["processes"])) == problem
        assert shown["ms"] == problem.ms
        assert all(name in shown["text"] for name in problem.processes)


def test_health_names_the_follower_that_relays_the_frontends_requests_to_a_leader(
    shop, monkeypatch
):
    """The relay is replica 0, which must not be mistaken for no relay."""
    leaders = {"catalog": None, "order": ObservedLeader(1, 2, via=0)}
    monkeypatch.setattr(shop.cluster, "leaders", lambda: leaders)
    assert health_of(shop)["via"] == {"catalog": None, "order": 0}


@pytest.mark.parametrize(("replica", "selling"), [("order-0", False), ("order-1", True)])
def test_a_ledger_mismatch_marks_the_store_as_not_selling_only_if_the_order_leader_has_it(
    shop, replica, selling
):
    """The report of a former leader may be stale."""
    health = assess(shop.cluster, Divergence(ledger_mismatch=(replica,)))
    assert health.selling is selling
    assert (replica in health.reason) is not selling


def test_a_link_or_disk_problem_has_a_metric_series_only_while_it_lasts():
    problems = list(PROBLEMS)
    metrics = FrontendMetrics(1)
    metrics.registry.register(ProblemCollector(lambda: problems, 1))

    def series():
        families = text_string_to_metric_families(metrics.text().decode())
        samples = (sample for family in families for sample in family.samples)
        return {
            (each.name, each.labels["id"], each.labels["member"], each.labels.get("peer")): each[2]
            for each in samples
            if "member" in each.labels and "kind" not in each.labels
        }

    assert series() == {
        ("emporium_link_down", "1", "catalog-0", "order-0"): 1,
        ("emporium_slow_link_seconds", "1", "frontend-1", "order-2"): 0.6,
        ("emporium_slow_disk_seconds", "1", "catalog-1", None): 0.4,
    }
    problems.clear()
    assert series() == {}


def test_a_change_in_how_a_frontend_reaches_a_leader_names_that_frontend_in_the_history(
    shop, monkeypatch
):
    """All frontends share one history, but each has its own routes."""
    change = ClusterChange(99, "route", "order", 1, 1)
    monkeypatch.setattr(shop.cluster, "changes", lambda after: [change] if after < 99 else [])
    shop.live.gather()
    shown = shop.client.get("/v1/cluster/history").json["changes"][-1]
    assert (shown["what"], shown["id"]) == ("route", 1)
    assert "frontend-0" in shown["detail"]
