"""The editions' purchase and order routes behave as in 0.6.0, where they ran in Flask's threads."""

import json
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from emporium.lab.bench.systems_under_test import environment
from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from emporium_tools.releases import checkout
from tests.benchmarks import edition_routes as benchmark
from tests.support.processes import route_transcript
from tests.support.processes.up_process import SERVICES

pytestmark = pytest.mark.slow

PRIVATE, ORDERS_PRIVATE = {"PRIVATE": "true"}, {"ORDERS_PRIVATE": "true"}
NEEDS_TOKEN = {"ORDERING_NEEDS_TOKEN": "true"}
STORES = [
    ("bookstore", "course", {}),
    ("bookstore", "course", PRIVATE),
    ("stocks", "course", NEEDS_TOKEN),
    ("stocks", "002", {}),
    ("toys", "course", PRIVATE),
    ("toys", "003", ORDERS_PRIVATE),
    ("toys", "004", {}),
]


def transcript(source, edition, settings):
    """What users see of a store that runs the code in the directory `source`."""
    output = subprocess.check_output(
        [sys.executable, route_transcript.__file__, json.dumps([str(source), edition, settings])],
        cwd=source,
        env=environment() | {"PYTHONPATH": str(source)},
        timeout=240,
    )
    return json.loads(output)


@pytest.mark.parametrize(("edition", "dialect", "access"), STORES, ids=str)
def test_responses_and_logs_are_those_of_the_release(edition, dialect, access):
    """This includes invalid requests, every token, the rate limit, overload and outages."""
    sources, settings = (checkout("583c7883") / "services", SERVICES), {"DIALECT": dialect} | access
    with ThreadPoolExecutor() as pool:
        old, new = pool.map(lambda source: transcript(source, edition, settings), sources)
    for title in (each for each in old if each.startswith("paused")):
        # The release rejected requests in two places, which gave different `Cache-Control` headers.
        old[title] = [each for each in old[title] if each in new[title]]
    assert {title: (old[title], new[title]) for title in old if old[title] != new[title]} == {}
    assert len(new["activity"]) > 10
    assert any("message=finished" in line for line in new["audit"])
    assert new["rate limit"][0] == 429
    assert len(new["paused purchase"]) == 2  # an unknown outcome, and a rejection by the queue


@pytest.mark.skipif(not shutil.which("wrk"), reason="requires wrk")
@pytest.mark.parametrize("route", benchmark.ROUTES, ids=lambda route: route.name)
def test_the_benchmark_fails_if_purchases_are_rejected(route):
    """These routes report a sold-out item with status 200."""
    with (
        LocalCluster.fresh(
            {"frontend": 1, "catalog": 1, "order": 1},
            items="init,1,5,10,books,a book\n",
            edition=route.edition,
            settings=(("DIALECT", "004"),) * (route.edition == "toys"),
        ) as cluster,
        pytest.raises(LocalError, match=r"[1-5] purchases succeeded and [1-9]\d* failed"),
    ):
        benchmark.measure(cluster, route.workload, clients=4, seconds=2)
