"""The leader's lease manager: bounds on its state, and invalidation at proposal time."""

import pytest

from emporium.core.leases.manager import MOST_HOLDERS
from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.states import InvariantError
from tests.support.in_memory.lone_leader import KEYS, LoneLeader


def gets_lease(leader: LoneLeader, holder: str) -> bool:
    """Whether a new holder gets a lease."""
    [(_, offer)] = leader.receive(m.Renew(holder, "", leader.now))
    assert isinstance(offer, m.Granted)
    answers = leader.receive(m.Renew(holder, offer.session, leader.now))
    return any(isinstance(each, m.Granted) and each.lease_ms > 0 for _, each in answers)


def test_unaccepted_session_offers_are_limited_in_number_and_expire() -> None:
    """Holders that request a session and then crash must not lock other holders out."""
    leader = LoneLeader()
    for number in range(3 * MOST_HOLDERS):
        leader.receive(m.Renew(f"frontend-0-{number}", "", 0.0), after=0.01)
    assert len(leader.leases._offered) <= MOST_HOLDERS
    assert gets_lease(leader, "frontend-1-x")
    leader.wait(1_500)
    assert not leader.leases._offered
    assert gets_lease(leader, "frontend-1-y")


def test_simultaneous_renewals_from_one_holder_get_one_grant() -> None:
    """The renewals wait for the same confirmation round."""
    leader = LoneLeader()
    [(_, offer)] = leader.receive(m.Renew("f", "", 0.0))
    assert isinstance(offer, m.Granted)
    answers = leader.receive(*[m.Renew("f", offer.session, 0.0)] * 100)
    assert len(answers) == 1


def test_at_the_session_limit_a_new_holder_gets_no_lease_until_a_session_expires() -> None:
    leader = LoneLeader()
    for number in range(MOST_HOLDERS):
        [(_, offer)] = leader.receive(m.Renew(f"f{number}", "", 0.0), after=0.001)
        assert isinstance(offer, m.Granted)
        leader.receive(m.Renew(f"f{number}", offer.session, 0.0), after=0.001)
    assert len(leader.leases._sessions) == MOST_HOLDERS
    assert not gets_lease(leader, "late")
    leader.wait(500)
    assert gets_lease(leader, "later")


def propose(leader: LoneLeader, keys: tuple[str, ...] = KEYS) -> list[tuple[str, object]]:
    """Propose a write whose entry isn't on the disk yet; the messages to holders."""
    return leader.core.step([fx.Propose("token", "word", keys)], leader.now, 1).to_holders


def test_an_invalidation_is_sent_when_its_write_is_proposed_and_not_again_at_commit() -> None:
    """The invalidation is sent once, and the entry becomes visible when the holder acknowledges
    it."""
    leader = LoneLeader()
    session = leader.session("f")
    before = leader.state.applied
    assert propose(leader) == [("f", m.Invalidate(session, before + 1, KEYS))]
    assert (leader.state.applied, leader.state.visible_index) == (before, before)
    assert leader.step(fx.Persisted(), after=1.0) == []
    assert (leader.state.applied, leader.state.visible_index) == (before + 1, before)
    leader.receive(m.Invalidated("f", session, before + 1))
    assert leader.state.visible_index == before + 1


def test_a_holder_whose_session_starts_while_a_write_is_uncommitted_gets_its_invalidation() -> None:
    """Its session starts at the commit index, so it may cache data that the entry changes."""
    leader = LoneLeader()
    propose(leader)
    [(_, offer)] = leader.core.step(
        [fx.FromLeaseHolder(m.Renew("f", "", leader.now))], leader.now, 1
    ).to_holders
    assert isinstance(offer, m.Granted)
    taken_up = fx.FromLeaseHolder(m.Renew("f", offer.session, leader.now))
    sent = leader.core.step([taken_up], leader.now, 1).to_holders
    index = leader.state.log.last_index
    assert ("f", m.Invalidate(offer.session, index, KEYS)) in sent
    leader.step(fx.Persisted(), after=1.0)
    assert leader.state.visible_index == index - 1


def test_a_write_that_changes_keys_not_declared_when_proposed_raises_an_invariant_error() -> None:
    """One acknowledgement would otherwise count for both sets of keys."""
    leader = LoneLeader()
    leader.session("f")
    propose(leader, ("item:2",))
    with pytest.raises(InvariantError, match="was to change"):
        leader.step(fx.Persisted(), after=1.0)


def test_a_write_that_changes_fewer_keys_than_declared_needs_no_second_invalidation() -> None:
    """A batch with a rejected order needs no second invalidation, but still awaits the first."""
    leader = LoneLeader()
    session = leader.session("f")
    index, early = leader.state.applied + 1, ("item:2", *reversed(KEYS))
    assert propose(leader, early) == [("f", m.Invalidate(session, index, early))]
    assert leader.step(fx.Persisted(), after=1.0) == []
    assert leader.state.visible_index == index - 1
    leader.receive(m.Invalidated("f", session, index))
    assert leader.state.visible_index == index
