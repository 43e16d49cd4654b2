"""A running store that the tests of one worker share."""

import pytest

from emporium.lab.cluster.local import LocalCluster
from emporium.lab.scenarios.items import scenario_items


@pytest.fixture(scope="session")
def _session_store():
    counts = {"catalog": 3, "order": 3, "frontend": 2}
    with LocalCluster.fresh(counts, items=scenario_items()) as cluster:
        yield cluster


@pytest.fixture
def shared_store(_session_store):
    """A healthy default bookstore with the scenarios' items and fault injection enabled.

    Earlier tests may have changed its stock, orders and leaders. A test restarts what it kills.
    """
    store = _session_store
    store.wait_until(lambda: all(each.healthy for each in store.replicas()), 60, "a healthy store")
    return store
