"""A real store in which one catalog replica applies a known command differently."""

import json
import re
import sys
from pathlib import Path

import pytest
import requests

from emporium.cli import main as cli
from emporium.client.http_client import Client, Recorded
from emporium.lab.cluster.local import LocalCluster
from emporium.local.launcher import SERVE
from tests.support.waiting import eventually

DIVERGING = (
    sys.executable,
    str(Path(__file__).parents[2] / "support/processes/diverging_replica.py"),
)

pytestmark = pytest.mark.full


@pytest.fixture
def cluster():
    """A store whose catalog is led by the faulty replica, catalog-0."""
    with LocalCluster.fresh({"frontend": 1, "catalog": 3, "order": 1}, cache_mode="off") as store:
        store.kill("catalog-0")
        store.launcher.command = DIVERGING
        store.start("catalog-0")
        store.launcher.command = SERVE
        eventually(lambda: store.replicas("catalog")[0].leading, "the failback", every_s=0.1)
        yield store


@pytest.fixture
def status_shows(cluster, run):
    """Waits until the local and the remote status have this exit code and flag these replicas."""

    def status(flag, *source):
        output = run("status", "--json", *source, code=None)
        rows = json.loads(output.out)
        return output.code, [f"{row['role']}-{row['id']}" for row in rows if row[flag]]

    def wait(code, flag, names):
        sources = [("--data", str(cluster.folder.root)), ("--url", cluster.frontends()[0])]
        eventually(
            lambda: all(status(flag, *source) == (code, names) for source in sources),
            f"{flag}: {names}",
            timeout_s=30,
            every_s=0.2,
        )

    return wait


def test_a_diverged_leader_is_named_and_no_order_number_is_reused(cluster, status_shows):
    """Only its stock differs at first. Then it sells a unit that the other replicas lack."""
    with Client(cluster.frontends(), token=cluster.operator_token()) as client:
        status_shows(0, "diverged", [])
        stock = client.lookup("4").stock
        client.change("4", restock=-stock)
        client.change("4", restock=7)
        status_shows(1, "diverged", ["catalog-0"])
        health = cluster.launcher.plan.endpoint("frontend-0").health_address
        metrics = requests.get(f"http://{health}/metrics", timeout=10).text
        assert re.findall(r'replica_diverged\{.*member="(.*?)".*\} 1', metrics) == ["catalog-0"]

        sold = client.buy("4", 8)
        assert isinstance(sold, Recorded)
        cluster.kill("catalog-0")
        assert not isinstance(client.buy("3", deadline_s=2), Recorded)
        status_shows(1, "ledger_mismatch", ["order-0"])
        assert client.get("/v1/cluster")["health"]["selling"] is False
        assert client.get(f"/v1/orders/{sold.number}?read=local")["item"] == "4"


def test_rebuilding_the_replica_clears_the_alarm(cluster, status_shows):
    """This is the procedure in docs/operating/recovery.md. The replica follows, because a leader's
    wrong item change would reach the orders' ledger."""
    assert cli.main(["switchover", "catalog", "--to", "1", "--data", str(cluster.folder.root)]) == 0
    with Client(cluster.frontends(), token=cluster.operator_token()) as client:
        client.change("4", restock=7)
        assert client.buy("4").number == 1
        status_shows(1, "diverged", ["catalog-0"])
        cluster.lose_disk("catalog-0")
        cluster.start("catalog-0")
        status_shows(0, "diverged", [])
        assert client.buy("4").number == 2
        eventually(lambda: client.get("/v1/audit")["good"], "a good audit", every_s=0.2)
