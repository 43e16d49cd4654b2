"""A follower acknowledges new entries before it applies earlier ones."""

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from emporium.core.replication.log.applier import DEFERRED_CHARACTERS, DEFERRED_ENTRIES
from tests.unit.core.replication.test_late_messages import Wired


class Follower:
    """Replica 1, which gets each entry with the commit index of the previous entry."""

    def __init__(self):
        self.wired = Wired()
        self.core = self.wired.group._processes[1].core
        self.replica = self.core.replica
        self.core.step([], self.core.wake_at(), 1)  # the next heartbeat is now far away

    def append(self, *events, word="word"):
        leader = self.wired.state(0)
        previous = leader.log.last_index
        entry = leader.log.make(1, m.COMMAND, f'"{word}"')
        chain = leader.log.chain_at(previous)
        append = m.Append(1, previous, 1, (entry,), previous, previous, 9, False, chain)  # noqa: FBT003
        received = fx.Received(m.Envelope(leader.group, 0, leader.incarnation, append))
        return self.core.step([fx.Persisted(), received, *events], self.replica.now, 1)

    @property
    def backlog(self):
        return self.replica.commit - self.replica.applied


def test_small_entries_are_applied_together_and_need_no_step_of_their_own():
    follower, backlogs = Follower(), []
    for _ in range(DEFERRED_ENTRIES + 1):
        follower.append()
        backlogs.append(follower.backlog)
        assert not follower.core.waits_for_disk()
        assert follower.core.wake_at() > follower.replica.now
    assert backlogs == [*range(DEFERRED_ENTRIES), 0]


def test_the_durability_marker_gets_each_commit_index_at_once_and_never_a_lower_index():
    follower = Follower()
    follower.append()
    for _ in range(DEFERRED_ENTRIES + 1):
        committed, commit = follower.append().committed, follower.replica.commit
        assert committed == (commit, follower.replica.log.chain_at(commit))


@pytest.mark.parametrize("cause", ["read", "heartbeat", "no entries", "size"])
def test_deferred_entries_are_applied_for_a_read_a_heartbeat_a_pause_or_a_large_entry(cause):
    follower = Follower()
    follower.append()
    follower.append(word="w" * DEFERRED_CHARACTERS if cause == "size" else "word")
    assert follower.backlog == 1
    if cause == "no entries":
        follower.core.step([fx.Persisted()], follower.replica.now, 1)
    elif cause == "read":
        follower.append(fx.Read("read", "linearizable"))
    else:
        follower.replica.now += 110 * (cause == "heartbeat")
        follower.append()
    assert follower.backlog == 0
