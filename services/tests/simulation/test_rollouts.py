"""Replicas that restart under a new address. All times are virtual."""

import pytest

from tests.simulation.plan import MODES
from tests.simulation.rollout import Rollout
from tests.simulation.small_shop import Shop

pytestmark = pytest.mark.simulation
LONG = [
    pytest.param(mode, seed, ttl_s, marks=pytest.mark.full)
    for mode in MODES
    for seed in range(3)
    for ttl_s in (5, 30)
]


@pytest.mark.parametrize(("mode", "seed", "ttl_s"), [("primary-backup", 4, 5), *LONG])
def test_stale_dns_does_not_pause_a_rolling_update(mode, seed, ttl_s):
    """No step of the update waits for a failure timeout."""
    assert Rollout(Shop(mode, cache_mode="off"), seed, ttl_s).longest_pause_s() < 1


def restart_order_leader(s):
    """It comes back without a link to the frontend."""
    replica = s.leader("order")
    replica.crash()
    s.cut(s.frontend, replica)
    s.idle(2)
    replica.start()
    s.idle(6)
    return replica


def test_a_broken_link_delays_readiness_and_failback_only_for_a_while():
    """Otherwise it would block every rollout."""
    s = Shop(address_wait_ms=12_000.0)
    replica = restart_order_leader(s)
    assert replica.state.awaited == ("frontend-0",) and s.leader("order") is not replica
    s.idle(10)
    assert not replica.state.awaited and s.leader("order") is replica


def test_a_waiting_replica_takes_over_if_no_other_can_sell():
    """The frontend reaches it through a follower."""
    s = Shop()
    replica = restart_order_leader(s)
    for other in s.store.replicas["order"][1:]:
        for catalog in s.store.replicas["catalog"]:
            s.cut(other, catalog)
    assert s.seconds_until_quick() <= 8
    assert s.leader("order") is replica and not replica.state.awaited


def test_a_waiting_replica_accepts_its_nomination():
    """Otherwise a failover would wait for the other replicas' campaigns."""
    s = Shop("leader")
    replica = restart_order_leader(s)
    s.leader("order").crash()
    s.idle(0.3)
    assert s.leader("order") is replica


def test_a_restarted_replica_that_its_leader_cannot_reach_delays_no_purchase(monkeypatch):
    """The frontend counts it as serving, and sends it purchases in turn."""
    s = Shop()
    replica = s.store.replicas["order"][2]
    replica.crash()
    s.idle(2)
    s.cut(s.leader("order"), replica, both=False)
    replica.start()
    while replica.replica not in s.frontend.view.serving("order"):
        assert s.world.now < 10_000
        s.idle(0.05)
    monkeypatch.setattr(s.world, "chance", lambda _: True)  # every purchase goes in turn
    assert all(s.customer.buy() for _ in range(3))


def test_a_replica_does_not_wait_for_a_dead_peer():
    s = Shop()
    replica = s.store.replicas["catalog"][2]
    s.store.replicas["order"][2].crash()
    replica.crash()
    replica.start()
    assert replica.state.awaited != ()
    s.idle(4)
    assert not replica.state.awaited
