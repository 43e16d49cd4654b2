"""The benchmark of the editions' purchase routes."""

import shutil

import pytest

from emporium.lab.cluster.local import LocalCluster
from emporium.local.errors import LocalError
from tests.benchmarks import edition_routes as benchmark

pytestmark = pytest.mark.release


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
