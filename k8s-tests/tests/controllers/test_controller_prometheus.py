"""The chart's alerts and dashboard queries in a real Prometheus."""

from string import Template
from urllib.parse import urlsplit

import pytest

from emporium_e2e._controllers.prometheus import prometheus
from emporium_e2e._visitors import order_group_scaled, visiting
from emporium_e2e.client import wait_until
from emporium_e2e.steps import report
from emporium_e2e.workload import PODS, READY_S, STORE
from tests.support import promql
from tests.support.waiting import never

HEALTHY_MINUTES, FIRING_S = 10, 420
CAUSES = {"EmporiumNoLeader", "EmporiumNoMajority", "EmporiumReplicaMissing"}
EFFECT = "EmporiumPurchasesFail"
SIDE_EFFECTS = {"EmporiumBudgetBurns", "EmporiumRequestsFail", "EmporiumReplicaBehind"}
"""These are true as well, but whether they fire in time depends on the traffic."""


def expect_working_queries(server, shop):
    """Silence means nothing unless every target is scraped and every rule is evaluated."""
    assert server.values(f"min_over_time(up[{HEALTHY_MINUTES}m])") == [1] * sum(PODS.values())
    rules = [rule for group in server.api("rules")["groups"] for rule in group["rules"]]
    assert {rule["health"] for rule in rules} == {"ok"}
    names = {"namespace": shop.namespace, "store": STORE, "__rate_interval": "5m"}
    queries = [Template(each).safe_substitute(names) for each in promql.of_the_dashboard()]
    answered = [each for each in queries if server.values(each)]
    report(f"{len(rules)} rules; {len(answered)} of {len(queries)} dashboard queries have data")
    assert any("emporium_request_seconds" in each for each in answered)


@pytest.mark.release
def test_alerts_follow_the_store(fabric, bucket, empty, steps):
    """A new store with an archive raises no alert, and a lost majority raises the right ones."""
    shop, host = empty, urlsplit(bucket.server.endpoint).hostname  # Prometheus runs there too
    with prometheus(fabric, shop) as server, shop.evidence_of_failure():

        def wait_for(what, deadline_s, condition):
            wait_until(what, deadline_s, condition, lambda: f"alerts: {server.alerts()}")

        shop.install(
            *bucket.grant(shop.kubectl),
            f"--set=archive.url=s3://{bucket.server.bucket}/shop",
            f"--set=networkPolicy.monitoringFrom[0].ipBlock.cidr={host}/32",
        )
        all_up = [1] * sum(PODS.values())
        wait_for("all pods are scraped", READY_S, lambda: server.values("up") == all_up)
        wait_for("the alerts about the absent store end", READY_S, lambda: not server.alerts())
        with visiting(shop):
            for minute in range(1, HEALTHY_MINUTES + 1):
                never(server.alerts, "an alert about a healthy store", 60, 2)
                report(f"no alert for {minute} of {HEALTHY_MINUTES} minutes")
            expect_working_queries(server, shop)
            with steps.step("lose the order group's majority"), order_group_scaled(shop, 1):
                expected = {*CAUSES, EFFECT}
                wait_for(f"{expected} fire", FIRING_S, lambda: expected <= server.alerts("firing"))
                report(f"firing: {server.alerts('firing')}; with pending: {server.alerts()}")
                assert server.alerts("firing") - SIDE_EFFECTS == expected
        wait_for("the alerts about the group end", READY_S, lambda: not CAUSES & server.alerts())
