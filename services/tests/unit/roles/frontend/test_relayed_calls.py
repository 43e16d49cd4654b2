"""Calls while this frontend reaches a leader only through a follower (PROTOCOL 2.7)."""

import pytest

from emporium.core.contracts.messages.order_requests import ReadOrder
from emporium.core.ops import errors
from emporium.roles.frontend.monitor.controls import Controls
from emporium.roles.frontend.monitor.upgrade import Upgrade
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from tests.simulation.small_shop import Shop
from tests.support.in_memory.frontend import FakeConnections, FakeStore


@pytest.fixture
def cluster():
    """A client whose view is cut from both leaders, which are the replicas 0."""
    shop = Shop()
    for role in ("catalog", "order"):
        shop.cut(shop.frontend, shop.leader(role))
    shop.idle(4)
    return ClusterClient(shop.frontend.view, FakeConnections(FakeStore()))


def test_a_switchover_fails_and_names_the_leader_if_it_is_reachable_only_via_a_follower(cluster):
    """Followers do not forward it."""
    with pytest.raises(errors.NotServing, match="order-0"):
        Controls(cluster, None).switchover("order", 1)


def test_finalizing_an_upgrade_fails_and_names_the_leader_if_it_is_reachable_only_via_a_follower(
    cluster, monkeypatch
):
    """Followers do not forward it."""
    monkeypatch.setattr(Upgrade, "level", lambda _: 1)
    with pytest.raises(errors.NotServing, match="catalog-0"):
        Upgrade(cluster, dict).finalize()


def test_a_direct_call_to_a_leader_reachable_only_via_a_follower_fails_with_a_definite_error(
    cluster,
):
    """Its target may have been chosen just before the route changed."""
    deadline = cluster.now_ms() + 5_000
    with pytest.raises(errors.Unreachable) as raised:
        cluster.call("order", 0, ReadOrder(1, "local"), deadline, within_leadership=True)
    assert raised.value.definite
