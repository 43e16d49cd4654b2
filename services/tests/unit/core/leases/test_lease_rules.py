"""How long a lease delays the visibility of a write (PROTOCOL 4.2 to 4.4)."""

import pytest

from emporium.core.leases.manager import RIVAL_LEADERSHIP, UNKNOWN_HOLDERS
from emporium.core.replication import messages as m
from emporium.core.replication.settings import DRIFT
from tests.support.in_memory.lone_leader import LEASE_MS, LoneLeader


def test_a_write_is_visible_once_every_holder_acknowledges_the_invalidation() -> None:
    """An acknowledgement counts only with the holder's own session and the write's index."""
    leader = LoneLeader()
    first, second = leader.session("f"), leader.session("g")
    index = leader.write()
    assert leader.state.visible_index == index - 1
    for wrong in (
        m.Invalidated("f", second, index),
        m.Invalidated("f", first, index - 1),
        m.Invalidated("h", first, index),
    ):
        leader.receive(wrong)
    leader.receive(m.Invalidated("f", first, index))
    assert leader.state.visible_index == index - 1
    leader.receive(m.Invalidated("g", second, index))
    assert leader.state.visible_index == index


def test_an_acknowledgement_does_not_cover_earlier_invalidations() -> None:
    """An earlier invalidation may have been lost."""
    leader = LoneLeader()
    session = leader.session("f")
    first = leader.write()
    second = leader.write()
    leader.receive(m.Invalidated("f", session, second))
    assert leader.state.visible_index == first - 1
    leader.receive(m.Invalidated("f", session, first))
    assert leader.state.visible_index == second


def test_a_silent_holder_keeps_a_write_invisible_until_its_lease_expires() -> None:
    """The leader waits 1% longer, because the holder's clock may be slower. Then the session
    ends."""
    leader = LoneLeader()
    session = leader.session("f")
    granted = leader.now
    index = leader.write()
    leader.wait(granted + LEASE_MS * DRIFT - leader.now)
    assert leader.state.visible_index == index - 1
    assert leader.leases.wake_at() == pytest.approx(granted + LEASE_MS * DRIFT + 1)
    leader.wait(0.1)
    assert leader.state.visible_index == index
    assert leader.renew("f", session) == ["Granted"]  # an offer of another session
    assert leader.leases.table() == ()


def test_a_lease_is_not_renewed_while_an_acknowledgement_is_overdue() -> None:
    """After half a lease, the leader resends the invalidation instead of a grant."""
    leader = LoneLeader()
    session = leader.session("f")
    index = leader.write()
    assert leader.renew("f", session, LEASE_MS / 2) == ["Granted"]
    assert leader.renew("f", session, 1.0) == ["Invalidate"]
    leader.receive(m.Invalidated("f", session, index))
    assert leader.renew("f", session) == ["Granted"]


def test_a_write_waiting_for_a_holder_becomes_visible_once_the_holder_returns_its_lease() -> None:
    """Both the holder and the session must match."""
    leader = LoneLeader()
    session = leader.session("f")
    index = leader.write()
    for wrong in (m.ReturnLease("f", "another"), m.ReturnLease("g", session)):
        leader.receive(wrong)
        assert leader.state.visible_index == index - 1
    leader.receive(m.ReturnLease("f", session))
    assert leader.state.visible_index == index


def test_a_new_session_tells_the_holder_to_cache_nothing_older_than_the_commit_index() -> None:
    """A new session does not delay earlier writes."""
    leader = LoneLeader()
    leader.write()
    [(_, offer)] = leader.receive(m.Renew("f", "", 7.0))
    assert isinstance(offer, m.Granted)
    assert (offer.minimum_index, offer.sent, offer.epoch) == (
        leader.state.commit,
        7.0,
        leader.state.epoch,
    )
    index = leader.write()
    assert leader.state.visible_index == index  # an offer holds nothing back
    [(_, grant)] = leader.receive(m.Renew("f", offer.session, 8.0))
    assert isinstance(grant, m.Granted)
    assert (grant.minimum_index, grant.sent, grant.lease_ms) == (index, 8.0, LEASE_MS)


