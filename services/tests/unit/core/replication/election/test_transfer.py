"""Leadership transfer: how the target is chosen, and when a request is valid (PROTOCOL 2.4)."""

import math

import pytest
from msgspec.structs import replace

from emporium.core.replication import effects as fx
from emporium.core.replication import events as ev
from emporium.core.replication import messages as m
from emporium.core.replication.election.policies.primary_backup import PrimaryBackup
from emporium.core.replication.election.transfer import (
    LOST_LEADERSHIP_MEMORY_MS,
    LeadershipTransfer,
)
from emporium.core.replication.heartbeats import status
from emporium.core.replication.states import State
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


def test_a_leader_fails_back_once_a_higher_priority_replica_stays_caught_up_long_enough() -> None:
    """The replica must be steady for two seconds. Each recently lost leadership after the first
    doubles that time."""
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


def test_a_leader_that_shuts_down_transfers_to_the_most_preferred_live_replica() -> None:
    """The target does not have to be steady."""
    parts, part = leader(0)
    parts.replica.shutting_down = True
    assert part.tick() == ev.TransferDue(1)
    parts.peer(1).dead = True
    assert part.tick() == ev.TransferDue(2)


def test_a_transfer_waits_for_pending_proposals_and_for_the_target_to_catch_up() -> None:
    """If the target does not take over within a timeout, the old leader steps down."""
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
def test_a_new_leader_uses_the_old_leaders_lease_list_only_if_the_transfer_directly_elected_it(
    won: ev.Won, holds: bool
) -> None:
    """The old leader may have granted other leases since."""
    parts = Parts(1)
    parts.follow(0)
    part = transfer(parts)
    request = m.TimeoutNow(1, 5, TABLE)
    assert part.on_timeout_now(parts.peer(0), request) == ev.TimeoutNowReceived(1)
    assert part.table_for(won) == (request if holds else None)
    assert part.table_for(won) is None


def test_an_operators_choice_of_leader_suspends_failback_until_that_leadership_ends() -> None:
    parts, part = leader(1)
    parts.peer(0).steady_since = 0.0
    part.on_request(fx.Request("operator", m.ChooseLeader(1), math.inf))
    assert part.tick() is None
    part.end()
    assert part.tick() == ev.TransferDue(0)


def test_a_transfer_request_is_ignored_if_stale_or_sent_to_a_learner() -> None:
    parts = Parts(1)
    parts.follow(0, epoch=3)
    part = transfer(parts)
    assert part.on_timeout_now(parts.peer(0), m.TimeoutNow(2, 0, ())) is None
    parts.replica.incarnation = "learner"
    assert part.on_timeout_now(parts.peer(0), m.TimeoutNow(3, 0, ())) is None


def test_a_replicas_past_losses_of_leadership_stop_delaying_failback_after_ten_minutes() -> None:
    parts, part = leader(1)
    for _ in range(3):
        part.leader_changed(0, transferred=False)
    for passed, event in ((LOST_LEADERSHIP_MEMORY_MS, None), (1.0, ev.TransferDue(0))):
        parts.replica.now += passed
        parts.peer(0).received = parts.replica.now
        parts.peer(0).steady_since = parts.replica.now - 2_000.0
        assert part.tick() == event


def test_a_transferring_leader_steps_down_if_an_entry_stays_uncommitted_for_a_timeout() -> None:
    """The limit is one timeout from the start of the transfer, and the core wakes up for it."""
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


def test_a_replica_that_is_shutting_down_or_transferring_is_no_transfer_target() -> None:
    """The replica would pass the leadership on at once."""
    parts, part = leader(0)
    parts.replica.shutting_down = True
    heartbeat = status.heartbeat(Parts(1).replica, 0)
    for gives_way in ("shutting_down", "transferring"):
        parts.peer(1).heartbeat = replace(heartbeat, **{gives_way: True})
        assert part.tick() == ev.TransferDue(2)


def test_a_removed_leader_transfers_leadership_once_its_no_op_is_applied() -> None:
    parts, part = leader(0)
    parts.replica.voters.rebase(((1, "i1"), (2, "i2")))
    parts.replica.applied = 0
    assert part.tick() is None
    parts.replica.applied = 1
    assert part.tick() == ev.TransferDue(1)


def test_the_failback_delay_stops_doubling_after_eight_lost_leaderships() -> None:
    parts, part = leader(1, steady_ms=10.0)
    for _ in range(12):
        part.leader_changed(0, transferred=False)
    for steady, event in ((1_279.0, None), (1_280.0, ev.TransferDue(0))):
        parts.peer(0).steady_since = parts.replica.now - steady
        assert part.tick() == event


def test_a_leader_that_is_shutting_down_rechecks_for_a_successor_in_a_quarter_heartbeat() -> None:
    parts, part = leader(0)
    assert part.wake_at() == math.inf
    parts.replica.shutting_down = True
    assert part.wake_at() == parts.replica.now + 25.0
