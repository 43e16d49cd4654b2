"""A busy follower applies small entries together (PROTOCOL 1.22)."""

import pytest

from emporium.core.replication import effects as fx
from emporium.core.replication import messages as m
from tests.support.in_memory.core_script import Group


class Follower:
    """Replica 1, stepped as the driver does: `Persisted` waits unless the core asks for it."""

    def __init__(self):
        group = Group()
        group.play(["group 3 deferred_characters=40", "start 0 1 2", "run 1000"])
        self.leader, self.core = (group._processes[n].core for n in (group.leader, 1))
        self.replica, self.now, self.marked, self._waiting = self.core.replica, group.now, 0, []
        self.start = self.replica.applied
        assert self.core is not self.leader

    def step(self, *events):
        events, self._waiting = [*self._waiting, *events], []
        effects = self.core.step(events, self.now, 0)
        self.marked = effects.committed[0] if effects.committed else self.marked
        if effects.persist:
            self._waiting = [fx.Persisted()]
        if self.core.wake_at() <= self.now or (effects.persist and self.core.waits_for_disk()):
            self.step()

    def append(self, *commands, uncommitted=1):
        own = self.leader.replica
        previous = own.log.entry(own.log.last_index)
        entries = tuple(own.log.make(own.epoch, m.COMMAND, each) for each in commands)
        commit = own.log.last_index - uncommitted
        position = (own.epoch, previous.index, previous.epoch)
        append = m.Append(*position, entries, commit, commit, 0, False, previous.chain)  # noqa: FBT003
        self.step(fx.Received(m.Envelope(own.group, own.id, own.incarnation, append)))


@pytest.fixture
def follower():
    """It has stored four small entries, and knows that three are committed."""
    follower = Follower()
    for command in "abcd":
        follower.append(command)
    return follower


def test_the_marker_has_commits_that_are_not_applied(follower):
    assert (follower.replica.applied, follower.marked) == (follower.start, follower.start + 3)


def test_the_marker_has_entries_that_arrive_committed(follower):
    follower.append("e", "f", uncommitted=0)
    assert follower.marked == follower.start + 6


def test_a_large_entry_is_applied_at_once(follower):
    follower.append("x" * 40)
    follower.append("y")
    assert follower.replica.applied == follower.start + 5


def test_the_next_heartbeat_applies_the_rest(follower):
    follower.now = follower.core.wake_at()
    follower.step()
    assert follower.replica.applied == follower.start + 3
    assert follower.now - follower.leader.replica.now <= 110


def test_nothing_is_deferred_while_a_read_waits(follower):
    follower.step(fx.Read("read", "linearizable"))
    follower.append("e")
    assert follower.replica.applied == follower.start + 4
