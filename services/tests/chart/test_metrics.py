"""The alerts and the dashboard query series that real processes export."""

import re
from contextlib import closing

import pytest
import requests
from prometheus_client.parser import text_string_to_metric_families

from emporium.core.node.replica import build_replica
from emporium.core.ops.config.settings import read
from emporium.core.ops.lifecycle import Lifecycle
from emporium.editions import find_edition
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.workload.store import Store
from emporium.local import ports
from emporium.local.layout import default_endpoints, port_offsets
from emporium.roles.catalog.service import CatalogService
from emporium.roles.catalog.state_machine import CatalogState
from emporium.roles.order.service import OrderService
from emporium.roles.order.state_machine import OrderState
from tests.support import chart, promql
from tests.support.in_memory.catalog_data import DATA
from tests.support.waiting import eventually

HOST = "127.0.0.1"
IGNORED_LABELS = ("namespace", "pod", "container", "store", "status")  # of Kubernetes, or a failure
# The tests of HTTPS and of the store's health scrape these, which need a certificate or a fault.
ELSEWHERE = re.compile(
    "certificate_expiry|reload_failed|voter_without_address|replica_without_vote|emporium_problem$"
)
PARTS = {"catalog": (CatalogState, CatalogService, DATA), "order": (OrderState, OrderService, "")}


def samples(text):
    """The samples of one scrape."""
    return [each for family in text_string_to_metric_families(text) for each in family.samples]


def scrape(cluster):
    """The samples of all processes."""
    urls = (f"http://{e.host}:{e.health_port}/metrics" for e in cluster.launcher.plan.endpoints)
    return [each for url in urls for each in samples(requests.get(url, timeout=10).text)]


def with_status(read, replicas):
    """The first result of `read` with the status fields of this many replicas. A replica that is
    starved of CPU omits them."""

    def complete():
        found = read()
        return sum(each.name == "emporium_caught_up" for each in found) == replicas and found

    return eventually(complete, "the replicas export their status")


def scrape_until(cluster, name):
    """The samples of a metric that exists only during a fault."""
    return eventually(
        lambda: [each for each in scrape(cluster) if each.name == name], name, every_s=0.25
    )


def routes_without_latency(found):
    """The routes that every latency query omits. A long poll is slow on purpose."""
    metric = "emporium_request_seconds_bucket"
    queries = [
        [each for each in matchers if each[0] == "route"]
        for expression in promql.of_the_dashboard()
        for name, matchers in promql.selectors(expression)
        if name == metric
    ]
    return {
        sample.labels["route"]
        for sample in found
        if sample.name == metric
        and not any(all(promql.matches(sample.labels, each) for each in one) for one in queries)
    }


def test_every_query_matches_a_series_of_a_running_store(tmp_path):
    """One purchase and three lasting faults populate all alerts and panels."""
    counts, archive = {"catalog": 1, "order": 1, "frontend": 1}, ("ARCHIVE", str(tmp_path))
    with LocalCluster.fresh(counts, faults=True, settings=(archive,)) as cluster:
        with closing(Store(cluster.frontends())) as store:
            store.lookup("4")
            store.buy("4")
            requests.get(f"{cluster.frontends()[0]}/v1/events", timeout=10)
            found = with_status(lambda: scrape(cluster), replicas=2)
            assert routes_without_latency(found) == {"/v1/events"}
            cluster.slow_disk("catalog-0", 200.0)
            for _ in range(3):
                store.buy("4")
        found += scrape_until(cluster, "emporium_slow_disk_seconds")
        cluster.heal()  # the links of a slow disk are not reported as slow
        cluster.delay("order-0", "catalog-0", 600.0)
        found += scrape_until(cluster, "emporium_slow_link_seconds")
        cluster.cut("order-0", "catalog-0")
        found += scrape_until(cluster, "emporium_link_down")
    rules = [rule["expr"] for rule in chart.rules(chart.example("everything"))]
    for expression in (*promql.of_the_dashboard(), *rules):
        for name, matchers in promql.selectors(expression):
            asked = [each for each in matchers if each[0] not in IGNORED_LABELS]
            assert ELSEWHERE.search(name) or any(
                sample.name == name and all(promql.matches(sample.labels, each) for each in asked)
                for sample in found
            ), f"no series matches {name} {asked}"


def alert_metrics(role):
    """The metrics that alerts query from a replica of this role."""
    found = set()
    for alert in chart.rules(chart.example("everything")):
        if "alert" in alert:
            for name, selector in re.findall(r"(emporium_\w+)\{([^}]*)\}", alert["expr"]):
                labels = dict(re.findall(r'(\w+)=~?"([^"]*)"', selector))
                if re.fullmatch(labels.get("role", role), role) and not ELSEWHERE.search(name):
                    found.add(name)
    return {name for name in found if "_archive_" not in name}  # they need an archive


@pytest.mark.parametrize("role", PARTS)
def test_alert_metrics_exist_before_the_group_forms(tmp_path, role):
    """A counter that first appears with the value 1 would not trigger its alert."""
    counts = dict.fromkeys(PARTS, 3)
    places = default_endpoints(counts, HOST, ports.free_base(HOST, port_offsets(counts)))
    environ = {
        f"EMPORIUM_{group.upper()}": ",".join(each.address for each in places if each.role == group)
        for group in PARTS
    }
    environ |= {"EMPORIUM_DATA_DIR": str(tmp_path / role), "EMPORIUM_OUTPUT_DIR": str(tmp_path)}
    life = Lifecycle()
    try:
        replica = build_replica(read(environ, role), find_edition("bookstore"), *PARTS[role], life)
        found = with_status(lambda: samples(replica.metrics.text().decode()), replicas=1)
    finally:
        life.stop()
    values = {each.name: each.value for each in found}
    assert {"emporium_leadership_changes_total"} <= alert_metrics(role) <= values.keys()
    if role == "order":
        assert values["emporium_ledger_mismatch"] == 0
