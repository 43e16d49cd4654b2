"""A frontend leaves its load balancer for a fault of its own, but not for one of the store."""

from contextlib import closing

import pytest
import requests

from emporium.client.http_client import Recorded
from emporium.core.contracts.roles import GROUPS
from emporium.lab.cluster.local import LocalCluster
from emporium.lab.faults.runner import Deadlines, FaultRunner
from emporium.lab.workload.store import Store
from emporium.local.readiness import get_json, status_of
from tests.support.shared_store import repaired
from tests.support.waiting import eventually, never

pytestmark = pytest.mark.full

FRONTENDS = ("frontend-0", "frontend-1")
CATALOG, ORDER = ([f"{role}-{each}" for each in range(3)] for role in ("catalog", "order"))
LASTING_S = 1.5
FAILBACK_S = 90


@pytest.fixture(scope="module")
def shared():
    """A store with two frontends."""
    counts = {"frontend": 2, "catalog": 3, "order": 3}
    with LocalCluster.fresh(counts, cache_mode="frontend") as running:
        yield running


@pytest.fixture
def store(shared):
    """The shared store, without faults, and after the failback, which briefly changes readiness."""
    shared.heal()
    repaired(shared.launcher)
    for role in GROUPS:
        FaultRunner(shared, Deadlines(FAILBACK_S, FAILBACK_S)).wait_for_failback(role, FAILBACK_S)
    repaired(shared.launcher)
    return shared


def ready(store):
    """The frontends that pass their readiness probe."""
    return tuple(
        each.name
        for each in store.launcher.plan.of("frontend")
        if get_json(each.host, each.health_port, "/readyz")[0] == 200
    )


def expect_ready(store, *names):
    """These frontends become the ready ones, and then stay so without interruption."""
    eventually(lambda: ready(store) == names, f"only {names} are ready", 20, 0.1)
    never(lambda: ready(store) != names, f"readiness changes from {names}", LASTING_S, 0.1)


def wait_for_outage(store, *names):
    """Wait until these frontends run and lack a leader."""
    for each in map(store.launcher.plan.endpoint, names):
        eventually(lambda each=each: (status_of(each) or {}).get("serving") is False, "the outage")


def wait_for_broken_link(store, frontend, *ends):
    """Wait until the frontend reports that the link between these processes is down."""
    endpoint = store.launcher.plan.endpoint(frontend)

    def reported():
        problems = (status_of(endpoint) or {}).get("health", {}).get("problems", ())
        return ("link_down", list(ends)) in [(each["kind"], each["processes"]) for each in problems]

    eventually(reported, f"the link between {ends} is down")


def kill(store, *names):
    """Kill processes."""
    for name in names:
        store.kill(name)


def cut_off(store, frontend, replicas):
    """The frontend no longer hears these replicas."""
    headers = {"Authorization": f"Bearer {store.operator_token()}"}
    for each in map(store.launcher.plan.endpoint, replicas):
        url, rule = f"http://{each.address}/v1/faults", {"to": frontend, "cut": True}
        requests.post(url, json=rule, headers=headers, timeout=10).raise_for_status()


def replace(store, name):
    """Start a new process, which cannot find both leaders."""
    store.kill(name)
    store.launcher.start(name)
    wait_for_outage(store, name)


def test_frontends_stay_ready_until_they_reach_no_replica(store):
    """A new frontend joins them if the catalog confirms the outage."""
    kill(store, *ORDER[1:])
    wait_for_outage(store, *FRONTENDS)
    expect_ready(store, *FRONTENDS)
    replace(store, "frontend-1")
    expect_ready(store, *FRONTENDS)
    kill(store, ORDER[0])
    expect_ready(store, "frontend-0")
    assert requests.get(f"{store.frontends()[0]}/v1/items/4", timeout=10).ok
    kill(store, *CATALOG[1:])
    expect_ready(store, "frontend-0")
    kill(store, CATALOG[0])
    expect_ready(store)


def test_frontend_yields_to_one_that_sells(store):
    """It returns when the other one is gone, but its replacement has never reached the store."""
    cut_off(store, "frontend-1", ORDER)
    expect_ready(store, "frontend-0")
    with closing(Store(store.frontends()[:1])) as client:
        assert isinstance(client.buy("4"), Recorded)
    kill(store, "frontend-0")
    expect_ready(store, "frontend-1")
    replace(store, "frontend-1")
    expect_ready(store)


def test_new_frontend_with_an_isolated_replica_stays_unready(store):
    """In a bad rollout, the first new pods reach each other but not the group's majority."""
    kill(store, "frontend-0")
    for other in ORDER[:2]:
        store.cut(ORDER[2], other)
    cut_off(store, "frontend-1", ORDER[:2])
    # Until it notices the cut, the isolated replica tells frontends that it reaches the leader.
    wait_for_broken_link(store, "frontend-1", ORDER[0], ORDER[2])
    replace(store, "frontend-1")
    expect_ready(store)


def test_frontend_on_the_minority_side_is_unready(store):
    """For all that it knows, the rest of the store sells."""
    kill(store, "frontend-0", *CATALOG[:2], *ORDER[:2])
    expect_ready(store)
