"""Which replica gets the leadership, and what its request is worth (PROTOCOL 2.4)."""

from __future__ import annotations

import math

import pytest
from msgspec.structs import replace

from emporium._core.replication import effects as fx
from emporium._core.replication import events as ev
from emporium._core.replication import messages as m
from emporium._core.replication.election.policies.primary_backup import PrimaryBackup
from emporium._core.replication.election.transfer import (
    LOST_LEADERSHIP_MEMORY_MS,
    LeadershipTransfer,
)
from emporium._core.replication.heartbeats import status
from emporium._core.replication.states import State
from tests.support.in_memory.parts import Parts

TABLE = (("holder", 200.0),)


def transfer(parts: Parts) -> LeadershipTransfer:
    """The part alone."""
    return LeadershipTransfer(parts.replica, parts.outbox, parts.tracker, PrimaryBackup())


def leader(own: int, **settings: object) -> tuple[Parts, LeadershipTransfer]:
    """It has led for long; the others have its whole log."""
    parts = Parts(own, **settings)
    parts.lead()
    parts.replica.noop_index, parts.replica.now = 1, 10_000.0
    for peer in parts.replica.peers.values():
        peer.received = parts.replica.now
        parts.tracker.progress(peer.id).match = 1
    return parts, transfer(parts)


def test_leadership_goes_back_to_a_preferred_replica_that_is_steady() -> None:
    """Two seconds; twice as long for each leadership that it lost lately, but the first."""
    parts, part = leader(1)
    parts.peer(2).steady_since = 0.0
    parts.peer(0).steady_since = 8_001.0
    assert part.tick() is None
    parts.peer(0).steady_since = 8_000.0
    assert part.tick() == ev.TransferDue(0)
    for _ in range(2):
        part.leader_changed(0, transferred=False)
    assert part.tick() is None
    parts.peer(0).steady_since = 6_000.0
    assert part.tick() == ev.TransferDue(0)


def test_a_leader_that_shuts_down_takes_the_preferred_of_those_that_can() -> None:
    """Steady or not."""
    parts, part = leader(0)
    parts.replica.shutting_down = True
    assert part.tick() == ev.TransferDue(1)
    parts.peer(1).dead = True
    assert part.tick() == ev.TransferDue(2)


def test_the_target_is_asked_when_nothing_waits_and_it_has_the_whole_log() -> None:
    """If it doesn't lead within a timeout, the old leader steps down and campaigns."""
    parts, part = leader(0)
    parts.log(1)
    part.start(ev.TransferDue(1))
    assert part.go_on() is None
    parts.replica.commit = 2  # by the other one
    assert part.go_on() is None
    parts.tracker.progress(1).match = 2
    parts.replica.proposals[2] = "its answer waits for the disk"
    assert part.go_on() is None
    parts.replica.proposals.clear()
    assert part.go_on() == ev.TransferReady()
    part.request(TABLE)
    assert parts.take_sent() == [(1, m.TimeoutNow(1, 0, TABLE))]
    parts.replica.now += 399.0
    assert part.go_on() is None
    parts.replica.now += 1.0
    assert part.go_on() == ev.SteppedDown("the target did not take over")


@pytest.mark.parametrize(
    ("won", "holds"), [(ev.Won(2, 1), True), (ev.Won(2, 0), False), (ev.Won(4, 1), False)]
)
def test_the_table_of_leases_holds_for_the_next_epoch_alone(won: ev.Won, holds: bool) -> None:
    """The old leader may have granted others since."""
    parts = Parts(1)
    parts.follow(0)
    part = transfer(parts)
    request = m.TimeoutNow(1, 5, TABLE)
    assert part.on_timeout_now(parts.peer(0), request) == ev.TimeoutNowReceived(1)
    assert part.table_for(won) == (request if holds else None)
    assert part.table_for(won) is None


def test_the_operators_choice_ends_with_the_leadership() -> None:
    """Until then no preferred replica gets the leadership back."""
    parts, part = leader(1)
    parts.peer(0).steady_since = 0.0
    part.on_request(fx.Request("operator", m.ChooseLeader(1), math.inf))
    assert part.tick() is None
    part.end()
    assert part.tick() == ev.TransferDue(0)


def test_a_request_of_another_epoch_comes_too_late() -> None:
    """Or at a replica that isn't a voter."""
    parts = Parts(1)
    parts.follow(0, epoch=3)
    part = transfer(parts)
    assert part.on_timeout_now(parts.peer(0), m.TimeoutNow(2, 0, ())) is None
    parts.replica.incarnation = "learner"
    assert part.on_timeout_now(parts.peer(0), m.TimeoutNow(3, 0, ())) is None


def test_a_leadership_that_was_lost_long_ago_is_forgotten() -> None:
    """After ten minutes the preferred replica is trusted again."""
    parts, part = leader(1)
    for _ in range(3):
        part.leader_changed(0, transferred=False)
    for passed, event in ((LOST_LEADERSHIP_MEMORY_MS, None), (1.0, ev.TransferDue(0))):
        parts.replica.now += passed
        parts.peer(0).received = parts.replica.now
        parts.peer(0).steady_since = parts.replica.now - 2_000.0
        assert part.tick() == event


def test_a_queue_that_doesnt_drain_ends_the_leadership() -> None:
    """A timeout after the transfer began; the core wakes up for that."""
    parts, part = leader(0)
    parts.log(1)
    parts.replica.state = State.TRANSFERRING
    part.start(ev.TransferDue(1))
    assert part.wake_at() == 10_400.0
    parts.replica.now = 10_399.0
    assert part.tick() is None
    parts.replica.now = 10_400.0
    assert part.tick() == ev.SteppedDown("the queue did not drain")
    part.request(())
    assert part.wake_at() == 10_800.0


def test_a_replica_that_gives_way_itself_gets_no_leadership() -> None:
    """It would pass it on at once."""
    parts, part = leader(0)
    parts.replica.shutting_down = True
    heartbeat = status.heartbeat(Parts(1).replica, 0)
    for gives_way in ("shutting_down", "transferring"):
        parts.peer(1).heartbeat = replace(heartbeat, **{gives_way: True})
        assert part.tick() == ev.TransferDue(2)


def test_a_leader_that_is_removed_gives_its_leadership_away() -> None:
    """When it is open: the next one needs its no-op."""
    parts, part = leader(0)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    parts.replica.applied = 0
    assert part.tick() is None
    parts.replica.applied = 1
    assert part.tick() == ev.TransferDue(1)


def test_only_a_few_lost_leaderships_count() -> None:
    """Here the eighth doubles the wait for the last time."""
    parts, part = leader(1, steady_ms=10.0)
    for _ in range(12):
        part.leader_changed(0, transferred=False)
    for steady, event in ((1_279.0, None), (1_280.0, ev.TransferDue(0))):
        parts.peer(0).steady_since = parts.replica.now - steady
        assert part.tick() == event


def test_a_leader_that_finds_no_successor_looks_again_soon() -> None:
    """A quarter of a heartbeat later."""
    parts, part = leader(0)
    assert part.wake_at() == math.inf
    parts.replica.shutting_down = True
    assert part.wake_at() == parts.replica.now + 25.0
