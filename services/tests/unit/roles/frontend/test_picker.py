"""Which replica a frontend nominates (PROTOCOL 2.5)."""

from emporium.core.replication.messages import Nominate
from emporium.roles.frontend.routing.cluster_client import ClusterClient
from emporium.roles.frontend.routing.picker import Picker
from emporium.roles.frontend.routing.view import ClusterView
from tests.support.fakes.fake_store import FakeStore
from tests.support.fakes.fakes import FakeConnections
from tests.unit.roles.frontend.test_view import ADDRESSES, TIMEOUT, full_view, heartbeat


def picker(view: ClusterView) -> Picker:
    """For the order group."""
    return Picker(view, ("order",), TIMEOUT)


def test_the_frontend_nominates_the_highest_id_as_leader_and_repeats_it_after_a_timeout() -> None:
    """A nomination can be lost."""
    view = full_view()
    own = picker(view)
    assert own.look(0) == [("order", Nominate(2, 1))]
    assert own.look(TIMEOUT - 1) == []
    assert own.look(TIMEOUT) == [("order", Nominate(2, 1))]
    assert view.nominations() == {"order": 2}
    assert [each.what for each in view.changes()].count("nominated") == 1


def test_a_lagging_stopping_non_voting_or_disconnected_replica_is_not_nominated() -> None:
    for changed in ({"caught_up": False}, {"shutting_down": True}, {"voter": False}):
        view = full_view()
        view.observe(heartbeat("order", 2, **changed), 0)
        assert picker(view).look(0) == [("order", Nominate(1, 1))]
    view = full_view()
    own = picker(view)
    own.look(0)
    view.disconnected("order", 2)
    assert own.look(1) == [("order", Nominate(1, 1))]
    view.observe(heartbeat("order", 2, epoch=4), 2)
    assert own.look(2) == [("order", Nominate(2, 4))]


def test_the_operators_chosen_leader_is_nominated_until_that_replica_disconnects() -> None:
    view = full_view()
    view.observe(heartbeat("order", 1, leading=True, chosen=True, epoch=2), 0)
    assert picker(view).look(0) == [("order", Nominate(1, 2))]
    view.disconnected("order", 1)
    assert picker(view).look(0) == [("order", Nominate(2, 1))]


def test_a_new_nomination_is_sent_to_every_replica_as_soon_as_the_nominee_disconnects() -> None:
    connections = FakeConnections(FakeStore())
    view = ClusterView(ADDRESSES, TIMEOUT, leader_only=frozenset({"order"}))
    ClusterClient(view, connections, picker=picker(view))
    connections.heartbeat_all()
    connections.sent.clear()
    for disconnected in connections.disconnect:
        disconnected("order", 2)
    assert [(role, replica) for role, replica, _ in connections.sent] == [
        ("order", replica) for replica in range(3)
    ]
    assert {
        message.replica for *_, message in connections.sent if isinstance(message, Nominate)
    } == {1}


def test_reads_go_to_the_leader_if_followers_may_not_serve_and_otherwise_to_all_replicas() -> None:
    view = ClusterView(ADDRESSES, TIMEOUT, leader_only=frozenset({"order"}))
    for role in ADDRESSES:
        for replica in range(3):
            view.observe(heartbeat(role, replica, leading=replica == 2), 0)
    assert {view.choose("order") for _ in range(6)} == {2}
    assert {view.choose("catalog") for _ in range(6)} == {0, 1, 2}
    assert view.choose("order", without=frozenset({2})) == -1
