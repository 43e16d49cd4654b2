"""A follower that the majority does not need gets its entries in batches (PROTOCOL 1.16)."""

import math

import pytest

from emporium.core.replication import messages as m
from emporium.core.replication.membership.voters import addition
from emporium.core.replication.states import State
from tests.unit.core.replication.log.test_replicator import replicating


class Leader:
    """Follower 1 has acknowledged the log before follower 2."""

    def __init__(self):
        self.parts, self.replicator = replicating(1, spare_after_ms=10.0)
        self.step(0)
        self.acknowledge(1, 2)

    def acknowledge(self, *peers):
        """The peers have the whole log."""
        answer = m.Appended(1, accepted=True, match=self.parts.replica.log.last_index, round=0)
        for peer in peers:
            self.replicator.on_appended(self.parts.peer(peer), answer)
        self.parts.replica.commit = answer.match

    def step(self, entries, ms=1):
        """Append entries. Returns how many each peer is sent."""
        self.parts.replica.now += ms
        self.parts.log(*[1] * entries)
        self.replicator.flush()
        return {peer: len(append.entries) for peer, append in self.parts.take_sent()}


def test_a_follower_not_needed_for_the_majority_gets_entries_in_batches():
    """While commits succeed, a batch covers 250 ms. The leader wakes up to send it.
    An entry after a pause goes to all followers at once."""
    leader = Leader()
    for _ in range(3):
        assert leader.step(1, ms=20) == {1: 1}
        leader.acknowledge(1)
    assert leader.step(0) == {}
    assert leader.replicator.wake_at() == 251
    assert leader.step(0, ms=189) == {2: 3}
    assert leader.replicator.wake_at() == math.inf
    leader.acknowledge(2)
    assert leader.step(1, ms=250) == {1: 1, 2: 1}


def test_each_commit_restarts_the_wait_for_the_next():
    """Under load, some entry is always uncommitted, although no commit is overdue."""
    leader = Leader()
    leader.step(1)
    for _ in range(5):
        leader.acknowledge(1)
        assert leader.step(1, ms=6) == {1: 1}


def test_a_follower_that_overtakes_a_stalled_follower_gets_entries_at_once_not_in_batches():
    """The two followers then swap roles."""
    leader = Leader()
    assert leader.step(1) == {1: 1}
    assert leader.replicator.wake_at() == 12
    assert leader.step(0, ms=10) == {2: 1}
    leader.acknowledge(2)
    assert leader.step(1) == {1: 1, 2: 1}
    leader.acknowledge(2, 1)
    assert leader.step(1) == {2: 1}


def test_entries_for_a_voter_are_not_deferred_because_a_learner_acknowledges_first():
    """A learner's acknowledgements commit nothing."""
    leader = Leader()
    leader.parts.peer(1).incarnation = leader.parts.tracker.progress(1).incarnation = "new"
    leader.step(1, ms=250)
    leader.acknowledge(1, 2)
    assert 2 in leader.step(1)


def test_a_spare_follower_learns_at_once_that_a_change_of_the_voters_is_committed():
    """PROTOCOL 1.13."""
    leader = Leader()
    leader.step(1)
    replica = leader.parts.replica
    replica.voters.add(m.Entry(1, replica.log.last_index, m.ADD, addition(3, "i"), ""))
    leader.acknowledge(1)
    assert 2 in leader.step(0)


@pytest.mark.parametrize("waiting", ["read", "round", "transfer", "backlog"])
def test_a_spare_follower_gets_entries_at_once_during_reads_a_leadership_transfer_or_a_backlog(
    waiting,
):
    leader = Leader()
    if waiting == "read":
        leader.parts.tracker.progress(2).wants_reads = 0.0
    elif waiting == "round":
        leader.parts.rounds.want()
    elif waiting == "transfer":
        leader.parts.replica.state = State.TRANSFERRING
    assert leader.step(130 if waiting == "backlog" else 1)[2]