@pytest.mark.parametrize("held", [60.0, 0.0])
def test_after_a_leadership_transfer_writes_stay_invisible_until_the_old_leaders_leases_expire(
    held: float,
) -> None:
    """It adds a safety margin. Until then, the visible index stays at the transferred value."""
    leader = LoneLeader()
    leader.write()
    applied = leader.state.applied
    table = (("f", held),) if held else ()
    leader.leases.begin(m.TimeoutNow(leader.state.epoch, applied - 1, table))
    begun = leader.now
    leader.wait(0.0)
    assert leader.state.visible_index == (applied - 1 if held else applied)
    leader.wait(begun + held * RIVAL_LEADERSHIP - leader.now)
    assert leader.state.visible_index == (applied - 1 if held else applied)
    leader.wait(0.1)
    assert leader.state.visible_index == applied


def test_after_a_leadership_transfer_only_writes_that_the_new_leader_applied_are_visible() -> None:
    """The old leader may be ahead."""
    leader = LoneLeader()
    leader.leases.begin(m.TimeoutNow(leader.state.epoch, leader.state.applied + 5, (("f", 50.0),)))
    assert leader.state.visible_index == leader.state.applied


def test_a_new_leader_unaware_of_earlier_leases_keeps_writes_invisible_for_a_full_lease() -> None:
    """Its visible index starts at 0, because it does not know what the previous leader has
    shown."""
    leader = LoneLeader()
    leader.session("f")
    leader.leases.begin(None)
    begun = leader.now
    assert leader.state.visible_index == 0
    leader.wait(RIVAL_LEADERSHIP * LEASE_MS - 0.1)
    assert leader.state.visible_index == 0
    assert leader.leases.wake_at() == pytest.approx(begun + RIVAL_LEADERSHIP * LEASE_MS + 1)
    leader.wait(0.2)
    assert leader.state.visible_index == leader.state.applied


def test_the_lease_table_lists_every_active_lease_with_its_remaining_time() -> None:
    """This includes inherited leases and the leases of unknown holders."""
    leader = LoneLeader()
    leader.leases.begin(
        m.TimeoutNow(leader.state.epoch, 0, (("old", 100.0), (UNKNOWN_HOLDERS, 50.0)))
    )
    session = leader.session("f")
    leader.renew("f", session, 10.0)
    rests = dict(leader.leases.table())
    assert sorted(rests) == [UNKNOWN_HOLDERS, "f", "old"]
    assert rests["f"] == pytest.approx(LEASE_MS * DRIFT)
    assert rests["old"] == pytest.approx(100 * RIVAL_LEADERSHIP - 10)
    assert rests[UNKNOWN_HOLDERS] == pytest.approx(50 * RIVAL_LEADERSHIP - 10)
    leader.wait(60.0)
    assert sorted(dict(leader.leases.table())) == ["f", "old"]


def test_a_new_leader_stops_waiting_for_an_old_lease_once_its_holder_starts_a_new_session() -> None:
    """The holder dropped its cache entries when it accepted the offer."""
    leader = LoneLeader()
    leader.write()
    leader.leases.begin(m.TimeoutNow(leader.state.epoch, 0, (("f", 100_000.0),)))
    session = leader.session("f")
    assert leader.state.visible_index == leader.state.applied
    index = leader.write()
    assert leader.state.visible_index == index - 1
    leader.receive(m.Invalidated("f", session, index))
    assert leader.state.visible_index == index


def test_all_sessions_end_when_the_leader_steps_down() -> None:
    """The next leader waits for their leases."""
    leader = LoneLeader()
    leader.session("f")
    leader.write()
    leader.leases.end()
    assert leader.leases.table() == ()
