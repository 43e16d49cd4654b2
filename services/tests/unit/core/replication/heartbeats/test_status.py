"""How a replica describes itself."""

from __future__ import annotations

from msgspec.structs import replace

from emporium._core.replication.heartbeats.status import heartbeat, status
from emporium._core.replication.states import State
from tests.support.in_memory.parts import Parts


def test_a_follower_serves_while_it_has_a_leader_and_its_log() -> None:
    """After a timeout without the leader it serves no more."""
    parts = Parts(1)
    parts.follow(0)
    assert not status(parts.replica)["serving"]
    parts.replica.verified_epoch = 1
    parts.replica.now = 400.0
    assert status(parts.replica)["serving"]
    assert status(parts.replica)["leader"] == 0
    parts.replica.state = State.PRE_CANDIDATE
    assert not status(parts.replica)["serving"]
    parts.replica.state = State.FOLLOWER
    parts.replica.now = 401.0
    assert not status(parts.replica)["serving"]


def test_only_voters_that_were_heard_make_a_majority() -> None:
    """An incarnation without its disk isn't the voter whose id it has."""
    parts = Parts(0)
    parts.peer(1).dead = True
    assert heartbeat(parts.replica, 0).reaches_majority
    parts.peer(2).incarnation = "new"
    assert not heartbeat(parts.replica, 0).reaches_majority


def test_a_replica_that_the_voter_set_lacks_is_outside() -> None:
    """Its id counts: a voter that lost its disk isn't outside, nor is one without a group."""
    parts = Parts(2)
    parts.replica.incarnation = "new"
    assert not status(parts.replica)["outside"]
    parts.replica.voters.rebase(((0, "i0"), (1, "i1")))
    assert status(parts.replica)["outside"]
    parts.replica.bootstrap = None
    assert not status(parts.replica)["outside"]


def test_the_status_names_the_first_entry_and_the_snapshot() -> None:
    """0 without a snapshot."""
    parts = Parts(0)
    parts.log(1, 1)
    parts.replica.log.compact_to(2)
    shown = status(parts.replica)
    assert (shown["first_index"], shown["last_index"], shown["snapshot_index"]) == (3, 3, 0)


def test_a_clock_far_ahead_of_the_others_is_shown() -> None:
    """Ten seconds ahead of their median."""
    parts = Parts(0)
    for peer in parts.replica.peers.values():
        peer.heartbeat = heartbeat(Parts(peer.id).replica, 0)
    for clock, ahead in ((10_000, False), (10_001, True)):
        parts.replica.clock = clock
        assert status(parts.replica)["clock_ahead"] is ahead
    for peer in parts.replica.peers.values():
        peer.dead = True  # its last word is old
    assert not status(parts.replica)["clock_ahead"]


def test_a_leader_serves_when_its_no_op_is_applied() -> None:
    """Before that its own state may be older than another one's answer."""
    parts = Parts(0)
    parts.lead()
    parts.replica.noop_index = 2
    for applied, open_ in ((1, False), (2, True)):
        parts.replica.applied = applied
        shown = status(parts.replica)
        assert (shown["serving"], shown["caught_up"], shown["leading"]) == (open_,) * 3


def test_the_known_leader_is_another_replica_that_was_observed_lately() -> None:
    """One that gives its leadership away is none."""
    parts = Parts(1)
    parts.follow(0)
    for now, known in ((400.0, 0), (401.0, -1)):
        parts.replica.now = now
        assert parts.replica.known_leader == known
    parts.follow(0)
    parts.replica.leader_transferring = True
    assert parts.replica.known_leader == -1
    parts.follow(1)
    parts.replica.leader_transferring = False
    assert parts.replica.known_leader == -1


def test_a_follower_within_a_batch_has_caught_up() -> None:
    """With what any replica knows to be committed."""
    parts = Parts(1, batch_entries=4)
    parts.follow(0)
    parts.replica.verified_epoch = 1
    known = heartbeat(Parts(0).replica, 0)
    for commit, caught_up in ((5, True), (6, False)):
        parts.peer(2).heartbeat = replace(known, commit=commit)
        assert status(parts.replica)["caught_up"] is caught_up


def test_a_replica_without_a_group_lags_behind_nothing() -> None:
    """It knows of no entry."""
    parts = Parts(0)
    parts.replica.commit = parts.replica.applied = 0
    assert status(parts.replica)["lag_entries"] == 0
