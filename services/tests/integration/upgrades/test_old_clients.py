"""The clients of earlier releases work with a current store."""

import json
import os
import re
import subprocess
import sys

import pytest
import requests

from emporium._lab.cluster.local import LocalCluster
from emporium.testing import TemporaryStore
from emporium_tools.releases import checkout
from tests.support.in_process import run_here
from tests.support.sampling import sampled

COUNTS = {"frontend": 1, "catalog": 1, "order": 1}
OLD_CLIENT = """
import json, sys, requests
from emporium.client import smoke
from emporium.client.store import Store
from emporium.local.cluster import LocalCluster

def observe(addresses):
    url = "http://" + addresses["frontend"][0]
    assert smoke.wait_until_whole(smoke.getter(url), 60) == []
    store = Store([url])
    before = store.lookup("1").stock
    assert store.order(store.buy("1").number).item == "1"
    assert store.lookup("1").stock == before - 1
    found = {"cluster": store.get("/v1/cluster")}
    found |= {row["role"] + " row": row for row in found["cluster"]["replicas"]}
    for role, (public, health) in addresses.items():
        for address, path in (health, "/status"), (public, "/v1/status"), (public, "/v1/digest"):
            found[role + path] = requests.get(f"http://{address}{path}").json()
        lines = requests.get(f"http://{health}/metrics").text.splitlines()
        found[role + "/metrics"] = {line: True for line in lines if line.startswith("# TYPE")}
    return found

counts, mode, current = json.loads(sys.argv[1])
with LocalCluster.fresh(counts, cache_mode=mode) as old:
    own = {each.role: (each.address, each.health) for each in old.members()}
    print(json.dumps([observe(own), observe(current)]))
"""
NEWEST_CLIENT = """
import os, sys, emporium
assert emporium.__file__.startswith(os.getcwd())
with emporium.Client(sys.argv[1], token=sys.argv[2]) as store:
    hold = store.place_order({"seat": 2}, "ada", 600).unwrap()
    assert store.place_order({"seat": 2}).reason == "out_of_stock"
    assert store.confirm(hold.number, hold.request_id).state == "confirmed"
    assert store.purchase(hold.request_id).number == hold.number
    assert (store.lookup("seat").occupied, store.availability("seat")[0].available) == (2, 1)
    assert [store.cancel(hold.number, hold.request_id)] == store.orders()
    assert [e.order.state for e in store.events() if e.order] == ["held", "confirmed", "cancelled"]
"""
# c35b047 declared the metrics of replicas in every role, but never updated them there.
UNUSED = re.compile(r"(frontend|cache)/metrics # TYPE emporium_(events|step|sync)_")


def field_types(documents):
    """One line with the name and type of each field."""
    return {
        f"{name} {field}: {type(value).__name__}"
        for name, document in documents.items()
        for field, value in document.items()
    }


@pytest.mark.acceptance
@pytest.mark.parametrize("release", sampled(["583c7883", "a25a3e3a"]))
def test_the_client_of_a_recent_release_sells(release):
    """It recognizes each response as the store's."""
    source = checkout(release) / "services"
    with TemporaryStore() as store:
        store.client.create_item("seat", price=100, capacity=3)
        command = [sys.executable, "-c", NEWEST_CLIENT, store.url, store.sell_token]
        subprocess.run(command, cwd=source, check=True, timeout=60)


@pytest.mark.acceptance
@pytest.mark.parametrize("mode", ["server", "frontend"])
def test_every_old_field_and_metric_is_served(mode):
    """The expected names and types come from a running store of c35b047."""
    counts = COUNTS | ({"cache": 1} if mode == "server" else {})
    source = checkout("c35b047") / "services"
    with LocalCluster.fresh(counts, cache_mode=mode) as cluster:
        addresses = {each.role: (each.address, each.health) for each in cluster.members()}
        output = subprocess.check_output(
            [sys.executable, "-c", OLD_CLIENT, json.dumps([counts, mode, addresses])],
            cwd=source,
            env={**os.environ, "PYTHONPATH": str(source)},
            timeout=180,
        )
    old, new = json.loads(output)
    assert {each for each in field_types(old) - field_types(new) if not UNUSED.match(each)} == set()
    assert new["catalog/v1/digest"]["books"] == old["catalog/v1/digest"]["books"]


@pytest.mark.slow
def test_the_setting_removes_the_old_metrics_of_every_role_and_keeps_the_fields():
    """Each role passes the setting to its metrics."""
    settings = (("DEPRECATED_METRICS", "false"),)
    with LocalCluster.fresh({**COUNTS, "cache": 1}, settings=settings) as cluster:
        for member in cluster.members():
            text = requests.get(f"http://{member.health}/metrics", timeout=10).text
            assert "emporium_up{" in text
            assert not re.search(r"emporium_(replica\{|sync_seconds)|_created|reign", text)
        reports = json.loads(
            run_here("status", "--json", "--data", str(cluster.launcher.folder.root))
        )
    assert {each["role"] for each in reports if each["reigning"]} == {"catalog", "order"}
