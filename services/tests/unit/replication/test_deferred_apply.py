"""A busy follower applies small entries in batches (PROTOCOL 1.16)."""

import math
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from emporium.node.node import Node, Service
from emporium.replication import effects as fx
from emporium.replication import messages as m
from tests.unit.replication.test_late_messages import Wired


class Follower:
    """Gets one entry per step, with the commit of the previous entry."""

    def __init__(self):
        self.wired = Wired("spare_batch_ms=25")
        self.replica = self.wired.state(1)
        self.service = Mock(Service, wake_at=lambda: math.inf)
        self.node = Node(self.wired.group._processes[1].core, self.service)

    def step(self, *events):
        """The previous step's transaction is on disk."""
        return self.node.step([fx.Persisted(), *events], self.replica.now, 1)

    def append(self, command="word", kind=m.COMMAND):
        """The effects of the next entry."""
        leader, last = self.wired.state(0), self.replica.log.last_index
        entries = (leader.log.make(1, kind, command),)
        append = replace(self.wired.append(1, 1, last, last), entries=entries)
        return self.step(fx.Received(m.Envelope(leader.group, 0, leader.incarnation, append)))

    @property
    def backlog(self):
        """Committed entries that are not applied."""
        return self.replica.commit - self.replica.applied


def test_entries_are_applied_together_but_marked_at_once():
    """Deferred entries cause no step, and the marker protects them against a rollback."""
    follower, backlogs = Follower(), []
    follower.append()
    for _ in range(10):
        assert follower.append().committed[0] == follower.replica.commit
        assert not follower.node.waits_for_disk()
        assert follower.node.wake_at() > follower.replica.now
        backlogs.append(follower.backlog)
    assert backlogs == [1, 2, 3, 4, 5, 6, 7, 0, 1, 2]
    assert follower.step().committed is None
    assert follower.backlog == 0


@pytest.mark.parametrize("entry", [("w" * 10_000, m.COMMAND), ("", m.NOOP)], ids=["large", "no-op"])
def test_only_small_commands_are_deferred(entry):
    """Other entries would make a long step, or concern the group itself."""
    follower = Follower()
    follower.append(*entry)
    follower.append()
    assert follower.backlog == 0


def test_a_request_sees_the_deferred_entries():
    """Even a local read is as fresh as without batching."""
    follower, backlogs = Follower(), []
    follower.service.request = lambda *_: backlogs.append(follower.backlog)
    follower.append()
    follower.append()
    backlogs.append(follower.backlog)
    follower.step(fx.Request("r", "query", math.inf))
    assert backlogs == [1, 0]


@pytest.mark.parametrize("waiting", ["read", "service"])
def test_nothing_is_deferred_while_a_request_waits(waiting):
    """It may be waiting for the entry."""
    follower = Follower()
    if waiting == "read":
        follower.step(fx.Read("r", "linearizable"))
    else:
        follower.service.wake_at = lambda: follower.replica.now + 1_000
    follower.append()
    follower.append()
    assert follower.backlog == 0
