"""A rolling update on a cluster that caches DNS answers for 30 s, as older kubeadm clusters do."""

import json
from collections.abc import Iterator

import pytest

from emporium_e2e.cluster import OWN, Cluster
from emporium_e2e.customers import checked_load
from emporium_e2e.fault_agent import ROLL_S
from emporium_e2e.workload import Shop

pytestmark = pytest.mark.release
ROLES = ("cache", "catalog", "order")


@pytest.fixture
def long_dns_cache(cluster: Cluster) -> Iterator[None]:
    """Each node has its own CoreDNS, so the caches expire at different times."""
    if cluster.kind != OWN:
        pytest.skip("requires the local cluster")
    kubectl = cluster.kubectl("kube-system")

    def configure(corefile: str) -> None:
        patch = json.dumps({"data": {"Corefile": corefile}})
        kubectl.text("patch", "configmap/coredns", "--patch", patch)
        kubectl.text("rollout", "restart", "daemonset/coredns")
        kubectl.text("rollout", "status", "daemonset/coredns", deadline_s=ROLL_S)

    usual = kubectl.get("configmap", "coredns")["data"]["Corefile"]
    assert "ttl 5" in usual
    try:
        configure(usual.replace("ttl 5", "ttl 30"))
        yield
    finally:
        configure(usual)


@pytest.mark.usefixtures("long_dns_cache")
def test_a_rolling_update_keeps_selling(empty: Shop) -> None:
    """The load checks every order and the write downtime. The frontends stay, because the load
    addresses them by their pods' names, and would measure its own DNS cache."""
    empty.install()
    before = empty.pod_uids()
    with empty.evidence_of_failure(), checked_load(empty):
        changes = [f"--set={role}.podAnnotations.restart=once" for role in ROLES]
        empty.helm.upgrade(*changes, wait_s=ROLL_S)
        empty.wait_ready()
    assert empty.pod_uids() & before == empty.pod_uids("app.kubernetes.io/component=frontend")
